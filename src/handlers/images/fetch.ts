import { type Duplex, type Readable, Writable } from 'node:stream';
import type { LoadedImage } from '../../docker/images/image-archive.ts';
import { assertRetainedImageName } from '../../docker/images/image-name.ts';
import type { ImageApi } from '../../docker/images/images.ts';
import { listLocalLayers, UNCOMPRESSED_LAYER_TYPE } from '../../docker/images/stored-images.ts';
import type { CopyImagesFromNode } from '../../engine/actions/images.ts';
import { formatSize } from '../../lib/bytes.ts';
import type { CpuPace } from '../../lib/cpu-pace.ts';
import { CoveyError } from '../../lib/errors.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import { createTransferLink, type LinkTimeouts, type TransferLink } from '../../volumes/transfer/link.ts';
import { createTransferMeter, type TransferMeter } from '../../volumes/transfer/progress.ts';
import { describeTransferProgress, transferPercent } from '../volumes/index.ts';
import { createLayerLoader, incomingLayersOf, type LayerLoader } from './layer-loader.ts';
import {
  completeImages,
  findMissingLayers,
  isImagePresent,
  type OfferedImage,
  parseImageOffer,
  removePartialImages,
  withLayerFiles,
} from './layers.ts';

export interface ImageFetcherDeps {
  engine: Pick<
    ImageApi,
    'image' | 'images' | 'imageNames' | 'listImages' | 'loadImages' | 'storage' | 'untagImage'
  >;
  free(): Promise<number>;
  /** Writes Docker's images to the disk. */
  sync(signal: AbortSignal): Promise<void>;
  /** Opens a stream to a node. The transfer owns the stream from then on. */
  open(node: string, signal: AbortSignal): Promise<Duplex>;
  times?: Partial<LinkTimeouts> | undefined;
  /** Is awaited after each received chunk. */
  pace?: CpuPace;
}

/** How long Docker keeps waiting for the rest of a layer after an interrupted transfer. */
const RESUME_TIMEOUT_MS = 15 * 60_000;

/**
 * The disk space that a layer needs, as a multiple of its archive's size. Docker stores the archive
 * in addition to the extracted files.
 */
const UNCOMPRESSED_SPACE_FACTOR = 2;
const COMPRESSED_SPACE_FACTOR = 4;

/**
 * Fetches images from peers, as the receiver (R) in `volumes/transfer/messages.ts`. Layers are
 * streamed to Docker as they arrive. After an interruption, the unfinished load stays open for a
 * while so that the next attempt can resume it.
 */
