import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { SITE_CHECK_USER_AGENT } from '../../app/definition/checks.ts';
import { asHttpConnection, MAX_RESPONSE_HEADER_BYTES } from '../../lib/http-connection.ts';

/** The result of one request. A field is absent if the request failed before that stage. */
export interface SiteExchange {
  /** The certificate that the server presented. It is not verified. */
  certificate?: X509Certificate | undefined;
  response?: { status: number; headers: IncomingHttpHeaders };
}

const MAX_BODY_BYTES = 1024 * 1024;
const BODY_TIMEOUT_MS = 1_000;

/** The response of a healthy server that does not support GET. */
const NOT_IMPLEMENTED = 501;

const secureContext = createSecureContext({ ca: [] });

export const isFailureStatus = (status: number): boolean => status >= 500 && status !== NOT_IMPLEMENTED;

/** Returns the URL to which a response redirects, or undefined if it is not a redirect. */
export function redirectTargetOf({ response }: SiteExchange, url: URL): URL | undefined {
  if (!response?.headers.location || response.status < 300 || response.status >= 400) return undefined;
  return URL.parse(response.headers.location, url.href) ?? undefined;
}

/** `once` throws the errors that precede the awaited event. Later ones do not affect the result. */
export const ignoreLateError = (): void => undefined;

const serverNameOf = ({ hostname }: URL): string => (isIP(hostname.replace(/^\[|\]$/g, '')) ? '' : hostname);

interface SiteRequestOptions {
  servername?: string;
  headers?: Readonly<Record<string, string>>;
}

/** Requests a URL over an open connection, and closes the connection. Never throws. */
export async function requestSite(
  connection: Socket,
  url: URL,
  signal: AbortSignal,
  { servername = serverNameOf(url), headers: extraHeaders = {} }: SiteRequestOptions = {},
): Promise<SiteExchange> {
  const exchange: SiteExchange = {};
  let socket = connection;
  try {
    if (url.protocol === 'https:') {
      // An invalid certificate is a result to report, and must not hide the response.
      const tls = connectTls({ socket, servername, secureContext, rejectUnauthorized: false });
      socket = tls.on('error', ignoreLateError);
      await once(tls, 'secureConnect', { signal });
      exchange.certificate = tls.getPeerX509Certificate();
    }
    const { statusCode: status = 0, headers } = await readResponseHead(socket, url, extraHeaders, signal);
    return { ...exchange, response: { status, headers } };
  } catch {
    return exchange; // The missing fields show the stage that failed.
  } finally {
    socket.destroy();
  }
}

async function readResponseHead(
  socket: Socket,
  url: URL,
  headers: object,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const outgoing = request({
    createConnection: () => asHttpConnection(socket),
    path: `${url.pathname}${url.search}`,
    headers: {
      Host: url.hostname,
      'User-Agent': SITE_CHECK_USER_AGENT,
      Accept: '*/*',
      Connection: 'close',
      ...headers,
    },
    auth: url.username === '' ? undefined : percentDecode(`${url.username}:${url.password}`),
    maxHeaderSize: MAX_RESPONSE_HEADER_BYTES,
  });
  outgoing.on('error', ignoreLateError).end();
  const [response] = (await once(outgoing, 'response', { signal })) as [IncomingMessage];
  await discardBody(response, signal);
  return response;
}

/** Reads a page of normal size completely, because apps log an error if a client disconnects early. */
async function discardBody(response: IncomingMessage, signal: AbortSignal): Promise<void> {
  let bytes = 0;
  response.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > MAX_BODY_BYTES) response.destroy();
  });
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(BODY_TIMEOUT_MS)]);
  await once(response, 'close', { signal: deadline }).catch(ignoreLateError);
}
