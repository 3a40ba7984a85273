import { once } from 'node:events';
import { readlink } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import {
  CHECK_PROOF_HEADER,
  type CheckProofKey,
  checkedAddressOf,
  checkProofFor,
} from '../../lib/check-proof.ts';
import { OFFLOAD_SERVER_NAME } from '../../proxy/caddy/offloaded.ts';
import {
  ignoreLateError,
  isFailureStatus,
  redirectTargetOf,
  requestSite,
  type SiteExchange,
} from './request.ts';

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

/** Caddy's response if a site accepts only connections for its own host, as with client certificates. */
const MISDIRECTED = 421;

/** The `cause` of a failure that is not the app's. */
export const CADDY_UNREACHABLE = 'Caddy is unreachable';

/** Creates a probe that connects only to this node's Caddy, so it needs no DNS and no trusted CA. */
export function createSiteProbe(
  links: CaddySocketLinks,
  proofKey: CheckProofKey,
  timeoutMs: number = PROBE_TIMEOUT_MS,
): SiteProbe {
  const headersFor = (url: URL) => ({
    [CHECK_PROOF_HEADER]: checkProofFor(proofKey(), checkedAddressOf(url)),
  });

  async function connectToCaddy(isTls: boolean, signal: AbortSignal): Promise<Socket | undefined> {
    let socket: Socket | undefined;
    try {
      const link = await readlink(isTls ? links.caddyHttps : links.caddyHttp);
      socket = connect(join(links.run, basename(link))).on('error', ignoreLateError);
      await once(socket, 'connect', { signal });
      // Without a client address, apps would receive an invalid X-Forwarded-For header.
      socket.write(`PROXY TCP4 127.0.0.1 127.0.0.1 1024 ${isTls ? 443 : 80}\r\n`);
      return socket;
    } catch {
      socket?.destroy();
      return undefined; // Every error means that Caddy is unreachable.
    }
  }

  /** Behind a trusted proxy, a site serves its clients even if it has no certificate. */
  async function requestAsOffloaded(url: URL, signal: AbortSignal): Promise<SiteExchange> {
    const socket = await connectToCaddy(true, signal);
    const options = { servername: OFFLOAD_SERVER_NAME, headers: headersFor(url) };
    const exchange = socket ? await requestSite(socket, url, signal, options) : {};
    return exchange.response?.status === MISDIRECTED ? {} : exchange;
  }

  return async (first, mayFollow, signal) => {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    for (let url = first, redirects = 0; ; redirects++) {
      const isTls = url.protocol === 'https:';
      const socket = await connectToCaddy(isTls, deadline);
      if (!socket) return { state: 'failed', cause: CADDY_UNREACHABLE };
      const direct = await requestSite(socket, url, deadline, { headers: headersFor(url) });
      const exchange = isTls && !direct.certificate ? await requestAsOffloaded(url, deadline) : direct;
      const { certificate, response } = exchange;
      if (!response && deadline.aborted && (!isTls || certificate))
        return { state: 'failed', cause: `no response within ${timeoutMs / 1_000} s` };
      // The site has no certificate yet, requires a client certificate or uses `abort`. If the app
      // had closed the connection, Caddy would have responded with 503.
      if (!response) return { state: 'unknown' };
      if (isFailureStatus(response.status))
        return {
          state: 'failed',
          cause: `HTTP ${response.status}${redirects > 0 ? ' after a redirect' : ''}`,
        };
      const next = redirectTargetOf(exchange, url);
      if (!next || redirects === MAX_REDIRECTS || !mayFollow(next)) return { state: 'passed' };
      url = next;
    }
  };
}
