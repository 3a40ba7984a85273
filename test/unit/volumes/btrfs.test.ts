import { tmpdir } from 'node:os';
import { describe, expect, it } from 'vitest';
import { assertBtrfs, deleteSubvolume, isSubvolume } from '../../../src/volumes/btrfs.ts';

describe('a directory that is not on BTRFS', () => {
  it('is rejected as a volume store, with a hint', async () => {
    await expect(assertBtrfs('/proc')).rejects.toMatchObject({
      code: 'refused',
      hint: expect.stringMatching(/`mount \/proc`.*install\.sh --storage-only/),
    });
    await expect(assertBtrfs('/nowhere/at/all')).rejects.toMatchObject({ code: 'refused' });
  });

  it('is not a subvolume and is not deleted', async () => {
    expect(await isSubvolume(tmpdir())).toBe(false);
    expect(await isSubvolume('/nowhere')).toBe(false);
    await expect(deleteSubvolume(tmpdir())).rejects.toMatchObject({ code: 'conflict' });
    await expect(deleteSubvolume('/nowhere')).rejects.toMatchObject({ code: 'not-found' });
  });
});
