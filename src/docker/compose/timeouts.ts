import type Docker from 'dockerode';
import type { ProjectModel } from '../../app/compose/model.ts';

/** The cap on timeouts derived from an app's settings. Timers overflow after 24 days. */
const MAX_TIMEOUT_MS = 20 * 86_400_000;

/** Docker's defaults. Durations are in seconds. */
export const DEFAULT_GRACE_SECONDS = 10;
const DEFAULT_HEALTH_CHECK = { interval: 30, timeout: 30, retries: 3 };

const NANOSECONDS_PER_SECOND = 1e9;

/** Returns the seconds between a container's stop signal and SIGKILL. */
export function stopGraceSecondsOf({ Config }: Pick<Docker.ContainerInspectInfo, 'Config'>): number {
  // The library's types do not include `StopTimeout`.
  const { StopTimeout } = Config as { StopTimeout?: number | null };
  return Math.min(MAX_TIMEOUT_MS / 1_000, StopTimeout ?? DEFAULT_GRACE_SECONDS);
}

/**
 * Returns the longest time from a container's start until its health check reports healthy or
 * unhealthy. Returns 0 if it has no health check.
 */
export function healthTimeoutMsOf({ Config }: Pick<Docker.ContainerInspectInfo, 'Config'>): number {
  const { Healthcheck: check } = Config;
  if (!check?.Test || check.Test.length === 0 || check.Test[0] === 'NONE') return 0;
  const seconds = (nanoseconds: number | undefined) => (nanoseconds || 0) / NANOSECONDS_PER_SECOND;
  return worstCaseHealthMs({
    start: seconds(check.StartPeriod),
    interval: seconds(check.Interval),
    timeout: seconds(check.Timeout),
    retries: check.Retries ?? 0,
  });
}

/**
 * In the worst case, a slow probe runs past the start period, and then `retries` consecutive probes
 * time out. The settings are in seconds.
 */
function worstCaseHealthMs(settings: {
  start: number;
  interval: number;
  timeout: number;
  retries: number;
}): number {
  const interval = settings.interval || DEFAULT_HEALTH_CHECK.interval;
  const timeout = settings.timeout || DEFAULT_HEALTH_CHECK.timeout;
  const retries = settings.retries || DEFAULT_HEALTH_CHECK.retries;
  return Math.min(MAX_TIMEOUT_MS, 1_000 * (settings.start + timeout + retries * (interval + timeout)));
}

/** Returns how long a start of a release may take, including the waits for its dependencies. */
export const startTimeoutMs = (config: ProjectModel | undefined): number =>
  15 * 60_000 + totalHealthTimeoutMs(config);

/** Returns how long compose may wait for healthy services if it starts them one after another. */
export function totalHealthTimeoutMs(config: ProjectModel | undefined): number {
  const services = Object.values(config?.services ?? {});
  let sum = 0;
  for (const { healthcheck: check } of services) {
    if (!check || check.disable) continue;
    sum += worstCaseHealthMs({
      start: parseDurationSeconds(check.start_period),
      interval: parseDurationSeconds(check.interval),
      timeout: parseDurationSeconds(check.timeout),
      retries: Number(check.retries ?? 0),
    });
  }
  return Math.min(MAX_TIMEOUT_MS, sum);
}

const SECONDS_PER_UNIT: Record<string, number> = {
  h: 3_600,
  m: 60,
  s: 1,
  ms: 1e-3,
  us: 1e-6,
  µs: 1e-6,
  ns: 1e-9,
};

/** Parses a duration as compose prints it (`6m0s`, `1.5s`) into seconds. */
function parseDurationSeconds(text: string | null | undefined): number {
  const parts = [...(text ?? '').matchAll(/(\d+(?:\.\d+)?)(ms|us|µs|ns|h|m|s)/g)];
  return parts.reduce(
    (sum, [, amount, unit = '']) => sum + Number(amount) * (SECONDS_PER_UNIT[unit] ?? 0),
    0,
  );
}
