import { timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CoveyError } from '../lib/errors.ts';
import { readWebAssets } from './assets.ts';
import { createUiRequestHandler } from './request-handler.ts';
import type { UiSession } from './session.ts';

/** How long the server waits for browsers to read their final responses when it closes. */
const CLOSE_TIMEOUT_MS = 1_000;

export interface UiServer {
  port: number;
  /** Sends the final state to connected browsers, and closes the server. */
  close(): Promise<void>;
}

/**
 * Serves the web UI on loopback. The API requires the key, because every local account and every
 * website that the user opens can reach the port.
 * @param directory contains the built web UI
 * @throws CoveyError `not-found` if the files are missing, `unavailable` if the port is in use
 */
export async function serveUi(
  { session, key, directory }: { session: UiSession; key: string; directory: URL },
  port: number,
): Promise<UiServer> {
  const assets = await readWebAssets(directory);
  const closing = new AbortController();
  const expected = Buffer.from(key);
  const authenticate = (presentedKey: string) => {
    const presented = Buffer.from(presentedKey);
    if (presented.length !== expected.length || !timingSafeEqual(presented, expected))
      throw new CoveyError('denied', 'This key belongs to another `covey ui` process.');
    return { ...session, signal: closing.signal, [Symbol.dispose]: () => undefined };
  };
  const handleRequest = createUiRequestHandler({
    assets: async () => assets,
    authenticate,
    deniedStatus: 403,
  });
  const server = createServer((request, response) => {
    // Prevents DNS rebinding, in which a foreign host name resolves to this server.
    if (/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(request.headers.host ?? ''))
      handleRequest(request, response);
    else response.writeHead(421).end();
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) =>
      reject(
        new CoveyError('unavailable', `Cannot serve the web UI at 127.0.0.1:${port}: ${cause.message}.`, {
          cause,
          hint: 'Choose another port with `--port`.',
        }),
      ),
    );
    server.listen({ host: '127.0.0.1', port }, resolve);
  });
  return {
    port: (server.address() as AddressInfo).port,
    close: async () => {
      closing.abort();
      const closed = once(server, 'close', { signal: AbortSignal.timeout(CLOSE_TIMEOUT_MS) });
      server.close();
      // Do not wait for a browser that has stopped reading.
      await closed.catch(() => server.closeAllConnections());
    },
  };
}
