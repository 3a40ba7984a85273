import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Registry } from 'prom-client';
import { assertRole, METRICS_ACCESS_RULE } from '../../access/rules.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { AuthenticateCaller } from '../../rpc/handler.ts';
import { certificateIdentity, type TlsMaterial, tlsOptionsOf } from '../../rpc/tls.ts';

export interface MonitoringServer {
  /** Undefined if the server is not listening. */
  port: number | undefined;
  close(): Promise<void>;
}

export const isLoopback = (host: string) => host === '::1' || host.startsWith('127.');

/**
 * Serves the metrics and health endpoints. Uses plain HTTP on loopback. On other addresses it uses
 * HTTPS and requires a client certificate of the cluster, or plain HTTP with `insecure`. Without
 * TLS and without `insecure` it listens only on loopback. Never throws: if it cannot listen, it
 * logs the cause.
 */
export async function serveMonitoring(options: {
  config: { metrics: { enabled: boolean; host: string; port: number }; insecure: boolean };
  tls: TlsMaterial | undefined;
  registry: Registry;
  checks: () => ReadinessChecks;
  logger: Logger;
  /** Authenticates a client certificate. Without it, any certificate of the cluster has access. */
  recognise?: AuthenticateCaller | undefined;
}): Promise<MonitoringServer> {
  const { config, registry, checks, logger, recognise } = options;
  const { enabled, port } = config.metrics;
  if (!enabled) return { port: undefined, close: async () => undefined };
  const mayListenExternally = options.tls !== undefined || config.insecure;
  const host = mayListenExternally ? config.metrics.host : '127.0.0.1';
  if (host !== config.metrics.host)
    logger.warn(`Serving metrics on loopback instead of ${config.metrics.host} because TLS is off`);
  const tls = isLoopback(host) ? undefined : options.tls;
  const authorize = (socket: Socket) => {
    if (tls && recognise) assertMayReadMetrics(socket as TLSSocket, recognise);
  };
  const handleRequest = (request: IncomingMessage, response: ServerResponse) =>
    void respond(request, response, { registry, checks, logger, authorize });
  const httpsServer =
    tls &&
    createTlsServer({ ...tlsOptionsOf(tls), requestCert: true, rejectUnauthorized: true }, handleRequest);
  tls?.onChange?.(() => httpsServer?.setSecureContext(tlsOptionsOf(tls)));
  const server = httpsServer ?? createServer(handleRequest);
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

/** @throws CoveyError `denied` if the client may not read metrics */
function assertMayReadMetrics(socket: TLSSocket, recognise: AuthenticateCaller): void {
  const certificate = certificateIdentity(socket.getPeerCertificate());
  if (certificate === undefined)
    throw new CoveyError('denied', 'The client certificate contains no name (CN) and role (OU).');
  assertRole(METRICS_ACCESS_RULE, recognise({ certificate }));
}

interface RespondDeps {
  registry: Registry;
  checks: () => ReadinessChecks;
  logger: Logger;
  /** Throws if the client may not read metrics. */
  authorize: (socket: Socket) => void;
}

async function respond(
  { method = '', url = '', socket }: IncomingMessage,
  response: ServerResponse,
  { registry, checks, logger, authorize }: RespondDeps,
): Promise<void> {
  const send = (status: number, type: string, text: string) => {
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
    response.end(method === 'HEAD' ? undefined : text);
  };
  const json = (status: number, value: unknown) =>
    send(status, 'application/json', `${JSON.stringify(value, undefined, 2)}\n`);
  const path = url.split('?')[0];
  try {
    authorize(socket);
    if (method !== 'GET' && method !== 'HEAD')
      json(405, { error: 'Only the methods GET and HEAD are allowed.' });
    else if (path === '/metrics') send(200, registry.contentType, await registry.metrics());
    else if (path === '/healthz') json(200, { healthy: true });
    else if (path === '/readyz') {
      const results = checks();
      const ready = isPeerReady(results);
      json(ready ? 200 : 503, { ready, checks: results });
    } else json(404, { error: 'Unknown path. Use /metrics, /healthz or /readyz.' });
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code === 'denied') return json(403, { error: message });
    logger.error(`The metrics server cannot serve ${path}: ${message}`);
    json(500, { error: message });
  }
}

interface ReadinessCheck {
  ok: boolean;
  says: string;
}

/**
 * The readiness checks. `consul` does not affect readiness, because a peer keeps serving its cached
 * records without Consul.
 */
export type ReadinessChecks = Record<'grpc' | 'records' | 'proxies' | 'consul', ReadinessCheck>;

/** The state that the readiness checks evaluate. Times are in unix milliseconds. */
export interface ReadinessInput {
  now: number;
  isServing: boolean;
  hasRecords: boolean;
  /** Whether the proxies have applied any records since the peer started. */
  hasApplied: boolean;
  /** When the proxies fell behind the newest records, or undefined if they are up to date. */
  behindSince: number | undefined;
  isConsulReachable: boolean;
}

/** Routes are applied within seconds. A longer delay means that a proxy is not responding. */
const MAX_ROUTE_LAG_MS = 30_000;

export function evaluateReadiness(input: ReadinessInput): ReadinessChecks {
  const { now, isServing, hasRecords, hasApplied, behindSince, isConsulReachable } = input;
  const lagMs = behindSince === undefined ? 0 : now - behindSince;
  const check = (ok: boolean, okMessage: string, failureMessage: string): ReadinessCheck => ({
    ok,
    says: ok ? okMessage : failureMessage,
  });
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
      hasApplied && lagMs < MAX_ROUTE_LAG_MS,
      'The proxies serve the current app records.',
      hasApplied
        ? `The proxies have been behind the app records for ${Math.round(lagMs / 1_000)} s. Run \`covey node doctor\`.`
        : 'The proxies have not applied the app records yet. Run `covey node doctor`.',
    ),
    consul: check(
      isConsulReachable,
      'Consul is reachable.',
      'Consul is unreachable. This does not affect readiness.',
    ),
  };
}

export const isPeerReady = ({ grpc, records, proxies }: ReadinessChecks): boolean =>
  grpc.ok && records.ok && proxies.ok;
