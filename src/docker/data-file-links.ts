import { chmod, chown, lstat, mkdir, readlink, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel } from '../app/compose/model.ts';
import {
  FILE_VOLUMES_TARGET,
  JOURNAL_SUFFIXES,
  mountedSuffixesOf,
  VOLUME_LINKS_DIRECTORY,
} from '../app/settings/data/file-volumes.ts';
import { generatedVolumeKey } from '../app/settings/data/mount-paths.ts';
import type { DataFileFormat } from '../app/settings/settings.ts';
import { summaryPathsOf } from '../app/settings/summary.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists, pathExists } from '../lib/files.ts';
import { escapesDirectory } from './compose/checkout.ts';
import { readPinnedModel } from './compose/release-files.ts';

/** The directory of a release with the source's files that links have replaced, by their paths. */
export const REPLACED_FILES_DIRECTORY = '.git/covey-replaced';

export interface DataFile {
  /** As `--data` spells it. */
  path: string;
  /** Relative to the release directory. */
  file: string;
  key: string;
  volume: string;
  /** Each mount of it, as `SERVICE:/PATH`. */
  mounts: string[];
  format: DataFileFormat;
  isLinked: boolean;
  isMounted: boolean;
}

/** Returns the files that a pinned release stores in volumes of their own. */
export function dataFilesOf(pinned: ProjectModel | undefined): DataFile[] {
  return summaryPathsOf(pinned).flatMap(({ path, seed, volume, part, mounts, file }) =>
    file && seed && volume && part === undefined
      ? [{ ...file, path, file: seed, key: generatedVolumeKey(path), volume, mounts }]
      : [],
  );
}

export const linkTargetOf = ({ key, file }: DataFile): string =>
  posix.join(FILE_VOLUMES_TARGET, key, posix.basename(file));

/** Whether the release has covey's link at the path of the data file. */
async function hasDataFileLink(dir: string, dataFile: DataFile): Promise<boolean> {
  const path = posix.join(dir, dataFile.file);
  // The app may have replaced a part of the path with a link.
  if (await escapesDirectory(dir, posix.dirname(dataFile.file))) return false;
  const isLink = (await ifExists(lstat(path)))?.isSymbolicLink() ?? false;
  return isLink && (await readlink(path)) === linkTargetOf(dataFile);
}

/**
 * Creates the links through which the containers of a pinned release reach its data files.
 * Errors: `invalid` if a data file is behind a link that leaves the source, or is a directory.
 * @param volumePath returns the directory of a volume on this node
 */
export async function linkDataFiles(dir: string, volumePath: (volume: string) => string): Promise<void> {
  for (const dataFile of dataFilesOf(await readPinnedModel(dir))) {
    if (dataFile.isMounted) {
      const link = posix.join(dir, VOLUME_LINKS_DIRECTORY, dataFile.key);
      await mkdir(posix.dirname(link), { recursive: true, mode: 0o700 });
      await rm(link, { force: true });
      await symlink(volumePath(dataFile.volume), link);
    }
    if (dataFile.isLinked && !(await hasDataFileLink(dir, dataFile))) await replaceByLink(dir, dataFile);
  }
}

async function replaceByLink(dir: string, dataFile: DataFile): Promise<void> {
  const { file } = dataFile;
  const path = posix.join(dir, file);
  if ((await escapesDirectory(dir, posix.dirname(file))) || (await ifExists(lstat(path)))?.isDirectory())
    throw new CoveyError('invalid', `Cannot store ${file} in a volume: it is not a file of the source.`, {
      hint: 'Replace the link or the directory by a file.',
    });
  const saved = posix.join(dir, REPLACED_FILES_DIRECTORY, file);
  // This is a repetition after a start, so the app has put its own data there.
  if ((await ifExists(lstat(saved))) && (await ifExists(lstat(path)))) return;
  await mkdir(posix.dirname(saved), { recursive: true, mode: 0o700 });
  await mkdir(posix.dirname(path), { recursive: true });
  for (const suffix of [...JOURNAL_SUFFIXES, '-shm', ''])
    await ifExists(rename(path + suffix, saved + suffix));
  await symlink(linkTargetOf(dataFile), path);
}

/** Omits the paths through which a pinned release mounts the files in its own volumes. */
export async function withoutDataFileMounts(dir: string, paths: Iterable<string>): Promise<string[]> {
  const own = dataFileMountsOf(dir, await readPinnedModel(dir));
  return [...paths].filter((path) => !own.includes(path));
}

/** Returns the paths through which the release in `dir` mounts the files in its own volumes. */
export function dataFileMountsOf(dir: string, model: ProjectModel | undefined): string[] {
  return dataFilesOf(model).flatMap(({ key, file, format, isMounted }) =>
    (isMounted ? mountedSuffixesOf(format) : []).map((suffix) =>
      posix.join(dir, VOLUME_LINKS_DIRECTORY, key, posix.basename(file) + suffix),
    ),
  );
}

/**
 * Prepares the volumes of a release's mounted data files for a start. Their data may come from a
 * release that reached the file only through a link. Errors: as `createMountedFiles`.
 */
export async function prepareMountedFiles(
  dir: string,
  volumePath: (volume: string) => string,
): Promise<void> {
  for (const { file, format, volume, isMounted } of dataFilesOf(await readPinnedModel(dir)))
    if (isMounted && (await pathExists(volumePath(volume))))
      await createMountedFiles(posix.join(volumePath(volume), posix.basename(file)), format);
}

/**
 * Creates a data file and its mounted companions if they are missing, because Docker needs them.
 * Errors: `refused` if one is not a regular file. Docker would follow a link to any file of the node.
 */
export async function createMountedFiles(path: string, format: DataFileFormat): Promise<void> {
  const { uid, gid, mode } = (await ifExists(lstat(path))) ?? (await lstat(posix.dirname(path)));
  for (const file of mountedSuffixesOf(format).map((suffix) => path + suffix)) {
    const found = await ifExists(lstat(file));
    if (found?.isFile()) continue;
    if (found)
      throw new CoveyError('refused', `Cannot mount ${file}: it is not a regular file.`, {
        hint: 'Replace it by a file, or restore a snapshot of the volume.',
      });
    await writeFile(file, '', { flag: 'wx' });
    await chown(file, uid, gid);
    await chmod(file, mode & 0o666);
  }
}

/** Removes everything that `linkDataFiles` has created. The replaced files are in the commit. */
export async function removeDataFileLinks(dir: string): Promise<void> {
  for (const dataFile of dataFilesOf(await readPinnedModel(dir)))
    if (await hasDataFileLink(dir, dataFile)) await rm(posix.join(dir, dataFile.file));
  if (!(await ifExists(lstat(posix.join(dir, '.git'))))?.isDirectory()) return;
  for (const name of [VOLUME_LINKS_DIRECTORY, REPLACED_FILES_DIRECTORY])
    await rm(posix.join(dir, name), { recursive: true, force: true });
}
