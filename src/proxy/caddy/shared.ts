import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { isJsonObject, type JsonObject } from '../../lib/json.ts';
import { UPSTREAM_VARIABLE } from '../../render/caddy.ts';
import { STREAM_PLACEHOLDER } from '../../render/caddyfile/streams.ts';
import { durableGateOf } from './durable.ts';
import { isAppMarkerHandler, isDivertHandler } from './hold-routes.ts';
import { DEFAULT_UPSTREAM_POOL } from './upstream-defaults.ts';

/**
 * The address that a shared proxy dials. Caddy reports the requests of all shared proxies under it.
 */
export const SHARED_DIAL = `{http.vars.${UPSTREAM_VARIABLE}}`;

/**
 * The options that a shared proxy may have, because they keep no state between requests. Health
 * checks, load balancing, limits and the options of later Caddy versions may keep state, so a proxy
 * with any other option is not shared.
 */
const SHAREABLE_PROXY_KEYS: ReadonlySet<string> = new Set([
  ...['handler', 'upstreams', 'transport', 'headers', 'rewrite', 'trusted_proxies', 'verbose_logs'],
  ...['flush_interval', 'request_buffers', 'response_buffers'],
  ...['stream_timeout', 'stream_buffer_size', 'stream_close_delay'],
]);

/**
 * The transport options that a shared proxy may have. TLS depends on the upstream's name, and
 * connection limits would apply to all apps together.
 */
const SHAREABLE_TRANSPORT_KEYS: ReadonlySet<string> = new Set([
  ...['protocol', 'compression', 'expect_continue_timeout', 'max_response_header_size'],
  ...['dial_timeout', 'dial_fallback_delay', 'response_header_timeout', 'read_timeout', 'write_timeout'],
  ...['read_buffer_size', 'write_buffer_size'],
]);

/** Matches `host:port`, with an optional stream placeholder after the host. */
const ADDRESS = new RegExp(`^[\\w.-]+(${STREAM_PLACEHOLDER.source})?:\\d+$`);

/**
 * Returns the route, and the named routes that it shares with other sites. Caddy provisions every
 * handler on each load and parses nested configuration once per level, so the result has as few
 * handlers and levels as possible.
 */
export function extractSharedRoutes(original: object): {
  route: object;
  named: Readonly<Record<string, JsonObject>>;
} {
  const named: Record<string, JsonObject> = {};
  const withGates = durableGateOf(original);
  const toNamedRoute = (handlers: readonly JsonObject[]): JsonObject => {
    const run = withGates(handlers);
    const [only, ...more] = run;
    if (only !== undefined && isDivertHandler(only) && more.length === 0) return only;
    const text = JSON.stringify(run);
    const name = `covey-${createHash('sha256').update(text).digest('hex').slice(0, 12)}`;
    named[name] = { handle: run };
    return { handler: 'invoke', name };
  };
  const rewriteRoute = (route: object): object => {
    if (!isJsonObject(route) || !Array.isArray(route.handle)) return route;
    const handle: unknown[] = [];
    let run: JsonObject[] = [];
    let upstream: string | undefined;
    const upstreamSetters: JsonObject[] = [];
    const flushRun = () => {
      if (upstream !== undefined) upstreamSetters.push({ handler: 'vars', [UPSTREAM_VARIABLE]: upstream });
      if (upstream !== undefined) handle.push(upstreamSetters.at(-1));
      if (run.length > 0) handle.push(toNamedRoute(run));
      run = [];
      upstream = undefined;
    };
    for (const handler of flatten(route.handle)) {
      const dial = isJsonObject(handler) ? shareableDial(handler) : undefined;
      if (isJsonObject(handler) && dial !== undefined && upstream === undefined) {
        run.push({ ...handler, upstreams: [{ dial: SHARED_DIAL }] });
        upstream = dial;
      } else if (isJsonObject(handler) && handler.handler === 'encode') run.push(unlessEventStream(handler));
      else if (isJsonObject(handler) && isDivertHandler(handler)) run.push(handler);
      else {
        flushRun();
        const inner = isJsonObject(handler) && handler.handler === 'subroute' ? handler.routes : undefined;
        handle.push(Array.isArray(inner) ? { ...Object(handler), routes: inner.map(rewriteRoute) } : handler);
      }
    }
    flushRun();
    return { ...route, handle: withOneCall(handle, upstreamSetters[0], toNamedRoute) };
  };
  return { route: withGates(rewriteRoute(original)), named };
}

