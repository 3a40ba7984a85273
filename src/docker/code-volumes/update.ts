// Applies the difference between two releases to a volume with code, as `git pull` does to a working tree.
import { chmod, chown, lstat, mkdir, rename, rmdir, unlink } from 'node:fs/promises';
import { posix } from 'node:path';
import { runCommand } from '../../lib/command.ts';
import {
  openDirectory,
  openParentOf,
  openRegularFile,
  type TreeRoot,
} from '../../lib/file-copy/directory.ts';
import {
  appendPath,
  type ByteString,
  byteStringToBuffer,
  toByteString,
} from '../../lib/file-copy/entries.ts';
import { hasCode, pathExists } from '../../lib/files.ts';
import { CODE_PART } from '../../lib/volume-parts.ts';
import { type CodeChanges, changesBetween, hasSameContent, ignoreAbsent, inspectPath } from './changes.ts';
import { type CodeState, readCodeState, recordListing, recordUnfinishedUpdate } from './index-file.ts';
import { isInAny, parentOf, type ReleaseListing } from './listing.ts';
import { type StagedFiles, stageFiles } from './staging.ts';

/** Has the app's versions of the files that a release has replaced, in a directory `FROM-TO` per update. */
const REPLACED_DIRECTORY = 'replaced';

export interface CodeUpdateResult {
  /** The paths whose version from the app is now in `savedIn`, which is relative to the volume. */
  replaced: ByteString[];
  savedIn: string;
  /** The databases that the release would have replaced. */
  skipped: ByteString[];
}

interface Update extends CodeUpdateResult {
  volumeDir: string;
  root: TreeRoot;
  base: CodeState;
  next: ReleaseListing;
  staged: StagedFiles;
  /** The name of the directory in which the opposite update has saved the app's files. */
  opposite: string;
  /** The files that the release no longer has, and that stay because the app has changed them. */
  retained: ByteString[];
}

/**
 * Brings the release files in a volume to the state of `next`, and leaves all other files alone. Nothing that
 * the app has written is deleted, outside of the disposable paths. It is safe to run again after an
 * interruption, also with another release. Returns undefined if there was nothing to do.
 */
export async function updateCodeVolume(
  volumeDir: string,
  next: ReleaseListing,
  signal: AbortSignal,
): Promise<CodeUpdateResult | undefined> {
  const base = await readCodeState(volumeDir);
  if (base.id === next.id && !base.unfinished) return undefined;
  const changes = changesBetween(base, next);
  await using staged = await stageFiles(volumeDir, next, changes.written, signal);
  await recordUnfinishedUpdate(volumeDir, {
    id: next.id,
    paths: possibleContents(base, next, changes, staged),
  });
  const savedIn = posix.join(REPLACED_DIRECTORY, `${base.id}-${next.id}`);
  if (!base.unfinished) await retireDirectory(posix.join(volumeDir, savedIn));
  await using parent = await openDirectory(Buffer.from(volumeDir));
  const update: Update = {
    volumeDir,
    root: { parent, name: CODE_PART },
    base,
    next,
    staged,
    savedIn,
    opposite: `${next.id}-${base.unfinished?.id ?? base.id}`,
    replaced: [],
    skipped: [],
    retained: [],
  };
  await applyChanges(update, changes, signal);
  await runCommand('sync', ['--file-system', volumeDir], { signal, timeoutMs: 0 });
  const entries = new Map(next.entries);
  for (const [path, entry] of entries) {
    const old = base.entries.get(path);
    const convertedId = staged.convertedIds.get(path) ?? (old?.id === entry.id ? old.convertedId : undefined);
    if (convertedId !== undefined) entries.set(path, { ...entry, convertedId });
  }
  await recordListing(volumeDir, { ...next, entries, data: [...next.data, ...update.retained] });
  return { replaced: update.replaced, savedIn: update.savedIn, skipped: update.skipped };
}

/** Returns the contents that each changed path may have from this update or an interrupted one. */
function possibleContents(base: CodeState, next: ReleaseListing, changes: CodeChanges, staged: StagedFiles) {
  const paths = new Map(base.unfinished?.paths);
  for (const path of [...changes.removed, ...changes.written]) {
    const id = staged.convertedIds.get(path) ?? next.entries.get(path)?.id;
    if (!hasSameContent(path, base, next) || paths.has(path))
      paths.set(path, [...(paths.get(path) ?? []), ...(id ? [id] : [])]);
  }
  return paths;
}

/** Renames the directory of an earlier update between the same releases, whose files must not be overwritten. */
async function retireDirectory(directory: string): Promise<void> {
  if (await pathExists(directory)) await rename(directory, `${directory}.${Date.now()}`);
}

