import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { beforeEach, vi } from 'vitest';
import { openVolumeStore, type VolumeStore } from '../../src/volumes/store.ts';
import { disk, useDisk } from './disk-fixture.ts';

let count = 0;
export let store: VolumeStore;

/** Reopens the store, as a peer does when it starts after a crash. */
export async function reopenStore(): Promise<void> {
  store = await openVolumeStore(store.root);
}

/** Returns a path outside all stores, next to the mount point. It is unique to the current test. */
export const pathOutsideStore = (name: string): string =>
  path.join(path.dirname(disk.path), `${name} ${count}`);

/**
 * Mounts one file system for all tests of a file, and creates a new volume store on it before each
 * test.
 */
export function useStore(): void {
  vi.setConfig({ testTimeout: 60_000 });
  useDisk();
  beforeEach(async () => {
    const root = path.join(disk.path, `store${++count}`);
    await mkdir(root);
    store = await openVolumeStore(root);
  });
}
