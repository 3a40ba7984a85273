// Divides `npm run test:full` into shards of about equal duration.

/**
 * The variable that tells a test file which shard is running, as `3/8`. Its name does not start
 * with COVEY_, because a peer that a test starts would reject it as an unknown setting.
 */
export const SHARD_VARIABLE = 'TEST_SHARD';

/**
 * These files take longer than a shard may. Every shard runs them, with the cases that
 * `casesOfShard` selects.
 */
export const SPLIT_FILES: readonly string[] = [
  'test/full/matrix.test.ts',
  'test/full/partial-matrix.test.ts',
];

const MAX_SHARDS = 100;

export interface Shard {
  /** From 1 to `count`. */
  number: number;
  count: number;
}

/** Parses `3/8`. Throws if the text is not a valid shard. */
export function parseShard(text: string): Shard {
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (number >= 1 && number <= count && count <= MAX_SHARDS) return { number, count };
  throw new Error(
    `"${text}" is not a shard. Use NUMBER/COUNT, such as 3/8, with up to ${MAX_SHARDS} shards.`,
  );
}

/** Returns the shard that this process runs: 1/1 if the run is not sharded. */
export function currentShard(): Shard {
  return parseShard(process.env[SHARD_VARIABLE] ?? '1/1');
}

/** Returns a shard's share of the cases of a file in `SPLIT_FILES`. */
export function casesOfShard<T>(cases: readonly T[], { number, count } = currentShard()): T[] {
  return cases.filter((_, index) => index % count === number - 1);
}

/**
 * Returns the files of a shard and their expected duration. Files are dealt out longest first, each
 * to the shard with the least work, so the result depends only on the arguments.
 */
export function filesOfShard(
  secondsByFile: ReadonlyMap<string, number>,
  { number, count }: Shard,
): { files: string[]; seconds: number } {
  const shards = Array.from({ length: count }, () => ({ files: [] as string[], seconds: 0 }));
  const longestFirst = [...secondsByFile].sort(([a, ofA], [b, ofB]) => ofB - ofA || (a < b ? -1 : 1));
  for (const [file, seconds] of longestFirst) {
    const lightest = shards.reduce((least, shard) => (shard.seconds < least.seconds ? shard : least));
    const targetShards = SPLIT_FILES.includes(file) ? shards : [lightest];
    for (const shard of targetShards) {
      shard.files.push(file);
      shard.seconds += seconds / targetShards.length;
    }
  }
  return shards[number - 1] ?? { files: [], seconds: 0 };
}
