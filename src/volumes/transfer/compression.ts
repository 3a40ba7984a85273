import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { CoveyError } from '../../lib/errors.ts';
import { MAX_DATA_FRAME_BYTES } from './frames.ts';

/** The unit of compression: small enough to wait for, and large enough to contain repetitions. */
export const COMPRESSION_CHUNK_BYTES = 256 * 1024;

const compress = promisify(zlib.zstdCompress);
/** Each `chunkSize` of output costs a round trip to the thread pool. The default is 16 KiB. */
const options = {
  chunkSize: COMPRESSION_CHUNK_BYTES,
  params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 },
};

/** Compresses a chunk in another thread. */
export function compressChunk(chunk: Buffer): Promise<Buffer> {
  return compress(chunk, options);
}

/** Errors: `invalid` if the input was not produced by `compressChunk`. */
export function decompressChunk(compressed: Buffer): Buffer {
  try {
    return zlib.zstdDecompressSync(compressed, { maxOutputLength: MAX_DATA_FRAME_BYTES });
  } catch (cause) {
    throw new CoveyError('invalid', 'Cannot decompress a part of the transferred data.', { cause });
  }
}

/**
 * Determines whether compression saves time by trying both modes in turn. This works for any
 * bottleneck: the network, a disk or the CPU. A transfer that reaches its rate limit compresses
 * without that comparison, which one pause of a busy node can reverse.
 */
export interface CompressionTuner {
  /** Whether to compress the next chunk. Call it once per chunk. */
  shouldCompress(): boolean;
  /** Records a chunk's size before and after compression. Returns whether it shrank enough. */
  recordCompressed(before: number, after: number): boolean;
  /** Records that the rate limit has delayed a frame. */
  recordLimited(): void;
  /** Records that this many source bytes were sent by the time `at`, in milliseconds. */
  recordSent(bytes: number, at: number): void;
}

/** A chunk that does not shrink below this ratio is not worth decompressing. */
const MAX_COMPRESSED_RATIO = 0.9;

/** Compression must be this much faster, because it uses CPU time that apps may need. */
const MIN_SPEEDUP = 1.1;

/** The minimum duration of one sample of a mode, and its minimum number of chunks. */
const MIN_SAMPLE_MS = 500;
const MIN_SAMPLE_CHUNKS = 4;

/**
 * The number of samples after which the other mode is tried again. It doubles, up to the maximum,
 * each time that the other mode is not better.
 */
const MIN_RETRY_SAMPLES = 8;
const MAX_RETRY_SAMPLES = 64;

export function createCompressionTuner(): CompressionTuner {
  /** The rate of each mode, in source bytes per millisecond. */
  const rates = { packed: 0, plain: 0 };
  let isCompressing = false;
  /** The result of the last comparison, and the number of samples until the next one. */
  let prefersCompression = false;
  let samplesLeft = 1;
  let retrySamples = MIN_RETRY_SAMPLES;
  /** When the current sample started. */
  let sampleStartedAt: number | undefined;
  let bytes = 0;
  /** The number of consecutive chunks that did not shrink. */
  let incompressibleChunks = 0;
  /** Whether the rate limit has delayed a frame since the last comparison. */
  let isLimited = false;

  function decide(): void {
    const isFaster = rates.packed > (isLimited ? 0 : rates.plain * MIN_SPEEDUP);
    isLimited = false;
    retrySamples =
      isFaster === prefersCompression ? Math.min(2 * retrySamples, MAX_RETRY_SAMPLES) : MIN_RETRY_SAMPLES;
    samplesLeft = retrySamples;
    prefersCompression = isFaster;
    isCompressing = isFaster;
    sampleStartedAt = undefined;
  }

  return {
    shouldCompress: () => isCompressing,

    recordCompressed(before, after) {
      const isSmaller = after < before * MAX_COMPRESSED_RATIO;
      incompressibleChunks = isSmaller ? 0 : incompressibleChunks + 1;
      if (isCompressing && incompressibleChunks >= MIN_SAMPLE_CHUNKS) {
        incompressibleChunks = 0;
        rates.packed = 0;
        decide();
      }
      return isSmaller;
    },

    recordLimited() {
      isLimited = true;
    },

    recordSent(sentBytes, at) {
      if (sampleStartedAt === undefined) {
        // These bytes were sent in the previous mode, or include the wait for this mode's first
        // chunk.
        sampleStartedAt = at;
        bytes = 0;
        return;
      }
      bytes += sentBytes;
      if (at - sampleStartedAt < MIN_SAMPLE_MS || bytes < MIN_SAMPLE_CHUNKS * COMPRESSION_CHUNK_BYTES) return;
      rates[isCompressing ? 'packed' : 'plain'] = bytes / (at - sampleStartedAt);
      if (isCompressing !== prefersCompression) return decide();
      samplesLeft -= 1;
      if (samplesLeft <= 0) isCompressing = !prefersCompression;
      sampleStartedAt = undefined;
    },
  };
}
