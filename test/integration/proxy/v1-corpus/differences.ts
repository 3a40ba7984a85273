import type { CorpusResponse } from './corpus.ts';

type Values = Readonly<Record<string, unknown>>;

/**
 * Headers that covey always sends to upstreams. Version 1 sent them only if configured, and only
 * then are they compared.
 */
const forwardingHeaders = /^(host|via|x-forwarded-(for|proto|host|port)|x-real-ip)$/;

/**
 * Headers of the connection to the upstream. They differ between the versions, and apps do not
 * depend on them.
 */
const transportHeaders = /^(connection|user-agent|accept-encoding|content-length)$/;

/**
 * The content type of a PHP script that is served as a file. Both versions look it up in the
 * machine's MIME table. Desktop systems have the entry, and Caddy's image does not.
 */
const PHP_CONTENT_TYPE = 'application/x-php';

/**
 * Returns the differences that a client or an upstream would notice. The list is empty if covey
 * behaves like version 1.
 */
export function differences(before: CorpusResponse, now: CorpusResponse | undefined): string[] {
  if (now === undefined) return ['no response'];
  const isRedirect = before.status >= 300 && before.status < 400;
  const isIgnored = (name: string) =>
    // Caddy 2 adds Via, Server and, if it could compress the response, Vary. Version 1 added
    // X-Content-Type-Options to plain-text errors.
    name === 'via' ||
    (name === 'vary' && before.headers.vary === undefined) ||
    (name === 'server' && before.headers.server === 'Caddy') ||
    name === 'x-content-type-options' ||
    (name === 'content-type' &&
      before.headers[name] === PHP_CONTENT_TYPE &&
      now.headers[name] === undefined) ||
    // Version 1 sent a body with a redirect, which browsers do not show.
    (isRedirect && name === 'content-type');
  return [
    ...compare('status', before.status, now.status),
    ...compareAll('header', before.headers, now.headers, isIgnored),
    ...(isRedirect ? [] : compareBodies(before.body, now.body)),
  ];
}

function compareBodies(before: unknown, now: unknown): string[] {
  if (!isValues(before) || !isValues(now)) return compare('body', trimmed(before), trimmed(now));
  if (!isValues(before.headers) || !isValues(now.headers)) {
    return compareAll('parameter', before, now, (name) => {
      const header = name.startsWith('HTTP_') ? name.slice(5).toLowerCase().replaceAll('_', '-') : '';
      return isProxyHeader(header, before[name]);
    });
  }
  const { headers: expectedHeaders, ...expectedRequest } = before;
  const { headers: actualHeaders, ...actualRequest } = now;
  return [
    ...compareAll('request', expectedRequest, actualRequest, () => false),
    ...compareAll('request header', expectedHeaders, actualHeaders, (name) =>
      isProxyHeader(name, expectedHeaders[name]),
    ),
  ];
}

function trimmed(body: unknown): unknown {
  return typeof body === 'string' ? body.trimEnd() : body;
}

/**
 * Returns whether a request header comes from the proxy itself, and not from the CADDYFILE or the
 * client.
 */
function isProxyHeader(name: string, before: unknown): boolean {
  const wasUnset = before === undefined || (name === 'host' && /^(ONE|TWO)$/.test(String(before)));
  return transportHeaders.test(name) || (forwardingHeaders.test(name) && wasUnset);
}

function compareAll(
  label: string,
  before: Values,
  now: Values,
  isIgnored: (name: string) => boolean,
): string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(now)]);
  return [...names]
    .filter((name) => !isIgnored(name))
    .flatMap((name) => compare(`${label} ${name}`, before[name], now[name]));
}

function compare(label: string, before: unknown, now: unknown): string[] {
  const read =
    label === 'request url' || label === 'parameter QUERY_STRING' ? decoded : (value: unknown) => value;
  const [expected, actual] = [before, now].map((value) => JSON.stringify(read(value)));
  // Version 1 omitted a header that was set to an empty value.
  if (expected === actual || (label.startsWith('request header') && before === undefined && now === ''))
    return [];
  return [`${label}: ${expected} in version 1, now ${actual}`];
}

/** Decodes a query as apps do. `/` and `%2F` are equal in a query, but not in a path. */
function decoded(url: unknown): unknown {
  const [, path = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(String(url)) ?? [];
  return path.startsWith('/') ? [path, ...new URLSearchParams(query)] : [...new URLSearchParams(String(url))];
}

function isValues(value: unknown): value is Values {
  return typeof value === 'object' && value !== null;
}
