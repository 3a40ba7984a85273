import { once } from 'node:events';
import { readlink } from 'node:fs/promises';
import { type IncomingMessage, request } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import { unescape as percentDecode } from 'node:querystring';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { SITE_CHECK_USER_AGENT } from '../../app/definition/checks.ts';

/** `unknown` means that Caddy rejected the connection, which shows nothing about the app. */
export type SiteProbeResult = { state: 'passed' | 'unknown' } | { state: 'failed'; cause: string };

/** Requests a URL, and follows the redirects for which `mayFollow` returns true. Never throws. */
export type SiteProbe = (
  url: URL,
  mayFollow: (target: URL) => boolean,
  signal: AbortSignal,
) => Promise<SiteProbeResult>;

/** Each Caddy configuration has its own sockets in `run`. The links point to the current ones. */
interface CaddySocketLinks {
  run: string;
  caddyHttp: string;
  caddyHttps: string;
}

const PROBE_TIMEOUT_MS = 10_000;
const MAX_REDIRECTS = 3;
const MAX_HEADER_BYTES = 256 * 1024;

/** The response of a healthy server that does not support GET. */
const NOT_IMPLEMENTED = 501;

/** Creates a probe that connects only to this node's Caddy, so it needs no DNS and no trusted CA. */
export function createSiteProbe(links: CaddySocketLinks, timeoutMs: number = PROBE_TIMEOUT_MS): SiteProbe {
  const secureContext = createSecureContext({ ca: [] });

  async function requestOnce(url: URL, signal: AbortSignal): Promise<IncomingMessage | SiteProbeResult> {
    const isTls = url.protocol === 'https:';
    let phase: 'connect' | 'handshake' | 'request' = 'connect';
    let socket: Socket | undefined;
    try {
      const link = await readlink(isTls ? links.caddyHttps : links.caddyHttp);
      socket = connect(join(links.run, basename(link))).on('error', ignoreLateError);
      await once(socket, 'connect', { signal });
      // Without a client address, apps would receive an invalid X-Forwarded-For header.
      socket.write(`PROXY TCP4 127.0.0.1 127.0.0.1 1024 ${isTls ? 443 : 80}\r\n`);
      if (isTls) {
        phase = 'handshake';
        const servername = isIP(url.hostname.replace(/^\[|\]$/g, '')) ? '' : url.hostname;
        // The socket is local, and the certificate monitor reports invalid certificates.
        socket = connectTls({ socket, servername, secureContext, rejectUnauthorized: false });
        await once(socket.on('error', ignoreLateError), 'secureConnect', { signal });
      }
      phase = 'request';
      return await readResponseHead(socket, url, signal);
    } catch {
      if (phase === 'connect') return { state: 'failed', cause: 'Caddy is unreachable' };
      if (phase === 'request' && signal.aborted)
        return { state: 'failed', cause: `no response within ${timeoutMs / 1_000} s` };
      // The site has no certificate yet, requires a client certificate or uses `abort`. If the app
      // had closed the connection, Caddy would have responded with 503.
      return { state: 'unknown' };
    } finally {
      socket?.destroy();
    }
  }

  return async (first, mayFollow, signal) => {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    for (let url = first, redirects = 0; ; redirects++) {
      const response = await requestOnce(url, deadline);
      if ('state' in response) return response;
      const { statusCode: status = 0, headers } = response;
      if (status >= 500 && status !== NOT_IMPLEMENTED)
        return { state: 'failed', cause: `HTTP ${status}${redirects > 0 ? ' after a redirect' : ''}` };
      const next = status >= 300 && status < 400 && headers.location && URL.parse(headers.location, url.href);
      if (!next || redirects === MAX_REDIRECTS || !mayFollow(next)) return { state: 'passed' };
      url = next;
    }
  };
}

/** `once` throws the errors that precede the awaited event. Later ones do not affect the result. */
const ignoreLateError = (): void => undefined;

async function readResponseHead(socket: Socket, url: URL, signal: AbortSignal): Promise<IncomingMessage> {
  const outgoing = request({
    createConnection: () => socket,
    path: `${url.pathname}${url.search}`,
    headers: { Host: url.hostname, 'User-Agent': SITE_CHECK_USER_AGENT, Accept: '*/*', Connection: 'close' },
    auth: url.username === '' ? undefined : percentDecode(`${url.username}:${url.password}`),
    maxHeaderSize: MAX_HEADER_BYTES,
  });
  outgoing.on('error', ignoreLateError).end();
  const [response] = (await once(outgoing, 'response', { signal })) as [IncomingMessage];
  await discardBody(response, signal);
  return response;
}

const MAX_BODY_BYTES = 1024 * 1024;
const BODY_TIMEOUT_MS = 1_000;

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
