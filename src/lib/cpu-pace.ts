import { availableParallelism, loadavg } from 'node:os';
import { type Clock, systemClock } from './clock.ts';

/** Waits until the next chunk may be processed. Resolves early if the signal aborts. */
export type CpuPace = (signal: AbortSignal) => Promise<void>;

interface CpuMeters {
  /** Returns the node's load average, divided by its number of CPUs. */
  loadPerCpu(): number;
  /** Returns the CPU time that this process has used, in milliseconds. */
  usedMs(): number;
}

const systemMeters: CpuMeters = {
  loadPerCpu: () => (loadavg()[0] ?? 0) / availableParallelism(),
  usedMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
};

/** A transfer and Docker can cause a lower load on their own. */
const OVERLOAD_PER_CPU = 2;

const SAMPLE_MS = 50;

/** Far below the idle timeout of a transfer. */
const MAX_PAUSE_MS = 1_000;

/** Limits all callers together to the CPU time that an ordinary process gets on an overloaded node. */
export function createCpuPace(meters: CpuMeters = systemMeters, clock: Clock = systemClock): CpuPace {
  let sample = { at: clock.now(), usedMs: meters.usedMs() };
  let resumeAt = 0;
  return async (signal) => {
    const now = clock.now();
    if (now >= sample.at + SAMPLE_MS) {
      const [load, usedMs] = [meters.loadPerCpu(), meters.usedMs()];
      const fairEnd = sample.at + (usedMs - sample.usedMs) * load;
      resumeAt = load > OVERLOAD_PER_CPU ? Math.min(fairEnd, now + MAX_PAUSE_MS) : now;
      sample = { at: Math.max(now, resumeAt), usedMs };
    }
    if (resumeAt > now) await clock.sleep(resumeAt - now, signal); // the delay is intended
  };
}

/**
 * Paces the bulk work that runs in the peer itself, such as an image transfer. The peer has priority
 * over the apps, and the kernel cannot give a part of a process a lower one.
 */
export const paceBulkWork: CpuPace = createCpuPace();
