import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type CutPoint, createCutFinder } from '../../../src/volumes/transfer/cuts.ts';
import type { Extent } from '../../../src/volumes/transfer/estimate.ts';

const MIB = 1024 * 1024;
type ExtentSpec = [inode: number, mib: number, more?: Partial<Extent>];

/** Builds extents of the given sizes in MiB, consecutive within each file. */
function extents(specs: ExtentSpec[]): Extent[] {
  const ends = new Map<number, number>();
  return specs.map(([inode, mib, overrides = {}]) => {
    const offset = ends.get(inode) ?? 0;
    ends.set(inode, offset + mib * MIB);
    return { inode, offset, length: mib * MIB, generation: 5, kind: 'data', ...overrides };
  });
}

function find(specs: ExtentSpec[], minPartMib: number, since: Parameters<typeof createCutFinder>[1] = null) {
  const finder = createCutFinder(minPartMib * MIB, since);
  for (const extent of extents(specs)) finder.add(extent);
  const { total, cuts } = finder.end();
  return { total: total / MIB, cuts: cuts.map(({ inode, mib }) => (mib === null ? inode : [inode, mib])) };
}

const many = (inode: number, count: number): ExtentSpec[] => Array.from({ length: count }, () => [inode, 1]);

describe('cut points of a volume', () => {
  it.each<[string, ExtentSpec[], number, unknown]>([
    ['does not split an empty volume', [], 4, { total: 0, cuts: [] }],
    ['does not split a small volume', many(257, 7), 4, { total: 7, cuts: [] }],
    ['splits in the middle of a file', many(257, 9), 4, { total: 9, cuts: [[257, 4]] }],
    [
      'splits after a file if its end is at the right size',
      [...many(257, 4), ...many(258, 4)],
      4,
      { total: 8, cuts: [257] },
    ],
    [
      'splits only after a file that is largely preallocated',
      [...many(257, 8), [257, 8, { kind: 'kept' }], ...many(258, 4)],
      4,
      { total: 12, cuts: [257] },
    ],
    [
      'ignores holes and a small amount of preallocated space',
      [[257, 90, { kind: 'hole' }], ...many(257, 16), [257, 1, { kind: 'kept' }], ...many(258, 4)],
      8,
      { total: 20, cuts: [[257, 98]] },
    ],
    [
      'doubles the size of the parts, up to an eighth of the total',
      many(257, 64),
      2,
      { total: 64, cuts: [2, 6, 14, 22, 30, 38, 46, 54, 62].map((mib) => [257, mib]) },
    ],
  ])('%s', (_, specs, minPartMib, expected) => {
    expect(find(specs, minPartMib)).toEqual(expected);
  });

  it('splits only after the data that the other node has, and counts the changes to that data', () => {
    const since = { cut: { inode: 258, mib: 3 }, generation: 7 };
    const changed: ExtentSpec = [257, 6, { generation: 8 }];
    const specs = [...many(257, 20), changed, ...many(258, 9), ...many(259, 4)];
    expect(find(specs, 4, since)).toEqual({ total: 6 + 6 + 4, cuts: [4, 8].map((mib) => [258, mib]) });
    const sinceFileEnd = { cut: { inode: 258, mib: null }, generation: 7 };
    expect(find(specs, 4, sinceFileEnd)).toEqual({ total: 6 + 4, cuts: [] });
  });

  it('produces about ten ordered parts, none smaller than the minimum', async () => {
    const files = fc.array(fc.tuple(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 8 })), {
      maxLength: 60,
    });
    await fc.assert(
      fc.property(files, fc.integer({ min: 1, max: 50 }), (sizes, minPartMib) => {
        const specs = sizes.flatMap(([count, mib], index) =>
          Array.from({ length: count }, (): ExtentSpec => [257 + index, mib]),
        );
        const finder = createCutFinder(minPartMib * MIB, null);
        const all = extents(specs);
        for (const extent of all) finder.add(extent);
        const { total, cuts } = finder.end();
        const bytesUpTo = ({ inode, mib }: CutPoint) =>
          all
            .filter(
              (one) => one.inode < inode || (one.inode === inode && (mib === null || one.offset < mib * MIB)),
            )
            .reduce((sum, { length }) => sum + length, 0);
        const ends = [0, ...cuts.map(bytesUpTo), total];
        const parts = ends.slice(1).map((end, index) => end - (ends[index] ?? 0));
        if (cuts.length > 0) expect(Math.min(...parts)).toBeGreaterThanOrEqual(minPartMib * MIB);
        expect(cuts.length).toBeLessThan(8 + Math.max(0, Math.log2(total / minPartMib / MIB)));
      }),
    );
  });
});
