import { type Duplex, type Readable, Writable } from 'node:stream';
import type { LoadedImage } from '../../docker/images/image-archive.ts';
import { assertKeptName } from '../../docker/images/image-name.ts';
import type { Images } from '../../docker/images/images.ts';
import { knownLayers, PLAIN_LAYER } from '../../docker/images/stored-images.ts';
import type { TakeImages } from '../../engine/actions/images.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import { keyedLock } from '../../volumes/keyed-lock.ts';
import { createLink, type Link, type LinkTimes } from '../../volumes/transfer/link.ts';
import { canPack } from '../../volumes/transfer/packing.ts';
import { createMeter, type Meter } from '../../volumes/transfer/progress.ts';
import { describe, percent } from '../transfers/transfers.ts';
import { complete, isHere, missingLayers, type Offered, readOffer, withFiles } from './content.ts';
import { type Landing, land, partsOf } from './landing.ts';

export interface TakerDeps {
  engine: Pick<Images, 'image' | 'images' | 'imageNames' | 'loadImages' | 'storage' | 'untagImage'>;
  free(): Promise<number>;
  /** Opens a stream to a node; it is the transfer's from then on. */
  open(node: string, signal: AbortSignal): Promise<Duplex>;
  times?: Partial<LinkTimes> | undefined;
}

/** So long Docker waits for the rest of a layer after a transfer broke, in milliseconds. */
const PATIENCE = 15 * 60_000;

/** The room that a layer takes, in lengths of its archive, which Docker has beside the files. */
const PLAIN = 2;
const PACKED = 4;

/**
 * Takes images from peers: the side T of `volumes/transfer/messages.ts`. Docker gets the layers
 * while they come, and keeps for a while what it has of one that was cut, so that the next try goes
 * on there.
 */
export function createImageTaker({ engine, free, open, times }: TakerDeps): {
  take: TakeImages;
  /** Ends what broken transfers have left. */
  close(): Promise<void>;
} {
  const inTurn = keyedLock();
  const broken = new Map<string, { landing: Landing; limit: NodeJS.Timeout }>();

  async function leftOf(key: string) {
    const left = broken.get(key);
    clearTimeout(left?.limit);
    broken.delete(key);
    return left?.landing.rest();
  }
  const abandon = async (key: string) => (await leftOf(key))?.loading.abort();

  return {
    close: async () => {
      await Promise.all([...broken.keys()].map(abandon));
    },

    async take(node, names, { signal, report }) {
      for (const name of names) assertKeptName(name);
      const wanted = [...new Set(names)].sort();
      // The second of two that want the same finds it here.
      return inTurn(wanted.join(), async () => {
        signal.throwIfAborted();
        if (await areBuilt(wanted, signal)) return { bytes: 0 };
        const link = createLink(await open(node, signal), { other: node, signal, times });
        const meter = createMeter((progress) => {
          // Docker unpacks meanwhile: only the speed of the whole says how long it takes.
          const rate = (progress.bytes * 1000) / Math.max(1, progress.elapsedMs);
          report(percent(progress), `Images: ${describe({ ...progress, rate })}`);
        });
        try {
          const images = await receive(link, wanted, meter);
          link.send({ kind: 'settled' });
          await link.close();
          await complete(engine, images, signal);
          return { bytes: link.received() };
        } catch (thrown) {
          const error = asCoveyError(thrown);
          await link.fail(error);
          throw error;
        } finally {
          meter.stop();
        }
      });
    },
  };

  /** Whether all are here as they were built: then nobody has to be asked. */
  async function areBuilt(names: readonly string[], signal: AbortSignal): Promise<boolean> {
    for (const name of names) {
      const image = await engine.image(name, { signal });
      if (image?.id !== `sha256:${name.slice(name.indexOf(':') + 1)}`) return false;
    }
    return true;
  }

  /** Has Docker take what it lacks, and gives the images that are still to be made of it. */
  async function receive(link: Link, names: string[], meter: Meter): Promise<LoadedImage[]> {
    const { signal } = link;
    link.send({ kind: 'images', version: 1, names });
    const offered = readOffer((await link.receive('offer')).images, names);
    const begun = await unlessAborted(leftOf(names.join()), signal);
    const wanted: Offered[] = [];
    for (const image of offered) if (!(await isHere(engine, image, signal))) wanted.push(image);
    const known = await knownLayers(engine, { signal });
    const missing = missingLayers(wanted, known);
    const place = (image: number) => offered.indexOf(wanted[image] as Offered);
    link.send({ kind: 'lack', layers: missing.map(({ image, layer }) => [place(image), layer]) });
    const { bytes: sizes } = await link.receive('sizes');

    const images = withFiles(wanted, known, missing, sizes);
    const load = (archive: Readable, stop: AbortSignal) => engine.loadImages(archive, { signal: stop });
    const parts = partsOf(images, missing);
    const landing = land(parts, load, begun);
    try {
      const total = sizes.reduce((sum, bytes) => sum + bytes, 0) - landing.from;
      meter.expect(total);
      const isPacked = parts.some(({ files }) => files.some(({ type }) => type !== PLAIN_LAYER));
      await assertRoom(total * (isPacked ? PACKED : PLAIN));
      await feed(link, landing, total, meter);
    } catch (thrown) {
      const key = names.join();
      broken.set(key, { landing, limit: setTimeout(() => void abandon(key), PATIENCE).unref() });
      throw thrown;
    }
    return images;
  }

  async function assertRoom(bytes: number): Promise<void> {
    const room = await free();
    if (bytes <= room) return;
    const inMegabytes = (count: number) => Math.ceil(count / 1_000_000);
    throw new CoveyError(
      'refused',
      `Not enough space for the images: they need ${inMegabytes(bytes)} MB, ` +
        `and Docker's disk has ${inMegabytes(room)} MB free.`,
      {
        hint: 'Free up space on the receiving node. For example, `docker image prune` deletes dangling images.',
      },
    );
  }
}

async function feed(link: Link, landing: Landing, total: number, meter: Meter): Promise<void> {
  const { promise: failed, reject } = Promise.withResolvers<never>();
  failed.catch(() => undefined); // thrown below, unless the link fails first
  const sink = new Writable({
    write: (bytes: Buffer, _encoding, callback) => {
      meter.add(bytes.length);
      landing.write(bytes).then(() => callback(), callback);
    },
  }).on('error', reject);
  try {
    const ended = link.receive('end', sink);
    link.send({ kind: 'send', from: landing.from, unpacks: canPack });
    await Promise.race([ended, failed]);
    if (link.received() !== total) {
      throw new CoveyError(
        'failed',
        `The image transfer is incomplete: received ${link.received()} of ${total} bytes.`,
      );
    }
    const { promise: written, resolve } = Promise.withResolvers<void>();
    sink.end(resolve);
    await unlessAborted(Promise.race([written, failed]), link.signal);
    await unlessAborted(landing.finish(), link.signal);
  } finally {
    sink.destroy();
  }
}
