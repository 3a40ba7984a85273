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
