import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CoveyError } from '../../lib/errors.ts';
import { GOES_ON } from '../../render/haproxy/hold.ts';
import type { Questions } from './asides.ts';

/**
 * Answers HAProxy whether requests that were led aside may go on: `HEAD /ID`, with the `holdId` of
 * the app, is answered when they may. Who is not answered before this ends asks again.
 * @throws CoveyError `unavailable` where the port is taken
 */
export async function serveQuestions(
  { ask }: Questions,
  { host, port }: { host: string; port: number },
): Promise<{ port: number; close(): Promise<void> }> {
  const server = createServer((request, response) => {
    const [id = ''] = (request.url ?? '').slice(1).split('?');
    const withdraw = ask(id, () => response.writeHead(GOES_ON).end());
    response.on('close', withdraw);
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
