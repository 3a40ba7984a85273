import { chmod, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import { CoveyError } from '../lib/errors.ts';

/**
 * Makes a server listen on a unix socket to which Caddy or HAProxy connects.
 * @param purpose what the proxy needs the socket for, such as "wildcard hosts"
 * @throws CoveyError `unavailable` if the socket cannot be created
 */
export async function listenForProxy(
  server: Server,
  socket: string,
  purpose: string,
): Promise<{ close(): Promise<void> }> {
  try {
    await rm(socket, { force: true });
    await new Promise<void>((resolve, reject) => server.once('error', reject).listen(socket, resolve));
    await chmod(socket, 0o600);
  } catch (cause) {
    server.close();
    throw new CoveyError(
      'unavailable',
      `Cannot listen on ${socket}, which the proxies need for ${purpose}.`,
      {
        cause,
        hint: 'Make sure that the peer can write to that directory.',
      },
    );
  }
  return {
    close: () => {
      const closed = Promise.withResolvers<void>();
      server.close(() => closed.resolve());
      server.closeAllConnections();
      return closed.promise;
    },
  };
}
