import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { CoveyError } from '../../lib/errors.ts';
import { asHttpConnection } from '../../lib/http-connection.ts';
import { isJsonObject } from '../../lib/json.ts';
import { STREAM_PLACEHOLDER } from '../../render/caddyfile/streams.ts';
import { isWildcardHost } from '../../render/wildcards.ts';
import type { CaddyConfig } from './config-schema.ts';
import { connectionPoolsOf } from './json.ts';
import { CLOSING_REQUEST, type ConnectionPool, hostOfDial } from './pools.ts';
import { type CaddySocketPaths, socketInSlot, socketSlotOf } from './sockets.ts';

/** A proxy picks one of several upstreams at random. This many requests per upstream reach them all. */
const REQUESTS_PER_UPSTREAM = 6;

/**
 * Closes Caddy's idle connections to these hosts. Requests in flight and streams are not affected.
 * @param config the configuration as Caddy has loaded it
 * @throws CoveyError `unavailable` if Caddy does not respond
 */
export async function closeIdleConnections(
  config: CaddyConfig,
  { hosts, paths }: { hosts: readonly string[]; paths: CaddySocketPaths },
  signal: AbortSignal,
): Promise<void> {
  const names = new Set(hosts.map((host) => host.toLowerCase()));
  const sent = Object.values(config.apps?.http?.servers ?? {}).flatMap(({ listen, routes }) => {
    const address = listen.find((each) => socketSlotOf(each) !== undefined) ?? '';
    const slot = socketSlotOf(address);
    if (slot === undefined) return [];
    const isTls = address.includes(basename(socketInSlot(paths.https, slot)));
    const socket = join(dirname(paths.http), basename(socketInSlot(isTls ? paths.https : paths.http, slot)));
    const distinct = new Map<string, Promise<void>[]>();
    for (const site of routes) {
      for (const pool of connectionPoolsOf(site)) {
        const key = JSON.stringify(pool);
        if (distinct.has(key) || !pool.dials.some((dial) => names.has(hostOfDial(dial)))) continue;
        // The handshake needs the certificate of any site. A wildcard might have to issue one.
        const host = exactHostOf(site) ?? routes.map(exactHostOf).find(Boolean);
        if (host === undefined && isTls) continue;
        const send = (headers: Record<string, string>) =>
          sendClosingRequest({ socket, isTls, host: host ?? 'covey' }, headers, signal);
        distinct.set(key, closingHeadersOf(pool).map(send));
      }
    }
    return [...distinct.values()].flat();
  });
  await Promise.all(sent);
}

function exactHostOf(route: object): string | undefined {
  const matchers: unknown[] = isJsonObject(route) && Array.isArray(route.match) ? route.match : [];
  return matchers
    .flatMap((matcher) => (isJsonObject(matcher) && Array.isArray(matcher.host) ? matcher.host : []))
    .find((host) => !isWildcardHost(host));
}

/** Returns the headers of each request that a pool needs. Streams have their own connections. */
function closingHeadersOf({ route, dials }: ConnectionPool): Record<string, string>[] {
  const { headers } = CLOSING_REQUEST;
  const [dial = ''] = dials;
  const requests = (STREAM_PLACEHOLDER.test(dial) ? ['', '.'] : ['']).map((dot) => ({
    [headers.route]: route,
    [headers.dial]: dial.replace(STREAM_PLACEHOLDER, dot),
    [headers.dot]: dot,
  }));
  const length = dials.length > 1 ? dials.length * REQUESTS_PER_UPSTREAM : 1;
  return Array.from({ length }, () => requests).flat();
}

async function sendClosingRequest(
  { socket: path, isTls, host }: { socket: string; isTls: boolean; host: string },
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<void> {
  const socket = connect(path);
  // `once` below receives the errors that matter. Later ones come from discarding the connection.
  socket.on('error', () => undefined);
  try {
    await once(socket, 'connect', { signal });
    await new Promise((resolve) => socket.write('PROXY UNKNOWN\r\n', resolve));
    // The socket is local, so the certificate proves nothing.
    const createConnection = () =>
      asHttpConnection(isTls ? connectTls({ socket, servername: host, rejectUnauthorized: false }) : socket);
    const { method, status } = CLOSING_REQUEST;
    const outgoing = request({
      method,
      headers: { ...headers, host, 'content-length': 0 },
      createConnection,
    });
    outgoing.on('error', () => undefined); // as above
    const [{ statusCode }] = await once(outgoing.end(), 'response', { signal });
    if (statusCode !== status) throw new Error(`Caddy responded with status ${statusCode}.`);
  } catch (cause) {
    throw new CoveyError('unavailable', `Cannot close Caddy's idle connections for ${host}.`, {
      cause,
      hint: 'Run `docker logs covey-caddy` on the node to find the cause.',
    });
  } finally {
    socket.destroy();
  }
}
