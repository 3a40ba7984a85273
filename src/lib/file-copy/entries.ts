/**
 * A file name or path with one character per byte. Linux file names need not be valid UTF-8, and
 * this form works with string functions without changing them.
 */
export type ByteString = string;

export const toByteString = (text: string | Buffer): ByteString => Buffer.from(text).toString('latin1');

export const byteStringToBuffer = (bytes: ByteString): Buffer => Buffer.from(bytes, 'latin1');

export const byteStringToText = (bytes: ByteString): string => byteStringToBuffer(bytes).toString();

/** Formats a path for a message, with control characters escaped. */
export const quotePath = (path: ByteString): string => JSON.stringify(byteStringToText(path));

export interface FileOwner {
  uid: number;
  gid: number;
}

export type TreeEntryKind = 'FILE' | 'DIRECTORY' | 'SYMLINK' | 'HARD_LINK' | 'SPECIAL';

/** A file, directory or link of a copied tree. See `CopyEntry` in cluster.proto. */
export interface TreeEntry extends FileOwner {
  /** Relative to the root of the tree. Empty for the root. */
  path: ByteString;
  kind: TreeEntryKind;
  mode: number;
  size: number;
  /** In Unix milliseconds. */
  modifiedAt: number;
  linkTarget: ByteString;
}

/** A tree is a stream of entries in depth-first order. Each file is followed by its contents. */
export type TreeItem = TreeEntry | Buffer;

/** The size of the chunks in which files are read and sent. */
export const COPY_CHUNK_BYTES = 128 * 1024;

export const pathNames = (path: ByteString): ByteString[] => path.split('/').filter((name) => name !== '');

/** Appends a relative path, which may be empty, to a directory, which may be empty too. */
export function appendPath(directory: ByteString, relative: ByteString): ByteString {
  if (directory === '' || relative === '') return directory + relative;
  return directory.endsWith('/') ? directory + relative : `${directory}/${relative}`;
}

/** Returns whether `path` is `directory` or below it. Both must be normalized. */
export function isPathWithin(directory: ByteString, path: ByteString): boolean {
  return directory === '' || directory === '/' || path === directory || path.startsWith(`${directory}/`);
}
