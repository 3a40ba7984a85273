/** Returns a function that computes its result once per object. The objects must not change. */
export function memoizeByObject<Key extends object, Result>(
  compute: (key: Key) => Result,
): (key: Key) => Result {
  const results = new WeakMap<Key, Result>();
  return (key) => {
    if (!results.has(key)) results.set(key, compute(key));
    return results.get(key) as Result;
  };
}

/** Returns a function that reuses its result until the running code returns or awaits. */
export function memoizeUntilAwait<Result>(compute: () => Result): () => Result {
  let cached: { result: Result } | undefined;
  return () => {
    if (cached) return cached.result;
    cached = { result: compute() };
    queueMicrotask(() => {
      cached = undefined;
    });
    return cached.result;
  };
}
