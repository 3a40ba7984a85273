import { statfs } from 'node:fs/promises';
import { runCommand } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { setSubvolumeReadonly, showSubvolume, snapshotSubvolume } from '../btrfs.ts';
import { formatSnapshotName, PART_LABEL_PREFIX } from '../snapshot-name.ts';
import { nextSnapshotStamp, type VolumeSnapshot, type VolumeStore } from '../store.ts';
import type { CutPoint } from './cuts.ts';
import type { SnapshotPins } from './pins.ts';

/**
 * A part of a large initial copy. `btrfs receive` cannot resume an interrupted stream, but an
 * increment contains only new data. Each part is therefore a snapshot without the files after a cut
 * point, sent as an increment of the previous part. A part that has arrived is a common snapshot
 * from which the next attempt continues. Parts are never restored, and are deleted when the
 * complete snapshot has arrived.
 */
export interface SnapshotPart {
  name: string;
  cut: CutPoint;
}

/** Labels the full copy that repairs a replica. As a part, it is only a parent, and is never restored. */
export const REPAIR_LABEL = `${PART_LABEL_PREFIX}repair`;

type PartStore = Pick<VolumeStore, 'snapshots' | 'snapshotPath' | 'removeSnapshot'>;

/**
 * Returns the parts that an earlier attempt created from `snapshot` with the same cut points, or
 * null if any is missing. Reusing them avoids disk work if the connection fails repeatedly.
 */
export function findReusableParts(
  snapshot: VolumeSnapshot,
  cuts: readonly CutPoint[],
  all: readonly VolumeSnapshot[],
): SnapshotPart[] | null {
  const parts: SnapshotPart[] = [];
  let { uuid } = snapshot.subvolume;
  for (const cut of cuts.toReversed()) {
    const part = all.find(
      ({ mark, subvolume }) => mark === labelOf(cut) && subvolume.readonly && subvolume.parentUuid === uuid,
    );
    if (!part) return null;
    parts.unshift({ name: part.name, cut });
    uuid = part.subvolume.uuid;
  }
  return parts;
}

/** Names new parts so that they sort in order, after all existing parts of the volume. */
export function nameSnapshotParts(
  volume: string,
  cuts: readonly CutPoint[],
  all: readonly VolumeSnapshot[],
): SnapshotPart[] {
  // A name is never reused, because the other node may have it with different content.
  const first = nextSnapshotStamp(all.filter(({ kind }) => kind === 'part'));
  return cuts.map((cut, index) => ({ name: formatSnapshotName(volume, first + index, labelOf(cut)), cut }));
}

function labelOf({ inode, mib }: CutPoint): string {
  return `${PART_LABEL_PREFIX}${inode}${mib === null ? '' : `-${mib}`}`;
}

/** Returns the cut point of a part, or null if the snapshot is not a part. */
export function cutPointOf({ kind, mark }: Pick<VolumeSnapshot, 'kind' | 'mark'>): CutPoint | null {
  const [, inode, mib] = (kind === 'part' && /^part-(\d+)(?:-(\d+))?$/.exec(mark ?? '')) || [];
  return inode === undefined ? null : { inode: Number(inode), mib: mib === undefined ? null : Number(mib) };
}

/** The size of the smallest part, which is the most that an early interruption can lose. */
export const MIN_PART_BYTES = 2 * 1024 ** 3;

/**
 * Whether the snapshot's file system contains enough data that splitting may be needed, and has
 * enough free space for the parts. Parts need only metadata, but running apps must not run out of
 * space.
 */
export async function maySendInParts(snapshot: string, minPartBytes: number): Promise<boolean> {
  const { blocks, bfree, bavail, bsize } = await statfs(snapshot);
  return (blocks - bfree) * bsize >= 2 * minPartBytes && bavail * bsize >= minPartBytes;
}

/**
 * Creates the parts of `snapshot`, which is not modified. Errors: `failed` if a file cannot be
 * removed or the disk is full, `cancelled`.
 */
export async function createSnapshotParts(
  store: Pick<VolumeStore, 'snapshotPath'>,
  snapshot: string,
  parts: readonly SnapshotPart[],
  signal: AbortSignal | undefined,
): Promise<void> {
  let from = store.snapshotPath(snapshot);
  // Working from the last part to the first removes each file once, instead of once per part.
  for (const { name, cut } of parts.toReversed()) {
    const part = store.snapshotPath(name);
    await snapshotSubvolume(from, part, { readonly: false, signal });
    await removeBeyond(part, cut, signal);
    await setSubvolumeReadonly(part, true, { signal });
    // With a received UUID, the other node would mistake the part for the complete snapshot. BTRFS
    // is not expected to assign one to a snapshot that was created writable.
    if ((await showSubvolume(part, { signal })).receivedUuid !== null)
      throw new CoveyError(
        'failed',
        `The partial snapshot ${name} has the received UUID of another snapshot.`,
      );
    from = part;
  }
}

async function removeBeyond(part: string, { inode, mib }: CutPoint, signal: AbortSignal | undefined) {
  const beyond = ['-inum', `+${inode}`, '-delete'];
  // The `<` makes the size a maximum, so a shorter file is not extended.
  const cut = ['truncate', '--no-create', `--size=<${mib}M`, '--', '{}', '+'];
  const last = mib === null ? [] : ['-o', '-inum', `${inode}`, '-exec', ...cut];
  // There is no timeout, because a million files take about a minute.
  await runCommand('find', [part, '-xdev', '-type', 'f', '(', ...beyond, ...last, ')'], {
    signal,
    timeoutMs: 0,
  });
}

/**
 * Deletes the parts among `snapshots` that no transfer is using. A failure is logged, and a later
 * purge deletes that part.
 * @param options `ofRepair` selects the copies of a repair instead, which must outlast other transfers
 */
export async function removeSnapshotParts(
  deps: {
    store: Pick<PartStore, 'removeSnapshot'>;
    pins: Pick<SnapshotPins, 'isPinned'>;
    log: { warn(fields: object, message: string): void };
  },
  snapshots: readonly VolumeSnapshot[],
  { ofRepair } = { ofRepair: false },
): Promise<void> {
  for (const { name, kind, mark } of snapshots) {
    if (kind !== 'part' || (mark === REPAIR_LABEL) !== ofRepair || deps.pins.isPinned(name)) continue;
    await deps.store.removeSnapshot(name).catch((thrown: unknown) => {
      deps.log.warn(
        { err: asCoveyError(thrown), snapshot: name },
        `Cannot delete the partial snapshot ${name}; a later purge will delete it`,
      );
    });
  }
}
