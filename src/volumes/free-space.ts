import { statfs } from 'node:fs/promises';
import { GIB } from '../lib/bytes.ts';
import { pollFor } from '../lib/retry.ts';

/** A copy of files leaves this much of the store free, because a full store would stop the other apps. */
const RESERVE = { fraction: 0.05, maxBytes: GIB };

const NEARLY_FULL_FRACTION = 0.02;

const CHECK_INTERVAL_MS = 200;

/** A slow check is repeated less often, so that it uses a small share of the disk's time. */
const PAUSE_FACTOR = 5;

/** The size of a file system and its free space, in bytes. */
export interface StoreSpace {
  size: number;
  free: number;
}

export async function readStoreSpace(path: string): Promise<StoreSpace> {
  const { bavail, blocks, bsize } = await statfs(path);
  return { size: blocks * bsize, free: bavail * bsize };
}

export const reserveBytesOf = ({ size }: StoreSpace): number =>
  Math.min(RESERVE.maxBytes, RESERVE.fraction * size);

/** Whether a disk other than the store, such as Docker's, is nearly full. */
export const isHostDiskFull = ({ size, free }: StoreSpace): boolean => free < Math.max(GIB / 2, 0.05 * size);

/** Whether covey starts to make space. That begins before copies of files are refused. */
export const isNearlyFull = (space: StoreSpace): boolean =>
  space.free < Math.max(2 * reserveBytesOf(space), NEARLY_FULL_FRACTION * space.size);

/** Returns a check that fails if the store is almost full and has less free space than at first. */
export function createFreeSpaceCheck(path: string, fullError: Error): () => Promise<void> {
  let initialBytes: number | undefined;
  return async () => {
    const space = await readStoreSpace(path);
    initialBytes ??= space.free;
    // A round that deletes files must be able to run on a full store.
    if (space.free < reserveBytesOf(space) && space.free < initialBytes) throw fullError;
  };
}

/** Repeats a check until the signal aborts. Rejects with the check's first error. */
export async function repeatCheck(check: () => Promise<void>, signal: AbortSignal): Promise<void> {
  let pauseMs = CHECK_INTERVAL_MS;
  async function measure(): Promise<undefined> {
    const startedAt = performance.now();
    await check();
    pauseMs = Math.max(CHECK_INTERVAL_MS, PAUSE_FACTOR * (performance.now() - startedAt));
  }
  await pollFor(measure, { intervalMs: () => pauseMs }, signal);
}
