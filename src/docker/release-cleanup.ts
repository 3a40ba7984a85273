import { mkdir, readdir, realpath, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { isWithinPath } from '../app/settings/data/mount-paths.ts';
import { removeCommittedFiles } from '../git/committed-files.ts';
import { hasCode, ifExists, mountPoints, pathExists } from '../lib/files.ts';
import {
  assertReleaseDir,
  listReleaseDirs,
  removeDirAtomically,
  removeReleaseDir,
} from '../lib/release-dirs.ts';
import { escapesDirectory } from './compose/checkout.ts';
import { readCopiedPaths } from './compose/copied-paths.ts';
import { writableMounts } from './compose/pinned.ts';
import { ENV_FILE, readPinnedModel, removeCoveyFiles } from './compose/release-files.ts';
import { removeDataFileLinks } from './data-file-links.ts';

/** The directory below the releases root that stores the `.git` of earlier releases. */
const ARCHIVE_DIRECTORY = '.past';

/** The directory for files that apps wrote into removed releases. covey never deletes them. */
export const WRITTEN_DIRECTORY = '.written';

/** The remains of a release directory, kept because they may be the only copy. */
export interface ReleaseLeftovers {
  place: string;
  /** Mount points inside the directory. If there are any, nothing was removed. */
  mounted?: string[];
}

/**
 * Removes all release directories of an app except `keep` and those in use. Archives the `.git` of those listed in
 * `past` (all if null), and deletes the other archives. Returns where files written by the app are.
 */
export async function removeOldReleaseDirs(
  root: string,
  name: string,
  { keep, past, isInUse }: { keep: string; past: readonly string[] | null; isInUse?(dir: string): boolean },
  signal: AbortSignal,
): Promise<ReleaseLeftovers[]> {
  const leftovers: ReleaseLeftovers[] = [];
  const copied = keep === '' ? [] : await readCopiedPaths(keep);
  const isPast = (dir: string) => past?.includes(path.basename(dir)) ?? true;
  for (const dir of await listReleaseDirs(root, name)) {
    if (dir === keep || isInUse?.(dir)) continue;
    const leftover = await cleanUpRelease(root, dir, { isPast: isPast(dir), copied }, signal);
    if (leftover) leftovers.push(leftover);
  }
  for (const dir of await listArchivedReleases(root, name)) {
    if (!isPast(dir)) await rm(dir, { recursive: true, force: true });
  }
  return leftovers;
}

/** Removes the directory of an abandoned release, if it exists, as `removeOldReleaseDirs` does. */
export async function removeAbandonedRelease(
  root: string,
  dir: string,
  signal: AbortSignal,
): Promise<ReleaseLeftovers | undefined> {
  assertReleaseDir(root, dir);
  return (await pathExists(dir))
    ? cleanUpRelease(root, dir, { isPast: false, copied: [] }, signal)
    : undefined;
}

/** Returns the full paths of an app's archives, which are named like their releases. */
export async function listArchivedReleases(root: string, name: string): Promise<string[]> {
  return listReleaseDirs(path.join(root, ARCHIVE_DIRECTORY), name);
}

/**
 * Removes the files that can be recreated, and moves the rest to `.written`. It is safe to run
 * again after an interruption at any point.
 * @param copied the paths whose files are in a volume by now
 */
async function cleanUpRelease(
  root: string,
  dir: string,
  { isPast, copied }: { isPast: boolean; copied: readonly string[] },
  signal: AbortSignal,
): Promise<ReleaseLeftovers | undefined> {
  const mounted = await mountPoints(dir);
  if (mounted.length > 0) return { place: dir, mounted };
  const writable = await writableIn(dir);
  await removeDataFileLinks(dir);
  await removeCoveyFiles(dir);
  if (await removeCommittedFiles(dir, { rewritten: ENV_FILE, writable, signal })) {
    const git = path.join(dir, '.git');
    await (isPast ? archiveGitDir(root, git) : removeDirAtomically(root, git));
    for (const each of copied.filter((file) => isWithinPath(file, dir)))
      if (!(await escapesDirectory(dir, path.relative(dir, each))))
        for (const file of each === dir ? await readdir(dir) : [path.relative(dir, each)])
          await rm(path.join(dir, file), { recursive: true, force: true });
  }
  if (await containsFiles(Buffer.from(dir))) return { place: await moveToWritten(root, dir) };
  await removeReleaseDir(root, dir);
  return undefined;
}

/** Returns the paths that the release's containers could write to, or undefined if any path. */
async function writableIn(dir: string): Promise<string[] | undefined> {
  const mounts = writableMounts(await readPinnedModel(dir));
  if (mounts === undefined) return undefined;
  const real = await realpath(dir);
  const targets: string[] = [];
  for (const mount of mounts) {
    const target = (await ifExists(realpath(mount))) ?? mount;
    if (`${real}/`.startsWith(target === '/' ? '/' : `${target}/`)) return undefined;
    targets.push(target);
  }
  return targets;
}

/** Archives the `.git` of a release directory under that directory's name. */
export async function archiveGitDir(root: string, git: string): Promise<void> {
  const destination = path.join(root, ARCHIVE_DIRECTORY, path.basename(path.dirname(git)));
  await rm(destination, { recursive: true, force: true });
  await mkdir(destination, { recursive: true });
  await rename(git, path.join(destination, '.git'));
}

/** Moves a directory to `.written`, unless that is on another file system. Returns its path. */
async function moveToWritten(root: string, dir: string): Promise<string> {
  const destination = path.join(root, WRITTEN_DIRECTORY, path.basename(dir));
  await mkdir(path.dirname(destination), { recursive: true });
  for (let count = 1; ; count++) {
    const to = count === 1 ? destination : `${destination}.${count}`;
    if (await pathExists(to)) continue;
    try {
      await rename(dir, to);
      return to;
    } catch (thrown) {
      if (hasCode(thrown, 'EXDEV')) return dir;
      throw thrown;
    }
  }
}

/** Whether the tree contains anything other than directories, sockets and FIFOs. */
async function containsFiles(dir: Buffer): Promise<boolean> {
  // Names are read as bytes, because they need not be UTF-8.
  for (const entry of await readdir(dir, { withFileTypes: true, encoding: 'buffer' })) {
    if (entry.isSocket() || entry.isFIFO()) continue;
    const below = Buffer.concat([dir, Buffer.from('/'), entry.name]);
    if (!entry.isDirectory() || (await containsFiles(below))) return true;
  }
  return false;
}
