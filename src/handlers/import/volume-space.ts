import { statfs } from 'node:fs/promises';
import type { Tenant } from '../../access/people.ts';
import { formatGib, GIB } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { diskUsageOf } from '../tenants/disk-quota.ts';

/** An import leaves this much of the store free, because a full store would stop the other apps. */
const RESERVE = { fraction: 0.05, maxBytes: GIB };

const CHECK_INTERVAL_MS = 500;

/** A slow check is repeated less often, so that it uses a small share of the disk's time. */
const PAUSE_FACTOR = 5;

export const storeFullError = (volume: string): CoveyError =>
  new CoveyError('refused', `Cannot copy the data into volume ${volume}: the volume store is full.`, {
    hint: 'Free up space in the volume store or enlarge it, and run the command again to resume. See docs/guides/disk-space.md.',
  });

/** Returns a check that fails if the store is almost full and has less free space than at first. */
export function createFreeSpaceCheck(volume: string, path: string): () => Promise<void> {
  let initialBytes: number | undefined;
  return async () => {
    const { bavail, blocks, bsize } = await statfs(path);
    const freeBytes = bavail * bsize;
    initialBytes ??= freeBytes;
    const reserve = Math.min(RESERVE.maxBytes, RESERVE.fraction * blocks * bsize);
    // A round that deletes files must be able to run on a full store.
    if (freeBytes < reserve && freeBytes < initialBytes) throw storeFullError(volume);
  };
}

/**
 * @param directories the tenant's volumes on this node
 * @throws CoveyError `refused` if they exceed the tenant's disk quota
 */
export async function assertWithinDiskQuota(
  { name, limits }: Tenant,
  directories: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  if (limits.disk === undefined) return;
  const used = await diskUsageOf(directories, signal);
  if (used <= limits.disk) return;
  const usage = `the volumes of ${name} use ${formatGib(used)} of ${formatGib(limits.disk)} GiB on this node`;
  throw new CoveyError('refused', `The imported data exceeds the disk quota: ${usage}.`, {
    hint: `An admin can raise the quota with \`covey user set ${name} --disk SIZE\`. Then run the command again to resume.`,
  });
}

/** Repeats a check until the signal aborts. Rejects with the check's first error. */
export async function repeatCheck(check: () => Promise<void>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const startedAt = performance.now();
    await check();
    await sleep(Math.max(CHECK_INTERVAL_MS, PAUSE_FACTOR * (performance.now() - startedAt)), signal);
  }
}
