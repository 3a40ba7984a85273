import { splitImageName } from '../../docker/images/image-name.ts';
import type { PlatformManifest, ReadManifests } from '../../docker/images/manifests.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';

/**
 * Returns true if two digests of an image have the same manifests for all of `architectures`. The
 * digest of an index also changes when only another platform or an attestation is rebuilt. Returns
 * false if either cannot be read, so that no update is missed.
 */
export type IsSameImage = (comparison: {
  image: string;
  digests: readonly [running: string, newest: string];
  architectures: readonly string[];
  tenant: string | undefined;
}) => Promise<boolean>;

/** The content of a digest never changes, so only failures expire. */
const FAILURE_TTL_MS = 15 * 60_000;
const MAX_CACHED = 1_000;

export function createImageComparison(deps: {
  read: ReadManifests;
  logger: Pick<Logger, 'warn'>;
  signal: AbortSignal;
}): IsSameImage {
  const { read, logger, signal } = deps;
  const cache = new Map<string, { manifests: Promise<PlatformManifest[]>; expiresAt: number }>();

  function manifestsOf(reference: string, tenant: string | undefined): Promise<PlatformManifest[]> {
    const key = `${tenant ?? ''} ${reference}`;
    const cached = cache.get(key);
    if (cached && cached.expiresAt > performance.now()) return cached.manifests;
    const manifests = read(reference, tenant, signal).catch((thrown: unknown) => {
      logger.warn(`Cannot read the platforms of ${reference}: ${asCoveyError(thrown).message}`);
      entry.expiresAt = performance.now() + FAILURE_TTL_MS;
      return [];
    });
    const entry = { manifests, expiresAt: Number.POSITIVE_INFINITY };
    if (cache.size >= MAX_CACHED) cache.clear();
    cache.set(key, entry);
    return manifests;
  }

  return async ({ image, digests, architectures, tenant }) => {
    const { repo } = splitImageName(image);
    const [running, newest] = await Promise.all(
      digests.map(async (digest) =>
        (await manifestsOf(`${repo}@${digest}`, tenant))
          .filter(({ architecture }) => architecture === undefined || architectures.includes(architecture))
          .map((manifest) => manifest.digest)
          .toSorted()
          .join(),
      ),
    );
    return running !== '' && running === newest;
  };
}
