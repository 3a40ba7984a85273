import { randomBytes } from 'node:crypto';
import type { Dirent } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { runCommand } from './command.ts';
import { CoveyError } from './errors.ts';
import { hasCode, ifExists, mountPoints, pathExists, syncPath } from './files.ts';
import { isReleaseOf } from './release-names.ts';
import { shellQuote } from './shell-quote.ts';

export { pathExists as exists };

/** The timeout is long because the sync also flushes other programs' files on the same disk. */
const SYNC_TIMEOUT_MS = 10 * 60_000;

/**
 * Returns the full paths of an app's release directories in `root`. The suffix `@DATE` is the
 * naming scheme of the original implementation.
 */
export async function listReleaseDirs(root: string, name: string): Promise<string[]> {
  return (await scanReleaseDirs(root))(name);
}

/** Reads `root` once, and returns a function that works like `listReleaseDirs` for any app. */
export async function scanReleaseDirs(root: string): Promise<(name: string) => string[]> {
  const dirs = (await entriesOf(root)).filter((entry) => entry.isDirectory());
  // The app's name may end at any separator.
  const candidates = dirs.flatMap(({ name: dir }) =>
    [...dir.matchAll(/[-@]/g)].map(({ index }) => ({ app: dir.slice(0, index), dir })),
  );
  const byApp = Map.groupBy(candidates, ({ app }) => app);
  return (name) =>
    byApp
      .get(name)
      ?.filter(({ dir }) => isReleaseOf(name, dir))
      .map(({ dir }) => path.join(root, dir))
      .sort() ?? [];
}

/** Returns an unused path next to a release directory. `sweepReleaseDirs` cleans it after a crash. */
export function temporaryPathBeside(dir: string, purpose: 'cloning' | 'replaced' | 'building'): string {
  return path.join(path.dirname(dir), `.${path.basename(dir)}.${purpose}-${randomBytes(4).toString('hex')}`);
}

/**
 * Creates a release directory by calling `fill` with a new staging path next to it. The directory
 * appears only when it is complete and synced to disk, and replaces an existing one. After an
 * error, everything is as it was before.
 */
export async function createReleaseDir(dir: string, fill: (staging: string) => Promise<void>): Promise<void> {
  const [staging, replaced] = [temporaryPathBeside(dir, 'cloning'), temporaryPathBeside(dir, 'replaced')];
  let isInstalled = false;
  const undo = async () => {
    if (isInstalled) await rename(dir, staging);
    if (await pathExists(replaced)) await rename(replaced, dir);
    await rm(staging, { recursive: true, force: true });
  };
  await mkdir(path.dirname(dir), { recursive: true });
  try {
    await fill(staging);
    // Sync the file system: syncing the files one by one takes a thousand times as long.
    await runCommand('sync', ['--file-system', staging], { timeoutMs: SYNC_TIMEOUT_MS });
    if (await pathExists(dir)) await rename(dir, replaced);
    await rename(staging, dir);
    isInstalled = true;
    await syncPath(path.dirname(dir));
  } catch (error) {
    // The first error is more useful, and `sweepReleaseDirs` removes any leftovers.
    await undo().catch(() => undefined);
    throw error;
  }
  await rm(replaced, { recursive: true, force: true });
}

/** Removes a release directory. Errors: as `assertReleaseDir`. */
export async function removeReleaseDir(root: string, dir: string): Promise<void> {
  assertReleaseDir(root, dir);
  await removeDirAtomically(root, dir);
}

/** @throws CoveyError `invalid` if `dir` is not directly in `root` */
export function assertReleaseDir(root: string, dir: string): void {
  const name = path.basename(dir);
  if (path.resolve(path.dirname(dir)) !== path.resolve(root) || name === '' || name.startsWith('.')) {
    throw new CoveyError('invalid', `${dir} is not a release directory in ${root}.`);
  }
}

/**
 * Removes a directory below `root`, if it exists. It is renamed first, so that a crash cannot leave
 * a partial directory under the original name.
 * Errors: `refused` if a file system is mounted in it.
 */
export async function removeDirAtomically(root: string, dir: string): Promise<void> {
  const [mounted] = await mountPoints(dir);
  if (mounted !== undefined)
    throw new CoveyError('refused', `Cannot remove ${dir}: a file system is mounted at ${mounted}.`, {
      hint: `Check that the mount is no longer needed, and then run \`umount ${shellQuote(mounted)}\`.`,
    });
  const trash = path.join(root, `.${path.basename(dir)}.leaving-${randomBytes(4).toString('hex')}`);
  try {
    await rename(dir, trash);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return;
    throw error;
  }
  await rm(trash, { recursive: true, force: true });
}

/**
 * Removes the temporary directories that a crash left, and restores a release whose replacement was
 * interrupted. Do not call it while a release directory is being created or removed.
 */
export async function sweepReleaseDirs(root: string): Promise<string[]> {
  const entries = (await entriesOf(root)).map(({ name }) => name);
  const leftovers = entries.filter((name) =>
    /^\..+\.(cloning|replaced|leaving|building)-[0-9a-f]{8}$/.test(name),
  );
  for (const name of leftovers) {
    const [, replaced] = /^\.(.+)\.replaced-[0-9a-f]{8}$/.exec(name) ?? [];
    if (replaced !== undefined && !entries.includes(replaced))
      await rename(path.join(root, name), path.join(root, replaced));
    else await rm(path.join(root, name), { recursive: true, force: true });
  }
  return leftovers;
}

async function entriesOf(root: string): Promise<Dirent[]> {
  return (await ifExists(readdir(root, { withFileTypes: true }))) ?? [];
}
