import { z } from 'zod';

/** covey's own work in a step takes less time than this, so a shorter delay needs no fix. */
export const NOTABLE_DELAY_MS = 1_000;

/** Why an app's containers made a step slow. */
const delaySchema = z.object({
  reason: z.enum([
    'stop-signal-ignored',
    'slow-stop',
    'dependencies',
    'healthcheck',
    'slow-start',
    'no-healthcheck',
  ]),
  services: z.array(z.string()),
  ms: z.number(),
});

export type AppDelay = z.output<typeof delaySchema>;

/** Returns the field that a step adds to its result, or undefined if the delay is negligible. */
export function delayField(
  reason: AppDelay['reason'],
  services: readonly string[],
  ms: number,
): { delay: AppDelay } | undefined {
  if (ms < NOTABLE_DELAY_MS || services.length === 0) return undefined;
  return { delay: { reason, services: [...new Set(services)].sort(), ms: Math.round(ms) } };
}

const resultSchema = z.object({ delay: delaySchema });

/** Returns the delay in a step's result. */
export const delayOf = (result: unknown): AppDelay | undefined => resultSchema.safeParse(result).data?.delay;
