// Git syncs only packs by default, and never the files that `git init` writes. A power cut can leave the
// others empty, and no git command repairs that.

import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifExists, syncPath } from '../lib/files.ts';
import { objectFormatFlag } from './names.ts';

/** The git configuration that syncs every object and ref before it gets its name. */
export const SYNC_ALL = { 'core.fsync': 'all' };

/** The files that `git init` writes in a bare repository. */
export const INITIAL_FILES = ['HEAD', 'config'];

/**
 * Creates the missing parts of a bare repository that can store `objectId`, and syncs them.
 * `git` must run its arguments in the repository.
 */
export async function initRepository(
  repository: string,
  objectId: string,
  git: (args: string[]) => Promise<unknown>,
): Promise<void> {
  await mkdir(repository, { recursive: true });
  await git(['init', '--quiet', '--bare', '--template=', objectFormatFlag(objectId)]);
  for (const name of [...INITIAL_FILES, 'objects', 'refs', '.']) await syncPath(join(repository, name));
  await syncPath(dirname(repository));
}

async function listFiles(repository: string): Promise<string[]> {
  const entries = (await ifExists(readdir(repository, { recursive: true, withFileTypes: true }))) ?? [];
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
}

/** Removes the lock files of a git process that was killed. No git process may be changing the repository. */
export async function removeStaleLocks(repository: string): Promise<void> {
  for (const file of await listFiles(repository)) if (file.endsWith('.lock')) await rm(file);
}

/** Returns the paths of the files that have lost their contents. */
export async function findEmptyFiles(repository: string): Promise<string[]> {
  // These files can be empty in an intact repository: FETCH_HEAD after a failed fetch, and lock files.
  const files = (await listFiles(repository)).filter((file) => !/(\/FETCH_HEAD|\.lock)$/.test(file));
  const found = await Promise.all(files.map((file) => ifExists(stat(file))));
  return files.filter((_, index) => found[index]?.size === 0);
}

/**
 * Returns a function that runs `repair` before the first use of each repository. Once is enough,
 * because a power cut also restarts this process. A repair that has failed runs again at the next use.
 */
export function repairOnce(repair: (name: string) => Promise<void>): (name: string) => Promise<void> {
  const repairs = new Map<string, Promise<void>>();
  return (name) => {
    const running =
      repairs.get(name) ??
      repair(name).catch((thrown) => {
        repairs.delete(name);
        throw thrown;
      });
    repairs.set(name, running);
    return running;
  };
}
