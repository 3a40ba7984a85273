import { parseImageReference } from '../../docker/images/image-name.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';

/** The value that a registry returned for an image, or the error. */
interface RegistryResult<T> {
  value?: T;
  error: string;
  /** The time of the query, in unix milliseconds. */
  at: number;
}

/** How long a result and a failure are cached. Registries limit the rate of requests. */
const CACHE_TTL_MS = { answer: 4 * 60 * 60_000, failure: 15 * 60_000 };

function isFresh({ at, error }: RegistryResult<unknown>): boolean {
  const age = Date.now() - at;
  // Setting the clock back must not extend the life of an entry.
  return age >= 0 && age < (error === '' ? CACHE_TTL_MS.answer : CACHE_TTL_MS.failure);
}

/**
 * Caches one kind of registry query, which runs for one image at a time per registry. A query
 * continues when its caller stops waiting, until the signal aborts. `now` bypasses the cache.
 */
export function createRegistryCache<T>(
  queryRegistry: (image: string, tenant: string | undefined) => Promise<T>,
  signal: AbortSignal,
): (image: string, options: { tenant: string | undefined; now: boolean }) => Promise<RegistryResult<T>> {
  const cache = new Map<string, RegistryResult<T>>();
  const inFlight = new Map<string, Promise<RegistryResult<T>>>();
  const withLock = createKeyedLock();

  async function query(image: string, tenant: string | undefined): Promise<RegistryResult<T>> {
    try {
      const registry = parseImageReference(image)?.host ?? '';
      const value = await withLock(registry, () => queryRegistry(image, tenant), signal);
      return { value, error: '', at: Date.now() };
    } catch (thrown) {
      return { error: asCoveyError(thrown).message, at: Date.now() };
    }
  }

  return async (image, { tenant, now }) => {
    const key = `${tenant ?? ''} ${image}`;
    const cached = cache.get(key);
    if (cached && !now && isFresh(cached)) return cached;
    const running = inFlight.get(key);
    if (running) return running;
    const pending = query(image, tenant);
    inFlight.set(key, pending);
    const result = await pending;
    inFlight.delete(key);
    for (const [other, each] of cache) if (!isFresh(each)) cache.delete(other);
    cache.set(key, result);
    return result;
  };
}
