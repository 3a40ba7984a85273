import type { Duplex } from 'node:stream';
import { CoveyError } from '../../lib/errors.ts';

// A bulk stream carries the messages of one direction of a gRPC call on a raw TLS connection:
//
// 1. The client connects with the ALPN name `BULK_PROTOCOL`, and the server sends a random ticket.
// 2. The client starts the gRPC call with the ticket in `TICKET_HEADER`.
// 3. The server authenticates the call, and sends `ACCEPTED` on the stream.
// 4. Each message follows with a length of 4 bytes (big-endian), and then `END_OF_MESSAGES`.
//
// If the stream closes before step 3, both sides use gRPC for the messages.
//
// This second framing exists because of latency. A gRPC client has a fixed window (../flow-control.ts).
// With a round trip of 20 ms, a download through gRPC takes 12 times as long as rsync, and one on a bulk
// stream half as long. Without latency, gRPC would be fast enough. See docs/design/benchmarks.md, "File copies".

export const BULK_PROTOCOL = 'covey-call/1';
export const TICKET_HEADER = 'covey-ticket';

/** The length of a ticket, which consists of hexadecimal digits. */
export const TICKET_BYTES = 64;
export const ACCEPTED: Buffer = Buffer.from([1]);

/** The same as gRPC's limit for a request. */
export const MAX_BULK_MESSAGE_BYTES = 4 * 1024 * 1024;

const LENGTH_BYTES = 4;
const END_OF_MESSAGES = 0xffff_ffff;

/** A firewall may drop a quiet stream, while pings keep the call's gRPC connection open. */
export const KEEPALIVE_DELAY_MS = 15_000;

/** The calls that copy files, each with its heavy direction. The others are not worth a second connection. */
const BULK_DIRECTIONS = new Map<string, BulkDirection>([
  ['/covey.v1.Cluster/CopyIn', 'requests'],
  ['/covey.v1.Cluster/CopyOut', 'responses'],
  ['/covey.v1.Cluster/ExportData', 'responses'],
  ['/covey.v1.Cluster/ImportData', 'requests'],
  ['/covey.v1.Cluster/ImportImage', 'requests'],
  ['/covey.v1.Peer/NodeCopyIn', 'requests'],
  ['/covey.v1.Peer/NodeCopyOut', 'responses'],
  ['/covey.v1.Peer/ReceiveData', 'requests'],
  ['/covey.v1.Peer/ReceiveImage', 'requests'],
  ['/covey.v1.Peer/SendData', 'responses'],
]);

export type BulkDirection = 'requests' | 'responses';

/** Returns the messages of a call that a bulk stream can carry, or undefined if the call uses only gRPC. */
export const bulkDirectionOf = (path: string): BulkDirection | undefined => BULK_DIRECTIONS.get(path);

/** Returns the next `count` bytes, or undefined if the socket closes first. */
export async function readExactly(socket: Duplex, count: number): Promise<Buffer | undefined> {
  if (count === 0) return Buffer.alloc(0);
  // A socket with buffered bytes emits "readable" whenever it gets its first listener. Without a
  // permanent one, this loop would spin on an incomplete message.
  if (socket.listenerCount('readable') === 0) socket.on('readable', () => undefined);
  while (!socket.destroyed) {
    const bytes: Buffer | null = socket.read(count);
    // At the end of a stream, `read` returns the remainder.
    if (bytes !== null) return bytes.length === count ? bytes : undefined;
    await eventOrClose(socket, 'readable');
  }
  return undefined;
}

/**
 * Yields the messages on a socket. Returns true after the last one, and false if the socket closes
 * before that. Errors: `invalid` for a message that is too long, and those of `decode`.
 */
export async function* readBulkMessages<Message>(
  socket: Duplex,
  decode: (bytes: Buffer) => Message,
): AsyncGenerator<Message, boolean, undefined> {
  for (;;) {
    const length = (await readExactly(socket, LENGTH_BYTES))?.readUInt32BE();
    if (length === undefined) return false;
    if (length === END_OF_MESSAGES) return true;
    assertMessageLength(length);
    const bytes = await readExactly(socket, length);
    if (bytes === undefined) return false;
    yield decode(bytes);
  }
}

/**
 * Writes all messages, with backpressure. Returns true once the kernel has the last one, and false if
 * the socket closes before that. Errors: `invalid` for a message that is too long, and those of `messages`.
 */
export async function writeBulkMessages<Message>(
  socket: Duplex,
  messages: AsyncIterable<Message>,
  encode: (message: Message) => Buffer,
): Promise<boolean> {
  for await (const message of messages) {
    if (socket.destroyed) return false;
    const bytes = encode(message);
    assertMessageLength(bytes.length);
    socket.cork();
    socket.write(encodeLength(bytes.length));
    socket.write(bytes);
    socket.uncork();
    if (socket.writableNeedDrain) await eventOrClose(socket, 'drain');
  }
  return await new Promise((resolve) =>
    socket.write(encodeLength(END_OF_MESSAGES), (error) => resolve(!error)),
  );
}

function encodeLength(length: number): Buffer {
  const bytes = Buffer.allocUnsafe(LENGTH_BYTES);
  bytes.writeUInt32BE(length);
  return bytes;
}

function assertMessageLength(length: number): void {
  if (length <= MAX_BULK_MESSAGE_BYTES) return;
  throw new CoveyError(
    'invalid',
    `A message of ${length} bytes exceeds the limit of ${MAX_BULK_MESSAGE_BYTES} bytes.`,
  );
}

function eventOrClose(socket: Duplex, event: 'readable' | 'drain'): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      socket.off(event, done).off('close', done);
      resolve();
    };
    socket.on(event, done).on('close', done);
  });
}
