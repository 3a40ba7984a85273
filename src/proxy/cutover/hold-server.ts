import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CoveyError } from '../../lib/errors.ts';
import {
  HELD_REQUEST_HEADERS,
  HOLD_RELEASED_STATUS,
  STARTUP_CALL_STATUS,
} from '../../render/haproxy/hold.ts';
import type { HeldRequests } from './diversions.ts';

/** A held request, as Caddy describes it. */
export interface HeldRequest {
  /** The app's `holdId`. */
  id: string;
  /** The address and port of the connection. No header of the client affects it. */
  client: string;
  /** The `HOST:PORT` to which the site sends it. Empty unless the site is a plain reverse proxy. */
  upstream: string;
}

/**
 * Resolves with true once a request may skip the hold, or with false if it may not. Never rejects.
 * @param signal aborts when the request is no longer held
 */
export type StartupCallCheck = (request: HeldRequest, signal: AbortSignal) => Promise<boolean>;

/**
 * Serves the subrequests of diverted requests, which arrive through HAProxy as `HEAD /ID` with the
 * app's `holdId`. The response is sent when the request may continue. Subrequests that are pending
 * when the server closes are retried.
 * @throws CoveyError `unavailable` if the port is in use
 */
export async function serveHoldSubrequests(
  { register }: HeldRequests,
  { host, port }: { host: string; port: number },
  isStartupCall: StartupCallCheck = async () => false,
): Promise<{ port: number; close(): Promise<void> }> {
  const server = createServer((request, response) => {
    const [id = ''] = (request.url ?? '').slice(1).split('?');
    const finished = new AbortController();
    const respond = (status: number) => {
      if (!finished.signal.aborted) response.writeHead(status).end();
      finished.abort();
    };
    const cancel = register(id, () => respond(HOLD_RELEASED_STATUS));
    response.on('close', () => {
      finished.abort();
      cancel();
    });
    if (finished.signal.aborted) return;
    const header = (name: string) => String(request.headers[name] ?? '');
    const { client, upstream } = HELD_REQUEST_HEADERS;
    void isStartupCall({ id, client: header(client), upstream: header(upstream) }, finished.signal).then(
      (skipsHold) => skipsHold && respond(STARTUP_CALL_STATUS),
    );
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
