import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import path from 'node:path';
import { CoveyError } from '../lib/errors.ts';
import { ifExists, isAccessible } from '../lib/files.ts';

interface Limits {
  cpus?: number | undefined;
  /** In bytes, including swap. */
  memory?: number | undefined;
}

/** Generous, because a compiler forks more processes than a web app. */
const MAX_PROCESSES = 4_096;

/** The period to which a CPU quota applies, in microseconds. */
const CPU_PERIOD_US = 100_000;

/**
 * Creates the cgroup `name` (`PARENT/NAME`), or updates its limits. A limit that is not specified
 * defaults to half of the machine. All cgroups in `PARENT` together are limited to half of the
 * machine's memory. `node/priorities` sets the weights of `PARENT`, as for all builds.
 * Returns false if the host's cgroups are not mounted at `root`.
 * Errors: `failed`.
 */
export async function limitCgroup(root: string, name: string, limits: Limits): Promise<boolean> {
  // The compose file of an older version has no such mount.
  const entries = (await ifExists(readdir(root))) ?? [];
  const halfOfMemory = Math.floor(totalmem() / 2);
  const { cpus = Math.max(1, availableParallelism() / 2), memory = halfOfMemory } = limits;
  const quota = Math.max(1_000, Math.floor(cpus * CPU_PERIOD_US));
  const parent = path.dirname(name);
  const set = async (dir: string, values: Record<string, string | number>) => {
    await mkdir(dir, { recursive: true });
    for (const [file, value] of Object.entries(values))
      await writeFile(path.join(dir, file), `${value}`, { flag: 'r+' });
  };
  /** For cgroup v1, in which the memory limit must never exceed the memory plus swap limit. */
  const setMemory = async (dir: string, bytes: number) => {
    const memoryAndSwapFile = path.join(dir, 'memory.memsw.limit_in_bytes');
    await mkdir(dir, { recursive: true });
    await setIfExists(memoryAndSwapFile, -1);
    await set(dir, { 'memory.limit_in_bytes': bytes });
    await setIfExists(memoryAndSwapFile, bytes);
  };
  try {
    if (entries.includes('cgroup.controllers')) {
      // Each level must enable the controllers for its children.
      for (const ancestor of [root, path.join(root, parent)])
        await set(ancestor, { 'cgroup.subtree_control': '+cpu +memory +pids' });
      await set(path.join(root, parent), { 'memory.max': halfOfMemory });
      await set(path.join(root, name), {
        'cpu.max': `${quota} ${CPU_PERIOD_US}`,
        'memory.max': Math.floor(memory),
        'pids.max': MAX_PROCESSES,
      });
      await setIfExists(path.join(root, name, 'memory.swap.max'), 0);
      return true;
    }
    // cgroup v1 has a separate hierarchy for each controller.
    if (!entries.includes('memory')) return false;
    await set(path.join(root, 'cpu', name), {
      'cpu.cfs_period_us': CPU_PERIOD_US,
      'cpu.cfs_quota_us': quota,
    });
    await set(path.join(root, 'pids', name), { 'pids.max': MAX_PROCESSES });
    await setMemory(path.join(root, 'memory', parent), halfOfMemory);
    await setMemory(path.join(root, 'memory', name), Math.floor(memory));
    return true;
  } catch (cause) {
    const message = `Cannot set the resource limits for builds on this node: ${(cause as Error).message}.`;
    throw new CoveyError('failed', message, { cause });
  }
}

/** Skips a missing file. Kernels without swap accounting have no swap limit files. */
async function setIfExists(file: string, value: number): Promise<void> {
  if (await isAccessible(file)) await writeFile(file, `${value}`, { flag: 'r+' });
}
