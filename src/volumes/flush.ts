// Writes out the cached data of one volume. A sync of the store would write out that of all apps.
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { asCoveyError } from '../lib/errors.ts';
import {
  type BtrfsOptions,
  commitTransaction,
  createSubvolume,
  deleteSubvolume,
  hasChangesAfter,
  isSubvolume,
  showSubvolume,
  syncFilesystem,
} from './btrfs.ts';
import { btrfsIoctl } from './btrfs-ioctl.ts';

/** Whether `flushByIoctl` works on this kernel. */
let isSupported: Promise<boolean> | undefined;

/**
 * Writes out the cached file data of a subvolume, so that its tree shows every earlier write. It does
 * not commit them. Errors: `not-found`, `failed`.
 * @param root the directory of the volume store
 */
export async function flushSubvolume(
  root: string,
  target: string,
  options: BtrfsOptions = {},
): Promise<void> {
  isSupported ??= probeFlush(root);
  // A full or read-only store fails the probe, but can still be synced. The next call probes again.
  const canFlush = await isSupported.catch(() => {
    isSupported = undefined;
    return false;
  });
  if (!canFlush) return syncFilesystem(root, options);
  await flushByIoctl(target, options).catch((thrown: unknown) => {
    if (Object(asCoveyError(thrown).cause).code !== 'EROFS') throw thrown;
    return syncFilesystem(root, options);
  });
}

/** BTRFS has no ioctl for this, but flushes the source of a snapshot before it rejects the name. */
async function flushByIoctl(target: string, { signal }: BtrfsOptions = {}): Promise<void> {
  await btrfsIoctl('flush', target, [], signal);
}

/** No interface promises that order, and kernels before 5.8 have another one. */
async function probeFlush(root: string): Promise<boolean> {
  const probe = path.join(root, '.flush-probe');
  if (await isSubvolume(probe)) await deleteSubvolume(probe);
  await createSubvolume(probe);
  try {
    await writeFile(path.join(probe, 'data'), Buffer.alloc(8192, 1));
    await commitTransaction(probe);
    const { generation } = await showSubvolume(probe);
    await flushByIoctl(probe);
    return await hasChangesAfter(probe, generation);
  } finally {
    await deleteSubvolume(probe);
  }
}
