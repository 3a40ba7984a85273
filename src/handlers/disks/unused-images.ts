import { join } from 'node:path';
import { z } from 'zod';
import { JOURNAL_PREFIX, RELEASES_PREFIX } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Container } from '../../docker/containers.ts';
import { NODE_PROJECT } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { RETAINED_IMAGE_PREFIX, shortImageName, splitImageName } from '../../docker/images/image-name.ts';
import type { ListedImage } from '../../docker/images/images.ts';
import type { TrackPull } from '../../engine/actions/images.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../lib/state-file.ts';

/** The image of the peer, as docker-compose.yml names it. */
export const NODE_PEER_IMAGE = 'covey/peer:latest';

/** By image ID: the tags that covey's pulls have created, and since when nothing needs the image. */
const ledgerSchema = z.record(
  z.string(),
  z.object({ tags: z.array(z.string()), unusedSince: z.number().optional() }),
);
type Ledger = z.output<typeof ledgerSchema>;

/** Removes the images that the `prune` step leaves behind, because they have another name. */
export interface UnusedImages {
  trackPull: TrackPull;
  /** Runs work that relies on existing images or layers. No image is removed in the meantime. */
  withoutRemovals<T>(work: () => Promise<T>): Promise<T>;
  /** Removes the images that have been unused for `ageMs`. Returns false if the node became busy. */
  sweep(ageMs: number, signal: AbortSignal): Promise<boolean>;
}

/** Returns one spelling for equivalent names, such as `redis` and `docker.io/library/redis:latest`. */
function canonicalName(name: string): string {
  const [named = '', digest] = shortImageName(name).split('@');
  const { repo, tag } = splitImageName(named);
  return digest === undefined ? `${repo}:${tag}` : `${repo}@${digest}`;
}

const isReleaseOrPeerImage = ({ tags, labels }: ListedImage): boolean =>
  'covey.made-of' in labels ||
  tags.some((tag) => tag === NODE_PEER_IMAGE || tag.startsWith(RETAINED_IMAGE_PREFIX));

export async function openUnusedImages(deps: {
  stateDirectory: string;
  docker: Pick<Engine, 'listImages' | 'containers' | 'untagImage'>;
  kv: Pick<Kv, 'list'>;
  isBusy(): boolean;
  logger: Pick<Logger, 'info' | 'warn' | 'error'>;
  now?: () => number;
}): Promise<UnusedImages> {
  const { docker, kv, logger, now = Date.now } = deps;
  const ledger = await openStateFile<Ledger>(join(deps.stateDirectory, 'images.json'), {
    schema: ledgerSchema,
    empty: {},
    loss: logStateLoss(logger, 'the images that covey has pulled so far are not removed automatically.'),
  });
  let activeUses = 0;
  let startedUses = 0;
  let removal: Promise<unknown> = Promise.resolve();

  async function withoutRemovals<T>(work: () => Promise<T>): Promise<T> {
    activeUses += 1;
    startedUses += 1;
    try {
      await removal;
      return await work();
    } finally {
      activeUses -= 1;
    }
  }

  async function recordPull(names: readonly string[], before: readonly ListedImage[]): Promise<void> {
    const after = await docker.listImages();
    const entries = { ...ledger.value() };
    const isRequested = (name: string): boolean => names.map(canonicalName).includes(canonicalName(name));
    // A tag that the operator created stays theirs, even if the pull has moved it to a newer image.
    const foreign = before.flatMap(({ id, tags }) => tags.filter((tag) => !entries[id]?.tags.includes(tag)));
    for (const { id, tags, digests } of after) {
      if (![...tags, ...digests].some(isRequested)) continue;
      if (entries[id] === undefined && before.some((image) => image.id === id)) continue;
      const created = tags.filter((tag) => isRequested(tag) && !foreign.includes(tag));
      entries[id] = { tags: [...new Set([...(entries[id]?.tags ?? []), ...created])] };
    }
    await ledger.set(entries);
  }

  /** Adds the images of HAProxy, Caddy and Consul to the ledger. The installer has pulled them. */
  function withServiceImages(containers: readonly Container[]): Ledger {
    const entries = { ...ledger.value() };
    for (const { project, image, imageId } of containers)
      if (project === NODE_PROJECT && image !== NODE_PEER_IMAGE) entries[imageId] ??= { tags: [image] };
    return entries;
  }

  /** Returns the image IDs of all containers, of all releases in the cluster, and of operations. */
  async function referencedIds(containers: readonly Container[], signal: AbortSignal): Promise<Set<string>> {
    const ids = containers.map(({ imageId }) => imageId);
    // Searching the text also protects the images in entries that this version cannot parse.
    for (const prefix of [JOURNAL_PREFIX, RELEASES_PREFIX])
      for (const { value } of await kv.list(prefix, { signal }))
        ids.push(...(value.match(/sha256:[0-9a-f]{64}/g) ?? []));
    return new Set(ids);
  }

  /** Nothing is forced, so Docker also retains an image that a container or a child image needs. */
  async function remove({ id, tags, digests }: ListedImage, signal: AbortSignal): Promise<void> {
    // Earlier removals may have taken minutes, in which the operator may have changed the tags.
    const current = (await docker.listImages({ signal })).find((image) => image.id === id);
    if (current?.tags.toSorted().join() !== tags.toSorted().join()) return;
    for (const name of [...tags, ...digests, id]) if (!(await docker.untagImage(name, { signal }))) return;
    logger.info(`Removed the unused image ${tags[0] ?? digests[0] ?? id}.`);
  }

  return {
    withoutRemovals,
    trackPull: (names, pull, signal) =>
      withoutRemovals(async () => {
        if (names.length === 0) return pull();
        const before = await docker.listImages({ signal });
        try {
          await pull();
        } finally {
          // A failed pull may have fetched some images. A missing entry must not fail the deploy.
          await recordPull(names, before).catch((thrown) =>
            logger.warn(`Cannot record the pulled images for later removal: ${asCoveyError(thrown).message}`),
          );
        }
      }),
    async sweep(ageMs, signal) {
      if (activeUses > 0 || deps.isBusy()) return false;
      const usesAtStart = startedUses;
      const isOutdated = (): boolean => startedUses !== usesAtStart || deps.isBusy();
      const containers = await docker.containers({ signal });
      const referenced = await referencedIds(containers, signal);
      const images = await docker.listImages({ signal });
      if (isOutdated()) return false;
      const tracked = withServiceImages(containers);
      const entries: Ledger = {};
      for (const image of images) {
        const entry = tracked[image.id];
        if (entry === undefined && !isReleaseOrPeerImage(image)) continue;
        const tags = image.tags.filter((tag) => entry?.tags.includes(tag));
        // Every other tag protects the image: that of a release, of the peer, or of the operator.
        const isNeeded = referenced.has(image.id) || tags.length < image.tags.length;
        entries[image.id] = isNeeded
          ? { tags }
          : { tags, unusedSince: Math.min(now(), entry?.unusedSince ?? now()) };
      }
      await logFailedWrite(logger, ledger.set(entries));
      for (const image of images) {
        const unusedSince = entries[image.id]?.unusedSince;
        if (unusedSince === undefined || now() - unusedSince < ageMs) continue;
        if (isOutdated()) return false;
        const removing = remove(image, signal);
        removal = Promise.allSettled([removing]);
        await removing;
      }
      return true;
    },
  };
}
