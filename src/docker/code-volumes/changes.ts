// Compares the files in a volume with two releases. The app may be running, so no link is followed.
import { createHash } from 'node:crypto';
import { lstat, readdir, readlink } from 'node:fs/promises';
import {
  openDirectory,
  openParentOf,
  openRegularFile,
  type TreeRoot,
} from '../../lib/file-copy/directory.ts';
import { appendPath, type ByteString } from '../../lib/file-copy/entries.ts';
import { hasCode } from '../../lib/files.ts';
import { databaseFormatOfFile } from '../compose/settings/source-files.ts';
import type { CodeState } from './index-file.ts';
import { type CodeListing, isInAny, parentOf } from './listing.ts';

/** Returns undefined for a path that is missing, or is behind a file or a link. */
export function ignoreAbsent(thrown: unknown): undefined {
  if (hasCode(thrown, 'ENOENT', 'ENOTDIR', 'ELOOP')) return undefined;
  throw thrown;
}

export interface CodeChanges {
  /** The paths to remove, each before its directory. */
  removed: ByteString[];
  /** The paths to write, each after its directory. They include the directories up to the root. */
  written: ByteString[];
  /** The disposable paths, which return to the release's state. */
  reset: ByteString[];
}

export function changesBetween(base: CodeState, next: CodeListing): CodeChanges {
  const data = [...base.data, ...next.data];
  const reset = next.disposable.filter(
    (path) =>
      base.disposable.includes(path) && !isInAny(data, path) && !data.some((each) => isInAny([path], each)),
  );
  const unfinished = base.unfinished?.paths ?? new Map();
  const written = new Set<ByteString>();
  const add = (path: ByteString | undefined): void => {
    if (path === undefined || written.has(path)) return;
    add(parentOf(path));
    written.add(path);
  };
  for (const [path, { id, access }] of next.entries) {
    const old = base.entries.get(path);
    if (old?.id !== id || old.access !== access || unfinished.has(path) || isInAny(reset, path)) add(path);
  }
  const removed = [...new Set([...base.entries.keys(), ...unfinished.keys()])].filter(
    (path) => path !== '' && !next.entries.has(path) && !isInAny(next.data, path),
  );
  return { removed: removed.sort().reverse(), written: [...written], reset };
}

/** Returns the ID that git would give a file or a link, in the format of `like`, or undefined for other kinds. */
export async function blobIdOf(file: Buffer, like: string): Promise<string | undefined> {
  const hash = createHash(like.length === 64 ? 'sha256' : 'sha1');
  if ((await lstat(file)).isSymbolicLink()) {
    const target = await readlink(file, 'buffer');
    return hash.update(`blob ${target.length}\0`).update(target).digest('hex');
  }
  await using handle = await openRegularFile(file);
  if (handle === null) return undefined;
  hash.update(`blob ${(await handle.stat()).size}\0`);
  for await (const chunk of handle.createReadStream({ autoClose: false })) hash.update(chunk);
  return hash.digest('hex');
}

/**
 * What a path in the volume contains:
 * - `release`: something that a release has put there
 * - `data`: a database, or a file that was data
 * - `same`: the app's file, with the content that the next release has
 * - `app`: anything else that the app has written
 */
export type Finding = 'absent' | 'directory' | 'release' | 'data' | 'same' | 'app';

export async function inspectPath(
  file: Buffer,
  path: ByteString,
  { base, next }: { base: CodeState; next: CodeListing },
): Promise<Finding> {
  const stats = await lstat(file).catch(ignoreAbsent);
  if (stats === undefined) return 'absent';
  const [old, wanted] = [base.entries.get(path), next.entries.get(path)];
  if (stats.isDirectory() && (wanted?.id ?? '') === '') return 'directory';
  if (isInAny(base.data, path)) return 'data';
  if (stats.isDirectory()) return 'directory';
  // Docker creates an empty file as the mount point of a file.
  if (old === undefined && stats.isFile() && stats.size === 0) return 'release';
  const id = await blobIdOf(file, wanted?.id || old?.id || '');
  const known = [old?.convertedId ?? old?.id, ...(base.unfinished?.paths.get(path) ?? [])];
  if (id !== undefined && known.includes(id)) return 'release';
  if (id !== undefined && id === wanted?.id) return 'same';
  await using handle = await openRegularFile(file);
  const isDatabase = handle !== null && (await databaseFormatOfFile(handle)) !== undefined;
  return isDatabase && !isInAny(next.disposable, path) ? 'data' : 'app';
}

/** Whether only the mode or the owner of a path differs between the releases. */
export const hasSameContent = (path: ByteString, base: CodeState, next: CodeListing): boolean =>
  base.entries.get(path)?.id === next.entries.get(path)?.id;

/** Returns the paths that both the app and the next release have changed. */
export async function findConflicts(
  root: TreeRoot,
  base: CodeState,
  next: CodeListing,
): Promise<ByteString[]> {
  const conflicts: ByteString[] = [];
  for (const path of changesBetween(base, next).written) {
    const isFile = next.entries.get(path)?.id !== '';
    if (isInAny(next.disposable, path) || (isFile && hasSameContent(path, base, next))) continue;
    await using location = await openParentOf(root, path).catch(ignoreAbsent);
    const finding =
      location && (await inspectPath(location.parent.pathOf(location.name), path, { base, next }));
    if (finding === 'app' || (finding === 'directory' && isFile && base.entries.get(path)?.id !== ''))
      conflicts.push(path);
  }
  return conflicts;
}

/** Whether the app has added or changed a file at or below `path`. */
export async function hasAppFiles({ parent, name }: TreeRoot, base: CodeState, path = ''): Promise<boolean> {
  const file = parent.pathOf(name);
  const finding = await inspectPath(file, path, { base, next: base });
  if (finding !== 'directory') return finding !== 'absent' && finding !== 'release';
  await using directory = await openDirectory(file);
  for (const child of await readdir(directory.pathOf('.'), 'latin1'))
    if (await hasAppFiles({ parent: directory, name: child }, base, appendPath(path, child))) return true;
  return false;
}
