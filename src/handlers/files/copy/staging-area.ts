import { mkdir, readdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { formatSize, GIB } from '../../../lib/bytes.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { TreeEntry } from '../../../lib/file-copy/entries.ts';
import { ifExists } from '../../../lib/files.ts';

/** Each entry counts as this many bytes more, so that empty files are limited too. */
const ENTRY_OVERHEAD_BYTES = 4096;

/** A copy leaves this much of the volume store free, because all apps of the node write to it. */
const RESERVE = { fraction: 0.02, maxBytes: GIB };

/** The disk space of one copy. Disposal returns it. */
export interface CopyBudget extends Disposable {
  /** The private directory in which to stage the copy. */
  directory: string;
  /** @throws CoveyError `refused` if the disk or the tenant's quota has no space for the bytes */
  assertFits(bytes: number): void;
  /** Like `assertFits`, and reserves the space. */
  charge(entry: Pick<TreeEntry, 'size'>): void;
}

export interface TenantSpace {
  tenant: string;
  freeBytes: number;
}

/** The directory in the volume store in which copies wait until they are complete. */
export interface StagingArea {
  openBudget(quota: TenantSpace | undefined): Promise<CopyBudget>;
  /** Deletes the files of copies that a crash of the peer has interrupted. */
  removeLeftovers(): Promise<void>;
}

export function createStagingArea(storeRoot: string, node: string): StagingArea {
  const directory = join(storeRoot, 'copies');
  const running = new Set<{ tenant: string | undefined; bytes: number }>();
  let cleanup: Promise<void> | undefined;

  // This runs once, and before the first copy.
  function removeLeftovers(): Promise<void> {
    const remove = async () => {
      for (const name of (await ifExists(readdir(directory))) ?? [])
        await rm(join(directory, name), { recursive: true, force: true });
    };
    cleanup ??= remove().catch((thrown: unknown) => {
      cleanup = undefined;
      throw thrown;
    });
    return cleanup;
  }

  async function openBudget(quota: TenantSpace | undefined): Promise<CopyBudget> {
    await removeLeftovers();
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const { bavail, blocks, bsize } = await statfs(directory);
    const diskBytes = bavail * bsize - Math.min(RESERVE.maxBytes, blocks * bsize * RESERVE.fraction);
    const own = { tenant: quota?.tenant, bytes: 0 };
    // Other copies count even after they have finished, because the measurements predate them.
    const overlapping = new Set<typeof own>();
    running.add(own);

    function assertFits(bytes: number): void {
      if (own.bytes + bytes > diskBytes) throw diskFullError(`the volume store of ${node}`, diskBytes);
      if (quota === undefined) return;
      for (const each of running) if (each.tenant === quota.tenant) overlapping.add(each);
      const used = [...overlapping].reduce((sum, each) => sum + each.bytes, 0);
      if (used + bytes > quota.freeBytes) throw overQuotaError(quota);
    }

    return {
      directory,
      assertFits,
      charge({ size }) {
        assertFits(size + ENTRY_OVERHEAD_BYTES);
        own.bytes += size + ENTRY_OVERHEAD_BYTES;
      },
      [Symbol.dispose]: () => void running.delete(own),
    };
  }

  return { openBudget, removeLeftovers };
}

export function diskFullError(disk: string, freeBytes: number): CoveyError {
  return new CoveyError(
    'refused',
    `The copy does not fit on ${disk}, which has ${formatSize(freeBytes)} of space available. No file was changed.`,
    { hint: 'Free up disk space, or copy fewer files. See docs/guides/disk-space.md.' },
  );
}

function overQuotaError({ tenant, freeBytes }: TenantSpace): CoveyError {
  return new CoveyError(
    'refused',
    `The copy exceeds the disk quota of ${tenant}, of which ${formatSize(freeBytes)} is free. No file was changed.`,
    {
      hint: `Free up space in the apps of ${tenant}, or raise the quota with \`covey user set ${tenant} --disk SIZE\`.`,
    },
  );
}
