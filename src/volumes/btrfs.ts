import { lstat, realpath, statfs } from 'node:fs/promises';
import path from 'node:path';
import { type RunOutcome, run } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifThere, readMounts } from '../lib/files.ts';

/** What BTRFS knows of one subvolume. UUIDs are lower-case with dashes. */
export interface Subvolume {
  /** Where it lies, as the caller named the folder. */
  path: string;
  id: number;
  uuid: string;
  /** Of the subvolume that this one is a snapshot of. */
  parentUuid: string | null;
  /** Of the subvolume on the sending machine, if this one was received whole. */
  receivedUuid: string | null;
  /** Grows with every transaction that changes it. */
  generation: number;
  createdAtGeneration: number;
  readonly: boolean;
}

export interface BtrfsOptions {
  signal?: AbortSignal | undefined;
}

/** Type of the filesystem, as `statfs` says. */
export const BTRFS_MAGIC = 0x9123683e;
/** The root of every subvolume has this inode number, and no other folder on BTRFS has. */
const SUBVOLUME_INODE = 256;

/** Makes an empty, writable subvolume. Errors: `failed` if something of that name is there. */
export async function createSubvolume(target: string, options: BtrfsOptions = {}): Promise<void> {
  await btrfs(['subvolume', 'create', target], options);
}

/** Deletes a subvolume and those inside. Errors: `not-found`, `conflict` (no subvolume). */
export async function deleteSubvolume(target: string, options: BtrfsOptions = {}): Promise<void> {
  await assertSubvolume(target);
  if (await holdsSubvolumes(target, options)) await deleteInner(target, options);
  await btrfs(['subvolume', 'delete', target], options);
}

export async function holdsSubvolumes(target: string, options: BtrfsOptions = {}): Promise<boolean> {
  return (await btrfs(['subvolume', 'list', '-o', target], options)).stdout !== '';
}

/** `find` hands their names on itself: they may be any bytes. */
async function deleteInner(target: string, { signal }: BtrfsOptions): Promise<void> {
  const inner = ['-mindepth', '1', '-type', 'd', '-inum', `${SUBVOLUME_INODE}`, '-exec', 'btrfs'];
  const options = { signal, timeoutMs: 0 };
  // What lies in one that is read-only can't be deleted.
  await run('find', [target, ...inner, 'property', 'set', '-f', '-ts', '{}', 'ro', 'false', ';'], options);
  await run('find', [target, '-depth', ...inner, 'subvolume', 'delete', '{}', '+'], options);
}

/** Snapshots `source`, atomically. Errors: `conflict` if `target` exists: it would go inside. */
export async function snapshotSubvolume(
  source: string,
  target: string,
  { readonly, signal }: BtrfsOptions & { readonly: boolean },
): Promise<void> {
  await assertSubvolume(source);
  if (await lstatOrNull(target)) throw new CoveyError('conflict', `${target} already exists.`);
  await btrfs(['subvolume', 'snapshot', ...(readonly ? ['-r'] : []), source, target], { signal });
}

/** True for the root of a BTRFS subvolume; false for anything else, and for nothing at all. */
export async function isSubvolume(target: string): Promise<boolean> {
  const stat = await lstatOrNull(target);
  if (!stat?.isDirectory() || stat.ino !== SUBVOLUME_INODE) return false;
  // It may have gone since it was looked at: a restore puts another one in its place.
  return (await ifThere(statfs(target)))?.type === BTRFS_MAGIC;
}

/** Errors: `not-found` if nothing is there, `conflict` if it is a plain folder or file. */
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

/** Errors: as `assertSubvolume`. */
export async function showSubvolume(target: string, options: BtrfsOptions = {}): Promise<Subvolume> {
  await assertSubvolume(target);
  return parseShow((await btrfs(['subvolume', 'show', target], options)).stdout, target);
}