export function createImageFetcher({ engine, free, sync, open, times, pace }: ImageFetcherDeps): {
  take: CopyImagesFromNode;
  /**
   * Removes the layers of the transfers that an earlier process did not finish, because a power cut
   * may have damaged them. It does so once, at the latest before the first transfer.
   */
  discardLeftovers(): Promise<void>;
  /** Aborts the loads that interrupted transfers have left open. */
  close(): Promise<void>;
} {
  const withLock = createKeyedLock();
  const interrupted = new Map<string, { loader: LayerLoader; timer: NodeJS.Timeout }>();

  async function takePendingLoad(key: string) {
    const entry = interrupted.get(key);
    clearTimeout(entry?.timer);
    interrupted.delete(key);
    return entry?.loader.suspend();
  }
  const abandon = async (key: string) => (await takePendingLoad(key))?.loading.abort();

  let discarding: Promise<void> | undefined;
  function discardLeftovers(): Promise<void> {
    discarding ??= removePartialImages(engine).catch((thrown: unknown) => {
      discarding = undefined;
      throw thrown;
    });
    return discarding;
  }

  return {
    discardLeftovers,
    close: async () => {
      await Promise.all([...interrupted.keys()].map(abandon));
    },

    async take(node, names, { signal, report }) {
      for (const name of names) assertRetainedImageName(name);
      const requested = [...new Set(names)].sort();
      // A concurrent request for the same images waits, and then finds them present.
      return withLock(requested.join(), async () => {
        signal.throwIfAborted();
        if (await areAllPresent(requested, signal)) return { bytes: 0 };
        await unlessAborted(discardLeftovers(), signal);
        const link = createTransferLink(await open(node, signal), { other: node, signal, times });
        const meter = createTransferMeter((progress) => {
          // Docker extracts layers during the transfer, so only the average rate predicts the
          // duration.
          const rate = (progress.bytes * 1000) / Math.max(1, progress.elapsedMs);
          report(`Images: ${describeTransferProgress({ ...progress, rate })}`, transferPercent(progress));
        });
        try {
          const images = await receive(link, requested, meter);
          link.send({ kind: 'settled' });
          await link.close();
          // An image gets its name only when a power cut can no longer damage its layers.
          if (images.length > 0) await sync(signal);
          await completeImages(engine, images, signal);
          return { bytes: link.received() };
        } catch (thrown) {
          throw await link.fail(thrown);
        } finally {
          meter.stop();
        }
      });
    },
  };

  /**
   * Returns whether every image is present with the ID in its tag, so that no transfer is needed.
   */
  async function areAllPresent(names: readonly string[], signal: AbortSignal): Promise<boolean> {
    for (const name of names) {
      const image = await engine.image(name, { signal });
      if (image?.id !== `sha256:${name.slice(name.indexOf(':') + 1)}`) return false;
    }
    return true;
  }

  /**
   * Loads the missing layers into Docker, and returns the images that still have to be created from
   * them.
   */
  async function receive(link: TransferLink, names: string[], meter: TransferMeter): Promise<LoadedImage[]> {
    const { signal } = link;
    link.send({ kind: 'images', version: 1, names });
    const offered = parseImageOffer((await link.receive('offer')).images, names);
    const pending = await unlessAborted(takePendingLoad(names.join()), signal);
    const needed: OfferedImage[] = [];
    for (const image of offered) if (!(await isImagePresent(engine, image, signal))) needed.push(image);
    const localLayers = await listLocalLayers(engine, { signal });
    const missing = findMissingLayers(needed, localLayers);
    const indexInOffer = (image: number) => offered.indexOf(needed[image] as OfferedImage);
    link.send({ kind: 'lack', layers: missing.map(({ image, layer }) => [indexInOffer(image), layer]) });
    const { bytes: sizes } = await link.receive('sizes');

    const images = withLayerFiles(needed, localLayers, missing, sizes);
    const load = (archive: Readable, stop: AbortSignal) => engine.loadImages(archive, { signal: stop });
    const { isContainerd } = await engine.storage({ signal });
    const layers = incomingLayersOf(images, missing, isContainerd);
    const loader = createLayerLoader(layers, load, pending);
    try {
      const total = sizes.reduce((sum, bytes) => sum + bytes, 0) - loader.offset;
      meter.setTotal(total);
      const isCompressed = layers.some(({ file }) => file.type !== UNCOMPRESSED_LAYER_TYPE);
      await assertFreeSpace(total * (isCompressed ? COMPRESSED_SPACE_FACTOR : UNCOMPRESSED_SPACE_FACTOR));
      await streamLayers(link, loader, total, meter, pace);
    } catch (thrown) {
      const key = names.join();
      interrupted.set(key, {
        loader,
        timer: setTimeout(() => void abandon(key), RESUME_TIMEOUT_MS).unref(),
      });
      throw thrown;
    }
    return images;
  }

  async function assertFreeSpace(bytes: number): Promise<void> {
    const freeBytes = await free();
    if (bytes <= freeBytes) return;
    throw new CoveyError(
      'refused',
      `Not enough space for the images: they need ${formatSize(bytes)}, ` +
        `and Docker's disk has ${formatSize(freeBytes)} free.`,
      {
        hint: 'Free up space on the receiving node. For example, `docker image prune` deletes dangling images.',
      },
    );
  }
}

async function streamLayers(
  link: TransferLink,
  loader: LayerLoader,
  total: number,
  meter: TransferMeter,
  pace: CpuPace | undefined,
): Promise<void> {
  const { promise: failed, reject } = Promise.withResolvers<never>();
  failed.catch(() => undefined); // The error is thrown below, unless the link fails first.
  const sink = new Writable({
    write: (bytes: Buffer, _encoding, callback) => {
      meter.add(bytes.length);
      loader
        .write(bytes)
        .then(() => pace?.(link.signal))
        .then(() => callback(), callback);
    },
  }).on('error', reject);
  try {
    const ended = link.receive('end', sink);
    link.send({ kind: 'send', from: loader.offset, unpacks: true });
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
    await unlessAborted(loader.finish(), link.signal);
  } finally {
    sink.destroy();
  }
}
