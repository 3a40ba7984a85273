import { readFileSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { CoveyError } from '../lib/errors.ts';
import { hasCode, ifExists, pathExists } from '../lib/files.ts';

/** The cgroup of a container, in the hierarchy that has the freezer. */
export interface FreezerCgroup {
  directory: string;
  version: 1 | 2;
}

/** Docker's cgroups are two levels deep, or deeper with a custom parent or in another container. */
const MAX_DEPTH = 8;

/**
 * Returns the cgroups of the containers that have one, by container ID. The peer cannot see the
 * processes of other containers, so it searches for the names that Docker's cgroup drivers use.
 * Errors: `unavailable` if no freezer is mounted at `root`.
 */
export async function findFreezerCgroups(
  root: string,
  ids: readonly string[],
): Promise<Map<string, FreezerCgroup>> {
  const version = (await pathExists(path.join(root, 'cgroup.controllers'))) ? 2 : 1;
  const top = version === 2 ? root : path.join(root, 'freezer');
  if (!(await pathExists(top)))
    throw new CoveyError('unavailable', `The peer has no access to the cgroup freezer in ${root}.`);
  const found = new Map<string, FreezerCgroup>();
  let level = [top];
  for (let depth = 0; depth < MAX_DEPTH && found.size < ids.length; depth++) {
    level = (await Promise.all(level.map(childCgroupsOf))).flat();
    for (const id of ids) {
      const directory = level.find((each) => [id, `docker-${id}.scope`].includes(path.basename(each)));
      if (directory !== undefined && !found.has(id)) found.set(id, { directory, version });
    }
  }
  return found;
}

export const containerIdOf = ({ directory }: FreezerCgroup): string =>
  path.basename(directory, '.scope').replace(/^docker-/, '');

async function childCgroupsOf(directory: string): Promise<string[]> {
  const entries = (await ifExists(readdir(directory, { withFileTypes: true }))) ?? [];
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => path.join(directory, name));
}

/**
 * Requests a freeze, and returns whether all processes have stopped. Repeat it until they have,
 * because version 1 can miss a process that is being created.
 */
export async function requestFreeze({ directory, version }: FreezerCgroup): Promise<boolean> {
  const read = (file: string) => readFileSync(path.join(directory, file), 'utf8');
  return unlessRemoved(true, () => {
    writeState({ directory, version }, true);
    if (version === 1) return read('freezer.state').trim() === 'FROZEN';
    return /^frozen 1$/m.test(read('cgroup.events'));
  });
}

export const thawCgroup = (cgroup: FreezerCgroup): Promise<void> =>
  unlessRemoved(undefined, () => writeState(cgroup, false));

/**
 * The write is synchronous, and touches no disk. An asynchronous one would wait for Node's I/O threads,
 * which a stalled disk can all block.
 */
function writeState({ directory, version }: FreezerCgroup, isFrozen: boolean): void {
  const write = (file: string, value: string) =>
    writeFileSync(path.join(directory, file), value, { flag: 'r+' });
  if (version === 1) write('freezer.state', isFrozen ? 'FROZEN' : 'THAWED');
  else write('cgroup.freeze', isFrozen ? '1' : '0');
}

/** Returns `fallback` if the cgroup no longer exists, because its container has exited. */
async function unlessRemoved<T>(fallback: T, work: () => T): Promise<T> {
  try {
    return work();
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT', 'ENODEV')) return fallback;
    throw thrown;
  }
}
