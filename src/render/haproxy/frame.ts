import { type BalancedApp, CHECK_HOST_SUFFIX, hostBackendRules, localBalanceRules } from './balance.ts';
import { bindsForIPv6 } from './binds.ts';
import { STICK_COUNTERS_LINE, trackClientRules } from './client-table.ts';
import { AWAY_BACKEND_PREFIX, nodeBackend, swarmBackend } from './domains.ts';
import { HOLD_RETRY_INTERVAL_MS, holdRetryCount, localCaddySocket } from './hold.ts';
import { HTTP_HOST, IS_MAPPED, stripAwayPrefix, wildcardLookup } from './map-lookup.ts';
import { nodeConnectionLines, tcpProxySections } from './node-connections.ts';
import {
  httpNodeAuthentication,
  httpsNodeAuthentication,
  NODE_PORT_LISTENER_ID,
  NODE_TLS_LISTENER_ID,
  type PlainChannels,
  plainChannelRules,
  tunnelBackendRules,
} from './node-tls.ts';
import { OUTAGE_ERROR_LINES } from './outage.ts';
import {
  ABORT_ON_CLOSE_OPTION,
  formatHaproxyHost,
  formatHaproxySection,
  UNLIMITED_MAXCONN,
} from './parts.ts';
import { rerouteLines } from './reroute.ts';
import { frontendFor } from './sections.ts';
import type { HaproxySettings } from './settings.ts';
import { RELAY_HEADER, relaySocket } from './shared-hosts.ts';

/**
 * HAProxy allocates a buffer while data is waiting on a connection, and for each GET until its
 * response arrives, so that it can retry. The headers of a plain HTTP request or response must fit
 * into the buffer minus 1 KiB. Caddy accepts 1 MiB of headers, which is therefore the limit for
 * HTTPS. A buffer of that size would cost 600 KiB for each slow client, and this one costs 50 KiB.
 */
const BUFFER_BYTES = 64 * 1024;

/** HAProxy's default limit is 101 header lines. Caddy has no limit. */
const MAX_HEADER_LINES = 4_096;

/**
 * The limit per process. Each client uses two files. Without a limit, Docker's applies, which is
 * often a million or more. HAProxy allocates 66 bytes for each possible file, and so does each old
 * process.
 */
const MAX_OPEN_FILES = 100_000;

/**
 * Renders the sections before the frontends: the global settings, the resolver and the defaults.
 */
export function haproxyPreamble({ nameserver, linger, paths }: HaproxySettings): string {
  return `# Written by covey from the records in Consul; changes made here are lost.
global
    log stdout format raw local0 notice
    stats socket ${paths.socket} mode 600 level admin expose-fd listeners
    stats timeout 2m
    server-state-file ${paths.serverState}
    tune.bufsize ${BUFFER_BYTES}
    tune.http.maxhdr ${MAX_HEADER_LINES}
    ${STICK_COUNTERS_LINE}
    fd-hard-limit ${MAX_OPEN_FILES}
    # Without this limit, the first health checks are spread over the longest check interval.
    max-spread-checks 800
    # After a reload, old processes continue to serve their connections for a limited time.
    hard-stop-after ${linger.time}
    mworker-max-reloads ${linger.processes}

# The peer resolves container names. While the peer is down, the last results stay valid.
resolvers dns
    nameserver covey ${nameserver}
    resolve_retries 3
    timeout resolve 500ms
    # DNS responses are large if a service has many containers.
    accepted_payload_size 8192
    timeout retry 500ms
    hold valid 500ms
    hold obsolete 0s
    hold nx 2s
    hold timeout 20d
    hold refused 20d
    hold other 20d

defaults
    mode tcp
    log global
    option dontlognull
    timeout connect 5s
    # This is HAProxy's maximum, so that each app and its CADDYFILE can set their own response and
    # idle timeouts. TCP keepalive detects dead connections.
    timeout client 24d
    timeout server 24d
    # Half-closed connections need a limit, because the other side still responds to TCP keepalive.
    timeout client-fin 1h
    timeout server-fin 1h
    option tcpka
    clitcpka-idle 60s
    clitcpka-intvl 15s
    clitcpka-cnt 8
    srvtcpka-idle 60s
    srvtcpka-intvl 15s
    srvtcpka-cnt 8
    timeout http-request 30s
    timeout http-keep-alive 60s
    timeout queue 30s
    timeout check 5s
    # Prevents one app's port from using up all connections. An app can raise this in its options.
    maxconn 2000
    load-server-state-from-file global
    # HAProxy must start even if a name cannot be resolved yet.
    default-server resolvers dns resolve-prefer ipv4 init-addr last,none
`;
}

