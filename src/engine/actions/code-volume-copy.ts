// Turns the files of a running release, with everything that the app has written there, into a volume with code.
import { lstat, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { subpathOf } from '../../app/settings/data/mount-paths.ts';
import type { CodeVolume } from '../../app/settings/data/whole-mounts.ts';
import { recordListing } from '../../docker/code-volumes/index-file.ts';
import { type CodeListing, EMPTY_LISTING, readReleaseListing } from '../../docker/code-volumes/listing.ts';
import { escapesDirectory } from '../../docker/compose/checkout.ts';
import { PINNED_FILE } from '../../docker/compose/pinned.ts';
import {
  ENV_FILE,
  readPinnedModel,
  VALUES_LINK,
  withoutCoveyLines,
} from '../../docker/compose/release-files.ts';
import { dataFilesOf } from '../../docker/data-file-links.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError, ignoreCode } from '../../lib/errors.ts';
import { ifExists } from '../../lib/files.ts';
import { CODE_PART } from '../../lib/volume-parts.ts';
import { assertCopyable } from '../../volumes/copy.ts';

type CodeRoot = Pick<CodeVolume, 'path' | 'source'>;

/** A damaged release must not block the deploy that replaces it. All of its files then count as the app's. */
export const readRunningListing = async (
  dir: string,
  root: CodeRoot,
  signal: AbortSignal,
): Promise<CodeListing> =>
  (await readReleaseListing(dir, root, signal).catch(ignoreCode('failed'))) ?? EMPTY_LISTING;

/**
 * Copies the running release's files into the empty volume `into`. Returns false if it has none at the root.
 * Errors: `invalid` if the app has put a link in their place, `refused` if the volume store is too full.
 * @param from the directory that a container mounts, and the root's path in it
 */
export async function copyRunningCode(
  { running, root, from }: { running: string; root: CodeRoot; from: { directory: string; subpath: string } },
  into: string,
  signal: AbortSignal,
): Promise<boolean> {
  const source = await ifExists(realpath(posix.join(from.directory, from.subpath)));
  if (source === undefined) return false;
  if (await escapesDirectory(from.directory, from.subpath))
    throw new CoveyError(
      'invalid',
      `Cannot copy ${root.path} into a volume: it is a link that leaves the app's files.`,
      {
        hint: 'Replace the link by a directory in the running app.',
      },
    );
  const target = posix.join(into, CODE_PART);
  await assertCopyable(source, into, { signal });
  await runCommand('cp', ['--archive', '--reflink=auto', '--', source, target], { signal, timeoutMs: 0 });
  if (root.source === '.') await removeCoveyFiles(target);
  for (const { path, isLinked } of dataFilesOf(await readPinnedModel(running))) {
    const link = subpathOf(root.path, path);
    if (!isLinked || link === undefined || (await escapesDirectory(target, posix.dirname(link)))) continue;
    if ((await ifExists(lstat(posix.join(target, link))))?.isSymbolicLink())
      await rm(posix.join(target, link));
  }
  await recordListing(into, await readRunningListing(running, root, signal));
  return true;
}

async function removeCoveyFiles(directory: string): Promise<void> {
  // A volume with code has no pinned file, and any `.git` there is the app's own.
  if (!(await ifExists(lstat(posix.join(directory, PINNED_FILE))))) return;
  for (const name of ['.git', PINNED_FILE, VALUES_LINK])
    await rm(posix.join(directory, name), { recursive: true, force: true });
  const env = posix.join(directory, ENV_FILE);
  if ((await ifExists(lstat(env)))?.isFile())
    await writeFile(env, withoutCoveyLines(await readFile(env, 'utf8')));
}
