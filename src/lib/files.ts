import { randomUUID } from 'node:crypto';
import {
  access,
  link,
  mkdir,
  mkdtemp,
  open,
  readFile,
  realpath,
  rename,
  rm,
  stat,
  writeFile,
} from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { CoveyError } from './errors.ts';

/** Returns the result of a file operation, or undefined if the path does not exist. */
export async function ifExists<T>(operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation;
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT')) return undefined;
    throw thrown;
  }
}

/** A `catch` handler that ignores only the error for a path that does not exist. */
export function ignoreMissing(thrown: unknown): undefined {
  if (!hasCode(thrown, 'ENOENT', 'ENOTDIR')) throw thrown;
}

export async function pathExists(target: string): Promise<boolean> {
  try {
    await access(target);
    return true;
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT', 'ENOTDIR')) return false;
    throw thrown;
  }
}

/** Like `pathExists`, but returns false whatever the reason is, such as a missing permission. */
export const isAccessible = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  );

/** Returns false also for a path that is inaccessible for any reason. */
export const isDirectory = (path: string): Promise<boolean> =>
  stat(path).then(
    (stats) => stats.isDirectory(),
    () => false,
  );

/**
 * Returns the text of a file, or undefined if it does not exist. Errors: `failed`, with the path.
 */
export async function readIfExists(path: string): Promise<string | undefined> {
  return (await readBytesIfExists(path))?.toString();
}

async function readBytesIfExists(path: string): Promise<Buffer | undefined> {
  try {
    return await readFile(path);
  } catch (cause) {
    if (hasCode(cause, 'ENOENT')) return undefined;
    throw new CoveyError('failed', `Cannot read ${path}: ${String(cause)}.`, { cause });
  }
}

/**
 * Writes a file through a temporary file and a rename, unless it already contains `text`. Creates
 * the directory if needed. Returns true if the file was written. After a power failure the file has
 * either its old or its new content, and is never empty or partly written.
 * @param sync also flushes the rename, so that the new content is durable when the call resolves
 */
export async function writeIfChanged(
  path: string,
  text: string,
  { sync = false }: { sync?: boolean } = {},
): Promise<boolean> {
  const bytes = Buffer.from(text);
  if ((await readBytesIfExists(path))?.equals(bytes)) return false;
  // Without `flush`, a file system may persist the rename long before the content.
  await replaceFile(path, (temporary) => writeFile(temporary, bytes, { flush: true }), { sync });
  return true;
}

/** Like `writeIfChanged`, for the content that `write` writes and flushes to a temporary path. */
export async function replaceFile(
  path: string,
  write: (temporary: string) => Promise<void>,
  { sync = false }: { sync?: boolean } = {},
): Promise<void> {
  const temporary = join(dirname(path), `.${basename(path)}.${randomUUID()}`);
  try {
    await mkdir(dirname(path), { recursive: true });
    await write(temporary);
    await rename(temporary, path);
    if (sync) await syncPath(dirname(path));
  } catch (cause) {
    // A failed cleanup is ignored, because the write error is more informative.
    await rm(temporary, { force: true }).catch(() => undefined);
    throw new CoveyError('failed', `Cannot write ${path}: ${String(cause)}.`, { cause });
  }
}

/**
 * Writes a file atomically. Errors: `conflict` if the file exists, unless `overwrite` is set.
 * Without `overwrite`, only one of two concurrent writers succeeds.
 */
export async function writeNewFile(
  path: string,
  content: string | Uint8Array,
  { mode, overwrite }: { mode: number; overwrite: boolean },
): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  const temporary = join(dirname(path), `.${basename(path)}.${randomUUID()}`);
  try {
    await writeFile(temporary, content, { flag: 'wx', mode, flush: true });
    // A link fails if the name exists, whereas a rename would silently replace the file.
    if (overwrite) await rename(temporary, path);
    else await link(temporary, path);
  } catch (cause) {
    if (hasCode(cause, 'EEXIST')) {
      throw new CoveyError('conflict', `${path} already exists.`, {
        cause,
        hint: 'Use `--force` to overwrite it.',
      });
    }
    throw new CoveyError('failed', `Cannot write ${path}: ${String(cause)}.`, { cause });
  } finally {
    // A leftover temporary file is harmless, and a failed cleanup must not hide another error.
    await rm(temporary, { force: true }).catch(() => undefined);
  }
}

/** Runs `work` with a new private directory whose path starts with `prefix`, and deletes it afterwards. */
export async function withTemporaryDirectory<T>(
  prefix: string,
  work: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(prefix);
  try {
    return await work(directory);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Flushes a file or a directory's entries to disk. Flushing a file does not make its rename durable. */
export async function syncPath(path: string): Promise<void> {
  const handle = await open(path);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Returns the full paths of this process's mount points at or below `target`. */
export async function mountPoints(target: string): Promise<string[]> {
  const real = await ifExists(realpath(target));
  if (real === undefined) return [];
  const mounts = await readMounts();
  return mounts.map(({ point }) => point).filter((point) => point === real || point.startsWith(`${real}/`));
}

/**
 * Returns all mounts, each with its mount point and the mounted directory of its file system
 * (`root`). A later entry covers an earlier one.
 */
async function readMounts(): Promise<{ point: string; root: string }[]> {
  // The file exists only on Linux, but a peer runs nowhere else.
  const mountInfo = await readIfExists('/proc/self/mountinfo');
  return (mountInfo ?? '').split('\n').flatMap((line) => {
    const [, , , root, point] = line.split(' ').map(unescapeMount);
    return root === undefined || point === undefined ? [] : [{ point, root }];
  });
}

function unescapeMount(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

/** Returns whether `thrown` is a system error with one of these codes, such as `ENOENT`. */
export function hasCode(thrown: unknown, ...codes: string[]): boolean {
  return thrown instanceof Error && 'code' in thrown && codes.some((code) => code === thrown.code);
}
