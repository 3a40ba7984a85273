import { streamCommandOutput } from '../../lib/command.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { VolumeStore } from '../store.ts';
import {
  filterUnmodifiedSnapshots,
  listParentCandidates,
  MAX_PARENT_CANDIDATES,
  snapshotIdentityOf,
} from './parents.ts';
import { transferEnvironment } from './priority.ts';

/**
 * Estimates the length of the `btrfs send` stream for `snapshot`, in bytes. It adds up all extents,
 * or those that are newer than the snapshot `parent`, and reads only metadata.
 *
 * Measured against the real stream, the estimate was 0.5 % too low for a database (93 MB; 0.6 % for
 * an increment of 129 MB), 0.1 % for one large file, and 1 % too high for 15,000 files of a program
 * (636 MB; 2.5 % for an increment that also copies and removes files). It ignores the names and
 * attributes of files, so it is only a quarter of the stream for 20,000 files of 100 bytes each. It
 * also ignores that shared extents are sent only once. A parent that was received without covey
 * appears older than its content, which makes the estimate too high.
 *
 * Errors: those of btrfs, and the signal's reason.
 */
export async function estimateSendBytes(
  snapshot: string,
  parent: { createdAtGeneration: number } | null,
  signal: AbortSignal,
): Promise<number> {
  // `find-new` includes the given generation. The parent contains nothing newer than its creation,
  // whereas its current generation may advance when a snapshot is created from it.
  const since = parent === null ? 0 : parent.createdAtGeneration + 1;
  let total = 0;
  await listExtents(snapshot, since, signal, ({ length, kind }) => {
    if (kind === 'data') total += length;
  });
  return total;
}

/** The time limit of `estimateMissingBytes`. It is short because a user is waiting for the plan. */
const ESTIMATE_TIMEOUT_MS = 10_000;

/**
 * Returns the identities of the volumes' snapshots here, for `estimateMissingBytes` on another
 * node.
 */
export async function listSnapshotIdentities(
  store: Pick<VolumeStore, 'snapshots'>,
  volumes: readonly string[],
): Promise<Record<string, string[]>> {
  const identities: Record<string, string[]> = {};
  for (const volume of volumes) {
    const all = (await store.snapshots(volume)).filter(({ subvolume }) => subvolume.readonly);
    identities[volume] = all.slice(-MAX_PARENT_CANDIDATES).map(snapshotIdentityOf);
  }
  return identities;
}

/**
 * Estimates how many bytes this node would send to bring its live volumes to a node that has the
 * snapshot identities in `states`. Returns undefined if the estimate takes too long. Errors: those
 * of btrfs, and the signal's reason.
 */
export async function estimateMissingBytes(
  store: Pick<VolumeStore, 'exists' | 'snapshots' | 'volumePath'>,
  states: Readonly<Record<string, readonly string[]>>,
  signal: AbortSignal,
): Promise<number | undefined> {
  const timeout = AbortSignal.timeout(ESTIMATE_TIMEOUT_MS);
  const combined = AbortSignal.any([signal, timeout]);
  let total = 0;
  try {
    for (const [volume, remoteIdentities] of Object.entries(states)) {
      if (!(await store.exists(volume))) continue;
      const all = await store.snapshots(volume);
      const common = listParentCandidates(filterUnmodifiedSnapshots(all)).find(({ identity }) =>
        remoteIdentities.includes(identity),
      );
      const since = all.find(({ name }) => name === common?.name)?.subvolume ?? null;
      total += await estimateSendBytes(store.volumePath(volume), since, combined);
    }
    return total;
  } catch (thrown) {
    if (timeout.aborted && !signal.aborted) return undefined;
    throw asCoveyError(thrown);
  }
}

/** A range of a file. Extents are listed by inode number, and by offset within a file. */
export interface Extent {
  inode: number;
  /** The position in the file, in bytes. */
  offset: number;
  length: number;
  /** The generation in which it was written. */
  generation: number;
  /** `kept` is preallocated space. Neither preallocated space nor holes are sent. */
  kind: 'data' | 'kept' | 'hole';
}

/** The data on the disk that an extent refers to. Several files and snapshots may share it. */
interface DiskExtent {
  /** 0 for a hole, and for a small file that is stored in the metadata. */
  address: number;
  /** The uncompressed size up to the end of the part that the extent uses. */
  minBytes: number;
}

type ExtentListener = (extent: Extent, onDisk: DiskExtent) => void;

/**
 * Calls `onExtent` for each extent of a snapshot that has `generation` or a newer one. Errors:
 * those of `estimateSendBytes`.
 */
export async function listExtents(
  snapshot: string,
  generation: number,
  signal: AbortSignal,
  onExtent: ExtentListener,
): Promise<void> {
  const args = ['subvolume', 'find-new', snapshot, `${generation}`];
  const options = { signal, label: 'btrfs find-new', env: transferEnvironment() };
  const read = createExtentReader(onExtent);
  for await (const chunk of streamCommandOutput('btrfs', args, options))
    read(Buffer.from(chunk).toString('latin1'));
}

const EXTENT =
  /^inode (\d+) file offset (\d+) len (\d+) disk start (\d+) offset (\d+) gen (\d+) flags (\S+) /gm;

/**
 * Parses the output of `btrfs subvolume find-new` in chunks of any size. It buffers only an
 * unfinished line.
 */
export function createExtentReader(onExtent: ExtentListener): (text: string) => void {
  let rest = '';
  return (text) => {
    const all = rest + text;
    const end = all.lastIndexOf('\n') + 1;
    rest = all.slice(end);
    for (const [, inode, offset, length, start, diskOffset, generation, flags = ''] of all
      .slice(0, end)
      .matchAll(EXTENT)) {
      const isHole = start === '0' && !flags.includes('INLINE');
      const extent: Extent = {
        inode: Number(inode),
        offset: Number(offset),
        length: Number(length),
        generation: Number(generation),
        kind: flags.includes('PREALLOC') ? 'kept' : isHole ? 'hole' : 'data',
      };
      onExtent(extent, { address: Number(start), minBytes: Number(diskOffset) + extent.length });
    }
  };
}
