import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { STREAM_DOT } from '../../render/caddyfile/streams.ts';
import { memo } from '../memo.ts';
import type { Answer } from './admin.ts';
import { type AsidePaths, asideRoutes, withWayOut } from './asides.ts';
import { withMisdirected } from './misdirected.ts';
import { type Slot, slotOf, socketOf } from './sockets.ts';

/**
 * A configuration of Caddy's, as far as we look into it. A route, mostly a site, never changes, and
 * is the same object from one load to the next as long as its app is the same: what is made of it
 * is remembered by it.
 */
const config = z.looseObject({
  apps: z
    .looseObject({
      http: z
        .looseObject({
          servers: z
            .record(
              z.string(),
              z.looseObject({
                listen: z.array(z.string()).default([]),
                routes: z.array(z.custom<object>(isObject).transform(withWayOut)).default([]),
                named_routes: z.record(z.string(), z.unknown()).optional(),
              }),
            )
            .default({}),
        })
        .optional(),
      tls: z.unknown().optional(),
    })
    .optional(),
});

export type CaddyConfig = z.output<typeof config>;

/** What `/adapt` answers; there are `warnings` too. */
const adaptation = z.object({ result: config });

/** @throws CoveyError `unavailable` where it is none */
export function configOf({ body }: Answer): CaddyConfig {
  try {
    return adaptation.parse(withProxies(JSON.parse(body))).result;
  } catch (cause) {
    throw new CoveyError('unavailable', 'Caddy did not return a valid configuration for the Caddyfile.', {
      cause,
      hint: 'Run `docker logs covey-caddy` on the node to find the cause.',
    });
  }
}

