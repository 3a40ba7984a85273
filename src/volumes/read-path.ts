import { lstat } from 'node:fs/promises';
import { CoveyError } from '../lib/errors.ts';
import { openDirectory, openParentOf } from '../lib/file-copy/directory.ts';
import {
  byteStringToText,
  pathNames,
  type TreeEntry,
  type TreeEntryKind,
  toByteString,
} from '../lib/file-copy/entries.ts';
import { readTree } from '../lib/file-copy/read-tree.ts';

/** An entry of a directory. */
export interface VolumeEntry {
  name: string;
  kind: 'file' | 'directory' | 'link' | 'other';
  /** For a file, its size in bytes. */
  size: number;
  /** In unix milliseconds. */
  modifiedAt: number;
  /** The permission bits, if they are known. */
  mode?: number;
}

const KINDS: Partial<Record<TreeEntryKind, VolumeEntry['kind']>> = {
  FILE: 'file',
  DIRECTORY: 'directory',
  SYMLINK: 'link',
};

/**
 * Yields the entries of a directory, or the bytes of a file, under an untrusted `root`. No symbolic
 * link is followed. An empty file yields one empty chunk, unlike an empty directory.
 * @throws CoveyError `invalid`, `not-found`, or `refused` for any other file type
 */
export async function* readVolumePath(
  root: string,
  path: string,
): AsyncGenerator<VolumeEntry | Buffer, void, undefined> {
  if (pathNames(path).some((name) => name === '.' || name === '..' || name.includes('\0'))) {
    throw new CoveyError('invalid', `${JSON.stringify(path)} is not a valid path in a volume.`, {
      hint: 'Specify the path from the root of the volume, without "." or "..".',
    });
  }
  const fail = (cause: NodeJS.ErrnoException) => Promise.reject(notFoundError(path, cause));
  await using parent = await openDirectory(Buffer.from(root)).catch(fail);
  await using location = await openParentOf({ parent, name: '.' }, toByteString(path)).catch(fail);
  await lstat(location.parent.pathOf(location.name)).catch(fail);
  for await (const item of readTree(location, { shownAs: toByteString(path), isShallow: true })) {
    if (Buffer.isBuffer(item)) yield item;
    else if (item.path !== '') yield volumeEntryOf(item);
    else if (item.kind === 'FILE' && item.size === 0) yield Buffer.alloc(0);
    else if (item.kind !== 'FILE' && item.kind !== 'DIRECTORY')
      throw new CoveyError('refused', `${path} is not a regular file or a directory.`, {
        hint: 'If it is a symbolic link, specify the path of its target. Links are not followed.',
      });
  }
}

function volumeEntryOf({ path, kind, size, modifiedAt, mode }: TreeEntry): VolumeEntry {
  return { name: byteStringToText(path), kind: KINDS[kind] ?? 'other', size, modifiedAt, mode: mode & 0o777 };
}

/** The errors for a missing path, and for a link or a file in place of a directory. */
const MISSING_PATH_CODES = ['ENOENT', 'ENOTDIR', 'ELOOP'];

function notFoundError(path: string, cause: NodeJS.ErrnoException): CoveyError {
  const description = path ? `${path} in the volume` : 'the volume';
  const text = MISSING_PATH_CODES.includes(cause.code ?? '')
    ? `Cannot find ${description}.`
    : `Cannot open ${description}: ${cause.message}.`;
  return new CoveyError('not-found', text, {
    cause,
    hint: 'List the parent directory to check whether the path still exists.',
  });
}
