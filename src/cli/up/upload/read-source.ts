import { closeSync, constants, fstatSync, openSync, readSync, type Stats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { hasCode } from '../../../lib/files.ts';
import { yieldToEventLoop } from '../../../lib/sleep.ts';
import { type BytePath, displayPath, pathOnDisk } from './byte-path.ts';

const CHUNK_BYTES = 256 * 1024;

/** A path in the directory, as the scan found it. */
export interface SourceEntry {
  path: BytePath;
  stats: Stats;
  /** The target of a symbolic link. */
  target?: BytePath;
  /** True for a data directory and everything in it. */
  isData: boolean;
}

export const sourceChangedError = (path: BytePath): CoveyError =>
  new CoveyError('failed', `${displayPath(path)} changed while covey was reading the directory.`, {
    hint: 'Stop the program that writes to it, for example with `docker compose stop`, or list the path in .coveyignore. Then run the command again.',
  });

/** Converts the error of a file system call on a path of the upload. */
export function sourceReadError(path: BytePath, thrown: unknown): CoveyError {
  if (thrown instanceof CoveyError) return thrown;
  if (hasCode(thrown, 'ENOENT', 'ENOTDIR', 'ELOOP')) return sourceChangedError(path);
  if (hasCode(thrown, 'EACCES', 'EPERM'))
    return new CoveyError('invalid', `Cannot read ${displayPath(path)}: permission denied.`, {
      cause: thrown,
      hint: 'A container may have created it as another user. To upload it, stop the container and run the command with `sudo -E`. To start without it, move it out of the directory or list it in .coveyignore.',
    });
  return new CoveyError('failed', `Cannot read ${displayPath(path)}: ${asCoveyError(thrown).message}`, {
    cause: thrown,
  });
}

/**
 * Returns a file's text with one character for each byte. Returns undefined if it is missing or
 * unreadable: that is an error only if the path is part of the upload, which the scan reports.
 */
export async function readSourceText(root: string, path: BytePath): Promise<string | undefined> {
  try {
    const file = pathOnDisk(root, path);
    return (await stat(file)).isFile() ? await readFile(file, 'latin1') : undefined;
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES')) return undefined;
    throw sourceReadError(path, thrown);
  }
}

/**
 * Yields the content of a regular file. For a small file, calls through the thread pool would take several times
 * as long as these synchronous ones.
 * @throws CoveyError if the file is unreadable, or has changed since the scan
 */
export async function* readSourceFile(
  root: string,
  { path, stats }: SourceEntry,
): AsyncGenerator<Buffer, void> {
  try {
    // The path may have become a link or a FIFO since the scan.
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const file = openSync(pathOnDisk(root, path), flags);
    try {
      for (let left = stats.size; left > 0;) {
        const buffer = Buffer.allocUnsafe(Math.min(left, CHUNK_BYTES));
        const bytesRead = readSync(file, buffer);
        if (bytesRead === 0) throw sourceChangedError(path);
        left -= bytesRead;
        yield buffer.subarray(0, bytesRead);
        if (left > 0) await yieldToEventLoop();
      }
      const { size, mtimeMs } = fstatSync(file);
      if (size !== stats.size || mtimeMs !== stats.mtimeMs) throw sourceChangedError(path);
    } finally {
      closeSync(file);
    }
  } catch (thrown) {
    throw sourceReadError(path, thrown);
  }
}
