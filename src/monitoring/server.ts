import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Registry } from 'prom-client';
import { assertRole, METRICS } from '../access/rules.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import type { Recognise } from '../rpc/handler.ts';
import { identity, keysOf, type TlsMaterial } from '../rpc/tls.ts';

export interface MonitoringServer {
  /** Undefined: it does not listen. */
  port: number | undefined;
  close(): Promise<void>;
}

export const isLoopback = (host: string) => host === '::1' || host.startsWith('127.');

/**
 * Plain HTTP on loopback, elsewhere HTTPS for certificates of the cluster, or plain HTTP with
 * `insecure`. Without TLS it stays on loopback. Never fails: the log has what keeps it from
 * listening.
 */
export async function serveMonitoring(options: {
  config: { metrics: { enabled: boolean; host: string; port: number }; insecure: boolean };
  tls: TlsMaterial | undefined;
  registry: Registry;
  checks: () => Checks;
  logger: Logger;
  /** Who it is that has a certificate. Default: whoever has one may look. */
  recognise?: Recognise | undefined;
}): Promise<MonitoringServer> {
  const { config, registry, checks, logger, recognise } = options;
  const { enabled, port } = config.metrics;
  if (!enabled) return { port: undefined, close: async () => undefined };
  const isOpen = options.tls !== undefined || config.insecure;
  const host = isOpen ? config.metrics.host : '127.0.0.1';
  if (host !== config.metrics.host)
    logger.warn(`Serving metrics on loopback instead of ${config.metrics.host} because TLS is off`);
  const tls = isLoopback(host) ? undefined : options.tls;
  const admit = (socket: Socket) => {
    if (tls && recognise) assertMayLook(socket as TLSSocket, recognise);
  };
  const answer = (request: IncomingMessage, response: ServerResponse) =>
    void respond(request, response, { registry, checks, logger, admit });
  const secure =
    tls && createTlsServer({ ...keysOf(tls), requestCert: true, rejectUnauthorized: true }, answer);
  tls?.onChange?.(() => secure?.setSecureContext(keysOf(tls)));
  const server = secure ?? createServer(answer);
  try {
    server.listen(port, host);
    await once(server, 'listening');
  } catch (thrown) {
    const hint = 'Free the port or change `metrics.port`, then run `docker restart covey-peer`.';
    logger.error({ hint }, `Cannot serve metrics on ${host} port ${port}: ${asCoveyError(thrown).message}`);
    return { port: undefined, close: async () => undefined };
  }
  server.on('error', (error) => logger.warn(`The metrics server reported an error: ${error.message}`));
  const close = async () => {
    const closed = once(server, 'close');
    server.close();
    server.closeAllConnections();
    await closed;
  };
  return { port: (server.address() as AddressInfo).port, close };
}

/** @throws CoveyError `denied` */
function assertMayLook(socket: TLSSocket, recognise: Recognise): void {
  const certificate = identity(socket.getPeerCertificate());
  if (certificate === undefined)
    throw new CoveyError('denied', 'The client certificate contains no name (CN) and role (OU).');
  assertRole(METRICS, recognise({ certificate }));
}

interface Answering {
  registry: Registry;
  checks: () => Checks;
  logger: Logger;
  /** Throws for who may not look. */
  admit: (socket: Socket) => void;
}

async function respond(
  { method = '', url = '', socket }: IncomingMessage,
  response: ServerResponse,
  { registry, checks, logger, admit }: Answering,
): Promise<void> {
  const send = (status: number, type: string, text: string) => {
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
    response.end(method === 'HEAD' ? undefined : text);
  };
  const json = (status: number, value: unknown) =>
    send(status, 'application/json', `${JSON.stringify(value, undefined, 2)}\n`);
  const path = url.split('?')[0];
  try {
    admit(socket);
    if (method !== 'GET' && method !== 'HEAD')
      json(405, { error: 'Only the methods GET and HEAD are allowed.' });
    else if (path === '/metrics') send(200, registry.contentType, await registry.metrics());
    else if (path === '/healthz') json(200, { healthy: true });
    else if (path === '/readyz') {
      const all = checks();
      const ready = isReady(all);
      json(ready ? 200 : 503, { ready, checks: all });
    } else json(404, { error: 'Unknown path. Use /metrics, /healthz or /readyz.' });
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code === 'denied') return json(403, { error: message });
    logger.error(`The metrics server cannot serve ${path}: ${message}`);
    json(500, { error: message });
  }
}

interface Check {
  ok: boolean;
  says: string;
}

/** What a peer has to do to be ready, and Consul, without which it goes on with what it knows. */
export type Checks = Record<'grpc' | 'records' | 'proxies' | 'consul', Check>;

/** What is looked at. Times are unix milliseconds. */
export interface Condition {
  now: number;
  isServing: boolean;
  hasRecords: boolean;
  /** Whether the proxies have served any records since the start of the peer. */
  hasApplied: boolean;
  /** Since when the newest records wait for the proxies; undefined: they do not. */
  behindSince: number | undefined;
  consulAnswers: boolean;
}

/** Routes are served within seconds; what takes longer is a proxy that does not answer. */
const BEHIND = 30_000;

export function checksOf(condition: Condition): Checks {
  const { now, isServing, hasRecords, hasApplied, behindSince, consulAnswers } = condition;
  const behind = behindSince === undefined ? 0 : now - behindSince;
  const check = (ok: boolean, yes: string, no: string): Check => ({ ok, says: ok ? yes : no });
  return {
    grpc: check(
      isServing,
      'The peer accepts calls.',
      'The peer does not accept calls because it is starting or stopping.',
    ),
    records: check(
      hasRecords,
      'The app records are loaded.',
      'The app records are not loaded yet. Run `docker exec covey-consul consul members` to check Consul.',
    ),
    proxies: check(
      hasApplied && behind < BEHIND,
      'The proxies serve the current app records.',
      hasApplied
        ? `The proxies have been behind the app records for ${Math.round(behind / 1_000)} s. Run \`covey doctor\`.`
        : 'The proxies have not applied the app records yet. Run `covey doctor`.',
    ),
    consul: check(
      consulAnswers,
      'Consul is reachable.',
      'Consul is unreachable. This does not affect readiness.',
    ),
  };
}

export const isReady = ({ grpc, records, proxies }: Checks): boolean => grpc.ok && records.ok && proxies.ok;
