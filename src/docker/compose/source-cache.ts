import { AsyncLocalStorage } from 'node:async_hooks';

// The steps of a deploy need the model of the fetched source many times, and each load is a Compose
// process. The source does not change between the fetch and the pinning, so they share the results.

/** The results contain the values of variables, so they do not stay in memory for long. */
const LIFETIME_MS = 30_000;

const caches = new Map<string, Map<string, unknown>>();
const activeCache = new AsyncLocalStorage<Map<string, unknown>>();

/** Runs `work` with the cache of one operation. `work` must not run any code of the app on the host. */
export function withSourceCache<T>(operationKey: string, work: () => Promise<T>): Promise<T> {
  let cache = caches.get(operationKey);
  if (cache === undefined) {
    cache = new Map();
    caches.set(operationKey, cache);
    setTimeout(() => caches.delete(operationKey), LIFETIME_MS).unref();
  }
  return activeCache.run(cache, work);
}

/**
 * Returns the earlier result for the same inputs, or calls `load`. Errors are not cached, and
 * nothing is cached outside `withSourceCache`.
 * @param inputs JSON values: everything that the result depends on, except the files of the commit
 */
export async function loadOnce<T>(inputs: readonly unknown[], load: () => Promise<T>): Promise<T> {
  const cache = activeCache.getStore();
  if (cache === undefined) return load();
  const key = JSON.stringify(inputs);
  if (!cache.has(key)) cache.set(key, await load());
  return structuredClone(cache.get(key)) as T;
}

/** Discards the results of the current operation. */
export const clearSourceCache = (): void => activeCache.getStore()?.clear();
