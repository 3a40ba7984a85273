import { afterAll, beforeAll } from 'vitest';
import { type BtrfsMount, makeBtrfs } from './btrfs.ts';

export let disk: BtrfsMount;

/** Mounts one BTRFS file system for all tests of a file. */
export function useDisk(): void {
  beforeAll(async () => {
    disk = await makeBtrfs();
  }, 120_000);
  afterAll(() => disk?.dispose());
}
