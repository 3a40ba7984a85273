import type Docker from 'dockerode';
import { z } from 'zod';

/** How an app's own times are bounded in sum, in milliseconds: timers take no more than 24 days. */
const MOST = 20 * 86_400_000;

/** Docker's defaults in seconds, and a number of retries. */
const GRACE = 10;
const PROBE = { interval: 30, timeout: 30, retries: 3 };

const NANO = 1e9;

/** Of a container, how many seconds it has to end from being told to, before it is killed. */
export function graceOf({ Config }: Pick<Docker.ContainerInspectInfo, 'Config'>): number {
  // Not in the library's types.
  const { StopTimeout } = Config as { StopTimeout?: number | null };
  return Math.min(MOST / 1_000, StopTimeout ?? GRACE);
}

/** Until a container's healthcheck has judged it, in milliseconds from its start; 0: none. */
export function healthWithin({ Config }: Pick<Docker.ContainerInspectInfo, 'Config'>): number {
  const { Healthcheck: check } = Config;
  if (!check?.Test || check.Test.length === 0 || check.Test[0] === 'NONE') return 0;
  const seconds = (nanoseconds: number | undefined) => (nanoseconds || 0) / NANO;
  return longest({
    start: seconds(check.StartPeriod),
    interval: seconds(check.Interval),
    timeout: seconds(check.Timeout),
    retries: check.Retries ?? 0,
  });
}

/** The start period may end with a late probe; then that many in a row have to fail. */
function longest(own: { start: number; interval: number; timeout: number; retries: number }): number {
  const interval = own.interval || PROBE.interval;
  const timeout = own.timeout || PROBE.timeout;
  const retries = own.retries || PROBE.retries;
  return Math.min(MOST, 1_000 * (own.start + timeout + retries * (interval + timeout)));
}

const duration = z.string().nullish();
const healthchecks = z.looseObject({
  services: z.record(
    z.string(),
    z.looseObject({
      healthcheck: z
        .looseObject({
          interval: duration,
          timeout: duration,
          start_period: duration,
          retries: z.number().nullish(),
          disable: z.boolean().nullish(),
        })
        .nullish(),
    }),
  ),
});

/** How long compose may wait for healthy services, in milliseconds: one after the other. */
export function healthyInTurn(config: unknown): number {
  const { data } = healthchecks.safeParse(config);
  const services = Object.values(data?.services ?? {});
  const sum = services.reduce((total, { healthcheck: check }) => {
    if (!check || check.disable) return total;
    const own = { interval: secondsOf(check.interval), timeout: secondsOf(check.timeout) };
    return total + longest({ ...own, start: secondsOf(check.start_period), retries: check.retries ?? 0 });
  }, 0);
  return Math.min(MOST, sum);
}

const UNITS: Record<string, number> = { h: 3_600, m: 60, s: 1, ms: 1e-3, us: 1e-6, µs: 1e-6, ns: 1e-9 };

/** As compose prints durations: `6m0s`, `1.5s`. */
function secondsOf(text: string | null | undefined): number {
  const parts = [...(text ?? '').matchAll(/(\d+(?:\.\d+)?)(ms|us|µs|ns|h|m|s)/g)];
  return parts.reduce((sum, [, amount, unit = '']) => sum + Number(amount) * (UNITS[unit] ?? 0), 0);
}
