/**
 * Maps the items with at most `limit` calls at a time. The first failure aborts `failed`, lets no further
 * call start, and is thrown when the running calls have finished.
 */
export async function mapInParallel<Item, Result>(
  items: readonly Item[],
  limit: number,
  map: (item: Item, failed: AbortSignal) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const queue = items.entries();
  const failure = new AbortController();
  async function work(): Promise<void> {
    for (const [index, item] of queue) {
      if (failure.signal.aborted) return;
      results[index] = await map(item, failure.signal);
    }
  }
  const workers = Array.from({ length: Math.min(limit, items.length) }, work);
  await Promise.all(workers.map((worker) => worker.catch((thrown: unknown) => failure.abort(thrown))));
  failure.signal.throwIfAborted();
  return results;
}
