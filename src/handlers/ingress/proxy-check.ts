import { once } from 'node:events';
import { connect, type NetConnectOpts } from 'node:net';
import type { Config } from '../../config/schema.ts';
import type { Fact } from '../../observed/facts.ts';
import type { NodeProxies } from '../../proxy/node-proxies.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import { haproxyDefaults } from '../../render/haproxy/settings.ts';

const CONNECT_TIMEOUT_MS = 1_000;
const RESPONSE_TIMEOUT_MS = 2_000;
/** Longer than the restart of a proxy. */
const FAILING_AFTER_MS = 5_000;
const MAX_ROUTE_LAG_MS = 60_000;

/** Go's HTTP server responds to this itself, so Caddy logs nothing. */
const CADDY_PING = 'OPTIONS * HTTP/1.0\r\n\r\n';

/** Returns whether the target accepts a connection and, if there is a request, responds to it. */
async function responds(target: NetConnectOpts, request?: string): Promise<boolean> {
  const socket = connect(target);
  try {
    if (request) socket.write(request);
    const signal = AbortSignal.timeout(request ? RESPONSE_TIMEOUT_MS : CONNECT_TIMEOUT_MS);
    await once(socket, request ? 'data' : 'connect', { signal });
    return true;
  } catch {
    return false; // Every error means that the target is not responding.
  } finally {
    socket.destroy();
  }
}

/** Probes the port of another node's HAProxy that every firewall must open between nodes. */
export const haproxyAccepts = (host: string): Promise<boolean> =>
  responds({ host, port: haproxyDefaults.ports.peerHttp });

export type ProxyCheckResult = Omit<Fact<'ingress'>, 'addresses'>;

export const PROXIES_UNCHECKED: ProxyCheckResult = { serving: false, error: '' };

/** Returns a function that checks this node's proxies. A brief failure does not change its result. */
export function createProxyCheck(
  config: Pick<Config, 'state' | 'run'>,
  proxies: Pick<NodeProxies, 'progress'>,
): () => Promise<ProxyCheckResult> {
  const { haproxy, caddy } = proxyPathsOf(config);
  let result = PROXIES_UNCHECKED;
  let failingSince: number | undefined;

  async function findError(): Promise<string> {
    if (!(await responds({ path: haproxy.socket }, 'show version\n'))) return 'HAProxy is not responding';
    if (!(await responds({ path: caddy.admin }, CADDY_PING))) return 'Caddy is not responding';
    const { behindSince = Date.now() } = proxies.progress();
    return Date.now() - behindSince > MAX_ROUTE_LAG_MS ? 'its routes are outdated' : '';
  }

  return async () => {
    const error = await findError();
    failingSince = error ? (failingSince ?? performance.now()) : undefined;
    if (failingSince === undefined) result = { serving: proxies.progress().hasApplied, error };
    else if (performance.now() - failingSince >= FAILING_AFTER_MS) result = { serving: false, error };
    return result;
  };
}