/** The same value, where each proxy in it is `completed`. */
function withProxies(value: unknown): unknown {
  if (!isObject(value)) return value;
  for (const key in value) value[key] = withProxies(value[key]);
  return isProxy(value) ? completed(value) : value;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

/** A handler that sends requests on. */
interface Proxy {
  readonly transport?: { readonly protocol?: unknown };
  readonly load_balancing?: { readonly retries?: unknown; readonly retry_match?: unknown };
  readonly health_checks?: { readonly passive?: object };
  readonly [key: string]: unknown;
}

const isProxy = (value: Record<string, unknown>): value is Proxy => value.handler === 'reverse_proxy';

/**
 * Says in a proxy the transport that it has anyway. Caddy ends one that is said with its
 * configuration; of its own default it keeps the idle connections for two minutes, to containers
 * that are to go, and a drain waits for them. In a Caddyfile it can't be said: Caddy leaves out
 * what is its default.
 */
function completed({ transport = { protocol: 'http' }, ...proxy }: Proxy): object {
  const said = { ...proxy, transport };
  const isBound = isDeepStrictEqual(proxy.load_balancing?.retry_match, NOTHING_TAKEN);
  return isBound && transport.protocol === 'http' ? boundToTwo(said) : said;
}

/** An `lb_retry_match` of no request (`app/stand-ins.ts`). */
const NOTHING_TAKEN = [{ not: [{ path: ['*'] }] }];

/** Who was just found gone is not tried again, by whomever: by chance it could be him each time. */
const GONE = { fail_duration: '250ms', max_fails: 1 };

/**
 * A proxy that sends on to another upstream only what none has taken. Caddy itself can't tell: a
 * request that ends a process on a connection that was kept is sent there once more, and finds
 * nobody, as if it had never been taken. So it would end one upstream after the other. Here it gets
 * to one more at most, by a connection of its own: that shows who has taken it.
 */
function boundToTwo(proxy: Proxy & Required<Pick<Proxy, 'transport'>>): object {
  const { load_balancing: balancing, transport, ...others } = proxy;
  const { retries: _, retry_match: __, ...chosen } = balancing ?? {};
  const first = { ...others, transport, load_balancing: chosen };
  const next = {
    ...proxy,
    transport: { ...transport, keep_alive: { enabled: false } },
    // Caddy counts failures of all proxies together: what the site says of them counts here too.
    health_checks: { passive: { ...GONE, ...proxy.health_checks?.passive } },
  };
  const isUnreached = { vars_regexp: { '{http.error.message}': { pattern: '^dial ' } } };
  const failed = {
    handler: 'error',
    error: '{http.error.message}',
    status_code: '{http.error.status_code}',
  };
  return {
    handler: 'subroute',
    routes: [{ handle: [first] }],
    errors: { routes: [{ match: [isUnreached], handle: [next], terminal: true }, { handle: [failed] }] },
  };
}

/**
 * Where the first of its servers listen: the Caddyfile adapter calls them so. That of the redirects
 * is always there, behind one for challenges at the loopback (`render/caddy.ts`) at most.
 */
export const FIRST_LISTEN = ['srv0', 'srv1'].map((name) => `/config/apps/http/servers/${name}/listen`);

const listened = z
  .array(z.string())
  .nullable()
  .transform((value) => value ?? []);

/**
 * The slot of what Caddy runs, by its answer to one of `FIRST_LISTEN`; undefined where that has
 * none.
 */
export function slotIn({ status, body }: Answer): Slot | undefined {
  if (status >= 300) return undefined; // it has no servers
  return listened.parse(JSON.parse(body)).flatMap((address) => slotOf(address) ?? [])[0];
}

/** Where its servers listen. */
export function addressesOf({ apps }: CaddyConfig): string[] {
  return Object.values(apps?.http?.servers ?? {}).flatMap(({ listen }) => listen);
}

/**
 * A server that is about to go tells so with each answer: HTTP/1.1 clients come back by a new
 * connection, HTTP/2 ones too, after what they have begun. Not where the connection becomes
 * something else, such as a websocket.
 */
const leaving = {
  match: [{ vars: { '{http.shutting_down}': ['true'] } }],
  handle: [
    {
      handler: 'headers',
      response: { deferred: true, require: { status_code: [2, 3, 4, 5] }, set: { Connection: ['close'] } },
    },
  ],
};

/**
 * Which requests are streams: they are open for as long as the visitor likes, and whoever has one
 * opens it again by himself when it ends. So neither a POST, nor what takes another answer as well,
 * nor an upgrade to HTTP/2, which is one request like any other.
 */
const streams = {
  match: [
    { header: { Upgrade: ['websocket', 'WebSocket'] } },
    { method: ['GET'], header: { Accept: ['text/event-stream'] } },
  ],
  handle: [{ handler: 'vars', [STREAM_DOT]: '.' }],
};

/**
 * Where Caddy compresses it gives an ETag an end for the encoding, and takes that off
 * `If-None-Match` alone. Who saves what he has read, if nobody else has meanwhile, would be refused
 * by the app, which knows no such ETag.
 */
const etags = {
  match: [{ header: { 'If-Match': ['*'] } }],
  handle: [
    {
      handler: 'headers',
      request: { replace: { 'If-Match': [{ search_regexp: '-(?:gzip|zstd|br)"', replace: '"' }] } },
    },
  ],
};

const traitsOf = memo((route: object) => {
  const text = JSON.stringify(route);
  return { compresses: text.includes('"handler":"encode"'), namesSocket: text.includes('.sock"') };
});

/**
 * What proxies of ours dial of these addresses is moved along: a configuration that asks itself is
 * to reach itself.
 */
function dialling(routes: readonly object[], listen: readonly string[], slot: Slot): object[] {
  const own = new Set(listen.map((address) => address.replace(/\|\d+$/, '')));
  const moved = (key: string, value: unknown) =>
    key === 'dial' && typeof value === 'string' && own.has(value) ? socketOf(value, slot) : value;
  return routes.map((each) => (traitsOf(each).namesSocket ? JSON.parse(JSON.stringify(each), moved) : each));
}

/** Where a configuration of ours is to live. */
export interface Whereabouts {
  slot: Slot;
  /** How long servers stay once they are replaced, in milliseconds. */
  delay: number;
  /** The socket for TLS, as Caddyfiles name it. */
  https: string;
  asides: AsidePaths;
  /** Caddy ends what pauses for a minute, unless it is told not to (`IDLE_LIMITS`). */
  hasIdleLimits?: boolean;
  /** Who is believed who the visitor is. */
  trusted?: readonly string[];
}

/**
 * A Caddyfile that only those versions take that end an upload or a download once it pauses (2.11.9
 * does, 2.11.4 does not): to the others an option for it is an error.
 */
export const IDLE_LIMITS = `{
	servers {
		timeouts {
			read_body_idle 1m
			write_idle 1m
		}
	}
}
`;

/** A pause is the visitor's and the app's affair. Zero would be Caddy's default. */
const noIdleLimits = { read_idle_timeout: -1, write_idle_timeout: -1 };

/**
 * The same configuration at the sockets of a slot, with old servers that stay for a while, and with
 * the way out of its sites.
 */
export function atSlot(
  given: CaddyConfig,
  { slot, delay, https, asides, hasIdleLimits = false, trusted = [] }: Whereabouts,
): CaddyConfig {
  const http = given.apps?.http;
  if (http === undefined) return given;
  const own = addressesOf(given);
  const trust = trusting(trusted);
  const servers = Object.entries(http.servers).map(([name, server]) => {
    const scheme = server.listen.some((address) => address.includes(basename(https))) ? 'https' : 'http';
    const routes = dialling(server.routes, own, slot);
    const named_routes = { ...server.named_routes, ...asideRoutes(scheme, asides) };
    const led = scheme === 'https' ? withMisdirected({ ...server, routes }) : { routes };
    const listen = server.listen.map((address) => socketOf(address, slot));
    const limits = hasIdleLimits ? noIdleLimits : {};
    const all = [
      leaving,
      streams,
      ...trust.routes,
      ...(server.routes.some((each) => traitsOf(each).compresses) ? [etags] : []),
      ...led.routes,
    ];
    return [name, { ...server, ...limits, ...trust.server, ...led, listen, routes: all, named_routes }];
  });
  const moved = { ...http, shutdown_delay: `${delay}ms`, servers: Object.fromEntries(servers) };
  return { ...given, apps: { ...given.apps, http: moved } };
}

/**
 * What has a server of Caddy's believe these senders who the visitor is, and by what scheme and
 * host he came. They are addresses and networks (CIDR). Only the last address that is not itself
 * one of them counts: what stands before it anybody can write, so apps do not get to see that.
 */
function trusting(ranges: readonly string[]): { server: object; routes: object[] } {
  if (ranges.length === 0) return { server: {}, routes: [] };
  return {
    server: { trusted_proxies: { source: 'static', ranges }, trusted_proxies_strict: 1 },
    routes: [
      {
        match: [{ remote_ip: { ranges }, header: { 'X-Forwarded-For': ['*'] } }],
        handle: [{ handler: 'headers', request: { set: { 'X-Forwarded-For': ['{http.vars.client_ip}'] } } }],
      },
    ],
  };
}
