import { hash } from 'node:crypto';

/** The `-printf` format of the listings: type, device, inode, ctime, size, blocks, file system, path. */
export const FILE_LISTING_FORMAT = '%y %D %i %C@ %s %b %F %P\\0';

/** An entry of a listing. The path is latin1, because a file name may contain any bytes. */
export interface ListedFile {
  isRegular: boolean;
  device: string;
  inode: string;
  /** The ctime in Unix seconds, with all digits. */
  changedAt: string;
  size: number;
  isSparse: boolean;
  fileSystem: string;
  /** Relative to the listed directory, and empty for the directory itself. */
  path: string;
}

const BLOCK_BYTES = 512;

/** Smaller holes are not worth rsync's slower way of writing sparse files. */
const MIN_HOLE_BYTES = 1024 * 1024;

/** Covers file systems that store times in whole seconds, and the kernel's coarse clock. */
const TIMESTAMP_MARGIN_SECONDS = 2;

/** These never write pages back, so a write through a memory mapping may leave no trace in the times. */
const MEMORY_FILE_SYSTEMS = ['tmpfs', 'ramfs'];

/** Yields the entries of a listing in batches. An incomplete last entry is dropped. */
export async function* parseFileListing(chunks: AsyncIterable<Buffer>): AsyncGenerator<ListedFile[]> {
  let rest = '';
  for await (const chunk of chunks) {
    const entries = `${rest}${chunk.toString('latin1')}`.split('\0');
    rest = entries.pop() ?? '';
    yield entries.map(parseEntry);
  }
}

function parseEntry(entry: string): ListedFile {
  const [type, device = '', inode = '', changedAt = '', size, blocks, fileSystem = '', ...path] =
    entry.split(' ');
  return {
    isRegular: type === 'f',
    device,
    inode,
    changedAt,
    size: Number(size),
    isSparse: Number(size) - Number(blocks) * BLOCK_BYTES >= MIN_HOLE_BYTES,
    fileSystem,
    path: path.join(' '),
  };
}

/** A flush of the old host's dirty pages that preceded a listing. */
export interface SourceFlush {
  /** The host's time before the flush, in Unix seconds. */
  at: number;
  /** False if only the file system of the listed directory was flushed. */
  isHostWide: boolean;
}

/** The comparison of one listing with the files whose copies are known to be exact. */
export interface FileScan {
  /** Returns true if the file's contents must be compared. Call it for every entry, in order. */
  hasChanged(file: ListedFile): boolean;
  /** Call this once the changed files have been copied. */
  commit(): void;
}

/**
 * Finds the files of one directory whose copy may differ even if size and mtime are equal.
 *
 * A flush write-protects all mapped pages, so every later write changes the file's ctime. A file
 * whose ctime was older than the flush, and which was copied afterwards, is therefore exact for as
 * long as its path, inode and ctime stay the same.
 */
export interface ChangeTracker {
  /** Without a flush, the scan proves nothing about the next one. */
  scan(flush: SourceFlush | undefined): FileScan;
  /** Returns true if other file systems are mounted inside the directory. */
  needsHostWideFlush(): boolean;
}

export function createChangeTracker(): ChangeTracker {
  let exactFiles = new Set<string>();
  let hasMounts = false;
  return {
    needsHostWideFlush: () => hasMounts,
    scan(flush) {
      const exactAfterCopy = new Set<string>();
      let rootDevice: string | undefined;
      const isSettled = ({ device, changedAt, fileSystem }: ListedFile) =>
        flush !== undefined &&
        (flush.isHostWide || device === rootDevice) &&
        Number(changedAt) < flush.at - TIMESTAMP_MARGIN_SECONDS &&
        !MEMORY_FILE_SYSTEMS.includes(fileSystem);
      return {
        hasChanged(file) {
          const { device, inode, changedAt, size, path } = file;
          rootDevice ??= device;
          if (!file.isRegular) return false;
          hasMounts ||= device !== rootDevice;
          // A digest needs less memory than the path, which matters with millions of files.
          const fingerprint = hash('sha1', `${device} ${inode} ${changedAt} ${size} ${path}`, 'binary');
          const isExact = exactFiles.has(fingerprint);
          if (isExact || isSettled(file)) exactAfterCopy.add(fingerprint);
          return !isExact;
        },
        commit() {
          exactFiles = exactAfterCopy;
        },
      };
    },
  };
}
