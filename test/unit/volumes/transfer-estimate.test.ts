import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createExtentReader, type Extent } from '../../../src/volumes/transfer/estimate.ts';

const OUTPUT = `inode 257 file offset 0 len 6553600 disk start 298844160 offset 0 gen 7 flags NONE f
inode 257 file offset 6553600 len 655360 disk start 13631488 offset 0 gen 8 flags COMPRESS a file of two words
inode 258 file offset 0 len 52428800 disk start 508559360 offset 0 gen 9 flags PREALLOC pre
inode 259 file offset 0 len 31457280 disk start 0 offset 0 gen 9 flags NONE hole
inode 260 file offset 0 len 3 disk start 0 offset 0 gen 9 flags INLINE small
inode 261 file offset 0 len 5 disk start 0 offset 0 gen 9 flags COMPRESS|INLINE dir/ len 7 disk start 8
transid marker was 11
`;

it('parses extents from chunks of any size, and classifies them as data, preallocated or holes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(OUTPUT.length)), (cuts) => {
      const extents: Extent[] = [];
      const read = createExtentReader((extent) => extents.push(extent));
      const at = [0, ...cuts.sort((a, b) => a - b), OUTPUT.length];
      for (const [index, from] of at.entries()) read(OUTPUT.slice(from, at[index + 1]));
      expect(extents.map(({ inode, offset, length, kind }) => [inode, offset, length, kind])).toEqual([
        [257, 0, 6553600, 'data'],
        [257, 6553600, 655360, 'data'],
        [258, 0, 52428800, 'kept'],
        [259, 0, 31457280, 'hole'],
        [260, 0, 3, 'data'],
        [261, 0, 5, 'data'],
      ]);
    }),
  );
});
