// Fills the data paths that are parts of the volume of a directory around them.
import { chmod, chown, lstat, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { z } from 'zod';
import { JOURNAL_SUFFIXES } from '../../app/settings/data/file-volumes.ts';
import { EMPTY_SEED, isDataPart } from '../../app/settings/data/whole-mounts.ts';
import { summaryPathsOf } from '../../app/settings/summary.ts';
import { readReleaseListing } from '../../docker/code-volumes/listing.ts';
import { updateCodeVolume } from '../../docker/code-volumes/update.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { ifExists } from '../../lib/files.ts';
import { createDirectoryInside, type FilledVolume } from './filled-volumes.ts';
import { copySeed, type SeedRequest } from './seed-files.ts';

type Seeding = Pick<SeedRequest, 'releaseDir' | 'isTenant' | 'mountAccess'>;

/** Fills the empty directory `into` with everything that the source has for a volume. Errors: as `copySeed`. */
export async function fillFromSource(
  seeding: Seeding,
  { name: volume, seed, file, code }: FilledVolume,
  into: string,
  signal: AbortSignal,
): Promise<void> {
  if (code) await updateCodeVolume(into, await readReleaseListing(seeding.releaseDir, code, signal), signal);
  else if (seed !== undefined) await copySeed({ ...seeding, volume, seed, file }, into, signal);
  await seedDataParts({ ...seeding, volume, replaces: true }, into, signal);
}

/**
 * Copies data paths of the source into their places in a volume, each with the owner that its services need.
 * @param request.only the paths to copy if the volume does not have them. Default: all
 * @param request.replaces true for a new volume, whose copies of these paths have the owner of its root
 */
export async function seedDataParts(
  request: Seeding & { volume: string; only?: readonly string[]; replaces?: boolean },
  volumeDir: string,
  signal: AbortSignal,
): Promise<void> {
  const { releaseDir, volume, only, replaces } = request;
  const parts = summaryPathsOf(await readPinnedModel(releaseDir))
    .filter(isDataPart)
    .filter((each) => each.volume === volume && (only?.includes(each.path) ?? true));
  for (const { part, file, seed = EMPTY_SEED } of parts) {
    const target = posix.join(volumeDir, part);
    if (!(await createParent(volumeDir, part)) || (!replaces && (await ifExists(lstat(target))))) continue;
    const staging = `${target}.covey-filling`;
    await rm(staging, { recursive: true, force: true });
    await mkdir(staging, 0o755);
    await copySeed({ ...request, part, seed, file }, staging, signal);
    await moveIntoPlace(staging, target, file !== undefined);
  }
}

const createParent = async (volumeDir: string, part: string): Promise<boolean> =>
  !part.includes('/') || (await createDirectoryInside(volumeDir, posix.dirname(part)));

/** @param staging a directory that becomes `target`, or that contains it with its journals */
async function moveIntoPlace(staging: string, target: string, isFile: boolean): Promise<void> {
  await rm(target, { recursive: true, force: true });
  if (!isFile) return rename(staging, target);
  const [name, directory] = [posix.basename(target), posix.dirname(target)];
  // SQLite would apply the log of another database to this one.
  for (const suffix of ['-wal', '-shm']) await rm(target + suffix, { force: true });
  for (const each of await readdir(staging))
    if (['', ...JOURNAL_SUFFIXES].some((suffix) => each === name + suffix))
      await rename(posix.join(staging, each), posix.join(directory, each));
  // Whoever writes to the file must be able to create its journal.
  const [writer, parent] = [await lstat(staging), await lstat(directory)];
  if (parent.uid === 0) await chown(directory, writer.uid, writer.gid);
  await chmod(directory, (parent.mode & 0o7777) | (writer.mode & 0o022));
  await rm(staging, { recursive: true });
}

/** A volume whose content becomes a part of another one. */
export const mergeSchema = z.object({
  from: z.object({ volume: z.string(), part: z.string() }),
  to: z.object({ volume: z.string(), part: z.string() }),
  /** The volume has a data file under its name. */
  isFile: z.boolean(),
});
export type VolumeMerge = z.output<typeof mergeSchema>;

/** The same with a snapshot of the volume `from`, which no longer exists. */
export const snapshotMergeSchema = mergeSchema.extend({ snapshot: z.string() });
export type SnapshotMerge = z.output<typeof snapshotMergeSchema>;

/**
 * Copies a volume to its place in another one, which has only a mount point or an outdated copy there.
 * Errors: `refused` if a link or a file is in the way.
 */
export async function mergeVolume(
  { from, to, isFile }: VolumeMerge,
  directories: { from: string; to: string },
  signal: AbortSignal,
): Promise<void> {
  if (!(await createParent(directories.to, to.part)))
    throw new CoveyError(
      'refused',
      `Cannot copy volume ${from.volume} to ${to.part} in ${to.volume}: a link or a file is in the way.`,
      {
        hint: 'Replace it by a directory in the running app.',
      },
    );
  const target = posix.join(directories.to, to.part);
  const staging = `${target}.covey-filling`;
  await rm(staging, { recursive: true, force: true });
  const args = ['--archive', '--reflink=auto', '--', posix.join(directories.from, from.part), staging];
  await runCommand('cp', args, { signal, timeoutMs: 0 });
  await moveIntoPlace(staging, target, isFile);
}
