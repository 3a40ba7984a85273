// A connection to an unreachable node waits for about as long as a failover takes. Its host is then looked
// up again, and it gets the maintenance page only if the app is still on the same node.
import { nodeBackend } from './domains.ts';
import { HTTP_HOST, stripAwayPrefix, wildcardLookup } from './map-lookup.ts';
import { nodeSocketId } from './node-connections.ts';
import { OUTAGE_ERROR_LINES, outagePageSocket } from './outage.ts';
import { ABORT_ON_CLOSE_OPTION, formatHaproxySection, UNLIMITED_MAXCONN } from './parts.ts';
import type { HaproxySettings } from './settings.ts';

type Scheme = 'http' | 'https';

const rerouteSocket = (node: string, scheme: Scheme, { paths }: HaproxySettings): string =>
  `unix@${paths.run}/reroute-${nodeSocketId(node)}-${scheme}.sock`;

/**
 * Returns the lines that follow a node's server. They reroute the last connection attempt. A health
 * check would be faster, but could mark a busy node as down.
 */
export const rerouteLines = (node: string, scheme: Scheme, settings: HaproxySettings): string[] => [
  `server :reroute ${rerouteSocket(node, scheme, settings)} send-proxy-v2`,
  `use-server ${node} if TRUE`,
  'balance first',
  'option redispatch -1',
];

/** Each socket is named after the backend that has failed. */
const IS_ON_ANOTHER_NODE = '{ var(txn.to) -m beg node- } !{ so_name,strcmp(txn.to) eq 0 }';

/** Renders the sections that receive the connections that these nodes have not accepted. */
export function rerouteSections(nodes: readonly string[], settings: HaproxySettings): string[] {
  if (nodes.length === 0) return [];
  const { domainMap, run } = settings.paths;
  const lookup = (action: string, host: string, condition = ''): string[] => [
    `${action} set-var(txn.to) ${host},map_str(${domainMap})${condition}`,
    ...wildcardLookup(action, host, domainMap),
    stripAwayPrefix(action),
  ];
  const frontend = (scheme: Scheme, lines: readonly string[]): string =>
    formatHaproxySection(`frontend reroute-${scheme}`, [
      ...lines,
      UNLIMITED_MAXCONN,
      ...nodes.map(
        (node) =>
          `bind ${rerouteSocket(node, scheme, settings)} mode 600 accept-proxy name ${nodeBackend(node)}`,
      ),
      `use_backend %[var(txn.to)]-${scheme} if ${IS_ON_ANOTHER_NODE}`,
      `default_backend outage-${scheme}`,
    ]);
  const pageServer = (scheme: Scheme): string => `server page unix@${outagePageSocket(run, scheme)}`;
  return [
    frontend('http', ['mode http', ...lookup('http-request', HTTP_HOST)]),
    frontend('https', [
      'mode tcp',
      'tcp-request inspect-delay 5s',
      ...lookup('tcp-request content', 'req.ssl_sni,lower', ' if { req.ssl_hello_type 1 }'),
    ]),
    formatHaproxySection('backend outage-http', [
      'mode http',
      ABORT_ON_CLOSE_OPTION,
      pageServer('http'),
      ...OUTAGE_ERROR_LINES,
    ]),
    formatHaproxySection('backend outage-https', ['mode tcp', pageServer('https')]),
  ];
}
