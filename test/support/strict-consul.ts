import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { posix } from 'node:path';

/**
 * The keys that Consul 1.21.5 accepts in a request path. It does not validate the keys in a
 * transaction's body.
 */
const VALID_KEY = /^[a-zA-Z0-9,_./\-?&=]+$/;

/**
 * Starts a proxy for the Consul agent on loopback port `port`. The proxy rejects the keys that
 * Consul 1.21.5 would reject or normalize to another key, with that version's error message.
 */
export async function startStrictConsul(port: number): Promise<{
  port: number;
  /** The keys that were rejected. */
  refused: string[];
  stop: () => void;
}> {
  const refused: string[] = [];
  const server = createServer((incoming, outgoing) => {
    const { pathname } = new URL(incoming.url ?? '', 'http://consul');
    const path = decodeURIComponent(pathname);
    const key = path.startsWith('/v1/kv/') ? path.slice('/v1/kv/'.length) : '';
    if (key !== '' && !(VALID_KEY.test(key) && posix.normalize(key) === key)) {
      refused.push(key);
      outgoing.writeHead(500).end(`invalid key name, keys should respect the "${VALID_KEY.source}" format`);
      return;
    }
    const { method, headers, url } = incoming;
    const forwarded = request({ host: '127.0.0.1', port, method, path: url, headers }, (response) => {
      outgoing.writeHead(response.statusCode ?? 500, response.headers);
      response.pipe(outgoing);
    });
    forwarded.on('error', () => outgoing.destroy());
    outgoing.on('close', () => forwarded.destroy());
    incoming.pipe(forwarded);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const stop = () => {
    server.close();
    server.closeAllConnections();
  };
  return { port: (server.address() as AddressInfo).port, refused, stop };
}
