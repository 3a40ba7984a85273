/** File system calls take several times as long one by one. This many cannot use up the file descriptors. */
const BATCH_SIZE = 128;

/** Like `Promise.all(items.map(work))`, for lists of any length. After an error, no call is still running. */
export async function mapInBatches<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
  size = BATCH_SIZE,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let from = 0; from < items.length; from += size) {
    const batch = items.slice(from, from + size).map((item) => work(item));
    await Promise.allSettled(batch);
    results.push(...(await Promise.all(batch)));
  }
  return results;
}
