import type { ImageRegistry } from '../../docker/images/registry.ts';
import { createRegistryCache } from './registry-cache.ts';

/** The digest that a registry returned for an image, or the error. */
interface DigestResult {
  digest: string;
  error: string;
  /** The time of the query, in unix milliseconds. */
  at: number;
}

/** Returns the newest digest of an image. `now` bypasses the cache. */
export type GetNewestDigest = (
  image: string,
  options: { tenant: string | undefined; now: boolean },
) => Promise<DigestResult>;

export function createDigestCache(digestOf: ImageRegistry['digest'], signal: AbortSignal): GetNewestDigest {
  const cached = createRegistryCache((image, tenant) => digestOf(image, tenant, { signal }), signal);
  return async (image, options) => {
    const { value: digest = '', ...result } = await cached(image, options);
    return { digest, ...result };
  };
}
