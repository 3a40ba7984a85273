import { createHash } from 'node:crypto';
import { nodeBackend } from './domains.ts';
import { encryptsTo, FORCE_HTTP1, nodeServer, tunnelServerOptions } from './node-tls.ts';
import { formatHaproxyHost, formatHaproxySection, UNLIMITED_MAXCONN } from './parts.ts';
import { frontendFor } from './sections.ts';
import type { HaproxySettings } from './settings.ts';

// HAProxy's connect timeout includes the TLS handshake. A lost node needs a short timeout. A busy
// node needs a long one, because each retry adds a handshake to its queue until none finishes in
// time. Encrypted connections therefore pass through a local TCP proxy, which has the short timeout.

interface NodeAddress {
  readonly name: string;
  readonly address: string;
}

/** All attempts together outlast a pause of the node's VM that is too short for a failover. */
const TCP_TIMEOUT = 'timeout connect 3s';
const HANDSHAKE_TIMEOUT = 'timeout connect 30s';

/** Refused attempts are a second apart, so four of them span a restart of the node's HAProxy. */
const TCP_ATTEMPTS = 4;
const TCP_ATTEMPTS_PER_HANDSHAKE = 2;

/** Identifies a node in the path of a socket. The name is hashed because such paths have a length limit. */
export const nodeSocketId = (node: string): string =>
  createHash('sha256').update(node).digest().toString('hex', 0, 6);

const tcpProxySocket = (node: string, { paths }: HaproxySettings): string =>
  `unix@${paths.run}/node-${nodeSocketId(node)}.sock`;

/**
 * Returns the server, timeout and retries of a backend whose traffic only one node can serve. The
 * retries include one for a fallback server.
 * @param server the name of the server in the backend
 */
export function nodeConnectionLines(
  node: NodeAddress,
  { server, scheme, mode }: { server: string; scheme: 'http' | 'https'; mode: 'http' | 'tcp' },
  settings: HaproxySettings,
): string[] {
  if (!encryptsTo(settings, node.name))
    return [`server ${server} ${nodeServer(node, scheme, settings)}`, TCP_TIMEOUT, `retries ${TCP_ATTEMPTS}`];
  const options = [
    tunnelServerOptions(node.name, scheme, settings),
    ...(mode === 'http' ? [FORCE_HTTP1] : []),
  ];
  return [
    `server ${server} ${tcpProxySocket(node.name, settings)} ${options.join(' ')}`,
    HANDSHAKE_TIMEOUT,
    `retries ${TCP_ATTEMPTS / TCP_ATTEMPTS_PER_HANDSHAKE}`,
  ];
}

/**
 * Renders the local TCP proxy to another node. It exists even while traffic to that node is not
 * encrypted, because the previous HAProxy process may still use it.
 */
export function tcpProxySections({ name, address }: NodeAddress, settings: HaproxySettings): string[] {
  if (settings.nodeTls === undefined) return [];
  const proxy = `${nodeBackend(name)}-tcp`;
  return [
    formatHaproxySection(`frontend ${frontendFor(proxy)}`, [
      'mode tcp',
      UNLIMITED_MAXCONN,
      `bind ${tcpProxySocket(name, settings)} mode 600`,
      `default_backend ${proxy}`,
    ]),
    formatHaproxySection(`backend ${proxy}`, [
      'mode tcp',
      `server ${name} ${formatHaproxyHost(address, name)}:${settings.ports.peerHttps}`,
      TCP_TIMEOUT,
      `retries ${TCP_ATTEMPTS_PER_HANDSHAKE - 1}`,
    ]),
  ];
}