/**
 * The condition that identifies traffic from other nodes. Such traffic goes to this node's own
 * Caddy or is rejected. A node that boots with outdated records may consider another node the
 * master while that node considers it the master. A request that loops between the two would use up
 * all their connections within a second.
 */
const isFromNode = `{ so_id ${NODE_PORT_LISTENER_ID} ${NODE_TLS_LISTENER_ID} }`;
const wouldLoop = (node: string) =>
  `${isFromNode} { var(txn.to) -m beg node- } !{ var(txn.to) -m str ${nodeBackend(node)} }`;

/**
 * Sends the clients of an app that has just moved directly to its new node, so that their TLS is
 * not terminated here. Traffic that other nodes still send goes to this node's Caddy, which
 * forwards it.
 */
const sendAway = (action: string, node: string): string[] => [
  `${action} set-var(txn.to) str(${nodeBackend(node)}) if ${isFromNode} { var(txn.to) -m beg ${AWAY_BACKEND_PREFIX} }`,
  stripAwayPrefix(action),
];

/** Returns the `use_backend` lines: exact hosts, then the rules of apps, then wildcards. */
function backendRules(scheme: 'http' | 'https', rules: readonly string[], hasWildcards: boolean): string[] {
  const mapped = `use_backend %[var(txn.to)]-${scheme} if ${IS_MAPPED}`;
  return hasWildcards ? [`${mapped} !{ var(txn.wildcard) -m found }`, ...rules, mapped] : [mapped, ...rules];
}

/**
 * Returns the `bind` lines for clients. The ports for other nodes are IPv4-only, because access to
 * them depends on the firewall.
 */
const clientBinds = (port: number, ipv6: boolean): string[] =>
  [`*:${port}`, ...(ipv6 ? bindsForIPv6([`*:${port}`]) : [])].map((address) => `bind ${address}`);

/**
 * Matches the complete Host header. A suffix match would accept `shop.example:.check.covey`, which
 * Caddy serves as `shop.example`.
 */
const IS_HEALTH_CHECK = `{ req.fhdr(host,-1) -m reg ^[a-z0-9.-]+${CHECK_HOST_SUFFIX.replaceAll('.', '[.]')}$ }`;

/**
 * Renders the built-in HTTP frontend.
 * @param isBalancing whether any app runs on several nodes
 * @param hasWildcards whether the domain map has any wildcard
 */
export function httpInFrontend(
  settings: HaproxySettings,
  node: string,
  rules: readonly string[],
  isBalancing = false,
  hasWildcards = false,
): string {
  const { ports, paths, ipv6 } = settings;
  return formatHaproxySection('frontend http-in', [
    'mode http',
    UNLIMITED_MAXCONN,
    ...clientBinds(ports.http, ipv6),
    `bind *:${ports.peerHttp} accept-proxy id ${NODE_PORT_LISTENER_ID}`,
    'option socket-stats',
    'option httplog',
    ...proxyProtocol(settings),
    ...httpNodeAuthentication(settings, IS_HEALTH_CHECK),
    `http-request set-var(txn.to) ${HTTP_HOST},map_str(${paths.domainMap})`,
    ...(hasWildcards ? wildcardLookup('http-request', HTTP_HOST, paths.domainMap) : []),
    ...sendAway('http-request', node),
    ...(isBalancing ? [localBalanceRules(nodeBackend(node), isFromNode).http] : []),
    `http-request deny deny_status 503 if ${wouldLoop(node)}`,
    ...trackClientRules('http-request'),
    ...forwardedForRules(settings),
    ...backendRules('http', rules, hasWildcards),
  ]);
}

/**
 * Renders the built-in HTTPS frontend.
 * @param balanced the apps that run on several nodes
 * @param hasWildcards whether the domain map has any wildcard
 */
export function httpsInFrontend(
  settings: HaproxySettings,
  node: string,
  rules: readonly string[],
  balanced: readonly BalancedApp[] = [],
  hasWildcards = false,
  channels: PlainChannels = {},
): string {
  const { ports, paths, ipv6 } = settings;
  const perHost = hostBackendRules(balanced);
  const plain = plainChannelRules(settings, channels);
  return formatHaproxySection('frontend https-in', [
    'mode tcp',
    UNLIMITED_MAXCONN,
    ...clientBinds(ports.https, ipv6),
    `bind *:${ports.peerHttps} accept-proxy id ${NODE_PORT_LISTENER_ID}`,
    'option socket-stats',
    'option tcplog',
    ...proxyProtocol(settings),
    ...httpsNodeAuthentication(settings, plain.before),
    'tcp-request inspect-delay 5s',
    `tcp-request content set-var(txn.to) req.ssl_sni,lower,map_str(${paths.domainMap}) if { req.ssl_hello_type 1 }`,
    ...(hasWildcards ? wildcardLookup('tcp-request content', 'req.ssl_sni,lower', paths.domainMap) : []),
    ...sendAway('tcp-request content', node),
    ...(balanced.length > 0 ? [localBalanceRules(nodeBackend(node), isFromNode).https] : []),
    ...perHost.before,
    `tcp-request content reject if ${wouldLoop(node)}`,
    ...trackClientRules('tcp-request content'),
    'tcp-request content accept if { req.ssl_hello_type 1 }',
    ...tunnelBackendRules(settings),
    ...plain.rules,
    ...perHost.rules,
    ...backendRules('https', rules, hasWildcards),
  ]);
}

