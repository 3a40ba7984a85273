// Git syncs only packs by default, and never the files that `git init` writes. A power cut can leave the
// others empty, and no git command repairs that.

import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifExists, syncDirectory } from '../lib/files.ts';

/** The git configuration that syncs every object and ref before it gets its name. */
export const SYNC_ALL = { 'core.fsync': 'all' };

/** The files that `git init` writes in a bare repository. */
const INITIAL_FILES = ['HEAD', 'config'];

/** Returns the paths of a bare repository's initial files and of `others` that exist but are empty. */
export async function findEmptyFiles(repository: string, others: readonly string[]): Promise<string[]> {
  const paths = [...INITIAL_FILES, ...others].map((name) => join(repository, name));
  const found = await Promise.all(paths.map((path) => ifExists(stat(path))));
  return paths.filter((_, index) => found[index]?.size === 0);
}

/** Writes out what `git init` has created. */
export async function syncNewRepository(repository: string): Promise<void> {
  // `syncDirectory` works on files too.
  for (const name of [...INITIAL_FILES, 'objects', 'refs', '.']) await syncDirectory(join(repository, name));
  await syncDirectory(dirname(repository));
}
