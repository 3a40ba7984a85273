import { lstat, realpath, statfs } from 'node:fs/promises';
import path from 'node:path';
import { type CommandResult, runCommand } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists, readMounts } from '../lib/files.ts';

/** The BTRFS metadata of a subvolume. UUIDs are in lower case, with dashes. */
export interface Subvolume {
  /** The subvolume's path, based on the path that the caller passed. */
  path: string;
  id: number;
  uuid: string;
  /** The UUID of the subvolume that this one is a snapshot of. */
  parentUuid: string | null;
  /** The UUID of the subvolume on the sending machine, if this one was received completely. */
  receivedUuid: string | null;
  /** Increases with every transaction that changes the subvolume. */
  generation: number;
  createdAtGeneration: number;
  readonly: boolean;
}

export interface BtrfsOptions {
  signal?: AbortSignal | undefined;
}

/** The file system type that `statfs` reports for BTRFS. */
export const BTRFS_MAGIC = 0x9123683e;
/** The root of every subvolume has this inode number, and no other directory on BTRFS does. */
const SUBVOLUME_INODE = 256;

/** Creates an empty, writable subvolume. Errors: `failed` if `target` exists. */
export async function createSubvolume(target: string, options: BtrfsOptions = {}): Promise<void> {
  await btrfs(['subvolume', 'create', target], options);
}

/**
 * Deletes a subvolume and its nested ones. Errors: `not-found`, `conflict` if it is not a
 * subvolume.
 */
export async function deleteSubvolume(target: string, options: BtrfsOptions = {}): Promise<void> {
  await assertSubvolume(target);
  if (await hasNestedSubvolumes(target, options)) await deleteNested(target, options);
  await btrfs(['subvolume', 'delete', target], options);
}

export async function hasNestedSubvolumes(target: string, options: BtrfsOptions = {}): Promise<boolean> {
  return (await btrfs(['subvolume', 'list', '-o', target], options)).stdout !== '';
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
  await btrfs(['subvolume', 'snapshot', ...(readonly ? ['-r'] : []), source, target], { signal });
}

/** Returns true for the root of a BTRFS subvolume, and false for any other or a missing path. */
export async function isSubvolume(target: string): Promise<boolean> {
  const stat = await lstatOrNull(target);
  if (!stat?.isDirectory() || stat.ino !== SUBVOLUME_INODE) return false;
  // The path may have disappeared since the `lstat`, because a restore replaces the volume.
  return (await ifExists(statfs(target)))?.type === BTRFS_MAGIC;
}

/**
 * Errors: `not-found` if `target` does not exist, `conflict` if it is a plain directory or a file.
 */
export async function assertSubvolume(target: string): Promise<void> {
  if (await isSubvolume(target)) return;
  if ((await lstatOrNull(target)) === null) throw new CoveyError('not-found', `${target} does not exist.`);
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
  return parseSubvolumeShow((await btrfs(['subvolume', 'show', target], options)).stdout, target);
}

/** Returns the subvolumes directly inside `directory`, in the order of their creation. */
export async function subvolumesIn(directory: string, options: BtrfsOptions = {}): Promise<Subvolume[]> {
  // `-o` omits nested subvolumes, whose names are controlled by any container that writes to a
  // volume.
  const columns = ['subvolume', 'list', '-o', '-u', '-q', '-R', '-c', '-g'];
  const [all, readonly, prefix] = await Promise.all([
    btrfs([...columns, directory], options),
    btrfs([...columns, '-r', directory], options),
    pathInFilesystem(directory),
  ]);
  const readonlyIds = new Set(parseSubvolumeList(readonly.stdout).map(({ id }) => id));
  return parseSubvolumeList(all.stdout)
    .filter((entry) => path.posix.dirname(`/${entry.path}`) === prefix)
    .map((entry) => ({
      ...entry,
      path: path.join(directory, path.posix.basename(entry.path)),
      readonly: readonlyIds.has(entry.id),
    }));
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
  await btrfs(['filesystem', 'sync', directory], options);
}