/**
 * Renders the frontends to which Caddy relays the requests for another node's paths of a shared
 * host. They find the app's node in the domain map. Only Caddy can connect to their sockets.
 */
export function relayFrontends({ paths }: HaproxySettings): string[] {
  const bind = (scheme: 'http' | 'https') =>
    `bind unix@${relaySocket(paths.run, scheme)} mode 600 accept-proxy`;
  return [
    formatHaproxySection('frontend relay-http', [
      'mode http',
      UNLIMITED_MAXCONN,
      bind('http'),
      `http-request set-var(txn.to) req.hdr(${RELAY_HEADER}),map_str(${paths.domainMap})`,
      `http-request del-header ${RELAY_HEADER}`,
      stripAwayPrefix('http-request'),
      ...backendRules('http', [], false),
    ]),
    formatHaproxySection('frontend relay-https', [
      'mode tcp',
      UNLIMITED_MAXCONN,
      bind('https'),
      'tcp-request inspect-delay 5s',
      `tcp-request content set-var(txn.to) req.ssl_sni,map_str(${paths.domainMap}) if { req.ssl_hello_type 1 }`,
      stripAwayPrefix('tcp-request content'),
      'tcp-request content accept if { req.ssl_hello_type 1 }',
      ...backendRules('https', [], false),
    ]),
  ];
}

/**
 * A Caddy reload closes idle connections, including one on which HAProxy has just sent a request.
 * Such a request is retried, unless it may have side effects.
 */
const RETRY_GET = ['http-request disable-l7-retry unless METH_GET', 'retry-on conn-failure empty-response'];

/**
 * Makes requests wait while Caddy restarts, for as long as they would be held during a cutover. A
 * missing socket fails immediately, which would use up all retries at once. The first failure
 * therefore marks Caddy as down, and until it is back, HAProxy tries a loopback port on which
 * nothing listens. Between those attempts, it waits for the duration of the connect timeout.
 */
const awaitCaddy = (socket: string, { hold }: HaproxySettings): string[] => [
  `timeout connect ${HOLD_RETRY_INTERVAL_MS}ms`,
  `retries ${holdRetryCount(hold)}`,
  'option redispatch 1',
  caddyServer(socket),
  'server nobody 127.0.0.1:1 backup',
];
const caddyServer = (socket: string): string =>
  `server caddy unix@${socket} send-proxy-v2 check inter 60s fastinter 100ms downinter 100ms fall 1 rise 1 observe layer4 error-limit 1 on-error mark-down`;

/**
 * Renders the sections that send traffic for this node's apps to its Caddy. HTTP waits for Caddy in
 * a separate frontend and backend, because HAProxy has a single retry count. With the high count
 * for waiting, it would resend a request just as often after an empty response, for example if the
 * request crashes the app.
 */
function localSections(backend: string, settings: HaproxySettings): string[] {
  const { caddyHttp, caddyHttps, run } = settings.paths;
  const waiting = `unix@${localCaddySocket(run, 'http')}`;
  return [
    formatHaproxySection(`backend ${backend}-http`, [
      'mode http',
      ABORT_ON_CLOSE_OPTION,
      ...OUTAGE_ERROR_LINES,
      ...RETRY_GET,
      'retries 3',
      'option redispatch 1',
      caddyServer(caddyHttp),
      `server waiting ${waiting} send-proxy-v2 backup`,
    ]),
    formatHaproxySection(`frontend ${frontendFor('wait-http')}`, [
      ...[
        'mode http',
        UNLIMITED_MAXCONN,
        `bind ${waiting} mode 600 accept-proxy`,
        'default_backend wait-http',
      ],
    ]),
    formatHaproxySection('backend wait-http', [
      'mode http',
      ABORT_ON_CLOSE_OPTION,
      ...OUTAGE_ERROR_LINES,
      ...awaitCaddy(caddyHttp, settings),
    ]),
    formatHaproxySection(`backend ${backend}-https`, ['mode tcp', ...awaitCaddy(caddyHttps, settings)]),
    // Caddy repeats interrupted requests through this frontend and through the one for HTTP.
    formatHaproxySection('frontend wait-https', [
      'mode tcp',
      UNLIMITED_MAXCONN,
      `bind unix@${localCaddySocket(run, 'https')} mode 600 accept-proxy`,
      `default_backend ${backend}-https`,
    ]),
  ];
}

