import { asCoveyError } from '../../lib/errors.ts';
import type { Store } from '../store.ts';
import { startFindNew } from './child.ts';
import { candidates, identityOf, MAX_CANDIDATES, untouched } from './parents.ts';

/**
 * About how many bytes `btrfs send` will say of `snapshot`: the length of all extents, or of those
 * that are newer than the snapshot `parent`. It reads metadata only.
 *
 * Measured against the stream: a database 0.5 % too little (93 MB; an increment of 129 MB 0.6 %),
 * one big file 0.1 %, 15,000 files of a program 1 % too much (636 MB; an increment that also copies
 * and removes 2.5 %). Not known here are the names and attributes of files, so that of 20,000 files
 * of 100 bytes each only a quarter is expected, and what files have in common, which is not sent
 * twice. A parent that was received without covey counts as older than its content is, so that too
 * much is expected. Errors: those of the command, and the signal's reason.
 */
export async function estimateStream(
  snapshot: string,
  parent: { createdAtGeneration: number } | null,
  signal: AbortSignal,
): Promise<number> {
  // The command gives what is of that generation too. That of the parent's creation is the last
  // that the parent has, while its present one may grow when it is itself made a snapshot of.
  const since = parent === null ? 0 : parent.createdAtGeneration + 1;
  let total = 0;
  await listExtents(snapshot, since, signal, ({ length, kind }) => {
    if (kind === 'data') total += length;
  });
  return total;
}

/** Longest time that `estimateLacking` may take, in milliseconds: people wait for a plan. */
const PATIENCE = 10_000;

/** What identifies the states of volumes that are here, for `estimateLacking` on another node. */
export async function statesOf(
  store: Pick<Store, 'snapshots'>,
  volumes: readonly string[],
): Promise<Record<string, string[]>> {
  const found: Record<string, string[]> = {};
  for (const volume of volumes) {
    const all = (await store.snapshots(volume)).filter(({ subvolume }) => subvolume.readonly);
    found[volume] = all.slice(-MAX_CANDIDATES).map(identityOf);
  }
  return found;
}

/**
 * About how many bytes a node would be sent that has these states of live volumes here. Undefined
 * where that takes long to find out. Errors: those of btrfs, and the signal's reason.
 */
export async function estimateLacking(
  store: Pick<Store, 'exists' | 'snapshots' | 'volumePath'>,
  states: Readonly<Record<string, readonly string[]>>,
  signal: AbortSignal,
): Promise<number | undefined> {
  const late = AbortSignal.timeout(PATIENCE);
  const bounded = AbortSignal.any([signal, late]);
  let total = 0;
  try {
    for (const [volume, there] of Object.entries(states)) {
      if (!(await store.exists(volume))) continue;
      const all = await store.snapshots(volume);
      const common = candidates(await untouched(all, bounded)).find(({ identity }) =>
        there.includes(identity),
      );
      const since = all.find(({ name }) => name === common?.name)?.subvolume ?? null;
      total += await estimateStream(store.volumePath(volume), since, bounded);
    }
    return total;
  } catch (thrown) {
    if (late.aborted && !signal.aborted) return undefined;
    throw asCoveyError(thrown);
  }
}

/**
 * A piece of a file. All of one file come together, in their order, and the files by their inode
 * number.
 */
export interface Extent {
  inode: number;
  /** Where it lies in the file, in bytes. */
  offset: number;
  length: number;
  /** When it was written. */
  generation: number;
  /** `kept`: room that is kept free, which is not sent, nor are holes. */
  kind: 'data' | 'kept' | 'hole';
}

/**
 * Tells the extents of a snapshot that are of `generation` or newer. Errors: as `estimateStream`.
 */
export async function listExtents(
  snapshot: string,
  generation: number,
  signal: AbortSignal,
  onExtent: (extent: Extent) => void,
): Promise<void> {
  const child = startFindNew(snapshot, generation, signal);
  child.stream.setEncoding('latin1').on('data', extentReader(onExtent));
  await child.done;
}

const EXTENT =
  /^inode (\d+) file offset (\d+) len (\d+) disk start (\d+) offset \d+ gen (\d+) flags (\S+) /gm;

/**
 * Reads what `btrfs subvolume find-new` says, in whatever pieces it comes; only an unfinished line
 * is kept.
 */
export function extentReader(onExtent: (extent: Extent) => void): (text: string) => void {
  let rest = '';
  return (text) => {
    const all = rest + text;
    const end = all.lastIndexOf('\n') + 1;
    rest = all.slice(end);
    for (const [, inode, offset, length, start, generation, flags = ''] of all
      .slice(0, end)
      .matchAll(EXTENT)) {
      const isHole = start === '0' && !flags.includes('INLINE');
      onExtent({
        inode: Number(inode),
        offset: Number(offset),
        length: Number(length),
        generation: Number(generation),
        kind: flags.includes('PREALLOC') ? 'kept' : isHole ? 'hole' : 'data',
      });
    }
  };
}