/** Errors: `refused`, with a hint, if `directory` is not on a BTRFS file system. */
export async function assertBtrfs(directory: string): Promise<void> {
  // The peer's container cannot see whether the host has a store that is only unmounted.
  const hint =
    `If this node already has a volume store, mount it: run \`mount ${directory}\` on the host. If that fails, ` +
    "check `dmesg | grep -i btrfs`. Do not format or resize the store's file. On a new node, or one without " +
    'an entry in /etc/fstab, run `node/install.sh --storage-only`, which preserves an existing store.';
  const type = await statfs(directory).then(
    (stat) => stat.type,
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return null;
      throw error;
    },
  );
  if (type === null)
    throw new CoveyError('refused', `The volume store ${directory} does not exist.`, { hint });
  if (type !== BTRFS_MAGIC)
    throw new CoveyError('refused', `The volume store ${directory} is not on BTRFS.`, { hint });
}

/** Parses the output of `btrfs subvolume show`. Exported for its test. */
export function parseSubvolumeShow(output: string, target: string): Subvolume {
  const fields = new Map<string, string>();
  // The output ends with the names of snapshots, which may contain anything.
  const [header = ''] = output.split(/^\s+Snapshot\(s\):/m);
  for (const line of header.split('\n')) {
    const match = /^\s+([A-Za-z ]+):\s+(.*)$/.exec(line);
    if (match?.[1] !== undefined && match[2] !== undefined)
      fields.set(match[1].toLowerCase(), match[2].trim());
  }
  const uuid = orNull(fields.get('uuid'));
  if (uuid === null)
    throw new CoveyError('internal', `The output of \`btrfs subvolume show ${target}\` contains no UUID.`);
  return {
    path: target,
    id: Number(fields.get('subvolume id')),
    uuid,
    parentUuid: orNull(fields.get('parent uuid')),
    receivedUuid: orNull(fields.get('received uuid')),
    generation: Number(fields.get('generation')),
    createdAtGeneration: Number(fields.get('gen at creation')),
    readonly: (fields.get('flags') ?? '').split(/[ ,]+/).includes('readonly'),
  };
}

const LIST_ENTRY =
  /^ID (\d+) gen (\d+) cgen (\d+) top level \d+ parent_uuid (\S+)\s+received_uuid (\S+)\s+uuid (\S+)\s+path (.*)$/s;

/** Parses `btrfs subvolume list -uqRcg`. Names may contain line breaks. Exported for its test. */
export function parseSubvolumeList(output: string): Omit<Subvolume, 'readonly'>[] {
  if (output === '') return [];
  const entries = output.replace(/\n$/, '').split(/\n(?=ID \d+ gen )/);
  const subvolumes = entries.flatMap((entry) => {
    const [match, id, generation, created, parent, received, uuid = '', name = ''] =
      LIST_ENTRY.exec(entry) ?? [];
    if (match === undefined) return [];
    return {
      path: name,
      id: Number(id),
      uuid,
      parentUuid: orNull(parent),
      receivedUuid: orNull(received),
      generation: Number(generation),
      createdAtGeneration: Number(created),
    };
  });
  if (subvolumes.length > 0) return subvolumes;
  throw new CoveyError(
    'internal',
    `Cannot parse the output of \`btrfs subvolume list\`: ${JSON.stringify(entries[0])}.`,
  );
}

/**
 * Returns the path of `directory` from the top of its file system, as `btrfs subvolume list` prints
 * it.
 */
async function pathInFilesystem(directory: string): Promise<string> {
  const real = await realpath(directory);
  let best: { root: string; point: string } | null = null;
  for (const mount of await readMounts()) {
    const contains = real === mount.point || real.startsWith(mount.point === '/' ? '/' : `${mount.point}/`);
    // `>=` because the later of two mounts on the same point hides the earlier one.
    if (contains && mount.point.length >= (best?.point.length ?? 0)) best = mount;
  }
  if (!best) throw new CoveyError('internal', `Cannot find the mount that contains ${real}.`);
  return path.posix.join(best.root, path.posix.relative(best.point, real));
}

function orNull(field: string | undefined): string | null {
  return field === undefined || field === '-' || field === '' ? null : field;
}

export async function lstatOrNull(target: string) {
  try {
    return await lstat(target);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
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
