import { shortImageName } from '../../docker/images/image-name.ts';
import type { ImageRegistry } from '../../docker/images/registry.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';

/** The digest that a registry returned for an image, or the error. */
interface DigestResult {
  digest: string;
  error: string;
  /** The time of the query, in unix milliseconds. */
  at: number;
}

/** How long a result and a failure are cached. Registries limit the rate of requests. */
const CACHE_TTL_MS = { answer: 4 * 60 * 60_000, failure: 15 * 60_000 };

/** Returns the newest digest of an image. `now` bypasses the cache. */
export type GetNewestDigest = (
  image: string,
  options: { tenant: string | undefined; now: boolean },
) => Promise<DigestResult>;

/**
 * Caches the digests that registries return. Each registry is queried for one image at a time. A
 * query continues when its caller stops waiting, until the signal aborts.
 */
export function createDigestCache(
  digestOf: ImageRegistry['digest'],
  signal: AbortSignal,
  ttlMs = CACHE_TTL_MS,
): GetNewestDigest {
  const cache = new Map<string, DigestResult>();
  const inFlight = new Map<string, Promise<DigestResult>>();
  const withLock = createKeyedLock();
  const isFresh = ({ at, error }: DigestResult) => {
    const age = Date.now() - at;
    // Setting the clock back must not extend the life of an entry.
    return age >= 0 && age < (error === '' ? ttlMs.answer : ttlMs.failure);
  };

  async function query(image: string, tenant: string | undefined): Promise<DigestResult> {
    try {
      const digest = await withLock(registryOf(image), () => digestOf(image, tenant, { signal }), signal);
      return { digest, error: '', at: Date.now() };
    } catch (thrown) {
      return { digest: '', error: asCoveyError(thrown).message, at: Date.now() };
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

/** Like Docker, treats the text before the first slash as the registry if it resembles a host. */
function registryOf(image: string): string {
  const [first = '', ...rest] = shortImageName(image).split('/');
  return rest.length > 0 && /[.:]|^localhost$/.test(first) ? first : 'docker.io';
}
