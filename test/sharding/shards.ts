// Divides `npm run test:full` into shards of about equal duration.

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
    lightest.files.push(file);
    lightest.seconds += seconds;
  }
  return shards[number - 1] ?? { files: [], seconds: 0 };
}
