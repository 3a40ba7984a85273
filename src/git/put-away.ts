import { mkdir, readdir, realpath, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { ENV_FILE, readSealed, removeOwnFiles } from '../docker/compose/release-files.ts';
import { writableMounts } from '../docker/compose/sealed.ts';
import { assertDeployment, deploymentsOf, discard, removeDeployment } from '../docker/folder.ts';
import { exists, hasCode, ifThere, mountPoints } from '../lib/files.ts';
import { removeCommittedFiles } from './committed-files.ts';

/** The directory below the releases root that stores the `.git` of earlier releases. */
const ARCHIVE_DIRECTORY = '.past';

/** The directory for files that apps wrote into removed releases. covey never deletes them. */
const WRITTEN_DIRECTORY = '.written';

/** The remains of a release directory, kept because they may be the only copy. */
export interface Left {
  place: string;
  /** Mount points inside the directory. If there are any, nothing was removed. */
  mounted?: string[];
}

/**
 * Removes all release directories of an app except `keep`. Archives the `.git` of those listed in
 * `past` (all if null), and deletes the other archives. Returns where files written by the app are.
 */
export async function removeFolders(
  root: string,
  name: string,
  { keep, past }: { keep: string; past: readonly string[] | null },
  signal: AbortSignal,
): Promise<Left[]> {
  const left: Left[] = [];
  const isPast = (folder: string) => past?.includes(path.basename(folder)) ?? true;
  for (const folder of await deploymentsOf(root, name)) {
    if (folder === keep) continue;
    const found = await removeFolder(root, folder, isPast(folder), signal);
    if (found) left.push(found);
  }
  for (const folder of await putAwayOf(root, name)) {
    if (!isPast(folder)) await rm(folder, { recursive: true, force: true });
  }
  return left;
}

/** Removes the directory of an abandoned release, if it exists, as `removeFolders` does. */
export async function removeGivenUp(
  root: string,
  folder: string,
  signal: AbortSignal,
): Promise<Left | undefined> {
  assertDeployment(root, folder);
  return (await exists(folder)) ? removeFolder(root, folder, false, signal) : undefined;
}

/** Returns the full paths of an app's archives, which are named like their releases. */
export async function putAwayOf(root: string, name: string): Promise<string[]> {
  return deploymentsOf(path.join(root, ARCHIVE_DIRECTORY), name);
}

/**
 * Removes the files that can be recreated, and moves the rest to `.written`. It is safe to run
 * again after an interruption at any point.
 */
async function removeFolder(
  root: string,
  folder: string,
  isPast: boolean,
  signal: AbortSignal,
): Promise<Left | undefined> {
  const mounted = await mountPoints(folder);
  if (mounted.length > 0) return { place: folder, mounted };
  const writable = await writableIn(folder);
  await removeOwnFiles(folder);
  if (await removeCommittedFiles(folder, { rewritten: ENV_FILE, writable, signal })) {
    const git = path.join(folder, '.git');
    await (isPast ? putAway(root, git) : discard(root, git));
  }
  if (await holdsFiles(folder)) return { place: await keepWritten(root, folder) };
  await removeDeployment(root, folder);
  return undefined;
}

/** Returns the paths that the release's containers could write to, or undefined if any path. */
async function writableIn(folder: string): Promise<string[] | undefined> {
  const mounts = writableMounts(await readSealed(folder));
  if (mounts === undefined) return undefined;
  const real = await realpath(folder);
  const found: string[] = [];
  for (const mount of mounts) {
    const target = (await ifThere(realpath(mount))) ?? mount;
    if (`${real}/`.startsWith(target === '/' ? '/' : `${target}/`)) return undefined;
    found.push(target);
  }
  return found;
}

/** Archives the `.git` of a release directory under that directory's name. */
export async function putAway(root: string, git: string): Promise<void> {
  const place = path.join(root, ARCHIVE_DIRECTORY, path.basename(path.dirname(git)));
  await rm(place, { recursive: true, force: true });
  await mkdir(place, { recursive: true });
  await rename(git, path.join(place, '.git'));
}

/** Moves a directory to `.written`, unless that is on another file system. Returns its path. */
async function keepWritten(root: string, folder: string): Promise<string> {
  const place = path.join(root, WRITTEN_DIRECTORY, path.basename(folder));
  await mkdir(path.dirname(place), { recursive: true });
  for (let count = 1; ; count++) {
    const to = count === 1 ? place : `${place}.${count}`;
    if (await exists(to)) continue;
    try {
      await rename(folder, to);
      return to;
    } catch (thrown) {
      if (hasCode(thrown, 'EXDEV')) return folder;
      throw thrown;
    }
  }
}

/** Whether the tree contains anything other than directories, sockets and FIFOs. */
async function holdsFiles(dir: string): Promise<boolean> {
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    if (entry.isSocket() || entry.isFIFO()) continue;
    if (!entry.isDirectory() || (await holdsFiles(path.join(dir, entry.name)))) return true;
  }
  return false;
}
