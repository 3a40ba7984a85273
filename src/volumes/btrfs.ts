import { lstat, statfs } from 'node:fs/promises';
import path from 'node:path';
import { type CommandResult, runCommand } from '../lib/command.ts';
import { abortError, CoveyError } from '../lib/errors.ts';
import { ifExists } from '../lib/files.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import { btrfsIoctl, type SubvolumeEntry, type SubvolumeMetadata } from './btrfs-ioctl.ts';

export interface Subvolume extends SubvolumeMetadata {
  /** The subvolume's path, based on the path that the caller passed. */
  path: string;
}

export interface BtrfsOptions {
  signal?: AbortSignal | undefined;
}

/** The file system type that `statfs` reports for BTRFS. */
export const BTRFS_MAGIC = 0x9123683e;
/** The root of every subvolume has this inode number, and no other directory on BTRFS does. */
const SUBVOLUME_INODE = 256;
/** A long list is read in batches, so that it does not delay the queries of a move. */
const DESCRIBE_BATCH_SIZE = 250;
/** The number of the system call `renameat2`, on each architecture that has a Node.js image. */
const RENAMEAT2_SYSCALLS: Partial<Record<NodeJS.Architecture, number>> = {
  x64: 316,
  arm64: 276,
  ppc64: 357,
  s390x: 347,
};

/** Creates an empty, writable subvolume. Errors: `failed` if `target` exists. */
export async function createSubvolume(target: string, options: BtrfsOptions = {}): Promise<void> {
  await changeEntry('create', target, options);
}

/**
 * Deletes a subvolume and its nested ones. Errors: `not-found`, `conflict` if it is not a
 * subvolume.
 */
export async function deleteSubvolume(target: string, options: BtrfsOptions = {}): Promise<void> {
  if (await hasNestedSubvolumes(target, options)) await deleteNested(target, options);
  await changeEntry('delete', target, options);
}

async function changeEntry(
  operation: 'create' | 'delete',
  target: string,
  { signal }: BtrfsOptions,
): Promise<void> {
  if (signal?.aborted) throw abortError(signal, `The change of ${target}`);
  // An abort cannot stop the kernel, so this waits for the outcome.
  await btrfsIoctl(operation, path.dirname(target), [path.basename(target)], undefined);
}

export async function hasNestedSubvolumes(target: string, options: BtrfsOptions = {}): Promise<boolean> {
  return (await showSubvolume(target, options)).hasNested;
}

/**
 * Lets `find` pass the names of the nested subvolumes to `btrfs`, because they may contain any
 * bytes.
 */
async function deleteNested(target: string, { signal }: BtrfsOptions): Promise<void> {
  const nestedArgs = ['-mindepth', '1', '-type', 'd', '-inum', `${SUBVOLUME_INODE}`, '-exec', 'btrfs'];
  const options = { signal, timeoutMs: 0 };
  // A subvolume inside a read-only subvolume cannot be deleted.
  await runCommand(
    'find',
    [target, ...nestedArgs, 'property', 'set', '-f', '-ts', '{}', 'ro', 'false', ';'],
    options,
  );
  await runCommand('find', [target, '-depth', ...nestedArgs, 'subvolume', 'delete', '{}', '+'], options);
}

/**
 * Snapshots `source` atomically. Errors: `conflict` if `target` exists, because BTRFS would create
 * the snapshot inside it.
 */
export async function snapshotSubvolume(
  source: string,
  target: string,
  { readonly, signal }: BtrfsOptions & { readonly: boolean },
): Promise<void> {
  await assertSubvolume(source);
  if (await lstatOrNull(target)) throw new CoveyError('conflict', `${target} already exists.`);
  if (signal?.aborted) throw abortError(signal, `The snapshot of ${source}`);
  const args = [path.basename(target), path.resolve(source), Number(readonly)];
  // An abort cannot stop the kernel, so this waits for the outcome, which a cleanup may then undo.
  await btrfsIoctl('snapshot', path.dirname(target), args, undefined);
}

/** Atomically swaps two subvolumes, so that neither path is ever missing. */
export async function exchangeSubvolumes(first: string, second: string): Promise<void> {
  const syscall = RENAMEAT2_SYSCALLS[process.arch];
  if (syscall === undefined)
    throw new CoveyError('refused', `Cannot replace ${second} on the CPU architecture ${process.arch}.`, {
      hint: 'Use a node with an amd64 or arm64 CPU.',
    });
  const args = [syscall, path.basename(first), path.resolve(second)];
  await btrfsIoctl('exchange', path.dirname(first), args, undefined);
}

async function pathKindOf(target: string): Promise<'subvolume' | 'missing' | 'other'> {
  const stat = await lstatOrNull(target);
  if (stat === null) return 'missing';
  if (!stat.isDirectory() || stat.ino !== SUBVOLUME_INODE) return 'other';
  const filesystem = await ifExists(statfs(target));
  // The subvolume may have been deleted since the `lstat`.
  if (filesystem === undefined) return 'missing';
  return filesystem.type === BTRFS_MAGIC ? 'subvolume' : 'other';
}

