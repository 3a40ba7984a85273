import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { CoveyError } from '../../lib/errors.ts';
import { MAX_DATA_BYTES } from './frames.ts';

/** What is packed at once: little enough to wait for, and much enough to find repetitions in. */
export const PIECE = 256 * 1024;

/** Node has zstd since 22.15. */
export const canPack = typeof zlib.zstdCompress === 'function';

const compress = canPack ? promisify(zlib.zstdCompress) : undefined;
const options = { params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 } };

/** Packs in another thread. */
export async function pack(piece: Buffer): Promise<Buffer> {
  return compress === undefined ? piece : await compress(piece, options);
}

/** Errors: `invalid` for what nobody packed by `pack`. */
export function unpack(packed: Buffer): Buffer {
  try {
    return zlib.zstdDecompressSync(packed, { maxOutputLength: MAX_DATA_BYTES });
  } catch (cause) {
    throw new CoveyError('invalid', 'Cannot decompress a part of the transferred data.', { cause });
  }
}

/**
 * Finds out whether packing saves time, by trying both ways in turn: whatever the limit is, the
 * line, the pace, a disk or processors.
 */
export interface Judge {
  /** Whether the next piece is to be packed; asked once a piece. */
  isWorth(): boolean;
  /** How long one was before and after. Whether it is smaller by enough. */
  packed(before: number, after: number): boolean;
  /** So many bytes of the source went, by `at` (milliseconds). */
  crossed(bytes: number, at: number): void;
}

/** What shrinks by less is not worth being unpacked. */
const LEAST = 0.9;

/** So much faster it has to be: it takes processors that apps may want. */
const GAIN = 1.1;

/** How long a way is looked at, in milliseconds and in pieces. */
const SPAN = 500;
const PIECES = 4;

/**
 * After so many spans the other way is tried again: at first, and doubled each time up to the most
 * while that is in vain.
 */
const KEPT = 8;
const MOST_KEPT = 64;

export function createJudge(): Judge {
  /** Bytes of the source a millisecond. */
  const rates = { packed: 0, plain: 0 };
  let isPacking = false;
  /** What was better at the last trial, and for how many spans it is still taken for that. */
  let packsBest = false;
  let left = 1;
  let pause = KEPT;
  /** When the present span began. */
  let since: number | undefined;
  let bytes = 0;
  /** Pieces in a row that did not shrink. */
  let vain = 0;

  function decide(): void {
    const packs = rates.packed > rates.plain * GAIN;
    pause = packs === packsBest ? Math.min(2 * pause, MOST_KEPT) : KEPT;
    left = pause;
    packsBest = packs;
    isPacking = packs;
    since = undefined;
  }

  return {
    isWorth: () => isPacking,

    packed(before, after) {
      const isSmaller = after < before * LEAST;
      vain = isSmaller ? 0 : vain + 1;
      if (isPacking && vain >= PIECES) {
        vain = 0;
        rates.packed = 0;
        decide();
      }
      return isSmaller;
    },

    crossed(more, at) {
      if (since === undefined) {
        // It went by the way before, or waited for the first piece of this one.
        since = at;
        bytes = 0;
        return;
      }
      bytes += more;
      if (at - since < SPAN || bytes < PIECES * PIECE) return;
      rates[isPacking ? 'packed' : 'plain'] = bytes / (at - since);
      if (isPacking !== packsBest) return decide();
      left -= 1;
      if (left <= 0) isPacking = !packsBest;
      since = undefined;
    },
  };
}