/**
 * Renders the backends for a node's apps. They connect to Caddy on that node itself, and to that
 * node's HAProxy on all others. Both preserve the client's address.
 */
export function nodeSections(
  { name, address }: { name: string; address: string },
  node: string,
  settings: HaproxySettings,
): string[] {
  const backend = nodeBackend(name);
  formatHaproxyHost(address, name); // also validates this node's own address
  if (name === node) return localSections(backend, settings);
  const servers = (scheme: 'http' | 'https', mode: 'http' | 'tcp') => [
    ...nodeConnectionLines({ name, address }, { server: name, scheme, mode }, settings),
    ...rerouteLines(name, scheme, settings),
  ];
  return [
    formatHaproxySection(`backend ${backend}-http`, [
      'mode http',
      ABORT_ON_CLOSE_OPTION,
      ...servers('http', 'http'),
      ...OUTAGE_ERROR_LINES,
    ]),
    formatHaproxySection(`backend ${backend}-https`, ['mode tcp', ...servers('https', 'tcp')]),
    ...tcpProxySections({ name, address }, settings),
  ];
}

/** Renders the backends for a swarm's reverse proxy, which selects the service by host. */
export function swarmSections(): string[] {
  const checks = 'resolvers dns check inter 3s';
  return [
    formatHaproxySection(`backend ${swarmBackend}-http`, [
      'mode http',
      ABORT_ON_CLOSE_OPTION,
      `server swarm_service swarm_reverse:80 ${checks}`,
    ]),
    formatHaproxySection(`backend ${swarmBackend}-https`, [
      'mode tcp',
      `server swarm_service swarm_reverse:443 ${checks}`,
    ]),
  ];
}

/** HAProxy accepts at most 64 words and 2,048 characters on a line. */
const MAX_NETWORKS_PER_LINE = 30;

/** The number of chained proxies that are skipped to find the client's address. */
const MAX_PROXY_HOPS = 5;

/**
 * Defines an ACL for these source networks, on as many lines as needed. Lines with the same name
 * add up.
 */
export const sourceAcl = (name: string, networks: readonly string[]): string[] =>
  Array.from(
    { length: Math.ceil(networks.length / MAX_NETWORKS_PER_LINE) },
    (_, index) =>
      `acl ${name} src ${networks.slice(index * MAX_NETWORKS_PER_LINE, (index + 1) * MAX_NETWORKS_PER_LINE).join(' ')}`,
  );

/**
 * Makes a built-in frontend expect a PROXY header from the configured load balancers. From any
 * other source, that header is a bad request.
 */
const proxyProtocol = ({ proxyProtocol: networks }: HaproxySettings): string[] =>
  networks.length === 0
    ? []
    : [
        ...sourceAcl('tells-visitor', networks),
        'tcp-request connection expect-proxy layer4 if tells-visitor',
      ];

/**
 * Sets `src` to the client's address for HTTP that does not go to Caddy, for use by an app's
 * HAPROXY rules and its containers. The client is the last address in `X-Forwarded-For` that is not
 * trusted, because anyone can forge the entries before it. Caddy determines the client itself, and
 * must see the trusted proxy as the source to accept other headers such as `X-Forwarded-Proto`.
 * Some proxies write `unknown`, or an IPv6 address with a port, which HAProxy cannot parse. That
 * proxy is then treated as the client, and earlier entries are ignored.
 */
export const forwardedForRules = ({ trusted }: HaproxySettings): string[] =>
  trusted.length === 0
    ? []
    : [
        ...sourceAcl('is-trusted', trusted),
        ...Array.from({ length: MAX_PROXY_HOPS }, (_, hop) => {
          const laterEntriesValid = Array.from(
            { length: hop },
            (_, index) => `{ ${forwarded(index)} -m found }`,
          );
          const conditions = ['is-trusted', '!{ var(txn.to) -m beg node- app- }', ...laterEntriesValid];
          return `http-request set-src ${forwarded(hop)} if ${conditions.join(' ')}`;
        }),
      ];

/**
 * Returns the fetch for the `X-Forwarded-For` address that is `hop` entries before the last one.
 */
const forwarded = (hop: number): string => `req.hdr_ip(x-forwarded-for,-${hop + 1})`;
