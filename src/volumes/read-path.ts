import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, opendir } from 'node:fs/promises';
import { CoveyError } from '../lib/errors.ts';

/** An entry of a directory. */
export interface VolumeEntry {
  name: string;
  kind: 'file' | 'folder' | 'link' | 'other';
  /** In bytes. */
  size: number;
  /** In unix milliseconds. */
  modifiedAt: number;
  /** The permission bits, if they are known. */
  mode?: number;
}

/** Linux's O_PATH. It returns a handle for the path without opening a device or a pipe. */
const O_PATH = 0o10000000;

/**
 * Yields the entries of a directory, or the bytes of a file, under an untrusted `root`. Each path
 * component is opened relative to the previous one and must not be a symbolic link. The path
 * therefore cannot lead out of `root`, even if a directory is concurrently replaced with a link.
 * @throws CoveyError `invalid`, `not-found`, or `refused` for any other file type
 */
export async function* readVolumePath(
  root: string,
  path: string,
): AsyncGenerator<VolumeEntry | Buffer, void, undefined> {
  const names = path.split('/').filter((name) => name !== '');
  if (names.some((name) => name === '.' || name === '..' || name.includes('\0'))) {
    throw new CoveyError('invalid', `${JSON.stringify(path)} is not a valid path in a volume.`, {
      hint: 'Specify the path from the root of the volume, without "." or "..".',
    });
  }
  await using handle = await openUnderRoot(root, names, path);
  const stats = await handle.stat();
  if (stats.isDirectory()) yield* entriesOf(fdPath(handle));
  else if (stats.isFile()) yield* bytesOf(fdPath(handle));
  else {
    throw new CoveyError('refused', `${path} is not a regular file or a directory.`, {
      hint: 'If it is a symbolic link, specify the path of its target. Links are not followed.',
    });
  }
}

/** Returns a path to the open file itself, even if its name now refers to another file. */
const fdPath = ({ fd }: FileHandle) => `/proc/self/fd/${fd}`;

/** The errors for a missing path, and for a link or a file in place of a directory. */
const MISSING_PATH_CODES = ['ENOENT', 'ENOTDIR', 'ELOOP'];

async function openUnderRoot(root: string, names: readonly string[], path: string): Promise<FileHandle> {
  let current: FileHandle | undefined;
  try {
    current = await open(root, O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    for (const name of names) {
      const parent = current;
      current = await open(`${fdPath(parent)}/${name}`, O_PATH | constants.O_NOFOLLOW);
      await parent.close();
    }
    return current;
  } catch (cause) {
    await current?.close();
    const { code = '', message } = cause as NodeJS.ErrnoException;
    const description = path ? `${path} in the volume` : 'the volume';
    const text = MISSING_PATH_CODES.includes(code)
      ? `Cannot find ${description}.`
      : `Cannot open ${description}: ${message}.`;
    throw new CoveyError('not-found', text, {
      cause,
      hint: 'List the parent directory to check whether the path still exists.',
    });
  }
}

async function* entriesOf(directory: string): AsyncGenerator<VolumeEntry, void, undefined> {
  for await (const { name } of await opendir(directory)) {
    const stats = await lstat(`${directory}/${name}`).catch(() => undefined); // removed concurrently
    if (!stats) continue;
    const { size, mtimeMs, mode } = stats;
    yield { name, kind: kindOf(stats), size, modifiedAt: Math.floor(mtimeMs), mode: mode & 0o777 };
  }
}

function kindOf(stats: Stats): VolumeEntry['kind'] {
  if (stats.isFile()) return 'file';
  if (stats.isDirectory()) return 'folder';
  return stats.isSymbolicLink() ? 'link' : 'other';
}

async function* bytesOf(file: string): AsyncGenerator<Buffer, void, undefined> {
  await using opened = await open(file, constants.O_RDONLY);
  yield* withAtLeastOneChunk(opened.createReadStream({ autoClose: false }));
}

/**
 * Yields the chunks of a file. An empty file yields one empty chunk, which distinguishes it from an
 * empty directory.
 */
export async function* withAtLeastOneChunk(
  bytes: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer, void, undefined> {
  let isEmpty = true;
  for await (const each of bytes) {
    isEmpty = false;
    yield each;
  }
  if (isEmpty) yield Buffer.alloc(0);
}
