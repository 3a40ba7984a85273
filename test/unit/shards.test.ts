import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { filesOfShard, parseShard } from '../sharding/shards.ts';

const allShards = (count: number) => Array.from({ length: count }, (_, at) => ({ number: at + 1, count }));
const durations = fc.dictionary(fc.stringMatching(/^[a-z]{1,6}$/), fc.integer({ min: 1, max: 900 }));
const counts = fc.integer({ min: 1, max: 20 });

it('every file runs in exactly one shard, in whatever order the files are listed', async () => {
  await fc.assert(
    fc.property(durations, counts, (seconds, count) => {
      const entries = Object.entries(seconds);
      const files = allShards(count).flatMap(
        (shard) => filesOfShard(new Map(shard.number % 2 ? entries : entries.toReversed()), shard).files,
      );
      expect(files.sort()).toEqual(Object.keys(seconds).sort());
    }),
  );
});

it('two shards differ by no more than the longest file', async () => {
  await fc.assert(
    fc.property(durations, counts, (seconds, count) => {
      const byFile = new Map(Object.entries(seconds));
      const totals = allShards(count).map((shard) => filesOfShard(byFile, shard).seconds);
      expect(Math.max(...totals) - Math.min(...totals)).toBeLessThanOrEqual(Math.max(0, ...byFile.values()));
    }),
  );
});

it('parses a shard', () => {
  expect(parseShard('3/8')).toEqual({ number: 3, count: 8 });
});

it.each(['', '3', '0/8', '9/8', '1/0', '-1/8', '1.5/8', '1/101', '3/8/1'])(
  'rejects the shard "%s"',
  (text) => {
    expect(() => parseShard(text)).toThrow('is not a shard');
  },
);
