import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

/**
 * Wraps an open socket for the `createConnection` option of an HTTP request. Node.js fails a request
 * with "socket hang up" if its socket has unread bytes, even those of a TLS handshake or session ticket.
 * The request needs a permanent error listener, because closing the socket can emit an error on it.
 */
export function asHttpConnection(socket: Socket): Duplex {
  // The types of Node.js lack this documented form of the argument.
  const connection = Duplex.from({ readable: socket, writable: socket } as never);
  // The request receives the errors that matter. Later ones come from discarding the socket.
  return connection.on('error', () => undefined);
}

/** The most that covey reads of an app's response headers. Node.js would reject more than 16 KiB. */
export const MAX_RESPONSE_HEADER_BYTES = 256 * 1024;

/** The same as options of an HTTP/2 session, which would also reject more than 128 headers. */
export const HTTP2_HEADER_LIMITS = {
  maxHeaderListPairs: 4_096,
  settings: { maxHeaderListSize: MAX_RESPONSE_HEADER_BYTES },
} as const;
