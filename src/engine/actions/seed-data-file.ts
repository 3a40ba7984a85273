import { chmod, chown, lstat, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { JOURNAL_SUFFIXES } from '../../app/settings/data/file-volumes.ts';
import { escapesDirectory } from '../../docker/compose/checkout.ts';
import { createMountedFiles, REPLACED_FILES_DIRECTORY } from '../../docker/data-file-links.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { ifExists } from '../../lib/files.ts';
import { assertCopyable } from '../../volumes/copy.ts';
import type { FilledVolume } from './filled-volumes.ts';

interface DataFileRequest {
  /** The release directory, and the file relative to it. */
  releaseDir: string;
  seed: string;
  file: NonNullable<FilledVolume['file']>;
}

/**
 * Copies a data file of the source, with its journals, into the empty directory `into`.
 * Errors: `invalid` if it is a link that leaves the source, `refused` if the volume store is too full.
 */
export async function copySourceFile(
  request: DataFileRequest,
  into: string,
  signal: AbortSignal,
): Promise<void> {
  const { releaseDir, seed, file } = request;
  const source = file.isLinked ? join(REPLACED_FILES_DIRECTORY, seed) : seed;
  for (const suffix of ['', ...JOURNAL_SUFFIXES]) {
    const from = join(releaseDir, source + suffix);
    if (!(await ifExists(lstat(from)))) continue;
    if (await escapesDirectory(releaseDir, source + suffix))
      throw new CoveyError('invalid', `Cannot fill a volume from ${seed}: it is not a file of the source.`, {
        hint: 'Replace the link by a file.',
      });
    await assertCopyable(from, into, { signal });
    const args = ['--dereference', '--preserve=mode,ownership,timestamps', '--reflink=auto'];
    await runCommand('cp', [...args, from, join(into, basename(seed) + suffix)], { signal, timeoutMs: 0 });
  }
}

/**
 * Copies a data file of the previous release, with its journals, into the empty directory `into`.
 * Returns false if that release has no such file. Errors: `invalid` if it is not a regular file.
 * @param extract extracts the file with this suffix into a directory, and returns whether it exists
 */
export async function copyDataFile(
  request: DataFileRequest,
  into: string,
  extract: (suffix: string, directory: string) => Promise<boolean>,
): Promise<boolean> {
  const target = join(into, basename(request.seed));
  for (const suffix of ['', ...JOURNAL_SUFFIXES]) {
    const scratch = await mkdtemp(join(into, '.copy-'));
    const [name] = (await extract(suffix, scratch)) ? await readdir(scratch) : [];
    if (name !== undefined && !(await lstat(join(scratch, name))).isFile())
      throw new CoveyError(
        'invalid',
        `Cannot copy ${request.seed}${suffix} into a volume: in the running app, it is not a regular file.`,
        {
          hint: 'Protect the directory that has the data instead.',
        },
      );
    if (name !== undefined) await rename(join(scratch, name), target + suffix);
    await rm(scratch, { recursive: true });
    if (name === undefined && suffix === '') return false;
  }
  await completeDataFile(request, into);
  return true;
}

/** Creates the files that are mounted, and lets the file's writers create journals next to it. */
export async function completeDataFile(
  { releaseDir, seed, file }: DataFileRequest,
  into: string,
): Promise<void> {
  const path = join(into, basename(seed));
  const found = await ifExists(lstat(path));
  // A missing file would be created by a user who can write to its directory.
  const parent = found ? undefined : await ifExists(lstat(join(releaseDir, dirname(seed))));
  const { uid, gid } = found ?? (parent?.uid ? parent : await lstat(into));
  const mode = ((found ?? parent)?.mode ?? 0o644) & 0o666;
  if (file.isMounted) await createMountedFiles(path, file.format);
  for (const name of await readdir(into)) {
    await chown(join(into, name), uid, gid);
    await chmod(join(into, name), mode);
  }
  await chown(into, uid, gid);
  await chmod(into, 0o755 | mode);
}