/** Returns true for the root of a BTRFS subvolume, and false for any other or a missing path. */
export async function isSubvolume(target: string): Promise<boolean> {
  return (await pathKindOf(target)) === 'subvolume';
}

/**
 * Errors: `not-found` if `target` does not exist, `conflict` if it is a plain directory or a file.
 */
export async function assertSubvolume(target: string): Promise<void> {
  const kind = await pathKindOf(target);
  if (kind === 'subvolume') return;
  if (kind === 'missing') throw new CoveyError('not-found', `${target} does not exist.`);
  throw new CoveyError(
    'conflict',
    `${target} is not a BTRFS subvolume, so covey does not use or change it.`,
    {
      hint: 'Move it elsewhere, or create a subvolume with `btrfs subvolume create` and move the content into it.',
    },
  );
}

/** Errors: those of `assertSubvolume`. */
export async function showSubvolume(target: string, options: BtrfsOptions = {}): Promise<Subvolume> {
  await assertSubvolume(target);
  const [metadata] = await btrfsIoctl('show', target, [], options.signal);
  if (!metadata) throw new CoveyError('not-found', `${target} does not exist.`);
  return { ...metadata, path: target };
}

/**
 * Whether a transaction after `generation` has changed a subvolume, even one that is not committed
 * yet. Writes that are only in the page cache are not detected.
 */
export async function hasChangesAfter(
  target: string,
  generation: number,
  { signal }: BtrfsOptions = {},
): Promise<boolean> {
  return (await btrfsIoctl('changed', target, [generation], signal)).includes(true);
}

/** Returns the subvolumes directly inside `directory`, in the order of their creation. */
export async function subvolumesIn(directory: string, options: BtrfsOptions = {}): Promise<Subvolume[]> {
  return describeSubvolumes(directory, await listSubvolumeEntries(directory, '', options), options);
}

/** Like `subvolumesIn`, but returns only IDs and names, and only the names with the prefix. */
export function listSubvolumeEntries(
  directory: string,
  prefix: string,
  { signal }: BtrfsOptions = {},
): Promise<SubvolumeEntry[]> {
  return btrfsIoctl('entries', directory, [prefix], signal);
}

/** Returns the metadata of a directory's entries. Omits the subvolumes that were deleted since. */
export async function describeSubvolumes(
  directory: string,
  entries: readonly SubvolumeEntry[],
  { signal }: BtrfsOptions = {},
): Promise<Subvolume[]> {
  const found: Subvolume[] = [];
  for (let start = 0; start < entries.length; start += DESCRIBE_BATCH_SIZE) {
    const names = new Map(entries.slice(start, start + DESCRIBE_BATCH_SIZE));
    for (const metadata of await btrfsIoctl('describe', directory, [...names.keys()], signal))
      found.push(Object.assign(metadata, { path: path.join(directory, names.get(metadata.id) ?? '') }));
  }
  return found;
}

/**
 * Makes a subvolume read-only or writable. Fails to make a received subvolume writable, because it
 * would lose its received UUID.
 */
export async function setSubvolumeReadonly(
  target: string,
  readonly: boolean,
  options: BtrfsOptions = {},
): Promise<void> {
  await assertSubvolume(target);
  await btrfs(['property', 'set', '-ts', target, 'ro', String(readonly)], options);
}

/** Commits all pending writes of the file system that contains `directory`. */
export async function syncFilesystem(directory: string, options: BtrfsOptions = {}): Promise<void> {
  await btrfsIoctl('sync', directory, [], options.signal);
}

/** Commits the metadata of the file system that contains `directory`. Data in the page cache stays there. */
export async function commitTransaction(directory: string, options: BtrfsOptions = {}): Promise<void> {
  await btrfsIoctl('commit', directory, [], options.signal);
}

/** Errors: `refused`, with a hint, if `directory` is not on a BTRFS file system. */
export async function assertBtrfs(directory: string): Promise<void> {
  // The peer's container cannot see whether the host has a store that is only unmounted.
  const hint =
    `If this node already has a volume store, mount it: run \`mount ${shellQuote(directory)}\` on the host. If that fails, ` +
    "check `dmesg | grep -i btrfs`. Do not format or resize the store's file. On a new node, or one without " +
    'an entry in /etc/fstab, run `node/install.sh --storage-only`, which preserves an existing store.';
  const type = (await ifExists(statfs(directory)))?.type;
  if (type === undefined)
    throw new CoveyError('refused', `The volume store ${directory} does not exist.`, { hint });
  if (type !== BTRFS_MAGIC)
    throw new CoveyError('refused', `The volume store ${directory} is not on BTRFS.`, { hint });
}

export async function lstatOrNull(target: string) {
  return (await ifExists(lstat(target))) ?? null;
}

/**
 * Makes the kernel write out the file system's cached data. An abort does not stop the write-out.
 */
export async function flushFilesystem(directory: string, { signal }: BtrfsOptions = {}): Promise<void> {
  await runCommand('sync', ['--file-system', directory], { signal });
}

function btrfs(args: string[], { signal }: BtrfsOptions): Promise<CommandResult> {
  return runCommand('btrfs', args, { signal, label: `btrfs ${args[0]} ${args[1]}` });
}
