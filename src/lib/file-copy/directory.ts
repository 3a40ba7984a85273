import { type BigIntStats, constants } from 'node:fs';
import { type FileHandle, lstat, open, readlink } from 'node:fs/promises';
import { ifExists } from '../files.ts';
import { type ByteString, byteStringToBuffer, type FileOwner, pathNames, toByteString } from './entries.ts';

/**
 * An open directory. On Linux, its paths go through the file descriptor, so they refer to this
 * directory even if a container replaces it or one of its parents with a symbolic link.
 */
export interface OpenDirectory extends AsyncDisposable {
  /** Returns the path of a direct child, or of the directory itself for ".". */
  pathOf(name: ByteString): Buffer;
}

/** The root of a tree, which may be any kind of file and need not exist. */
export interface TreeRoot {
  parent: OpenDirectory;
  name: ByteString;
}

/** Linux's O_PATH. It needs no permission to read, and does not open a device or a pipe. */
const O_PATH = 0o10000000;

const IS_LINUX = process.platform === 'linux';

/** Opens a directory. Fails with ENOTDIR or ELOOP if the last component is a symbolic link. */
export async function openDirectory(path: Buffer): Promise<OpenDirectory> {
  const flags = (IS_LINUX ? O_PATH : constants.O_RDONLY) | constants.O_DIRECTORY | constants.O_NOFOLLOW;
  const handle = await open(path, flags);
  const prefix = IS_LINUX ? `/proc/self/fd/${handle.fd}` : toByteString(path);
  return {
    pathOf: (name) => byteStringToBuffer(`${prefix}/${name}`),
    [Symbol.asyncDispose]: () => handle.close(),
  };
}

/** Opens a regular file for reading. Returns null if it has just become a link, a device or a pipe. */
export async function openRegularFile(path: Buffer): Promise<FileHandle | null> {
  // O_NONBLOCK keeps the call from waiting forever for a pipe.
  if (!IS_LINUX) return open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  await using found = await open(path, O_PATH | constants.O_NOFOLLOW);
  return (await found.stat()).isFile() ? await open(`/proc/self/fd/${found.fd}`, constants.O_RDONLY) : null;
}

/** Opens the directory that contains `path` in a tree, without following any symbolic link. */
export async function openParentOf(root: TreeRoot, path: ByteString): Promise<TreeRoot & AsyncDisposable> {
  let parent = await openDirectory(root.parent.pathOf('.'));
  let name = root.name;
  for (const next of pathNames(path)) {
    await using previous = parent;
    parent = await openDirectory(previous.pathOf(name));
    name = next;
  }
  return { parent, name, [Symbol.asyncDispose]: () => parent[Symbol.asyncDispose]() };
}

/** A file that exists at a source or a destination. */
export interface ExistingFile extends FileOwner {
  kind: 'FILE' | 'DIRECTORY' | 'SYMLINK' | 'SPECIAL';
  /** Empty unless the file is a symbolic link. */
  linkTarget: ByteString;
}

export function fileKindOf(stats: BigIntStats): ExistingFile['kind'] {
  if (stats.isFile()) return 'FILE';
  if (stats.isDirectory()) return 'DIRECTORY';
  return stats.isSymbolicLink() ? 'SYMLINK' : 'SPECIAL';
}

/** Inspects a file in a tree without following any link. Returns undefined if it is missing. */
export function inspectTreeFile(root: TreeRoot, path: ByteString): Promise<ExistingFile | undefined> {
  const inspect = async (): Promise<ExistingFile> => {
    await using location = await openParentOf(root, path);
    const file = location.parent.pathOf(location.name);
    const stats = await lstat(file, { bigint: true });
    const linkTarget = stats.isSymbolicLink() ? await readlink(file, 'latin1') : '';
    return { kind: fileKindOf(stats), uid: Number(stats.uid), gid: Number(stats.gid), linkTarget };
  };
  return ifExists(inspect());
}
