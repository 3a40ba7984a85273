import type { Readable } from 'node:stream';
import {
  type ImageLoad,
  type LayerFile,
  type LoadedImage,
  startImageLoad,
} from '../../docker/images/image-archive.ts';
import { CoveyError } from '../../lib/errors.ts';
import { type LayerPosition, partialImageOf } from './layers.ts';

/** Layers that Docker loads together, as an image that consists of them and all lower layers. */
export interface LayerBatch {
  image: LoadedImage;
  files: LayerFile[];
}

/** Layers are grouped until a batch reaches this size, because each load has an overhead. */
const BATCH_BYTES = 64 * 1024 * 1024;

const totalBytes = (files: readonly LayerFile[]) => files.reduce((sum, { bytes }) => sum + bytes, 0);

export function batchLayers(images: readonly LoadedImage[], missing: readonly LayerPosition[]): LayerBatch[] {
  const groups: { image: number; top: number; files: LayerFile[] }[] = [];
  for (const { image, layer } of missing) {
    const file = images[image]?.layers[layer] as LayerFile;
    const last = groups.at(-1);
    if (last?.image === image && totalBytes(last.files) < BATCH_BYTES) {
      last.files.push(file);
      last.top = layer;
    } else groups.push({ image, top: layer, files: [file] });
  }
  return groups.map(({ image, top, files }) => {
    const fullImage = images[image] as LoadedImage;
    return { files, image: top === fullImage.layers.length - 1 ? fullImage : partialImageOf(fullImage, top) };
  });
}

/**
 * Receives the bytes of all batches in order, starting at `offset`. Docker loads one batch while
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
 * batch, and aborted otherwise.
 */
export function createLayerLoader(
  batches: readonly LayerBatch[],
  load: (archive: Readable, signal: AbortSignal) => Promise<void>,
  pending: PendingLoad | undefined,
): LayerLoader {
  const queue = [...batches];
  const keyOf = ({ image, files }: LayerBatch) => JSON.stringify([image.layers, files]);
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
        const batch = queue.shift();
        if (batch === undefined)
          throw new CoveyError('invalid', 'The sending node sent more image data than was requested.');
        current = { key: keyOf(batch), loading: startImageLoad([batch.image], batch.files, load) };
      }
      const { loading } = current;
      const chunk = remaining.subarray(0, loading.missing());
      remaining = remaining.subarray(chunk.length);
      await loading.write(chunk);
      if (loading.missing() > 0) continue;
      // The layers of this batch build on those of the previous one.
      await previous;
      previous = loading.finish();
      previous.catch(() => undefined); // The error is thrown when `previous` is awaited.
      current = undefined;
    }
  }

  return {
    offset: current === undefined ? 0 : totalBytes(batches[0]?.files ?? []) - current.loading.missing(),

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
