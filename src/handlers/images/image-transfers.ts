import { Readable } from 'node:stream';
import type { ConsulMembers } from '../../consul/members.ts';
import { readDockerDisk } from '../../docker/disk.ts';
import type { Engine } from '../../docker/engine.ts';
import { assertRetainedImageName, retainedImageId } from '../../docker/images/image-name.ts';
import {
  type LayerArchive,
  readStoredImage,
  type StoredImage,
  syncStoredImages,
} from '../../docker/images/stored-images.ts';
import type { CopyImagesFromNode } from '../../engine/actions/images.ts';
import type { RegainImage } from '../../engine/actions/start-release.ts';
import { paceBulkWork } from '../../lib/cpu-pace.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { addressOf, type PeerDirectory } from '../../rpc/peer-client.ts';
import { acceptStreams, imageProtocol, openPeerStream } from '../../rpc/streams.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';
import type { RateLimiter } from '../../volumes/transfer/rate-limiter.ts';
import { createTransferSource, sendAndConfirm } from '../volumes/index.ts';
import { createImageFetcher } from './fetch.ts';

/** Sets up sending images to other nodes and fetching images from them. */
export function startImageTransfers(deps: {
  engine: Engine;
  port: number;
  address: PeerDirectory['address'];
  tls: TlsMaterial | undefined;
  pace?: RateLimiter | undefined;
  logger: Logger;
}) {
  const { engine, port, address, tls, pace, logger } = deps;
  const fetcher = createImageFetcher({
    engine,
    pace: paceBulkWork,
    free: async () => (await readDockerDisk(engine)).available,
    sync: (signal) => syncStoredImages(engine, signal),
    async open(name, signal) {
      const host = await addressOf(name, address);
      return openPeerStream({ host, port, name }, { tls, protocol: imageProtocol, signal });
    },
  });
  const send = createImageSender(engine, pace);
  const acceptor = acceptStreams({ name: imageProtocol, handle: send, logger });
  return {
    take: fetcher.take,
    discardLeftovers: fetcher.discardLeftovers,
    protocols: { [imageProtocol]: acceptor.protocol },
    close: async () => {
      await Promise.all([acceptor.close(), fetcher.close()]);
    },
  };
}

/**
 * Returns a function that fetches a missing image from the first live node that has it, usually the
 * app's slave. Errors: `refused` if this node does not have enough disk space.
 */
export function createMissingImageFetcher(deps: {
  node: string;
  members: Pick<ConsulMembers, 'list'>;
  /** Undefined without TLS, in which case no node sends images. */
  take: CopyImagesFromNode | undefined;
  logger: Logger;
}): RegainImage {
  const { node, members, take, logger } = deps;
  return async (name, signal) => {
    const others = take ? (await members.list()).filter((each) => each.name !== node) : [];
    for (const { name: other, state } of others) {
      if (state !== 'alive') continue;
      try {
        await take?.(other, [name], { signal, report: () => undefined });
        logger.warn({ image: name }, `Fetched a missing image from ${other}`);
        return true;
      } catch (thrown) {
        signal.throwIfAborted();
        const { code, message } = asCoveyError(thrown);
        if (code === 'refused') throw thrown;
        logger.info({ image: name }, `Cannot fetch a missing image from ${other}: ${message}`);
      }
    }
    return false;
  };
}

/**
 * Returns a stream handler that sends a peer the layers it is missing of this node's images.
 * Errors: `invalid`, `not-found`.
 */
function createImageSender(engine: Engine, pace: RateLimiter | undefined) {
  return createTransferSource('images', { pace }, async (link) => {
    const { names } = await link.receive('images');
    const images: StoredImage[] = [];
    for (const name of names) {
      assertRetainedImageName(name);
      // The tag may have been removed while a container still uses the image, so also try its ID.
      const { signal } = link;
      const image =
        (await engine.image(name, { signal })) ??
        (await engine.image(retainedImageId(name) ?? name, { signal }));
      if (image === undefined)
        throw new CoveyError('not-found', `Image ${name} does not exist on the sending node.`);
      images.push(await readStoredImage(await engine.storage(), image));
    }
    link.send({
      kind: 'offer',
      images: images.map(({ config, layers }, index) => ({
        name: names[index] as string,
        config: config.toString('utf8'),
        layers: layers.map(({ diffId, digest, type }) => ({ diffId, digest, type })),
      })),
    });

    const { layers } = await link.receive('lack');
    const archives: LayerArchive[] = [];
    for (const [image, index] of layers) {
      const layer = images[image]?.layers[index];
      if (layer === undefined)
        throw new CoveyError('invalid', 'The receiving node requested a layer that was not offered.');
      archives.push(await layer.open());
    }
    link.send({ kind: 'sizes', bytes: archives.map(({ bytes }) => bytes) });

    const { from } = await link.receive('send');
    const content = Readable.from(concatenate(archives, from, link.signal), { objectMode: false });
    return sendAndConfirm(link, content);
  });
}

async function* concatenate(
  archives: readonly LayerArchive[],
  offset: number,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  let skip = offset;
  for (const archive of archives) {
    if (skip < archive.bytes) yield* archive.read(skip, signal);
    skip = Math.max(0, skip - archive.bytes);
  }
}
