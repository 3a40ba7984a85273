import { readdir, readFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { run } from '../../lab/run.ts';

/** The clock ticks per second that Linux has always reported to user space. */
const TICKS_PER_SECOND = 100;

/** Returns the CPU time that a process has used, in seconds. */
export async function cpuOf(pid: number): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8');
  // The second field is the program's name in parentheses and may contain spaces. utime and stime
  // are fields 14 and 15.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/**
 * Returns the CPU time of a process's current threads, in milliseconds. `cpuOf` has a resolution of
 * only 10 ms.
 */
export async function threadCpuMsOf(pid: number): Promise<number> {
  const threads = await readdir(`/proc/${pid}/task`);
  const stats = await Promise.all(threads.map((id) => readFile(`/proc/${pid}/task/${id}/schedstat`, 'utf8')));
  return stats.reduce((sum, stat) => sum + Number.parseInt(stat, 10), 0) / 1e6;
}

/** Returns the current and the peak resident memory of a process, in MiB. */
export async function memoryOf(pid: number): Promise<{ now: number; peak: number }> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  const field = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]) / 1024;
  return { now: field('VmRSS'), peak: field('VmHWM') };
}

/** Returns the CPU time of all processes in a container, in seconds. */
export async function cpuOfContainer(name: string): Promise<number> {
  const [, ...pids] = (await run(['docker', 'top', name, '-eo', 'pid'])).trim().split(/\s+/);
  const all = await Promise.all(pids.map((pid) => cpuOf(Number(pid))));
  return all.reduce((sum, each) => sum + each, 0);
}

/** A process is idle if it uses less than `share` of a core in `samples` consecutive intervals. */
const IDLE = { share: 0.1, intervalMs: 250, samples: 2, timeoutMs: 120_000 };

/** Waits until the process is idle. */
export async function waitUntilIdle(pid: number, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + IDLE.timeoutMs;
  for (let idleSamples = 0; idleSamples < IDLE.samples;) {
    const before = await cpuOf(pid);
    await pause(IDLE.intervalMs, undefined, { signal });
    const used = (await cpuOf(pid)) - before;
    idleSamples = used < (IDLE.share * IDLE.intervalMs) / 1000 ? idleSamples + 1 : 0;
    if (performance.now() > deadline)
      throw new Error(`process ${pid} is not idle after ${IDLE.timeoutMs} ms`);
  }
}
