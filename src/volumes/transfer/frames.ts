import { CoveyError } from '../../lib/errors.ts';

/**
 * What travels between two peers during a transfer: frames of a type (1 byte), a length (4 bytes,
 * big-endian) and that many bytes. Data frames are a stream, such as that of `btrfs send`; packed
 * ones hold a part of it compressed, for who has said that it unpacks. A message is JSON; a ping is
 * empty and says that its sender is alive. That a stream is whole is told by a message, never by
 * the end of the connection.
 */
export const frameType = { message: 1, data: 2, ping: 3, packed: 4 } as const;

/** Gets what a parser finds. */
export interface FrameHandlers {
  onMessage(json: unknown): void;
  /** A part of the stream; where frames begin and end does not matter. */
  onData(chunk: Buffer): void;
  /** A part of the stream as `pack` made it, whole. */
  onPacked(content: Buffer): void;
}

/** Far above what a message needs: the longest lists the snapshots of one volume. */
export const MAX_MESSAGE_BYTES = 1024 * 1024;
/** Also of what was packed, before. */
export const MAX_DATA_BYTES = 16 * 1024 * 1024;
const HEADER_BYTES = 5;

/** The first bytes of a frame of `length` more bytes. */
export function frameHeader(type: number, length: number): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  header.writeUInt8(type, 0);
  header.writeUInt32BE(length, 1);
  return header;
}

/** A message as a whole frame. Errors: `invalid` if it is too long to be read. */
export function messageFrame(message: object): Buffer {
  const body = Buffer.from(JSON.stringify(message));
  if (body.length > MAX_MESSAGE_BYTES) {
    throw new CoveyError(
      'invalid',
      `A transfer message of ${body.length} bytes exceeds the limit of ${MAX_MESSAGE_BYTES} bytes.`,
    );
  }
  return Buffer.concat([frameHeader(frameType.message, body.length), body]);
}

/** A ping as a whole frame. */
export function pingFrame(): Buffer {
  return frameHeader(frameType.ping, 0);
}

/**
 * Takes bytes as they come and calls back for what they hold, without copying data.
 * Errors: `invalid` for bytes that are not frames; the parser is of no use after that.
 */
export function frameParser({ onMessage, onData, onPacked }: FrameHandlers): (bytes: Buffer) => void {
  /** The beginning of a header or of a message, while the rest is on its way. */
  let begun: Buffer = Buffer.alloc(0);
  let type: number | undefined;
  let missing = 0;

  /** Adds to what has begun until it has `size` bytes; undefined while it has fewer. */
  function complete(bytes: Buffer, size: number): { whole: Buffer; rest: Buffer } | undefined {
    const taken = bytes.subarray(0, size - begun.length);
    begun = begun.length === 0 ? taken : Buffer.concat([begun, taken]);
    if (begun.length < size) return undefined;
    const whole = begun;
    begun = Buffer.alloc(0);
    return { whole, rest: bytes.subarray(taken.length) };
  }

  return (bytes) => {
    let left = bytes;
    for (;;) {
      if (type === undefined) {
        const header = complete(left, HEADER_BYTES);
        if (!header) return;
        type = header.whole.readUInt8(0);
        missing = header.whole.readUInt32BE(1);
        left = header.rest;
        checkHeader(type, missing);
      }
      if (type === frameType.data) {
        const chunk = left.subarray(0, missing);
        missing -= chunk.length;
        left = left.subarray(chunk.length);
        if (chunk.length > 0) onData(chunk);
        if (missing > 0) return;
      } else if (type !== frameType.ping) {
        const body = complete(left, missing);
        if (!body) return;
        left = body.rest;
        if (type === frameType.packed) onPacked(body.whole);
        else onMessage(parseJson(body.whole));
      }
      type = undefined;
    }
  };
}

function checkHeader(type: number, length: number): void {
  const limit: Record<number, number> = {
    [frameType.message]: MAX_MESSAGE_BYTES,
    [frameType.data]: MAX_DATA_BYTES,
    [frameType.packed]: MAX_DATA_BYTES,
    [frameType.ping]: 0,
  };
  const most = limit[type];
  if (most !== undefined && length <= most) return;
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
