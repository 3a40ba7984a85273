import type { BigIntStats } from 'node:fs';
import { type FileHandle, lstat, opendir, readlink } from 'node:fs/promises';
import { CoveyError } from '../errors.ts';
import { ifExists } from '../files.ts';
import { fileKindOf, openDirectory, openRegularFile, type TreeRoot } from './directory.ts';
import {
  appendPath,
  type ByteString,
  COPY_CHUNK_BYTES,
  quotePath,
  type TreeEntry,
  type TreeItem,
} from './entries.ts';
import { describeFileError } from './file-errors.ts';

interface ReadTreeOptions {
  /** The root's path in error messages. */
  shownAs: ByteString;
  /** Only lists the entries of a directory, without their contents. Default: false. */
  isShallow?: boolean;
  signal?: AbortSignal;
}

interface Walk extends ReadTreeOptions {
  withContents: boolean;
  /** The first path of each file that has several names, by device and inode. */
  firstPaths: Map<string, ByteString>;
}

/**
 * Streams a tree at the pace of the consumer, without following symbolic links. A file that is
 * deleted meanwhile is omitted, and one that grows is read up to its earlier size.
 */
export function readTree(root: TreeRoot, options: ReadTreeOptions): AsyncGenerator<TreeItem, void> {
  return visit(root, '', { ...options, withContents: true, firstPaths: new Map() });
}

/** Returns the size of all files that `readTree` would read. */
export async function measureTree(root: TreeRoot, options: ReadTreeOptions): Promise<number> {
  let bytes = 0;
  for await (const item of visit(root, '', { ...options, withContents: false, firstPaths: new Map() }))
    if (!Buffer.isBuffer(item)) bytes += item.size;
  return bytes;
}

async function* visit({ parent, name }: TreeRoot, path: ByteString, walk: Walk): AsyncGenerator<TreeItem> {
  walk.signal?.throwIfAborted();
  const file = parent.pathOf(name);
  const unlessDeleted = <T>(operation: Promise<T>) => (path === '' ? operation : ifExists(operation));
  try {
    const stats = await unlessDeleted(lstat(file, { bigint: true }));
    if (stats === undefined) return;
    if (walk.isShallow && path !== '') {
      yield entryOf(path, stats);
    } else if (stats.isDirectory()) {
      await using directory = await unlessDeleted(openDirectory(file));
      if (directory === undefined) return;
      yield entryOf(path, stats);
      for await (const child of await opendir(directory.pathOf('.'), { encoding: 'latin1' }))
        yield* visit({ parent: directory, name: child.name }, appendPath(path, child.name), walk);
    } else if (stats.isSymbolicLink()) {
      const linkTarget = await unlessDeleted(readlink(file, 'latin1'));
      if (linkTarget !== undefined) yield { ...entryOf(path, stats), linkTarget };
    } else if (!stats.isFile()) {
      yield entryOf(path, stats);
    } else if (walk.withContents) {
      await using handle = await unlessDeleted(openRegularFile(file));
      if (handle === undefined) return;
      if (handle === null) throw changedError(appendPath(walk.shownAs, path), 'replaced');
      const entry = fileEntryOf(path, await handle.stat({ bigint: true }), walk);
      yield entry;
      yield* readFileContents(handle, entry.size, appendPath(walk.shownAs, path));
    } else {
      yield fileEntryOf(path, stats, walk);
    }
  } catch (thrown) {
    throw describeFileError(thrown, 'read', appendPath(walk.shownAs, path));
  }
}

function entryOf(path: ByteString, stats: BigIntStats): TreeEntry {
  return {
    path,
    kind: fileKindOf(stats),
    mode: Number(stats.mode) & 0o7777,
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    size: stats.isFile() ? Number(stats.size) : 0,
    modifiedAt: Number(stats.mtimeMs),
    linkTarget: '',
  };
}

/** Returns a hard link if the walk has already seen the file under another name. */
function fileEntryOf(path: ByteString, stats: BigIntStats, { firstPaths }: Walk): TreeEntry {
  const entry = entryOf(path, stats);
  if (entry.kind !== 'FILE' || stats.nlink < 2n) return entry;
  const inode = `${stats.dev}:${stats.ino}`;
  const linkTarget = firstPaths.get(inode);
  if (linkTarget !== undefined) return { ...entry, kind: 'HARD_LINK', size: 0, linkTarget };
  firstPaths.set(inode, path);
  return entry;
}

/** Yields exactly `size` bytes. @throws CoveyError `failed` if the file is shorter */
export async function* readFileContents(
  handle: FileHandle,
  size: number,
  shownAs: ByteString,
): AsyncGenerator<Buffer, void> {
  for (let position = 0; position < size;) {
    const buffer = Buffer.allocUnsafe(Math.min(COPY_CHUNK_BYTES, size - position));
    const { bytesRead } = await handle.read(buffer, 0, buffer.length, position);
    if (bytesRead === 0) throw changedError(shownAs, 'truncated');
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

const changedError = (path: ByteString, change: 'replaced' | 'truncated'): CoveyError =>
  new CoveyError('failed', `${quotePath(path)} was ${change} while it was being copied.`, {
    hint: 'Stop the program that writes to the file, and run the command again.',
  });
