// Reads the resource usage of containers from their cgroups. That costs far less than a request to Docker, and
// works while Docker is short of memory or processes. The reads are synchronous, because they touch no disk.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { hasCode } from '../lib/files.ts';
import type { FreezerCgroup } from './cgroup-freezer.ts';

export interface CgroupUsage {
  /** The CPU time since the container's start. */
  cpuMs: number;
  /** Without the inactive page cache, as in `docker stats`. */
  memoryBytes: number;
  /** Processes and threads. */
  tasks: number;
  /** The processes that the kernel has killed for lack of memory. */
  oomKills: number;
  hasMemoryLimit: boolean;
  /** Infinity without a limit. */
  taskLimit: number;
}

/** Version 1 shows a missing memory limit as a number near 2^63. */
const MAX_MEMORY_LIMIT = 2 ** 60;

/** Returns an empty string if the container has exited, or the kernel lacks the controller. */
function readKernelFile(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT', 'ENODEV')) return '';
    throw thrown;
  }
}

const fieldIn = (text: string, name: string): number =>
  Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);

const limitIn = (text: string): number => Number.parseInt(text, 10) || Number.POSITIVE_INFINITY;

const directoryOf = ({ directory, version }: FreezerCgroup, controller: string): string =>
  version === 2 ? directory : directory.replace('/freezer/', `/${controller}/`);

export function readCgroupUsage(cgroup: FreezerCgroup): CgroupUsage {
  const read = (controller: string, file: string) =>
    readKernelFile(path.join(directoryOf(cgroup, controller), `${controller}.${file}`));
  const isV2 = cgroup.version === 2;
  const cacheBytes = fieldIn(read('memory', 'stat'), isV2 ? 'inactive_file' : 'total_inactive_file');
  return {
    cpuMs: isV2 ? fieldIn(read('cpu', 'stat'), 'usage_usec') / 1e3 : Number(read('cpuacct', 'usage')) / 1e6,
    memoryBytes: Math.max(0, Number(read('memory', isV2 ? 'current' : 'usage_in_bytes')) - cacheBytes),
    tasks: Number(read('pids', 'current')),
    oomKills: fieldIn(read('memory', isV2 ? 'events' : 'oom_control'), 'oom_kill'),
    hasMemoryLimit: limitIn(read('memory', isV2 ? 'max' : 'limit_in_bytes')) < MAX_MEMORY_LIMIT,
    taskLimit: limitIn(read('pids', 'max')),
  };
}

/** Returns the tightest limit of tasks that a container shares with the rest of the node, and its use. */
export function readSharedTasks(root: string, cgroup: FreezerCgroup): { tasks: number; limit: number } {
  const limits = ['pid_max', 'threads-max'].map((name) =>
    limitIn(readKernelFile(`/proc/sys/kernel/${name}`)),
  );
  const tasks = Number(/\/(\d+)/.exec(readKernelFile('/proc/loadavg'))?.[1] ?? 0);
  let tightest = { tasks, limit: Math.min(...limits) };
  for (let at = path.dirname(directoryOf(cgroup, 'pids')); at.startsWith(root); at = path.dirname(at)) {
    const shared = {
      tasks: Number(readKernelFile(path.join(at, 'pids.current'))),
      limit: limitIn(readKernelFile(path.join(at, 'pids.max'))),
    };
    if (shared.limit - shared.tasks < tightest.limit - tightest.tasks) tightest = shared;
  }
  return tightest;
}
