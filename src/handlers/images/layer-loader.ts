import type { Readable } from 'node:stream';
import {
  type ImageLoad,
  type LayerFile,
  type LoadedImage,
  startImageLoad,
} from '../../docker/images/image-archive.ts';
import { CoveyError } from '../../lib/errors.ts';
import { type LayerPosition, partialImageOf } from './layers.ts';

/** A layer, with the partial image that consists of it and all lower layers. */
export interface IncomingLayer {
  image: LoadedImage;
  file: LayerFile;
}

/**
 * Each layer is loaded as an image of its own. A power cut during a load of several layers would
 * leave damaged ones that belong to no image, which Docker reuses and cannot remove.
 */
export function incomingLayersOf(
  images: readonly LoadedImage[],
  missing: readonly LayerPosition[],
  isContainerd: boolean,
): IncomingLayer[] {
  return missing.map(({ image, layer }) => {
    const fullImage = images[image] as LoadedImage;
    return {
      image: partialImageOf(fullImage, layer, isContainerd),
      file: fullImage.layers[layer] as LayerFile,
    };
  });
}

/**
 * Receives the bytes of all layers in order, starting at `offset`. Docker loads one layer while
 * the next one arrives.
 */
export interface LayerLoader {
  offset: number;
  write(bytes: Buffer): Promise<void>;
  finish(): Promise<void>;
  /**
   * Call this after an interrupted transfer. Resolves once Docker is idle, with the load that is
   * still waiting for bytes, if any.
   */
  suspend(): Promise<PendingLoad | undefined>;
}

interface PendingLoad {
  key: string;
  loading: ImageLoad;
}

/**
 * @param pending the unfinished load of an earlier transfer. It is resumed if it matches the first
 * layer, and aborted otherwise.
 */
export function createLayerLoader(
  layers: readonly IncomingLayer[],
  load: (archive: Readable, signal: AbortSignal) => Promise<void>,
  pending: PendingLoad | undefined,
): LayerLoader {
  const queue = [...layers];
  const keyOf = ({ image }: IncomingLayer) => JSON.stringify(image.layers);
  let previous: Promise<void> = Promise.resolve();
  let current: PendingLoad | undefined;
  let writing: Promise<void> = Promise.resolve();
  if (queue[0] !== undefined && pending?.key === keyOf(queue[0])) {
    current = pending;
    queue.shift();
  } else pending?.loading.abort();

  async function write(bytes: Buffer): Promise<void> {
    let remaining = bytes;
    while (remaining.length > 0) {
      if (current === undefined) {
        const layer = queue.shift();
        if (layer === undefined)
          throw new CoveyError('invalid', 'The sending node sent more image data than was requested.');
        current = { key: keyOf(layer), loading: startImageLoad([layer.image], [layer.file], load) };
      }
      const { loading } = current;
      const chunk = remaining.subarray(0, loading.missing());
      remaining = remaining.subarray(chunk.length);
      await loading.write(chunk);
      if (loading.missing() > 0) continue;
      // This layer builds on the previous one.
      await previous;
      previous = loading.finish();
      previous.catch(() => undefined); // The error is thrown when `previous` is awaited.
      current = undefined;
    }
  }

  return {
    offset: current === undefined ? 0 : (layers[0]?.file.bytes ?? 0) - current.loading.missing(),

    write: (bytes) => {
      writing = write(bytes);
      return writing;
    },

    finish: () => previous,

    async suspend() {
      const [written] = await Promise.allSettled([writing, previous]);
      if (written.status === 'fulfilled') return current;
      current?.loading.abort();
      return undefined;
    },
  };
}