/** The subvolumes directly inside `folder`, in the order of their creation. */
export async function subvolumesIn(folder: string, options: BtrfsOptions = {}): Promise<Subvolume[]> {
  // `-o`: not those inside of other subvolumes, whose names whoever writes to a volume may choose.
  const columns = ['subvolume', 'list', '-o', '-u', '-q', '-R', '-c', '-g'];
  const [all, readonly, prefix] = await Promise.all([
    btrfs([...columns, folder], options),
    btrfs([...columns, '-r', folder], options),
    pathInFilesystem(folder),
  ]);
  const frozen = new Set(parseList(readonly.stdout).map(({ id }) => id));
  return parseList(all.stdout)
    .filter((entry) => path.posix.dirname(`/${entry.path}`) === prefix)
    .map((entry) => ({
      ...entry,
      path: path.join(folder, path.posix.basename(entry.path)),
      readonly: frozen.has(entry.id),
    }));
}

/** Freezes or thaws a subvolume. Refuses to thaw received ones, which lose their received UUID. */
export async function setReadonly(
  target: string,
  readonly: boolean,
  options: BtrfsOptions = {},
): Promise<void> {
  await assertSubvolume(target);
  await btrfs(['property', 'set', '-ts', target, 'ro', String(readonly)], options);
}

/** Puts everything on the disk that was written to the filesystem of `folder` so far. */
export async function syncFilesystem(folder: string, options: BtrfsOptions = {}): Promise<void> {
  await btrfs(['filesystem', 'sync', folder], options);
}

/** Errors: `refused` if `folder` is not on a BTRFS filesystem, with what to do about it. */
export async function assertBtrfs(folder: string): Promise<void> {
  // The peer's container cannot see whether the host has a store that is only unmounted.
  const hint =
    `If this node already has a volume store, mount it: run \`mount ${folder}\` on the host. If that fails, ` +
    "check `dmesg | grep -i btrfs`. Do not format or resize the store's file. On a new node, or one without " +
    'an entry in /etc/fstab, run `node/install.sh --storage-only`, which preserves an existing store.';
  const type = await statfs(folder).then(
    (stat) => stat.type,
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return null;
      throw error;
    },
  );
  if (type === null) throw new CoveyError('refused', `The volume store ${folder} does not exist.`, { hint });
  if (type !== BTRFS_MAGIC)
    throw new CoveyError('refused', `The volume store ${folder} is not on BTRFS.`, { hint });
}

/** The output of `btrfs subvolume show`. Exported for its test. */
export function parseShow(output: string, target: string): Subvolume {
  const fields = new Map<string, string>();
  // At its end are names of snapshots, which may hold anything.
  const [own = ''] = output.split(/^\s+Snapshot\(s\):/m);
  for (const line of own.split('\n')) {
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

/** Reads `btrfs subvolume list -uqRcg`. Names may have line breaks. Exported for its test. */
export function parseList(output: string): Omit<Subvolume, 'readonly'>[] {
  if (output === '') return [];
  const entries = output.replace(/\n$/, '').split(/\n(?=ID \d+ gen )/);
  const found = entries.flatMap((entry) => {
    const [whole, id, generation, created, parent, received, uuid = '', name = ''] =
      LIST_ENTRY.exec(entry) ?? [];
    if (whole === undefined) return [];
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
  if (found.length > 0) return found;
  throw new CoveyError(
    'internal',
    `Cannot parse the output of \`btrfs subvolume list\`: ${JSON.stringify(entries[0])}.`,
  );
}

/** `folder` from the top of its filesystem, as `btrfs subvolume list` writes paths. */
async function pathInFilesystem(folder: string): Promise<string> {
  const real = await realpath(folder);
  let best: { root: string; point: string } | null = null;
  for (const mount of await readMounts()) {
    const holds = real === mount.point || real.startsWith(mount.point === '/' ? '/' : `${mount.point}/`);
    // Of two mounts on one point the later covers the earlier, hence >=.
    if (holds && mount.point.length >= (best?.point.length ?? 0)) best = mount;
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

/** Has the kernel write out what it holds of the filesystem. An abort does not end that. */
export async function flushFilesystem(folder: string, { signal }: BtrfsOptions = {}): Promise<void> {
  await run('sync', ['--file-system', folder], { signal });
}

function btrfs(args: string[], { signal }: BtrfsOptions): Promise<RunOutcome> {
  return run('btrfs', args, { signal, label: `btrfs ${args[0]} ${args[1]}` });
}
