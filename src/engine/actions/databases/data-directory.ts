// The peer changes these files only while no container can, and follows no link in them. A tenant
// could otherwise lead it out of the volume.
import {
  chmod,
  chown,
  lstat,
  mkdir,
  readdir,
  realpath,
  rename,
  rm,
  rmdir,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { NumericUser } from '../../../docker/image-user.ts';
import { runCommand } from '../../../lib/command.ts';
import { HOUR_MS } from '../../../lib/durations.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { hasCode, ifExists } from '../../../lib/files.ts';
import { createDirectoryInside } from '../filled-volumes.ts';

/** The directory for the sockets and the new data. Inside the old data, it is writable for its owner. */
export const WORK_DIRECTORY_NAME = '.covey-conversion';

/** The new data directory, in the work directory. */
export const STAGED_NAME = 'data';

/** Files of an old server that a new data directory does not have. */
const OBSOLETE_NAMES = ['pg_xlog', 'pg_clog', 'postmaster.pid', 'current_logfiles', 'backup_label.old'];

/** PostgreSQL's data directory, at `subpath` in the directory of a volume. */
export interface DataDirectory {
  volume: string;
  subpath: string;
  owner: NumericUser;
}

const linkError = (subpath: string) =>
  new CoveyError('refused', `The path ${subpath} in the database's volume is not a plain directory.`, {
    hint: 'Set `PGDATA` to a path without symbolic links.',
  });

/** Returns the path of a directory in a volume, or undefined if it is missing or has a link in its path. */
async function findPlainDirectory(volume: string, subpath: string): Promise<string | undefined> {
  if (subpath.split('/').includes('..')) return undefined;
  const path = join(await realpath(volume), subpath);
  return (await ifExists(realpath(path))) === path && (await lstat(path)).isDirectory() ? path : undefined;
}

async function requirePlainDirectory(volume: string, subpath: string): Promise<string> {
  const path = await findPlainDirectory(volume, subpath);
  if (path === undefined) throw linkError(subpath);
  return path;
}

export async function removeWorkDirectory(volume: string, subpath: string): Promise<void> {
  const path = await findPlainDirectory(volume, subpath);
  if (path !== undefined) await rm(join(path, WORK_DIRECTORY_NAME), { recursive: true, force: true });
}

/** Creates an empty work directory, with a file that lets local connections in without a password. */
export async function createWorkDirectory(volume: string, subpath: string): Promise<DataDirectory> {
  await removeWorkDirectory(volume, subpath);
  const path = await requirePlainDirectory(volume, subpath);
  const { uid, gid } = await lstat(join(path, 'PG_VERSION'));
  const work = join(path, WORK_DIRECTORY_NAME);
  await mkdir(work, { mode: 0o700 });
  await writeFile(join(work, 'hba.conf'), 'local all all trust\n');
  for (const each of [join(work, 'hba.conf'), work]) await chown(each, uid, gid);
  return { volume, subpath, owner: { uid, gid } };
}

/**
 * Replaces the old server's files with the staged ones, at `subpath`. All other files, such as the
 * configuration and certificates, end up in the new data directory too.
 */
export async function installStagedData(old: DataDirectory, subpath: string): Promise<void> {
  const { volume } = old;
  const source = await requirePlainDirectory(volume, old.subpath);
  const staged = await requirePlainDirectory(volume, join(old.subpath, WORK_DIRECTORY_NAME, STAGED_NAME));
  if (subpath !== '' && !(await createDirectoryInside(volume, subpath))) throw linkError(subpath);
  const target = await requirePlainDirectory(volume, subpath);
  const isReplaced = (name: string) => !name.endsWith('.conf') || name === 'postgresql.auto.conf';
  const names = (await readdir(staged)).filter(isReplaced);
  for (const name of [...names, ...OBSOLETE_NAMES])
    await rm(join(source, name), { recursive: true, force: true });
  for (const name of names) await rename(join(staged, name), join(target, name));
  await removeWorkDirectory(volume, old.subpath);
  if (target === source) return;
  for (const name of await readdir(source))
    if (!`${target}/`.startsWith(join(source, name, '/')))
      await rename(join(source, name), join(target, name));
  await chown(target, old.owner.uid, old.owner.gid);
  await chmod(target, 0o700);
  await removeEmptyDirectories(volume, old.subpath);
}

/** Removes a directory and its parents in the volume, as far as they are empty. */
async function removeEmptyDirectories(volume: string, subpath: string): Promise<void> {
  for (let rest = subpath; rest !== '' && rest !== '.'; rest = dirname(rest)) {
    const path = await findPlainDirectory(volume, rest);
    try {
      if (path !== undefined) await rmdir(path);
    } catch (thrown) {
      if (hasCode(thrown, 'ENOTEMPTY')) return;
      throw thrown;
    }
  }
}

/** Gives the data to the user of the new image, including the directories that lead to it. */
export async function changeDataOwner(
  { volume, subpath, owner }: DataDirectory,
  { uid, gid }: NumericUser,
  signal: AbortSignal,
): Promise<void> {
  if (uid === owner.uid) return;
  const path = await requirePlainDirectory(volume, subpath);
  const args = ['--recursive', '--no-dereference', `${uid}:${gid}`, '--', path];
  await runCommand('chown', args, { signal, timeoutMs: HOUR_MS });
  const names = subpath.split('/');
  for (const parent of names.map((_, count) => join(volume, ...names.slice(0, count))))
    if ((await lstat(parent)).uid === owner.uid) await chown(parent, uid, gid);
}

/** Links a version's directory in the image's own volume to the classic mount. See `linkedLocationOf`. */
export async function linkVersionDirectory(
  home: string,
  versions: { old: string; new: string },
): Promise<void> {
  for (const version of [versions.old, versions.new])
    if ((await ifExists(lstat(join(home, version))))?.isSymbolicLink()) await rm(join(home, version));
  await removeEmptyDirectories(home, join(versions.new, 'docker'));
  await symlink(join('data', versions.new), join(home, versions.new));
}
