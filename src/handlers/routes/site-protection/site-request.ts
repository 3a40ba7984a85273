import type { IncomingHttpHeaders } from 'node:http';
import { unescape as unescapeUri } from 'node:querystring';
import { type Endpoint, parseEndpoint } from '../../../docker/connections.ts';
import { SITE_LOGIN_NAME } from '../../../lib/site-login.ts';
import { ACCESS_REQUEST_HEADERS } from '../../../proxy/caddy/access-subrequest.ts';
import { formatSource } from '../../../proxy/haproxy/sessions.ts';

/** A request for a protected site, as Caddy describes it. */
export interface SiteRequest {
  /** The `holdId` of the site's app. */
  appId: string;
  /** False for plain HTTP, unless a trusted load balancer has received the request over TLS. */
  isSecure: boolean;
  /** In lower case and without a port. */
  host: string;
  /** The scheme and the host. */
  origin: string;
  method: string;
  /** The path and the query, as the client sent them. */
  uri: string;
  path: string;
  clientAddress: string;
  /** The X-Forwarded-For header as it has arrived, or an empty string. */
  forwardedFor: string;
  /** Both ends of the client's connection. Undefined for IPv6, and if a proxy has sent the request. */
  connection: { client: Endpoint; server: Endpoint } | undefined;
  /** The address and port from which the connection comes, as in HAProxy's sessions. */
  source: string;
  /** Whether that connection is from a trusted proxy, and not from the client. */
  isFromProxy: boolean;
  /** Whether the request opens a WebSocket or a stream of events. */
  isStream: boolean;
  headers: IncomingHttpHeaders;
}

/**
 * Returns undefined if the host or the URI could not safely be part of a redirect.
 * @param url the subrequest's own path
 */
export function readSiteRequest(headers: IncomingHttpHeaders, url = ''): SiteRequest | undefined {
  const read = (name: keyof typeof ACCESS_REQUEST_HEADERS) =>
    String(headers[ACCESS_REQUEST_HEADERS[name]] ?? '');
  const [host, uri] = [read('host').toLowerCase(), read('uri')];
  if (!/^[\w.-]+$/.test(host) || !uri.startsWith('/')) return undefined;
  const isSecure = headers['x-forwarded-proto'] === 'https';
  const ends = url.split(/[/?]/).slice(1);
  const [client, server] = ends.map(parseEndpoint);
  const [, address = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(unescapeUri(ends[0] ?? '')) ?? [];
  return {
    appId: read('app'),
    isSecure,
    host,
    origin: `${isSecure ? 'https' : 'http'}://${host}`,
    method: read('method'),
    uri,
    path: uri.replace(/\?.*/s, ''),
    clientAddress: read('client'),
    forwardedFor: read('forwardedFor'),
    connection: client && server && read('forwardedFor') === '' ? { client, server } : undefined,
    source: formatSource(address, port),
    isFromProxy: formatSource(address, port) !== formatSource(read('client'), port),
    isStream: read('stream') !== '',
    headers,
  };
}

/** Returns the values of all cookies with this name. */
export function cookieValuesOf({ headers }: SiteRequest, name: string): string[] {
  return (headers.cookie ?? '')
    .split(';')
    .map((cookie) => cookie.trim())
    .filter((cookie) => cookie.startsWith(`${name}=`))
    .map((cookie) => cookie.slice(name.length + 1));
}

const TOKEN_PATTERN = /covey_[\da-f]{12}_[\da-f]{64}/;

/**
 * Reads the Authorization header. `secret` is the password or token that is meant for covey. A token
 * is meant for covey under any user name. `hasToken` is true for a token anywhere in the header, which
 * no app may receive.
 */
export function credentialsOf({ headers }: SiteRequest): { secret: string | undefined; hasToken: boolean } {
  const [, scheme = '', value = ''] = /^(\w+) +(.*)$/.exec(headers.authorization ?? '') ?? [];
  const isBasic = scheme.toLowerCase() === 'basic';
  const text = isBasic ? Buffer.from(value, 'base64').toString() : value;
  const hasToken = TOKEN_PATTERN.test(text);
  if (!isBasic) return { secret: hasToken ? text : undefined, hasToken };
  const [, user, password = ''] = /^([^:]*):(.*)$/s.exec(text) ?? [];
  return {
    secret: user === SITE_LOGIN_NAME || TOKEN_PATTERN.test(password) ? password : undefined,
    hasToken,
  };
}