/**
 * Skips compression for requests that accept server-sent events. Caddy's encoder delays the
 * response headers until the first byte of the body, whatever the content type is, so a quiet
 * stream would not open.
 */
function unlessEventStream(encode: JsonObject): JsonObject {
  const match = [{ not: [{ header: { Accept: ['*text/event-stream*'] } }] }];
  return { handler: 'subroute', routes: [{ match, handle: [encode] }] };
}

/** Inlines the subroutes that apply to all requests. Most sites consist of one such subroute. */
function flatten(handlers: readonly unknown[]): unknown[] {
  return handlers.flatMap((handler) => {
    if (
      !isJsonObject(handler) ||
      handler.handler !== 'subroute' ||
      !hasOnlyKeys(handler, PLAIN_SUBROUTE_KEYS)
    )
      return [handler];
    const { routes } = handler;
    return Array.isArray(routes) && routes.every(isUnconditional)
      ? flatten(routes.flatMap(({ handle }) => handle))
      : [handler];
  });
}

const PLAIN_SUBROUTE_KEYS: ReadonlySet<string> = new Set(['handler', 'routes']);

const isUnconditional = (route: unknown): route is { readonly handle: readonly unknown[] } =>
  isJsonObject(route) && Array.isArray(route.handle) && hasOnlyKeys(route, new Set(['handle']));

/**
 * Merges the handlers that set the app's marker and the site's first upstream, if no handler
 * between them can set a variable. If only headers and invocations remain, the header values become
 * variables too, and the rest becomes one shared route.
 */
function withOneCall(
  handle: readonly unknown[],
  firstSetter: JsonObject | undefined,
  toNamedRoute: (run: readonly JsonObject[]) => JsonObject,
): readonly unknown[] {
  const [mark, ...others] = handle;
  const at = others.findIndex((each) => !setsNoVariables(each));
  if (
    firstSetter === undefined ||
    others[at] !== firstSetter ||
    !isJsonObject(mark) ||
    !isAppMarkerHandler(mark)
  )
    return handle;
  const rest = others.toSpliced(at, 1);
  const set: Record<string, unknown> = { ...mark, ...firstSetter };
  if (rest.length === 1 || !rest.every(setsNoVariables)) return [set, ...rest];
  const variable = (value: unknown) => {
    if (typeof value !== 'string' || /[{}\\]/.test(value)) return value;
    const name = `covey_${Object.keys(set).length}`;
    set[name] = value;
    return `{http.vars.${name}}`;
  };
  const run = rest.map((handler) => withHeaders(handler, variable));
  return [set, toNamedRoute(run)];
}

const setsNoVariables = (handler: unknown): handler is JsonObject =>
  isJsonObject(handler) && (handler.handler === 'headers' || handler.handler === 'invoke');

/** Applies `change` to each response header value that the handler sets. */
function withHeaders(handler: JsonObject, change: (value: unknown) => unknown): JsonObject {
  const { response } = handler;
  if (!isJsonObject(response) || !isJsonObject(response.set)) return handler;
  const set = Object.entries(response.set).map(([name, values]) => [
    name,
    Array.isArray(values) ? values.map(change) : values,
  ]);
  return { ...handler, response: { ...response, set: Object.fromEntries(set) } };
}

/**
 * Returns the upstream address of a proxy that can be shared, or undefined for any other handler.
 */
function shareableDial(handler: JsonObject): string | undefined {
  const { upstreams, transport } = handler;
  if (handler.handler !== 'reverse_proxy' || !hasOnlyKeys(handler, SHAREABLE_PROXY_KEYS)) return undefined;
  if (isJsonObject(transport) && !isShareableTransport(transport)) return undefined;
  const [only, ...more] = Array.isArray(upstreams) ? upstreams : [];
  if (more.length > 0 || !isJsonObject(only) || !hasOnlyKeys(only, new Set(['dial']))) return undefined;
  return typeof only.dial === 'string' && ADDRESS.test(only.dial) ? only.dial : undefined;
}

/** The default pool can be shared, because its limit applies to each upstream separately. */
const isShareableTransport = ({
  keep_alive: pool = DEFAULT_UPSTREAM_POOL,
  ...options
}: JsonObject): boolean =>
  options.protocol === 'http' &&
  hasOnlyKeys(options, SHAREABLE_TRANSPORT_KEYS) &&
  isDeepStrictEqual(pool, DEFAULT_UPSTREAM_POOL);

const hasOnlyKeys = (object: JsonObject, allowed: ReadonlySet<string>): boolean =>
  Object.keys(object).every((key) => allowed.has(key));
