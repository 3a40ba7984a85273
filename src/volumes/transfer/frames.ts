import { CoveyError } from '../../lib/errors.ts';

/**
 * The frame types of a transfer between two peers. A frame consists of a type (1 byte), a length (4
 * bytes, big-endian) and that many bytes. Data frames carry a stream, such as that of `btrfs send`.
 * `packed` frames carry a compressed chunk of it. A message is JSON. A ping is empty and shows that its
 * sender is alive. The end of a stream is always signaled by a message, never by closing the connection.
 */
export const frameType = { message: 1, data: 2, ping: 3, packed: 4 } as const;

/** The callbacks of a frame parser. */
export interface FrameHandlers {
  onMessage(json: unknown): void;
  /** Receives a chunk of the stream. Chunk boundaries need not match frame boundaries. */
  onData(chunk: Buffer): void;
  /** Receives one complete compressed chunk, as `compressChunk` produced it. */
  onCompressed(content: Buffer): void;
}

/** Far more than a message needs. The longest message lists the snapshots of one volume. */
export const MAX_MESSAGE_FRAME_BYTES = 1024 * 1024;
/** Also limits the decompressed size of a compressed chunk. */
export const MAX_DATA_FRAME_BYTES = 16 * 1024 * 1024;
const HEADER_BYTES = 5;

/** Returns the header of a frame whose payload has `length` bytes. */
export function frameHeader(type: number, length: number): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  header.writeUInt8(type, 0);
  header.writeUInt32BE(length, 1);
  return header;
}

/**
 * Encodes a message as a complete frame. Errors: `invalid` if a receiver would reject its length.
 */
export function messageFrame(message: object): Buffer {
  const body = Buffer.from(JSON.stringify(message));
  if (body.length > MAX_MESSAGE_FRAME_BYTES) {
    throw new CoveyError(
      'invalid',
      `A transfer message of ${body.length} bytes exceeds the limit of ${MAX_MESSAGE_FRAME_BYTES} bytes.`,
    );
  }
  return Buffer.concat([frameHeader(frameType.message, body.length), body]);
}

export function pingFrame(): Buffer {
  return frameHeader(frameType.ping, 0);
}

/**
 * Returns a function that parses incoming bytes and calls the handlers, without copying stream
 * data. Errors: `invalid` for bytes that are not frames. The parser is unusable after an error.
 */
export function createFrameParser({
  onMessage,
  onData,
  onCompressed,
}: FrameHandlers): (bytes: Buffer) => void {
  /** The start of a header or a payload whose remainder has not arrived yet. */
  let partial: Buffer = Buffer.alloc(0);
  let type: number | undefined;
  let missing = 0;

  /** Appends to `partial` until it has `size` bytes. Returns undefined while it has fewer. */
  function complete(bytes: Buffer, size: number): { completed: Buffer; rest: Buffer } | undefined {
    const consumed = bytes.subarray(0, size - partial.length);
    partial = partial.length === 0 ? consumed : Buffer.concat([partial, consumed]);
    if (partial.length < size) return undefined;
    const completed = partial;
    partial = Buffer.alloc(0);
    return { completed, rest: bytes.subarray(consumed.length) };
  }

  return (bytes) => {
    let remaining = bytes;
    for (;;) {
      if (type === undefined) {
        const header = complete(remaining, HEADER_BYTES);
        if (!header) return;
        type = header.completed.readUInt8(0);
        missing = header.completed.readUInt32BE(1);
        remaining = header.rest;
        checkHeader(type, missing);
      }
      if (type === frameType.data) {
        const chunk = remaining.subarray(0, missing);
        missing -= chunk.length;
        remaining = remaining.subarray(chunk.length);
        if (chunk.length > 0) onData(chunk);
        if (missing > 0) return;
      } else if (type !== frameType.ping) {
        const body = complete(remaining, missing);
        if (!body) return;
        remaining = body.rest;
        if (type === frameType.packed) onCompressed(body.completed);
        else onMessage(parseJson(body.completed));
      }
      type = undefined;
    }
  };
}

function checkHeader(type: number, length: number): void {
  const limit: Record<number, number> = {
    [frameType.message]: MAX_MESSAGE_FRAME_BYTES,
    [frameType.data]: MAX_DATA_FRAME_BYTES,
    [frameType.packed]: MAX_DATA_FRAME_BYTES,
    [frameType.ping]: 0,
  };
  const maxLength = limit[type];
  if (maxLength !== undefined && length <= maxLength) return;
  throw new CoveyError(
    'invalid',
    `Received an invalid transfer frame of type ${type} with ${length} bytes.`,
    {
      hint: 'Check whether the other node runs a different version of covey.',
    },
  );
}

function parseJson(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString('utf8'));
  } catch (cause) {
    throw new CoveyError('invalid', 'Received a transfer message that is not valid JSON.', { cause });
  }
}
