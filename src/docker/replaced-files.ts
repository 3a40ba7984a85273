// A program that saves by renaming a new file over a data file replaces covey's link (see
// data-file-links.ts). The file in the release is then the current one, until the link is restored.
import { constants, lstat, open, readlink, realpath, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { JOURNAL_SUFFIXES } from '../app/settings/data/file-volumes.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists, syncPath } from '../lib/files.ts';
import { escapesDirectory } from './compose/checkout.ts';
import { readPinnedModel } from './compose/release-files.ts';
import { createMountedFiles, type DataFile, dataFilesOf, linkTargetOf } from './data-file-links.ts';

const COMPANION_SUFFIXES = [...JOURNAL_SUFFIXES, '-shm'];
const TEMPORARY_SUFFIX = '.covey.tmp';
const COPY_ATTEMPTS = 3;

export interface ReplacedFile extends DataFile {
  /** The real path in the release, and the path in the volume. */
  source: string;
  target: string;
}

/** Returns the data files of a release whose link is missing, or is a regular file by now. */
export async function findReplacedFiles(
  dir: string,
  volumePath: (volume: string) => string,
): Promise<ReplacedFile[]> {
  const replaced: ReplacedFile[] = [];
  for (const dataFile of dataFilesOf(await readPinnedModel(dir))) {
    const { file, volume, isLinked } = dataFile;
    if (!isLinked || (await escapesDirectory(dir, posix.dirname(file)))) continue;
    const parent = await ifExists(realpath(posix.join(dir, posix.dirname(file))));
    if (parent === undefined) continue;
    const source = posix.join(parent, posix.basename(file));
    if ((await ifExists(lstat(source)))?.isFile() ?? true)
      replaced.push({ ...dataFile, source, target: posix.join(volumePath(volume), posix.basename(file)) });
  }
  return replaced;
}

/**
 * Copies a replaced file of a running app into its volume, if it has changed. Returns false if no
 * consistent copy is possible.
 */
export async function copyReplacedFile({ source, target, isMounted }: ReplacedFile): Promise<boolean> {
  const [current, stored] = [await ifExists(lstat(source)), await ifExists(lstat(target))];
  if (!current?.isFile()) return true;
  // A container that mounts the file in the volume would lose that mount.
  if (isMounted) return false;
  if (current.size === stored?.size && Math.abs(current.mtimeMs - stored.mtimeMs) < 0.01) return true;
  for (let attempt = 0; attempt < COPY_ATTEMPTS && !(await hasJournal(source)); attempt++) {
    if (!(await writeCopy(source, target)) || (await hasJournal(source))) continue;
    // SQLite would apply the journals of the previous file to this one.
    for (const suffix of COMPANION_SUFFIXES) await rm(target + suffix, { force: true });
    await rename(target + TEMPORARY_SUFFIX, target);
    return true;
  }
  await rm(target + TEMPORARY_SUFFIX, { force: true });
  return false;
}

/**
 * Moves a replaced file of a stopped app into its volume, with its journals, and restores the link.
 * It is safe to run again after an interruption. Errors: `conflict` if the file is still changing.
 */
export async function restoreDataFileLink(file: ReplacedFile): Promise<void> {
  const { source, target } = file;
  if (await ifExists(lstat(source))) {
    for (const suffix of [...COMPANION_SUFFIXES, '']) {
      if (!(await ifExists(lstat(source + suffix)))?.isFile()) await rm(target + suffix, { force: true });
      else if (await writeCopy(source + suffix, target))
        await rename(target + TEMPORARY_SUFFIX, target + suffix);
      else
        throw new CoveyError(
          'conflict',
          `Cannot copy ${source}${suffix} into its volume: it is being changed.`,
          {
            hint: 'Stop the process that writes to it, and run the command again.',
          },
        );
    }
    if (file.isMounted) await createMountedFiles(target, file.format);
    // The link must not reach the disk before the copy does.
    await syncPath(posix.dirname(target));
  }
  await rm(source + TEMPORARY_SUFFIX, { force: true });
  await symlink(linkTargetOf(file), source + TEMPORARY_SUFFIX);
  await rename(source + TEMPORARY_SUFFIX, source);
  for (const suffix of COMPANION_SUFFIXES) await rm(source + suffix, { force: true });
}

async function hasJournal(database: string): Promise<boolean> {
  for (const suffix of JOURNAL_SUFFIXES) if ((await ifExists(lstat(database + suffix)))?.size) return true;
  return false;
}

/**
 * Copies a file to the temporary name of `target`. Returns false if it was changed meanwhile. The
 * app can write to both directories, so no link is followed.
 */
async function writeCopy(source: string, target: string): Promise<boolean> {
  await using from = await ifExists(open(source, constants.O_NOFOLLOW | constants.O_NONBLOCK));
  if (from === undefined) return false;
  const opened = await readlink(`/proc/self/fd/${from.fd}`);
  const before = await from.stat();
  // The app may already have renamed the next version over this one, which is still complete.
  if (!before.isFile() || ![source, `${source} (deleted)`].includes(opened)) return false;
  await rm(target + TEMPORARY_SUFFIX, { force: true });
  await using to = await open(target + TEMPORARY_SUFFIX, 'wx', 0o600);
  await writeFile(to, from.createReadStream({ autoClose: false }));
  const after = await from.stat();
  await to.chown(before.uid, before.gid);
  await to.chmod(before.mode & 0o777);
  await to.utimes(before.atimeMs / 1_000, before.mtimeMs / 1_000);
  await to.sync();
  return after.mtimeMs === before.mtimeMs && after.size === before.size;
}