async function applyChanges(update: Update, changes: CodeChanges, signal: AbortSignal): Promise<void> {
  const at = async <Result>(path: ByteString, work: (file: Buffer) => Promise<Result>) => {
    signal.throwIfAborted();
    await using location = await openParentOf(update.root, path).catch(ignoreAbsent);
    return location && (await work(location.parent.pathOf(location.name)));
  };
  for (const [index, path] of changes.reset.entries())
    await at(path, (file) => rename(file, `${update.staged.directory}/reset-${index}`).catch(ignoreAbsent));
  for (const path of changes.removed) await at(path, (file) => removePath(update, path, file));
  /** The directories that were moved into place with everything in them. */
  const complete = new Set<ByteString | undefined>();
  for (const path of changes.written) {
    const isIncluded = path !== '' && complete.has(parentOf(path));
    if (isIncluded || (await at(path, (file) => writePath(update, path, file)))) complete.add(path);
  }
}

async function removePath(update: Update, path: ByteString, file: Buffer): Promise<void> {
  const finding = await inspectPath(file, path, update);
  if (finding === 'directory') return rmdir(file).catch(ignoreNotEmpty);
  if (finding !== 'release' && finding !== 'absent') return void update.retained.push(path);
  if (finding === 'release') await unlink(file);
  await restoreSavedFile(update, path, file);
}

function ignoreNotEmpty(thrown: unknown): void {
  if (!hasCode(thrown, 'ENOTEMPTY', 'EBUSY')) throw thrown;
}

/** Returns whether the paths inside this one need no further work. */
async function writePath(update: Update, path: ByteString, file: Buffer): Promise<boolean> {
  const { base, next, staged } = update;
  const isDirectory = next.entries.get(path)?.id === '';
  const finding = await inspectPath(file, path, update);
  const isOutdated = finding === 'absent' || (finding === 'release' && base.unfinished?.paths.has(path));
  const isKept = isDirectory ? finding === 'directory' : !isOutdated && hasSameContent(path, base, next);
  if (isKept) {
    if (base.entries.get(path)?.access !== next.entries.get(path)?.access && !isInAny(base.data, path))
      await copyAccess(staged.pathOf(path), file);
    return false;
  }
  if (finding === 'data') {
    if (!isInAny(base.data, path)) update.skipped.push(path);
    return true;
  }
  if (finding === 'release' && isDirectory) await unlink(file);
  if (finding === 'directory') await rmdir(file).catch(ignoreNotEmpty);
  if (finding !== 'release' && (await lstat(file).catch(ignoreAbsent)))
    await saveAppFile(update, path, file, finding === 'same');
  if (!(await restoreSavedFile(update, path, file))) await rename(staged.pathOf(path), file);
  return true;
}

/** Gives a file or a directory the owner and the mode of its staged copy. A link has neither. */
async function copyAccess(staged: Buffer, file: Buffer): Promise<void> {
  const stats = await lstat(staged);
  if (stats.isDirectory()) {
    await using directory = await openDirectory(file);
    await chown(directory.pathOf('.'), stats.uid, stats.gid);
    await chmod(directory.pathOf('.'), stats.mode & 0o7777);
  } else if (stats.isFile()) {
    await using handle = await openRegularFile(file);
    await handle?.chown(stats.uid, stats.gid);
    await handle?.chmod(stats.mode & 0o7777);
  }
}

const savedPathOf = (volumeDir: string, directory: string, path: ByteString): ByteString =>
  appendPath(toByteString(posix.join(volumeDir, directory, CODE_PART)), path);

async function saveAppFile(update: Update, path: ByteString, file: Buffer, isQuiet: boolean): Promise<void> {
  const saved = savedPathOf(update.volumeDir, update.savedIn, path);
  await mkdir(byteStringToBuffer(posix.dirname(saved)), { recursive: true });
  await rename(file, byteStringToBuffer(saved));
  if (!isQuiet && !isInAny(update.next.disposable, path)) update.replaced.push(path);
}

/** Moves a file back that the opposite update has saved. Returns whether there was one. */
async function restoreSavedFile(update: Update, path: ByteString, file: Buffer): Promise<boolean> {
  const replaced = { parent: update.root.parent, name: REPLACED_DIRECTORY };
  const inReplaced = appendPath(`${update.opposite}/${CODE_PART}`, path);
  await using location = await openParentOf(replaced, inReplaced).catch(ignoreAbsent);
  const saved = location?.parent.pathOf(location.name);
  const stats = saved && (await lstat(saved).catch(ignoreAbsent));
  // A directory there may only be the way to other saved files.
  if (saved === undefined || stats === undefined || stats.isDirectory()) return false;
  await rename(saved, file);
  return true;
}
