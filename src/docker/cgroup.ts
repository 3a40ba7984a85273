import { access, mkdir, readdir, writeFile } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import path from 'node:path';
import { CoveyError } from '../lib/errors.ts';
import { hasCode } from '../lib/files.ts';

interface Limits {
  cpus?: number | undefined;
  /** Bytes, swap included. */
  memory?: number | undefined;
}

/** A compiler forks more than a site does. */
const PROCESSES = 4_096;

/** Of time on the processors, in microseconds. */
const PERIOD = 100_000;

/** What builds get of a busy processor, where all apps get 100: visitors come first. */
const WEIGHT = 10;

/**
 * Makes the cgroup `name`, `FOLDER/NAME`, or gives the one that is there other limits: of what is
 * not said, half of the machine. All in the folder together have half of its memory. False where
 * the host's cgroups are not at `root`. Errors: `failed`.
 */
export async function limitCgroup(root: string, name: string, limits: Limits): Promise<boolean> {
  const found = await readdir(root).catch((thrown): string[] => {
    // The peer was started by the compose file of an older version.
    if (hasCode(thrown, 'ENOENT')) return [];
    throw thrown;
  });
  const half = Math.floor(totalmem() / 2);
  const { cpus = Math.max(1, availableParallelism() / 2), memory = half } = limits;
  const quota = Math.max(1_000, Math.floor(cpus * PERIOD));
  const all = path.dirname(name);
  const set = async (folder: string, values: Record<string, string | number>) => {
    await mkdir(folder, { recursive: true });
    for (const [file, value] of Object.entries(values))
      await writeFile(path.join(folder, file), `${value}`, { flag: 'r+' });
  };
  /** Of version 1, where memory alone may never have more than it has together with swap. */
  const setMemory = async (folder: string, bytes: number) => {
    const together = path.join(folder, 'memory.memsw.limit_in_bytes');
    await mkdir(folder, { recursive: true });
    await setIfThere(together, -1);
    await set(folder, { 'memory.limit_in_bytes': bytes });
    await setIfThere(together, bytes);
  };
  try {
    if (found.includes('cgroup.controllers')) {
      // Each level has to hand on to the next what can be limited there.
      for (const above of [root, path.join(root, all)])
        await set(above, { 'cgroup.subtree_control': '+cpu +memory +pids' });
      await set(path.join(root, all), { 'cpu.weight': WEIGHT, 'memory.max': half });
      await set(path.join(root, name), {
        'cpu.max': `${quota} ${PERIOD}`,
        'memory.max': Math.floor(memory),
        'pids.max': PROCESSES,
      });
      await setIfThere(path.join(root, name, 'memory.swap.max'), 0);
      return true;
    }
    // Version 1: a tree for each of them.
    if (!found.includes('memory')) return false;
    await set(path.join(root, 'cpu', all), { 'cpu.shares': Math.floor((1_024 * WEIGHT) / 100) });
    await set(path.join(root, 'cpu', name), { 'cpu.cfs_period_us': PERIOD, 'cpu.cfs_quota_us': quota });
    await set(path.join(root, 'pids', name), { 'pids.max': PROCESSES });
    await setMemory(path.join(root, 'memory', all), half);
    await setMemory(path.join(root, 'memory', name), Math.floor(memory));
    return true;
  } catch (cause) {
    const message = `Cannot set the resource limits for builds on this node: ${(cause as Error).message}.`;
    throw new CoveyError('failed', message, { cause });
  }
}

/** Kernels without an account of swap do not have the file. */
async function setIfThere(file: string, value: number): Promise<void> {
  const isThere = await access(file).then(
    () => true,
    () => false, // nothing else keeps root from seeing it
  );
  if (isThere) await writeFile(file, `${value}`, { flag: 'r+' });
}
