import { statfs } from 'node:fs/promises';
import { run } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { setReadonly, showSubvolume, snapshotSubvolume } from '../btrfs.ts';
import { formatSnapshotName, PART } from '../snapshot-name.ts';
import { nextStamp, type Snapshot, type Store } from '../store.ts';
import type { Cut } from './cuts.ts';
import type { Pins } from './pins.ts';

/**
 * `btrfs receive` can't go on with a stream that broke off, but an increment costs only what is
 * new. So a big first copy goes in parts: each is a snapshot of which all files beyond a cut are
 * removed, sent as an increment of the part before. What has landed is a state in common, from
 * which the next try goes on. A part is nobody's data, and goes when the whole has landed.
 */
export interface Part {
  name: string;
  cut: Cut;
}

type PartStore = Pick<Store, 'snapshots' | 'snapshotPath' | 'removeSnapshot'>;

/**
 * The parts that a former try made of `snapshot` with the same cuts; null where they are not all
 * there. A line that breaks again and again makes no work on the disk.
 */
export function madeBefore(
  snapshot: Snapshot,
  cuts: readonly Cut[],
  all: readonly Snapshot[],
): Part[] | null {
  const parts: Part[] = [];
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

/** Names the parts of a volume, so that of all there are the last one is the newest. */
export function namedParts(volume: string, cuts: readonly Cut[], all: readonly Snapshot[]): Part[] {
  // Never a name again that the other node may have of a former try, with another content.
  const first = nextStamp(all.filter(({ kind }) => kind === 'part'));
  return cuts.map((cut, index) => ({ name: formatSnapshotName(volume, first + index, labelOf(cut)), cut }));
}

function labelOf({ inode, mib }: Cut): string {
  return `${PART}${inode}${mib === null ? '' : `-${mib}`}`;
}

/** Where a part ends; null for what is none. */
export function cutOf({ kind, mark }: Pick<Snapshot, 'kind' | 'mark'>): Cut | null {
  const [, inode, mib] = (kind === 'part' && /^part-(\d+)(?:-(\d+))?$/.exec(mark ?? '')) || [];
  return inode === undefined ? null : { inode: Number(inode), mib: mib === undefined ? null : Number(mib) };
}

/** Bytes of the smallest part: what a break costs at most, early in the copy. */
export const LEAST_PART = 2 * 1024 ** 3;

/**
 * Whether the filesystem of a snapshot holds so much that it may have to go in parts of `least`
 * bytes, and has room to make them: that takes only metadata, but none of it may be missing to an
 * app that runs.
 */
export async function mayGoInParts(snapshot: string, least: number): Promise<boolean> {
  const { blocks, bfree, bavail, bsize } = await statfs(snapshot);
  return (blocks - bfree) * bsize >= 2 * least && bavail * bsize >= least;
}

/**
 * Makes the parts of `snapshot`, which stays as it is itself. Errors: `failed` where a file can't
 * be removed or the disk is full, `cancelled`.
 */
export async function makeParts(
  store: Pick<Store, 'snapshotPath'>,
  snapshot: string,
  parts: readonly Part[],
  signal: AbortSignal | undefined,
): Promise<void> {
  let from = store.snapshotPath(snapshot);
  // From the last to the first: so each file is removed once, and not from all parts before it.
  for (const { name, cut } of parts.toReversed()) {
    const part = store.snapshotPath(name);
    await snapshotSubvolume(from, part, { readonly: false, signal });
    await removeBeyond(part, cut, signal);
    await setReadonly(part, true, { signal });
    // By such an identity the other node would take the part for the whole. BTRFS gives none to
    // what can be written to.
    if ((await showSubvolume(part, { signal })).receivedUuid !== null)
      throw new CoveyError(
        'failed',
        `The partial snapshot ${name} has the received UUID of another snapshot.`,
      );
    from = part;
  }
}

async function removeBeyond(part: string, { inode, mib }: Cut, signal: AbortSignal | undefined) {
  const beyond = ['-inum', `+${inode}`, '-delete'];
  // At most that long: a file that is shorter stays so.
  const cut = ['truncate', '--no-create', `--size=<${mib}M`, '--', '{}', '+'];
  const last = mib === null ? [] : ['-o', '-inum', `${inode}`, '-exec', ...cut];
  // As long as it takes: a million files are a minute's work.
  await run('find', [part, '-xdev', '-type', 'f', '(', ...beyond, ...last, ')'], { signal, timeoutMs: 0 });
}

/**
 * Removes those of `snapshots` that are parts, and in no transfer's use. One that stays is logged,
 * and goes with a purge.
 */
export async function clearParts(
  deps: {
    store: Pick<PartStore, 'removeSnapshot'>;
    pins: Pick<Pins, 'isPinned'>;
    log: { warn(fields: object, message: string): void };
  },
  snapshots: readonly Snapshot[],
): Promise<void> {
  for (const { name, kind } of snapshots) {
    if (kind !== 'part' || deps.pins.isPinned(name)) continue;
    await deps.store.removeSnapshot(name).catch((thrown: unknown) => {
      deps.log.warn(
        { err: asCoveyError(thrown), snapshot: name },
        `Cannot delete the partial snapshot ${name}; a later purge will delete it`,
      );
    });
  }
}
