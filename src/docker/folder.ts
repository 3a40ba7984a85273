import { randomBytes } from 'node:crypto';
import type { Dirent } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { run } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { exists, hasCode, ifThere, mountPoints, syncFolder } from '../lib/files.ts';

export { exists };

/** Other programs' files on the same disk are written too, in milliseconds. */
const SYNC_TIMEOUT = 10 * 60_000;

/** The releases of one app below `root`, as full paths. The original named them by their date. */
export async function deploymentsOf(root: string, name: string): Promise<string[]> {
  return (await readDeployments(root))(name);
}

/** As `deploymentsOf`, for many apps by one look at the disk. */
export async function readDeployments(root: string): Promise<(name: string) => string[]> {
  const folders = (await entriesOf(root)).filter((entry) => entry.isDirectory());
  return (name) =>
    folders
      .filter((folder) => folder.name.startsWith(name))
      .filter((folder) => /^(-[A-Za-z0-9_-]+|@[0-9T:.-]+)$/.test(folder.name.slice(name.length)))
      .map((folder) => path.join(root, folder.name))
      .sort();
}

/**
 * Makes a release's folder by `fill`, which gets a new path beside it. The folder appears when it
 * is whole and on the disk, and replaces what is there; on an error all stays as before.
 */
export async function placeDeployment(dir: string, fill: (staging: string) => Promise<void>): Promise<void> {
  const unique = randomBytes(4).toString('hex');
  const hidden = (what: string) => path.join(path.dirname(dir), `.${path.basename(dir)}.${what}-${unique}`);
  const [staging, replaced] = [hidden('cloning'), hidden('replaced')];
  let isPlaced = false;
  const undo = async () => {
    if (isPlaced) await rename(dir, staging);
    if (await exists(replaced)) await rename(replaced, dir);
    await rm(staging, { recursive: true, force: true });
  };
  await mkdir(path.dirname(dir), { recursive: true });
  try {
    await fill(staging);
    // By filesystem: one file after the other takes a thousand times as long.
    await run('sync', ['--file-system', staging], { timeoutMs: SYNC_TIMEOUT });
    if (await exists(dir)) await rename(dir, replaced);
    await rename(staging, dir);
    isPlaced = true;
    await syncFolder(path.dirname(dir));
  } catch (error) {
    await undo().catch(() => undefined); // the first error tells more, and a sweep does the rest
    throw error;
  }
  await rm(replaced, { recursive: true, force: true });
}

/** Removes a release's folder. Errors: as `assertDeployment`. */
export async function removeDeployment(root: string, dir: string): Promise<void> {
  assertDeployment(root, dir);
  await discard(root, dir);
}

/** @throws CoveyError `invalid` if it is not directly below `root` */
export function assertDeployment(root: string, dir: string): void {
  const name = path.basename(dir);
  if (path.resolve(path.dirname(dir)) !== path.resolve(root) || name === '' || name.startsWith('.')) {
    throw new CoveyError('invalid', `${dir} is not a release directory in ${root}.`);
  }
}

/**
 * Removes a folder below `root`, if it is there. It renames it first, so that a crash leaves no
 * half of it under a name that means a whole one. Errors: `refused` where something is mounted in
 * it.
 */
export async function discard(root: string, dir: string): Promise<void> {
  const [mounted] = await mountPoints(dir);
  if (mounted !== undefined)
    throw new CoveyError('refused', `Cannot remove ${dir}: a file system is mounted at ${mounted}.`, {
      hint: `Check that the mount is no longer needed, and then run \`umount ${mounted}\`.`,
    });
  const leaving = path.join(root, `.${path.basename(dir)}.leaving-${randomBytes(4).toString('hex')}`);
  try {
    await rename(dir, leaving);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return;
    throw error;
  }
  await rm(leaving, { recursive: true, force: true });
}

/** Removes what a crash left, and puts back what was not replaced. Not while that goes on. */
export async function sweepDeployments(root: string): Promise<string[]> {
  const entries = (await entriesOf(root)).map(({ name }) => name);
  const leftovers = entries.filter((name) => /^\..+\.(cloning|replaced|leaving)-[0-9a-f]{8}$/.test(name));
  for (const name of leftovers) {
    const [, replaced] = /^\.(.+)\.replaced-[0-9a-f]{8}$/.exec(name) ?? [];
    if (replaced !== undefined && !entries.includes(replaced))
      await rename(path.join(root, name), path.join(root, replaced));
    else await rm(path.join(root, name), { recursive: true, force: true });
  }
  return leftovers;
}

async function entriesOf(root: string): Promise<Dirent[]> {
  return (await ifThere(readdir(root, { withFileTypes: true }))) ?? [];
}
