import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CoveyError } from '../../lib/errors.ts';
import { HOLD_RELEASED_STATUS } from '../../render/haproxy/hold.ts';
import type { HeldRequests } from './diversions.ts';

/**
 * Serves the subrequests of diverted requests, which arrive through HAProxy as `HEAD /ID` with the
 * app's `holdId`. The response is sent when the request may continue. Subrequests that are pending
 * when the server closes are retried.
 * @throws CoveyError `unavailable` if the port is in use
 */
export async function serveHoldSubrequests(
  { register }: HeldRequests,
  { host, port }: { host: string; port: number },
): Promise<{ port: number; close(): Promise<void> }> {
  const server = createServer((request, response) => {
    const [id = ''] = (request.url ?? '').slice(1).split('?');
    const cancel = register(id, () => response.writeHead(HOLD_RELEASED_STATUS).end());
    response.on('close', cancel);
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) =>
      reject(
        new CoveyError(
          'unavailable',
          `Cannot listen on ${host}:${port}, which the peer needs to hold requests.`,
          {
            cause,
            hint: 'Stop the program that is using this port.',
          },
        ),
      ),
    );
    server.listen({ host, port }, resolve);
  });
  return {
    port: (server.address() as AddressInfo).port,
    close: () => {
      const closed = Promise.withResolvers<void>();
      server.close(() => closed.resolve());
      server.closeAllConnections();
      return closed.promise;
    },
  };
}
