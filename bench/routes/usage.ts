import { setTimeout as pause } from 'node:timers/promises';
import { waitForResponse } from './http.ts';
import { switchMaster } from './latency.ts';
import { cpuOf, memoryOf, waitUntilIdle } from './process.ts';
import { hostOf } from './records.ts';
import type { Stage } from './stage.ts';

export interface Usage {
  /** The share of one core, from 0 to 1. */
  cpu: number;
  /** The resident memory in MiB: at the end, and the peak since the process started. */
  memory: { now: number; peak: number };
}

/** Measures the peer's resource usage while nothing changes. */
export async function measureAtRest(stage: Stage, seconds: number, signal: AbortSignal): Promise<Usage> {
  await waitUntilIdle(stage.peer.pid, signal);
  // This delay is the measured interval.
  return measureUsage(stage, () => pause(seconds * 1000, undefined, { signal }));
}

export interface Load extends Usage {
  /** The changes per second that were actually written. */
  rate: number;
  /** The milliseconds from the last write until it was served. */
  behind: number;
}

/** Limits the writes that wait for Consul, which may be slow. */
const MAX_CONCURRENT_WRITES = 16;

/** Measures the peer's resource usage while `rate` records per second get a new master. */
export async function measureUnderChanges(
  stage: Stage,
  { rate, seconds }: { rate: number; seconds: number },
  signal: AbortSignal,
): Promise<Load> {
  const writes = new Set<Promise<void>>();
  const failures: unknown[] = [];
  let written = 0;
  let last = switchMaster(stage, 0);
  const startedAt = performance.now();
  const deadline = startedAt + seconds * 1000;
  const work = async () => {
    for (let index = 1; performance.now() < deadline && failures.length === 0; index++) {
      signal.throwIfAborted();
      await pause(Math.max(0, startedAt + (index * 1000) / rate - performance.now()));
      while (writes.size >= MAX_CONCURRENT_WRITES) await Promise.race(writes);
      last = switchMaster(stage, index);
      const write = stage
        .write(last.app)
        .then(() => void written++)
        .catch((thrown: unknown) => void failures.push(thrown))
        .finally(() => writes.delete(write));
      writes.add(write);
    }
    await Promise.all(writes);
  };
  const usage = await measureUsage(stage, work);
  const [failure] = failures;
  if (failure !== undefined) throw failure;
  const finishedAt = performance.now();
  const target = { address: stage.proxies.address, host: hostOf(last.app) };
  await waitForResponse(target, last.app.master, { signal });
  return {
    ...usage,
    rate: written / ((finishedAt - startedAt) / 1000),
    behind: performance.now() - finishedAt,
  };
}

async function measureUsage({ peer }: Stage, work: () => Promise<unknown>): Promise<Usage> {
  const before = await cpuOf(peer.pid);
  const startedAt = performance.now();
  await work();
  const cpu = ((await cpuOf(peer.pid)) - before) / ((performance.now() - startedAt) / 1000);
  return { cpu, memory: await memoryOf(peer.pid) };
}
