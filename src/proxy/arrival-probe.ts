import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingMessage, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { hasCode } from '../lib/files.ts';
import { MAX_RESPONSE_HEADER_BYTES } from '../lib/http-connection.ts';
import type { CaddyConfig } from './caddy/config-schema.ts';

/** HAProxy, CDNs and load balancers route this path as they route a CA's challenge. */
const PROBE_PATH = '/.well-known/acme-challenge/covey-probe';
const NODE_HEADER = 'covey-node';
const PROBE_TIMEOUT_MS = 3_000;

/**
 * The result of a request for a host at one address.
 * - `covey`: the Caddy of a covey node responded. Compare `id` with `arrivalIdOf`.
 * - `other`: another server responded, or a proxy that did not reach Caddy.
 * - `refused`: nothing listens on the port.
 * - `silent`: there was no response, or this node has no route to the address.
 */
export type Arrival = { kind: 'covey'; id: string } | { kind: 'other' | 'refused' | 'silent' };

/**
 * Returns the value by which a node's Caddy identifies itself. It differs between clusters.
 * @param clusterCa the certificate of the cluster CA, or undefined if the peers do not use TLS
 */
export const arrivalIdOf = (node: string, clusterCa = ''): string =>
  createHash('sha256').update(`${node} ${clusterCa.trim()}`).digest('hex').slice(0, 32);

/** Makes Caddy respond to probes for any host, before holds, redirects and site protection. */
export function withArrivalRoute(config: CaddyConfig, id: string): CaddyConfig {
  const http = config.apps?.http;
  if (http === undefined) return config;
  const headers = { [NODE_HEADER]: [id], 'Cache-Control': ['no-store'] };
  const route = {
    match: [{ path: [PROBE_PATH] }],
    handle: [
      { handler: 'vars', log_skip: true },
      { handler: 'static_response', status_code: 200, headers },
    ],
    terminal: true,
  };
  const servers = Object.entries(http.servers).map(([name, server]) => [
    name,
    { ...server, routes: [route, ...server.routes] },
  ]);
  return { ...config, apps: { ...config.apps, http: { ...http, servers: Object.fromEntries(servers) } } };
}

interface ProbeTarget {
  host: string;
  address: string;
  ports?: { http: number; https: number };
}

/**
 * Tests where a request for a host arrives if it is sent to an address. Like a CA, it starts with
 * HTTP, follows a redirect to HTTPS, and accepts any certificate. It never throws.
 */
export async function probeArrival(target: ProbeTarget, signal: AbortSignal): Promise<Arrival> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(PROBE_TIMEOUT_MS)]);
  let headers: IncomingMessage['headers'];
  try {
    headers = await requestHeaders(target, 'http', limit);
  } catch (thrown) {
    return { kind: hasCode(thrown, 'ECONNREFUSED') ? 'refused' : 'silent' };
  }
  if (URL.parse(headers.location ?? '')?.origin === `https://${target.host}`)
    // If HTTPS fails, the server that redirected is the last one that the request reached.
    headers = await requestHeaders(target, 'https', limit).catch(() => ({}));
  const id = headers[NODE_HEADER];
  return typeof id === 'string' ? { kind: 'covey', id } : { kind: 'other' };
}

async function requestHeaders(
  { host, address, ports = { http: 80, https: 443 } }: ProbeTarget,
  scheme: 'http' | 'https',
  signal: AbortSignal,
): Promise<IncomingMessage['headers']> {
  const options = {
    host: address,
    port: ports[scheme],
    // The query keeps a CDN from responding from its cache.
    path: `${PROBE_PATH}?${randomBytes(8).toString('hex')}`,
    headers: { host, 'user-agent': 'covey' },
    agent: false,
    maxHeaderSize: MAX_RESPONSE_HEADER_BYTES,
    signal,
  };
  const request =
    scheme === 'http'
      ? requestHttp(options)
      : requestHttps({ ...options, servername: host, rejectUnauthorized: false });
  // The first error rejects `once`. Later ones only come from discarding the connection.
  request.on('error', () => undefined);
  try {
    const [response] = await once(request.end(), 'response', { signal });
    return response.headers;
  } finally {
    request.destroy();
  }
}
