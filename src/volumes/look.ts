import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, opendir } from 'node:fs/promises';
import { CoveyError } from '../lib/errors.ts';

/** Something of a folder. */
export interface Entry {
  name: string;
  kind: 'file' | 'folder' | 'link' | 'other';
  /** Bytes. */
  size: number;
  /** Unix milliseconds. */
  modifiedAt: number;
}

/** Linux's O_PATH: names what is there, and opens neither a device nor a pipe. */
const PATH_ONLY = 0o10000000;

/**
 * What is at a path below a folder whose owner nobody trusts: of a folder its entries, of a file
 * its bytes. Each part of the path is opened below the one before and is no link, so nothing leads
 * out of `root`, also if somebody replaces a folder by a link meanwhile.
 * @throws CoveyError `invalid`, `not-found`, and `refused` for what is neither
 */
export async function* lookAt(root: string, path: string): AsyncGenerator<Entry | Buffer, void, undefined> {
  const names = path.split('/').filter((name) => name !== '');
  if (names.some((name) => name === '.' || name === '..' || name.includes('\0'))) {
    throw new CoveyError('invalid', `${JSON.stringify(path)} is not a valid path in a volume.`, {
      hint: 'Specify the path from the root of the volume, without "." or "..".',
    });
  }
  await using found = await find(root, names, path);
  const stats = await found.stat();
  if (stats.isDirectory()) yield* entriesOf(placeOf(found));
  else if (stats.isFile()) yield* bytesOf(placeOf(found));
  else {
    throw new CoveyError('refused', `${path} is not a regular file or a directory.`, {
      hint: 'If it is a symbolic link, specify the path of its target. Links are not followed.',
    });
  }
}

/** Leads to the very thing that is open, whatever has its name by now. */
const placeOf = ({ fd }: FileHandle) => `/proc/self/fd/${fd}`;

/** What Linux says where there is nothing, or a link or a file in place of a folder. */
const MISSING = ['ENOENT', 'ENOTDIR', 'ELOOP'];

async function find(root: string, names: readonly string[], path: string): Promise<FileHandle> {
  let at: FileHandle | undefined;
  try {
    at = await open(root, PATH_ONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    for (const name of names) {
      const above = at;
      at = await open(`${placeOf(above)}/${name}`, PATH_ONLY | constants.O_NOFOLLOW);
      await above.close();
    }
    return at;
  } catch (cause) {
    await at?.close();
    const { code = '', message } = cause as NodeJS.ErrnoException;
    const what = path ? `${path} in the volume` : 'the volume';
    const text = MISSING.includes(code) ? `Cannot find ${what}.` : `Cannot open ${what}: ${message}.`;
    throw new CoveyError('not-found', text, {
      cause,
      hint: 'List the parent directory to check whether the path still exists.',
    });
  }
}

async function* entriesOf(folder: string): AsyncGenerator<Entry, void, undefined> {
  for await (const { name } of await opendir(folder)) {
    const stats = await lstat(`${folder}/${name}`).catch(() => undefined); // it has just gone
    if (stats) yield { name, kind: kindOf(stats), size: stats.size, modifiedAt: Math.floor(stats.mtimeMs) };
  }
}

function kindOf(stats: Stats): Entry['kind'] {
  if (stats.isFile()) return 'file';
  if (stats.isDirectory()) return 'folder';
  return stats.isSymbolicLink() ? 'link' : 'other';
}

async function* bytesOf(file: string): AsyncGenerator<Buffer, void, undefined> {
  await using opened = await open(file, constants.O_RDONLY);
  yield* orNone(opened.createReadStream({ autoClose: false }));
}

/** The bytes of a file. Where there are none they come once, unlike an empty folder's entries. */
export async function* orNone(bytes: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  let isEmpty = true;
  for await (const each of bytes) {
    isEmpty = false;
    yield each;
  }
  if (isEmpty) yield Buffer.alloc(0);
}
