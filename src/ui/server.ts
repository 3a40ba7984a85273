import { timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CoveyError } from '../lib/errors.ts';
import { createAnswers, readPages } from './answers.ts';
import type { Desk } from './desk.ts';

/** Longest wait for pages at the end, in milliseconds. */
const LAST_WORDS = 1_000;

export interface UiServer {
  port: number;
  /** Tells the pages what they do not know yet, and ends. */
  close(): Promise<void>;
}

/**
 * Serves the pages on loopback: for who knows the key alone, since each account of the machine
 * reaches the port, and each page that its user opens.
 * @param folder with the pages
 * @throws CoveyError `not-found` where that has none, `unavailable` where the port is taken
 */
export async function serveUi(
  { desk, key, folder }: { desk: Desk; key: string; folder: URL },
  port: number,
): Promise<UiServer> {
  const pages = await readPages(folder);
  const closing = new AbortController();
  const own = Buffer.from(key);
  const enter = (given: string) => {
    const said = Buffer.from(given);
    if (said.length !== own.length || !timingSafeEqual(said, own))
      throw new CoveyError('denied', 'This key belongs to another `covey ui` process.');
    return { ...desk, signal: closing.signal, [Symbol.dispose]: () => undefined };
  };
  const answers = createAnswers({ pages: async () => pages, enter, refusal: 403 });
  const server = createServer((request, response) => {
    // A name of somebody else's that leads here would make his pages ours.
    if (/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(request.headers.host ?? '')) answers(request, response);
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
      const closed = once(server, 'close', { signal: AbortSignal.timeout(LAST_WORDS) });
      server.close();
      await closed.catch(() => server.closeAllConnections()); // who reads no more is not waited for
    },
  };
}
