import { Readable } from 'node:stream';
import type { Members } from '../../consul/members.ts';
import type { Engine } from '../../docker/engine.ts';
import { assertKeptName, keptId } from '../../docker/images/image-name.ts';
import type { ImageLayers } from '../../docker/images/images.ts';
import { type LayerArchive, readStoredImage, type StoredImage } from '../../docker/images/stored-images.ts';
import type { RegainImage } from '../../engine/actions/containers.ts';
import type { TakeImages } from '../../engine/actions/images.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { addressOf, type PeerDirectory } from '../../rpc/peer-client.ts';
import { acceptStreams, imageProtocol, openStream } from '../../rpc/streams.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';
import type { LinkTimes } from '../../volumes/transfer/link.ts';
import type { RateLimiter } from '../../volumes/transfer/rate-limiter.ts';
import { dockerDisk } from '../doctor/disk.ts';
import { createGiver, giveAll } from '../giver.ts';
import { createImageTaker } from './take.ts';

/** Images that come from other nodes and go to them. */
export function startImageTransfers(deps: {
  engine: Engine;
  port: number;
  address: PeerDirectory['address'];
  tls: TlsMaterial | undefined;
  pace?: RateLimiter | undefined;
  logger: Logger;
}) {
  const { engine, port, address, tls, pace, logger } = deps;
  const taker = createImageTaker({
    engine,
    free: async () => (await dockerDisk(engine)).available,
    async open(name, signal) {
      const host = await addressOf(name, address);
      return openStream({ host, port, name }, { tls, protocol: imageProtocol, signal });
    },
  });
  const give = createImageGiver({
    engine,
    pace,
    read: async (image) => readStoredImage(await engine.storage(), image),
  });
  const acceptor = acceptStreams({ name: imageProtocol, take: give, logger });
  return {
    take: taker.take,
    protocols: { [imageProtocol]: acceptor.protocol },
    close: async () => {
      await Promise.all([acceptor.close(), taker.close()]);
    },
  };
}

/**
 * Takes an image that is gone from here from the first live node that gives it, mostly the app's
 * slave. Errors: `refused` where there is no room for it here.
 */
export function imageRegainer(deps: {
  node: string;
  members: Pick<Members, 'list'>;
  /** Undefined: without certificates no node gives any. */
  take: TakeImages | undefined;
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

interface GiverDeps {
  engine: Pick<Engine, 'image'>;
  read(image: ImageLayers): Promise<StoredImage>;
  times?: Partial<LinkTimes> | undefined;
  pace?: RateLimiter | undefined;
}

/** Gives peers the layers that they lack of this node's images. Errors: `invalid`, `not-found`. */
function createImageGiver({ engine, read, times, pace }: GiverDeps) {
  return createGiver('images', { times, pace }, async (link) => {
    const { names } = await link.receive('images');
    const images: StoredImage[] = [];
    for (const name of names) {
      assertKeptName(name);
      // Its name may be gone while a container keeps the image.
      const { signal } = link;
      const image =
        (await engine.image(name, { signal })) ?? (await engine.image(keptId(name) ?? name, { signal }));
      if (image === undefined)
        throw new CoveyError('not-found', `Image ${name} does not exist on the sending node.`);
      images.push(await read(image));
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

    const { from, unpacks } = await link.receive('send');
    const content = Readable.from(inOrder(archives, from, link.signal), { objectMode: false });
    return giveAll(link, content, unpacks);
  });
}

async function* inOrder(
  archives: readonly LayerArchive[],
  from: number,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  let skip = from;
  for (const archive of archives) {
    if (skip < archive.bytes) yield* archive.read(skip, signal);
    skip = Math.max(0, skip - archive.bytes);
  }
}
