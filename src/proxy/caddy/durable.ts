// Makes the proxies of a site ask the peer before they pass on the response to a writing request.
import { asObject, isJsonObject, type JsonObject, objectsIn } from '../../lib/json.ts';
import { HOLD_MARKER_VARIABLE } from '../../render/caddy.ts';
import { DURABLE_VARIABLE, type DurableGate, decodeDurableGate } from '../../render/durable.ts';
import { READING_METHODS } from './write-log.ts';

/** `admit`: may a writing request reach the app? `confirm`: may its response reach the client? */
export type DurableQuestion = 'admit' | 'confirm';

/** The answer if the request may continue. It is also the default status of the site's own `respond` afterwards. */
export const DURABLE_STATUS = 200;

const REFUSALS: Record<DurableQuestion, string> = {
  admit: 'This site cannot store changes safely at the moment. Nothing was changed.',
  confirm: 'This change could not be stored safely, and may or may not have been made.',
};

export const isDurableHandler = (handler: JsonObject): boolean =>
  handler.handler === 'vars' && DURABLE_VARIABLE in handler;

/** A CADDYFILE cannot set the variable, but could contain its name elsewhere. */
function findSetting(value: unknown): unknown {
  if (isJsonObject(value) && isDurableHandler(value)) return value[DURABLE_VARIABLE];
  const inner = isJsonObject(value) ? [value.handle, value.routes] : value;
  return Array.isArray(inner) ? inner.map(findSetting).find((each) => each !== undefined) : undefined;
}

/** Returns the function that gates the proxies in a part of the site. It is the identity for most sites. */
export function durableGateOf(site: object): <T>(part: T) => T {
  const encoded = findSetting(site);
  const durable = encoded === undefined ? undefined : decodeDurableGate(String(encoded));
  return durable === undefined ? (part) => part : <T>(part: T) => withGates(part, durable) as T;
}

function withGates(value: unknown, durable: DurableGate): unknown {
  if (Array.isArray(value))
    return value.flatMap((each) =>
      isAppProxy(each) ? [gatedProxy(each, durable), each] : [withGates(each, durable)],
    );
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, withGates(each, durable)]));
}

/** A proxy that rewrites the method only asks about the request, as `forward_auth` does. */
const isAppProxy = (handler: unknown): handler is JsonObject =>
  isJsonObject(handler) &&
  handler.handler === 'reverse_proxy' &&
  !READING_METHODS.includes(String(asObject(handler.rewrite).method));

/**
 * Returns a copy of the proxy that handles only the writing requests. The response stays in the
 * connection to the app while it waits, so Caddy buffers nothing, and a stream flows afterwards.
 */
function gatedProxy(proxy: JsonObject, durable: DurableGate): JsonObject {
  // A client error confirms no write, and anyone can cause one. A site's own handler may turn it into a success.
  const isClientError = { vars_regexp: { '{http.reverse_proxy.status_code}': { pattern: '^4' } } };
  const confirm = { handle: [askPeer('confirm', durable)] };
  const copy = (status: unknown) => ({ handle: [{ handler: 'copy_response', status_code: status }] });
  const own = objectsIn(proxy.handle_response).map(({ status_code: status, routes, ...others }) => ({
    ...others,
    routes: [confirm, ...(status === undefined ? objectsIn(routes) : [copy(status)])],
  }));
  const transport = asObject(proxy.transport);
  const gated = {
    ...proxy,
    // Idle connections of a second proxy would delay a graceful stop.
    ...(transport.protocol === 'http' && { transport: { ...transport, keep_alive: { enabled: false } } }),
    handle_response: [
      ...own,
      { routes: [{ ...confirm, match: [{ not: [isClientError] }] }, copy(undefined)] },
    ],
  };
  const handle = [...(durable.strict ? [askPeer('admit', durable)] : []), gated];
  return { handler: 'subroute', routes: [{ match: matchWrites(durable), handle }] };
}

/** The site may have rewritten the request, so this matches the one that the client has sent. */
function matchWrites({ paths, except }: DurableGate): JsonObject[] {
  const escaped = (path: string) => path.replace(/\/$/, '').replace(/\W/g, '\\$&');
  const below = (all: readonly string[]) => ({
    vars_regexp: { '{http.request.orig_uri}': { pattern: `^(?:${all.map(escaped).join('|')})(?:[/?]|$)` } },
  });
  const exempt = except.length > 0 ? [below(except)] : [];
  const isRead = { vars: { '{http.request.orig_method}': READING_METHODS } };
  return [
    { not: [isRead, ...exempt] },
    ...(paths.length > 0 ? [{ ...below(paths), ...(exempt.length > 0 && { not: exempt }) }] : []),
  ];
}

/**
 * Returns a handler that continues if the peer agrees, and otherwise responds with 503. The answer
 * is raised as an error, because only that returns to the context in which `copy_response` finds the
 * app's response and not the peer's.
 */
function askPeer(question: DurableQuestion, { socket }: DurableGate): JsonObject {
  const subrequest = {
    handler: 'reverse_proxy',
    upstreams: [{ dial: `unix/${socket}` }],
    // A peer that restarts gets the question again.
    load_balancing: { try_duration: '30s', try_interval: '100ms', retry_match: [{ method: ['HEAD'] }] },
    rewrite: { method: 'HEAD', uri: `/${question}/{http.vars.${HOLD_MARKER_VARIABLE}}?` },
    headers: { request: { delete: ['*'], set: { Host: ['covey'] } } },
    transport: { protocol: 'http', versions: ['1.1'], compression: false, response_header_timeout: '40s' },
    handle_response: [
      { routes: [{ handle: [{ handler: 'error', status_code: '{http.reverse_proxy.status_code}' }] }] },
    ],
  };
  const refusal = {
    match: [{ not: [{ vars: { '{http.error.status_code}': [String(DURABLE_STATUS)] } }] }],
    handle: [
      {
        handler: 'static_response',
        status_code: 503,
        headers: { 'Cache-Control': ['no-store'], 'Retry-After': ['10'] },
        body: REFUSALS[question],
      },
    ],
  };
  return { handler: 'subroute', routes: [{ handle: [subrequest] }], errors: { routes: [refusal] } };
}
