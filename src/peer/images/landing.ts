import type { Readable } from 'node:stream';
import {
  type LayerFile,
  type LoadedImage,
  type Loading,
  startLoading,
} from '../../docker/images/image-archive.ts';
import { CoveyError } from '../../lib/errors.ts';
import { lowerImage, type Place } from './content.ts';

/** Layers that Docker gets at once, as an image of them and all below. */
export interface Part {
  image: LoadedImage;
  files: LayerFile[];
}

/** Layers are put together up to so many bytes, since each part costs Docker time. */
const PART = 64 * 1024 * 1024;

const total = (files: readonly LayerFile[]) => files.reduce((sum, { bytes }) => sum + bytes, 0);

export function partsOf(images: readonly LoadedImage[], missing: readonly Place[]): Part[] {
  const groups: { image: number; top: number; files: LayerFile[] }[] = [];
  for (const { image, layer } of missing) {
    const file = images[image]?.layers[layer] as LayerFile;
    const last = groups.at(-1);
    if (last?.image === image && total(last.files) < PART) {
      last.files.push(file);
      last.top = layer;
    } else groups.push({ image, top: layer, files: [file] });
  }
  return groups.map(({ image, top, files }) => {
    const whole = images[image] as LoadedImage;
    return { files, image: top === whole.layers.length - 1 ? whole : lowerImage(whole, top) };
  });
}

/** Takes the bytes of all parts in turn; Docker works on one while the next comes. */
export interface Landing {
  from: number;
  write(bytes: Buffer): Promise<void>;
  finish(): Promise<void>;
  /** After a break: resolves when Docker is at rest, with the part that waits for bytes. */
  rest(): Promise<Begun | undefined>;
}

interface Begun {
  key: string;
  loading: Loading;
}

/** @param begun of an earlier transfer: goes on if it is the first of these parts, else ends */
export function land(
  parts: readonly Part[],
  load: (archive: Readable, signal: AbortSignal) => Promise<void>,
  begun: Begun | undefined,
): Landing {
  const queue = [...parts];
  const keyOf = ({ image, files }: Part) => JSON.stringify([image.layers, files]);
  let before: Promise<void> = Promise.resolve();
  let current: Begun | undefined;
  let writing: Promise<void> = Promise.resolve();
  if (queue[0] !== undefined && begun?.key === keyOf(queue[0])) {
    current = begun;
    queue.shift();
  } else begun?.loading.abort();

  async function write(bytes: Buffer): Promise<void> {
    let rest = bytes;
    while (rest.length > 0) {
      if (current === undefined) {
        const part = queue.shift();
        if (part === undefined)
          throw new CoveyError('invalid', 'The sending node sent more image data than was requested.');
        current = { key: keyOf(part), loading: startLoading([part.image], part.files, load) };
      }
      const { loading } = current;
      const bit = rest.subarray(0, loading.missing());
      rest = rest.subarray(bit.length);
      await loading.write(bit);
      if (loading.missing() > 0) continue;
      // Its layers lie on those of the part before.
      await before;
      before = loading.finish();
      before.catch(() => undefined); // thrown to who waits for it
      current = undefined;
    }
  }

  return {
    from: current === undefined ? 0 : total(parts[0]?.files ?? []) - current.loading.missing(),

    write: (bytes) => {
      writing = write(bytes);
      return writing;
    },

    finish: () => before,

    async rest() {
      const [written] = await Promise.allSettled([writing, before]);
      if (written.status === 'fulfilled') return current;
      current?.loading.abort();
      return undefined;
    },
  };
}
