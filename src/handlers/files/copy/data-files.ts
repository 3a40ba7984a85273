import { constants, createReadStream } from 'node:fs';
import { type FileHandle, open, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { projectOf } from '../../../app/identity.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { JOURNAL_SUFFIXES } from '../../../app/settings/data/file-volumes.ts';
import { generatedVolumeKey } from '../../../app/settings/data/mount-paths.ts';
import { findCodePart } from '../../../app/settings/data/whole-mounts.ts';
import type { DataFileFormat } from '../../../app/settings/settings.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { TreeRoot } from '../../../lib/file-copy/directory.ts';
import { appendPath, type ByteString, quotePath, toByteString } from '../../../lib/file-copy/entries.ts';
import type { StagedTree } from '../../../lib/file-copy/staging.ts';
import { ifExists } from '../../../lib/files.ts';
import type { DeclaredMounts, ServiceMount } from './mounts.ts';

const dataFilesOf = ({ name, record }: NamedRecord) =>
  (record.settings?.paths ?? []).flatMap(({ path, file: format }) => {
    const key = generatedVolumeKey(path);
    const volume = `${projectOf(name)}_${key}`;
    if (format === undefined) return [];
    if (record.volumes.includes(volume)) return [{ key, volume, format, name: posix.basename(path) }];
    const inCode = findCodePart(projectOf(name), path, record.volumes);
    return inCode ? [{ key, volume: inCode.volume, format, name: inCode.part }] : [];
  });

/** Describes the bind mount of each data file as a mount of that file in its volume. */
export function withDataFileVolumes(app: NamedRecord, [image, ...mounts]: DeclaredMounts): DeclaredMounts {
  const dataFiles = dataFilesOf(app);
  const resolve = (mount: ServiceMount): ServiceMount => {
    const file = dataFiles.find(({ key, name }) => mount.dataFile === `${key}/${name}`);
    return file ? { ...mount, kind: 'volume', volume: file.volume, subpath: toByteString(file.name) } : mount;
  };
  return [image, ...mounts.map(resolve)];
}

/** Returns undefined unless a path in a mount is a data file. */
export function dataFileFormatAt(
  app: NamedRecord,
  mount: ServiceMount,
  path: ByteString,
): DataFileFormat | undefined {
  const inVolume = appendPath(mount.subpath, posix.relative(mount.target, path));
  return dataFilesOf(app).find(
    ({ volume, name }) => volume === mount.volume && toByteString(name) === inVolume,
  )?.format;
}

/**
 * Replaces the contents of a data file in place, because a mount of it would keep showing the old file.
 * It empties SQLite's journals, which would corrupt the new database.
 * @throws CoveyError `refused` unless both files are regular files
 */
export async function overwriteDataFile(
  tree: StagedTree,
  { parent, name }: TreeRoot,
  format: DataFileFormat,
): Promise<void> {
  const refusal = () =>
    new CoveyError('refused', `Only a regular file can replace the data file ${quotePath(name)}.`);
  async function openEmptied(suffix: string): Promise<FileHandle | undefined> {
    // The app may have put a link or a pipe in the file's place.
    const flags = constants.O_WRONLY | constants.O_TRUNC | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const handle = await ifExists(open(parent.pathOf(name + suffix), flags));
    if (handle === undefined || (await handle.stat()).isFile()) return handle;
    await handle.close();
    throw refusal();
  }
  for await (const entry of tree.entries()) {
    if (entry.kind !== 'FILE') throw refusal();
    for (const suffix of format === 'sqlite' ? JOURNAL_SUFFIXES : [])
      await (await openEmptied(suffix))?.close();
    await using file = await openEmptied('');
    if (file === undefined) throw refusal();
    await writeFile(file, createReadStream(tree.contentsPath(entry)));
    await file.utimes(new Date(), new Date(entry.modifiedAt));
    await file.sync();
  }
}
