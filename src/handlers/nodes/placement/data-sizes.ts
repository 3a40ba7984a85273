import { showSubvolume } from '../../../volumes/btrfs.ts';
import type { VolumeStore } from '../../../volumes/store.ts';

/**
 * Returns a function that measures the total size of volumes in bytes. It reuses the last result
 * until BTRFS has committed a change to one of them, so that idle volumes are not walked.
 */
export function createDataSizeCache(
  store: Pick<VolumeStore, 'list' | 'exists' | 'volumePath'>,
  measure: (paths: string[], signal: AbortSignal) => Promise<number>,
): (volumes: readonly string[], signal: AbortSignal) => Promise<number> {
  const results = new Map<string, { volumes: readonly string[]; version: string; bytes: number }>();

  /** Returns null if changes cannot be detected. */
  async function versionOf(volume: string, signal: AbortSignal): Promise<string | null> {
    if (!(await store.exists(volume))) return 'missing';
    const { uuid, generation, hasNested } = await showSubvolume(store.volumePath(volume), { signal });
    return hasNested ? null : `${uuid} ${generation}`;
  }

  async function forgetRemoved(): Promise<void> {
    const live = new Set(await store.list());
    for (const [key, { volumes }] of results)
      if (!volumes.some((each) => live.has(each))) results.delete(key);
  }

  return async (volumes, signal) => {
    const key = volumes.join('/');
    const versions = await Promise.all(volumes.map((volume) => versionOf(volume, signal)));
    const last = results.get(key);
    if (last?.version === versions.join() && !versions.includes(null)) return last.bytes;
    if (!last) await forgetRemoved();
    const bytes = await measure(volumes.map(store.volumePath), signal);
    results.set(key, { volumes, version: versions.join(), bytes });
    return bytes;
  };
}
