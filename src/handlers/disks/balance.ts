import { release } from 'node:os';
import { GIB } from '../../lib/bytes.ts';
import { runCommand } from '../../lib/command.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import {
  type BtrfsAllocation,
  readBtrfsAllocation,
  readBtrfsErrorCounts,
} from '../../volumes/filesystem-health.ts';
import { checkStoreMetadata } from './store-health.ts';

/** Each pass moves up to two chunks that are less full than this. The emptiest cost the least I/O. */
const PASS_USAGE_PERCENT = [0, 10, 25, 50, 75];

const PASS_TIMEOUT_MS = 30 * MINUTE_MS;

/** Before Linux 5.17, `btrfs send` fails during a balance, which would stop replication and moves. */
export function canBalanceDuringSend(kernel: string = release()): boolean {
  const [major = 0, minor = 0] = kernel.split('.').map((part) => Number.parseInt(part, 10));
  return major > 5 || (major === 5 && minor >= 17);
}

/** Returns true if unallocated space is scarce, and a balance can free at least two chunks. */
function needsBalance({ size, unallocated, unusedInDataChunks }: BtrfsAllocation): boolean {
  const chunkBytes = Math.min(GIB, size / 10);
  return unallocated < Math.min(size / 5, 10 * GIB) && unusedInDataChunks >= 2 * chunkBytes;
}

/**
 * Compacts data chunks if that is needed, so that metadata has space to grow. Returns false if it
 * stopped early because `isBusy` returned true.
 */
export async function balanceStore(
  root: string,
  isBusy: () => boolean,
  signal: AbortSignal,
): Promise<boolean> {
  for (const usage of PASS_USAGE_PERCENT) {
    const allocation = await readBtrfsAllocation(root, signal);
    if (!needsBalance(allocation)) break;
    if (isBusy()) return false;
    // Moving data on a faulty disk, or without space for metadata, can make the store read-only.
    // The checks report both conditions.
    if (Object.values(await readBtrfsErrorCounts(root, signal)).some((count) => count > 0)) break;
    if (usage > 0 && checkStoreMetadata(allocation).state === 'error') break;
    const filter = usage === 0 ? '-dusage=0' : `-dusage=${usage},limit=2`;
    await runCommand('btrfs', ['balance', 'start', filter, root], { signal, timeoutMs: PASS_TIMEOUT_MS });
  }
  return true;
}
