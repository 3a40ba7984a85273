// Detects a volume store that does not accept writes. It writes nothing, so that the disk of an idle node
// stays idle. It uses none of Node's I/O threads, because a hanging store can block all of them.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { asCoveyError } from '../lib/errors.ts';
import { hasCode, ignoreMissing } from '../lib/files.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { btrfsIoctl } from './btrfs-ioctl.ts';

/** `stalled`: writes are waiting, and the disk has completed none since the previous call. */
export type StoreCondition = 'working' | 'stalled' | 'read-only' | 'io-errors';

/** The position of the completed writes in a block device's `stat`, and of the pending ones in `inflight`. */
const COMPLETED_WRITES_FIELD = 4;
const PENDING_WRITES_FIELD = 1;

/**
 * Returns a function that never waits for the store. Each call starts a probe unless one is running, and
 * reports on the time since the previous call. A probe that cannot run is logged.
 */
export function createStoreProbe(
  root: string,
  logger: Pick<Logger, 'warn'>,
  signal: AbortSignal,
): () => StoreCondition {
  let filesystem: string | undefined;
  let isProbing = false;
  let failure: StoreCondition | undefined;
  let completedWrites = 0;
  const errors = createLogFilter();

  async function probe(): Promise<void> {
    isProbing = true;
    try {
      filesystem ??= (await btrfsIoctl('filesystem', root, [], signal))[0];
      await btrfsIoctl('probe', root, [], signal);
      failure = undefined;
    } catch (thrown) {
      const { cause, message } = asCoveyError(thrown);
      if (hasCode(cause, 'EROFS')) failure = 'read-only';
      else if (hasCode(cause, 'EIO')) failure = 'io-errors';
      else if (!signal.aborted && errors.isNew(message))
        logger.warn(`Cannot probe the volume store: ${message}`);
    }
    isProbing = false;
  }

  return () => {
    const writes = countWrites(filesystem);
    const isStalled = (isProbing || writes.pending > 0) && writes.completed === completedWrites;
    completedWrites = writes.completed;
    if (!isProbing) void probe();
    return failure ?? (isStalled ? 'stalled' : 'working');
  };
}

/** Adds up the kernel's counters for the devices of a file system. Without sysfs, both are 0. */
function countWrites(filesystem: string | undefined): { completed: number; pending: number } {
  const writes = { completed: 0, pending: 0 };
  if (filesystem === undefined) return writes;
  const devices = `/sys/fs/btrfs/${filesystem}/devices`;
  const read = (device: string, file: string, field: number) =>
    Number(readFileSync(path.join(devices, device, file), 'utf8').match(/\d+/g)?.[field] ?? 0);
  try {
    for (const device of readdirSync(devices)) {
      writes.completed += read(device, 'stat', COMPLETED_WRITES_FIELD);
      writes.pending += read(device, 'inflight', PENDING_WRITES_FIELD);
    }
  } catch (thrown) {
    ignoreMissing(thrown);
  }
  return writes;
}
