// Answers Caddy's subrequests for the apps with a rate limit or a cap on concurrent requests.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { posix } from 'node:path';
import type { AppRecord } from '../../app/record.ts';
import { parseRate, rateLimitSiteOf } from '../../app/traffic.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import type { ClusterView } from '../../cluster/view.ts';
import { unlessInvalid } from '../../lib/errors.ts';
import { TRAFFIC_HEADERS } from '../../proxy/caddy/traffic.ts';
import { listenForProxy } from '../../proxy/socket-server.ts';
import { clientNetworkOf } from '../../render/client-addresses.ts';
import { holdId } from '../../render/haproxy/hold.ts';
import { coversHost, EVERY_SITE } from '../../render/protection.ts';
import { readingsOfPath } from '../../render/request-paths.ts';
import { createFairQueue, type FairQueue } from './fair-queue.ts';
import { createRateLimiter } from './rate-limiter.ts';

/** A body of this size may take a slow client longer than the app needs for it. */
const MIN_UPLOAD_BYTES = 256 * 1024;

/** A subrequest has the client's URI, for which Caddy allows 1 MiB. */
const MAX_HEADER_BYTES = 2 * 1024 * 1024;

interface RateLimit {
  /** Identifies the rule, whose counts outlive other changes of the record. */
  key: string;
  host: string;
  path: string;
  take(client: string): number;
}

interface AppGate {
  rates: RateLimit[];
  places: number | undefined;
  queue: FairQueue;
}

const limitedAppsIn = createAppFilter(({ record }) => record.rate_limits || record.concurrency);

function gateOf({ rate_limits: rates, concurrency }: AppRecord, previous: AppGate | undefined): AppGate {
  const limits = Object.entries(rates ?? {}).flatMap(([site, text]) => {
    const [key, rate] = [`${site} ${text}`, unlessInvalid(() => parseRate(text))];
    const existing = previous?.rates.find((each) => each.key === key);
    return existing ?? (rate ? { key, ...rateLimitSiteOf(site), take: createRateLimiter(rate) } : []);
  });
  return { rates: limits, places: concurrency ?? undefined, queue: previous?.queue ?? createFairQueue() };
}

/** Returns the milliseconds for which a rate limit rejects the request, or 0. */
function takeRates(rates: readonly RateLimit[], client: string, host: string, uri: string): number {
  const paths = readingsOfPath(uri.split('?', 1)[0] ?? '').flatMap((path) => [path, posix.normalize(path)]);
  const applying = rates
    .filter((rate) => rate.host === EVERY_SITE || coversHost(rate.host, host))
    .filter((rate) => paths.some((path) => path.startsWith(rate.path)));
  return Math.max(0, ...applying.map(({ take }) => take(client)));
}

function refuse(response: ServerResponse, status: number, seconds: number, text: string): void {
  const headers = {
    'content-type': 'text/plain; charset=utf-8',
    'cache-control': 'no-store',
    'retry-after': `${seconds}`,
  };
  response.writeHead(status, headers).end(`${text}\n`);
}

function answer(gate: AppGate | undefined, { headers }: IncomingMessage, response: ServerResponse): void {
  const header = (name: keyof typeof TRAFFIC_HEADERS) => String(headers[TRAFFIC_HEADERS[name]] ?? '');
  const client = clientNetworkOf(header('client'));
  const waitMs = gate?.rates.length
    ? takeRates(gate.rates, client, header('host').toLowerCase(), header('uri'))
    : 0;
  if (waitMs > 0)
    refuse(response, 429, Math.ceil(waitMs / 1_000), 'You have sent too many requests. Try again later.');
  else if (gate?.places === undefined) response.writeHead(204).end();
  else {
    const request = {
      client,
      isLasting: header('stream') === '.' || Number(header('length')) >= MIN_UPLOAD_BYTES,
      // The response never ends. Caddy closes it when the app has served the request.
      admit: () => response.writeHead(200).flushHeaders(),
      reject: () => refuse(response, 503, 10, 'This site is too busy. Try again later.'),
    };
    response.once('close', gate.queue.add(request, gate.places));
  }
}

/** Errors: `unavailable` if the socket cannot be created. */
export function serveTrafficGate(
  view: () => ClusterView | undefined,
  socket: string,
): Promise<{ close(): Promise<void> }> {
  let gates = new Map<string, AppGate>();
  let gatesFor: ClusterView | undefined;
  function currentGates(): ReadonlyMap<string, AppGate> {
    const current = view();
    if (current && current !== gatesFor) {
      const apps = limitedAppsIn(current).map(({ name, record }) => [`/${holdId(name)}`, record] as const);
      gates = new Map(apps.map(([path, record]) => [path, gateOf(record, gates.get(path))]));
      gatesFor = current;
    }
    return gates;
  }
  // Caddy closes idle connections. If this server did, a request could be sent on a closing one.
  const server = createServer({ maxHeaderSize: MAX_HEADER_BYTES, keepAliveTimeout: 0 }, (request, response) =>
    answer(currentGates().get(request.url?.split('?', 1)[0] ?? ''), request, response),
  );
  return listenForProxy(server, socket, 'rate limits and queues');
}
