/** Maps the items with at most `limit` calls at a time. After a failure, no further call starts. */
export async function mapInParallel<Item, Result>(
  items: readonly Item[],
  limit: number,
  map: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const queue = [...items.entries()];
  const work = async () => {
    try {
      for (let next = queue.shift(); next; next = queue.shift()) results[next[0]] = await map(next[1]);
    } finally {
      queue.length = 0;
    }
  };
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, work));
  return results;
}
