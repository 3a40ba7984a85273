import { z } from 'zod';
import { formatDuration, parseInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { refineWith } from './refine.ts';

/** A master that is cut off from the cluster has stopped the app within this time. */
export const MIN_FAILOVER_DELAY_MS = 10_000;

export const DEFAULT_FAILOVER_DELAY = '10s';

/** `x-covey.takeover` from the compose file, as stored in the record. */
export const takeoverSchema = z.looseObject({
  /** How long the master must be unreachable before the slave takes over. */
  after: z.string().superRefine(refineWith(parseDelay)),
  max_age: z.string().superRefine(refineWith(parseMaxAge)),
});

export type Takeover = z.output<typeof takeoverSchema>;

/**
 * Returns the delay and the maximum replica age for automatic failover, in milliseconds. Returns
 * undefined if the app has no automatic failover.
 */
export function failoverLimits(record: {
  takeover?: Takeover | null | undefined;
}): { after: number; maxAge: number } | undefined {
  const { takeover } = record;
  return takeover ? { after: parseDelay(takeover.after), maxAge: parseMaxAge(takeover.max_age) } : undefined;
}

/** The schema of `x-covey.takeover` in the compose file. */
export const takeoverExtension = z.strictObject({
  after: takeoverSchema.shape.after
    .default(DEFAULT_FAILOVER_DELAY)
    .describe('How long the master must be unreachable before the replica takes over.'),
  'max-age': z
    .string({ error: 'must be the maximum age of the replicas, such as "1h"' })
    .superRefine(refineWith(parseMaxAge))
    .describe('The maximum age of the replicated data from which the replica starts the app, such as "1h".'),
});

/** Converts `x-covey.takeover` to its stored form. */
export function takeoverOf(declared: z.output<typeof takeoverExtension>): Takeover {
  return { after: declared.after, max_age: declared['max-age'] };
}

function parseDelay(text: string): number {
  const after = parseInterval(text);
  if (after >= MIN_FAILOVER_DELAY_MS) return after;
  throw new CoveyError(
    'invalid',
    `The delay ${text} is too short: use at least ${formatDuration(MIN_FAILOVER_DELAY_MS)}.`,
  );
}

function parseMaxAge(text: string): number {
  const age = parseInterval(text);
  if (age > 0) return age;
  throw new CoveyError(
    'invalid',
    '"off" is not a valid age: to disable automatic failover, remove `takeover`.',
  );
}
