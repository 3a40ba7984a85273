import type { Container } from '../../docker/containers.ts';
import type { ContainerUsage } from '../../docker/controls.ts';
import type { Engine } from '../../docker/engine.ts';
import { pollUntil } from '../../lib/retry.ts';
import { appTime } from './interruptions.ts';

/** The time needed to stop the new release and get the previous one responding again. */
const UNDO_DURATION_MS = 12_000;

/** A release must be idle for this long before it is considered to hang. */
const IDLE_MS = 5_000;

const POLL_INTERVAL_MS = 500;

/**
 * The share of one CPU that is still treated as idle, because idle servers wake up occasionally.
 */
const MAX_IDLE_CPU_SHARE = 0.02;

/**
 * The disk traffic that is still treated as idle. It allows for logging, and is low enough that a
 * release that waits for a slow disk is treated as busy.
 */
const MAX_IDLE_BYTES_PER_SECOND = 50_000;

/**
 * Returns how many milliseconds a release may hang, so that the previous release can still serve
 * the held requests. Returns undefined if no requests are held, or if an undo would be too late.
 * @param holdMs the maximum time for which a request is held
 * @param waitedMs the time for which the first request has been held
 */
export function hangTimeoutOf(holdMs: number, waitedMs: number | undefined): number | undefined {
  if (waitedMs === undefined) return undefined;
  const remainingMs = holdMs - waitedMs - UNDO_DURATION_MS;
  // If `IDLE_MS` is too late for the first requests, the later ones are still served.
  return remainingMs >= 0 ? Math.max(remainingMs, IDLE_MS) : undefined;
}

/**
 * Resolves when a release hangs: the timeout has passed, and it has used neither CPU nor disk for a
 * while, so it is not starting or migrating its data. Never resolves while a healthcheck is
 * starting or failing, while it waits for a stalled disk, or if Docker cannot measure the usage.
 * @param options.isSilent returns whether a container fails to respond on the port of a site
 * @param idle like `poll`, a duration in milliseconds that tests shorten
 */
export async function waitUntilHanging(
  engine: Pick<Engine, 'containers' | 'usage' | 'isBlocked'>,
  options: { project: string; except: readonly string[]; hangTimeoutMs: number; isSilent: () => boolean },
  signal: AbortSignal,
  { idle, poll } = { idle: IDLE_MS, poll: POLL_INTERVAL_MS },
): Promise<void> {
  const startedAt = appTime();
  let samples: Sample[] = [];
  async function waitsForDisk({ ids }: Sample): Promise<boolean> {
    // Docker cannot list processes on a host without `ps`. The usage alone then decides.
    const isBlocked = (id: string) => engine.isBlocked(id, { signal }).catch(() => false);
    return (await Promise.all(ids.map(isBlocked))).includes(true);
  }
  async function isHanging(): Promise<boolean> {
    // The `health` step also queries Docker, and reports any error.
    const sample = await measure(engine, options, signal).catch(() => undefined);
    samples =
      sample === undefined
        ? []
        : [...samples.filter(({ containersKey }) => containersKey === sample.containersKey), sample];
    // Compare with the newest sample that is old enough.
    const baseline = samples.findLast(({ at }) => sample !== undefined && sample.at - at >= idle);
    if (sample !== undefined && baseline !== undefined) {
      const span = sample.at - baseline.at;
      const isIdle =
        sample.cpu - baseline.cpu <= MAX_IDLE_CPU_SHARE * span &&
        sample.diskBytes - baseline.diskBytes <= (MAX_IDLE_BYTES_PER_SECOND * span) / 1000;
      samples = samples.slice(samples.indexOf(baseline));
      if (isIdle && options.isSilent() && sample.at - startedAt >= options.hangTimeoutMs) {
        if (!(await waitsForDisk(sample))) return true;
        samples = [];
      }
    }
    return false;
  }
  await pollUntil(isHanging, { intervalMs: poll }, signal);
}

/** The total usage of a set of containers at the time `at`, in milliseconds. */
interface Sample extends Pick<ContainerUsage, 'cpu' | 'diskBytes'> {
  ids: string[];
  containersKey: string;
  at: number;
}

/**
 * Returns undefined if the usage is unknown, a container is not running, or a healthcheck decides.
 */
async function measure(
  engine: Pick<Engine, 'containers' | 'usage'>,
  { project, except }: { project: string; except: readonly string[] },
  signal: AbortSignal,
): Promise<Sample | undefined> {
  const found = await engine.containers({ project, signal });
  const containers = found.filter((each) => !except.includes(each.id) && !isDone(each));
  const isMeasurable = ({ state, health }: Container) =>
    state === 'running' && health !== 'starting' && health !== 'unhealthy';
  if (!containers.every(isMeasurable)) return undefined;
  const at = appTime();
  const usages = await Promise.all(containers.map(({ id }) => engine.usage(id, { signal })));
  const measured = usages.filter((each) => each !== undefined);
  if (measured.length < usages.length) return undefined;
  const sum = (key: 'cpu' | 'diskBytes') => measured.reduce((total, each) => total + each[key], 0);
  // Docker resets a container's counters when it restarts the container.
  return {
    ids: containers.map(({ id }) => id),
    containersKey: containers.map(({ id, restarts }) => `${id} ${restarts}`).join(),
    at,
    cpu: sum('cpu'),
    diskBytes: sum('diskBytes'),
  };
}

function isDone({ state, exitCode }: Container): boolean {
  return state === 'exited' && exitCode === 0;
}
