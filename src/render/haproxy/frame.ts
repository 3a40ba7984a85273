import { type BalancedApp, CHECKS, hostRules, ownShare } from './balance.ts';
import { bindsForIPv6 } from './binds.ts';
import { AWAY, nodeBackend, swarmBackend } from './domains.ts';
import { RETRY, retriesFor } from './hold.ts';
import { GIVES_UP, hostOf, section } from './parts.ts';
import { asNode, refuseStrangers } from './proof.ts';
import type { HaproxySettings } from './settings.ts';

/**
 * What HAProxy holds of a connection while data waits there, in bytes, and of each GET until it is
 * answered, to ask once more; the head of a request or an answer over HTTP has to fit, all but
 * 1 KiB. Caddy takes 1 MiB, which HTTPS may thus have. With that, each visitor who reads slowly
 * would cost 600 KiB, with this 50.
 */
const BUFFER = 64 * 1024;

/** Lines of such a head. HAProxy's own bound is 101, Caddy has none. */
const HEAD_LINES = 4_096;

/**
 * Open files of one process: a visitor takes two. Without a bound they are as many as Docker
 * allows, often a million or more, and HAProxy has 66 bytes of memory for each of them, in each old
 * process again.
 */
const FILES = 100_000;

/** What comes before all frontends: HAProxy's own settings, and what holds for each section. */
export function base({ nameserver, linger, paths }: HaproxySettings): string {
  return `# Written by covey from the records in Consul; changes made here are lost.
global
    log stdout format raw local0 notice
    stats socket ${paths.socket} mode 600 level admin expose-fd listeners
    stats timeout 2m
    server-state-file ${paths.serverState}
    tune.bufsize ${BUFFER}
    tune.http.maxhdr ${HEAD_LINES}
    fd-hard-limit ${FILES}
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
 * What another node has passed on goes to this node's own Caddy or nowhere. A node that boots with
 * what it knew before may believe another one the master that believes it to be it, and a request
 * that goes round between the two takes all of their connections within a second. The listeners for
 * nodes are told from the others by this id.
 */
const FROM_NODE = 2;
const isFromNode = `{ so_id ${FROM_NODE} }`;
const goesRound = (node: string) =>
  `${isFromNode} { var(txn.to) -m beg node- } !{ var(txn.to) -m str ${nodeBackend(node)} }`;

/**
 * Visitors of an app that has just moved away go straight to where it is, so that nobody here ends
 * their TLS. What other nodes bring yet is for this one's own Caddy, which passes it on.
 */
const sendAway = (action: string, node: string): string[] => [
  `${action} set-var(txn.to) str(${nodeBackend(node)}) if ${isFromNode} { var(txn.to) -m beg ${AWAY} }`,
  `${action} set-var(txn.to) var(txn.to),bytes(${AWAY.length}) if { var(txn.to) -m beg ${AWAY} }`,
];

/**
 * Where visitors come. Other nodes do so by IPv4 alone: who may reach their ports is for the
 * firewall to say.
 */
const visitors = (port: number, ipv6: boolean): string[] =>
  [`*:${port}`, ...(ipv6 ? bindsForIPv6([`*:${port}`]) : [])].map((address) => `bind ${address}`);

/** The built-in frontends take what HAProxy as a whole can take, which is less. */
const ALL = 'maxconn 1000000';

/**
 * Matches the complete Host header. A suffix match would accept `shop.example:.check.covey`, which
 * Caddy serves as `shop.example`.
 */
const IS_HEALTH_CHECK = `{ req.fhdr(host,-1) -m reg ^[a-z0-9.-]+${CHECKS.replaceAll('.', '[.]')}$ }`;

/** @param isBalancing some app runs on several nodes */
export function httpIn(
  settings: HaproxySettings,
  node: string,
  rules: readonly string[],
  isBalancing = false,
): string {
  const { ports, paths, ipv6 } = settings;
  return section('frontend http-in', [
    'mode http',
    ALL,
    ...visitors(ports.http, ipv6),
    `bind *:${ports.peerHttp} accept-proxy id ${FROM_NODE}`,
    'option socket-stats',
    'option httplog',
    ...proxyProtocol(settings),
    // HAProxy's own checks can't say it. They learn whether a site of an app is up.
    ...refuseStrangers(settings, 'http-request reject', isFromNode, `!${IS_HEALTH_CHECK}`),
    `http-request set-var(txn.to) req.hdr(host),host_only,lower,map_str(${paths.domainMap})`,
    ...sendAway('http-request', node),
    ...(isBalancing ? [ownShare(nodeBackend(node), isFromNode).http] : []),
    `http-request deny deny_status 503 if ${goesRound(node)}`,
    ...forwardedFor(settings),
    'use_backend %[var(txn.to)]-http if { var(txn.to) -m found }',
    ...rules,
  ]);
}

/** @param balanced the apps that run on several nodes */
export function httpsIn(
  settings: HaproxySettings,
  node: string,
  rules: readonly string[],
  balanced: readonly BalancedApp[] = [],
): string {
  const { ports, paths, ipv6 } = settings;
  const apart = hostRules(balanced);
  return section('frontend https-in', [
    'mode tcp',
    ALL,
    ...visitors(ports.https, ipv6),
    `bind *:${ports.peerHttps} accept-proxy id ${FROM_NODE}`,
    'option socket-stats',
    'option tcplog',
    ...proxyProtocol(settings),
    ...refuseStrangers(settings, 'tcp-request session reject', isFromNode),
    'tcp-request inspect-delay 5s',
    `tcp-request content set-var(txn.to) req.ssl_sni,lower,map_str(${paths.domainMap}) if { req.ssl_hello_type 1 }`,
    ...sendAway('tcp-request content', node),
    ...(balanced.length > 0 ? [ownShare(nodeBackend(node), isFromNode).https] : []),
    ...apart.before,
    `tcp-request content reject if ${goesRound(node)}`,
    'tcp-request content accept if { req.ssl_hello_type 1 }',
    ...apart.rules,
    'use_backend %[var(txn.to)]-https if { var(txn.to) -m found }',
    ...rules,
  ]);
}

/**
 * When Caddy takes a new configuration it ends connections that are idle, also one by which HAProxy
 * has just sent a request. Such a request is asked once more, unless it may have changed something.
 */
const ASK_AGAIN = ['http-request disable-l7-retry unless METH_GET', 'retry-on conn-failure empty-response'];

/**
 * Who comes while Caddy starts again waits for it, as long as for an app at its cutover. A socket
 * that is not there fails at once, and all tries with it. So the first failure takes Caddy out, and
 * what is tried instead until it is back is a port of loopback where nobody listens: HAProxy waits
 * before it asks there again, as long as it would for a connection.
 */
const awaitCaddy = (socket: string, { hold }: HaproxySettings): string[] => [
  `timeout connect ${RETRY}ms`,
  `retries ${retriesFor(hold)}`,
  'option redispatch 1',
  caddyAt(socket),
  'server nobody 127.0.0.1:1 backup',
];
const caddyAt = (socket: string): string =>
  `server caddy unix@${socket} send-proxy-v2 check inter 60s fastinter 100ms downinter 100ms fall 1 rise 1 observe layer4 error-limit 1 on-error mark-down`;

/**
 * Traffic for this node's apps, to its Caddy. HTTP waits by a way of its own: HAProxy has one
 * number of tries, and would ask as often again for an answer that breaks off before it has begun,
 * as that of an app that dies of the request.
 */
function ownSections(backend: string, settings: HaproxySettings): string[] {
  const { caddyHttp, caddyHttps, run } = settings.paths;
  const waiting = `unix@${run}/wait-http.sock`;
  return [
    section(`backend ${backend}-http`, [
      'mode http',
      GIVES_UP,
      ...ASK_AGAIN,
      'retries 3',
      'option redispatch 1',
      caddyAt(caddyHttp),
      `server waiting ${waiting} send-proxy-v2 backup`,
    ]),
    section('frontend wait-http', [
      ...['mode http', ALL, `bind ${waiting} mode 600 accept-proxy`, 'default_backend wait-http'],
    ]),
    section('backend wait-http', ['mode http', GIVES_UP, ...awaitCaddy(caddyHttp, settings)]),
    section(`backend ${backend}-https`, ['mode tcp', ...awaitCaddy(caddyHttps, settings)]),
  ];
}

/**
 * Traffic for a node's apps: on that node to its Caddy, elsewhere to its HAProxy. The visitor's
 * address goes along.
 */
export function nodeSections(
  { name, address }: { name: string; address: string },
  node: string,
  settings: HaproxySettings,
): string[] {
  const backend = nodeBackend(name);
  const host = hostOf(address, name);
  if (name === node) return ownSections(backend, settings);
  const { peerHttp, peerHttps } = settings.ports;
  const server = (port: number) => `server ${name} ${host}:${port} ${asNode(settings)}`;
  return [
    section(`backend ${backend}-http`, ['mode http', GIVES_UP, server(peerHttp)]),
    section(`backend ${backend}-https`, ['mode tcp', server(peerHttps)]),
  ];
}

/** §6: the proxy of a swarm, which finds the service by host itself. */
export function swarmSections(): string[] {
  const checks = 'resolvers dns check inter 3s';
  return [
    section(`backend ${swarmBackend}-http`, [
      'mode http',
      GIVES_UP,
      `server swarm_service swarm_reverse:80 ${checks}`,
    ]),
    section(`backend ${swarmBackend}-https`, [
      'mode tcp',
      `server swarm_service swarm_reverse:443 ${checks}`,
    ]),
  ];
}

/** Words of one line: HAProxy takes 64, in 2,048 characters. */
const WORDS = 30;

/** Proxies behind each other that are looked through. */
const HOPS = 5;

/** A name for these senders, in as many lines as they need; lines of the same name add up. */
const senders = (name: string, networks: readonly string[]): string[] =>
  Array.from(
    { length: Math.ceil(networks.length / WORDS) },
    (_, index) => `acl ${name} src ${networks.slice(index * WORDS, (index + 1) * WORDS).join(' ')}`,
  );

/**
 * For the built-in frontends: whose connections begin with the visitor's address. From anybody else
 * that is a bad request.
 */
const proxyProtocol = ({ proxyProtocol: networks }: HaproxySettings): string[] =>
  networks.length === 0
    ? []
    : [...senders('tells-visitor', networks), 'tcp-request connection expect-proxy layer4 if tells-visitor'];

/**
 * For HTTP that does not go to Caddy: rules of an app's HAPROXY, and its containers, get the
 * visitor's address as `src`. It is the last one of `X-Forwarded-For` that is not itself trusted:
 * what stands before that anybody can write. Caddy finds it by itself, and has to see who brings
 * the request, or it would not believe him the rest, such as `X-Forwarded-Proto`. Some say
 * `unknown`, or an IPv6 address with a port, which HAProxy can't read: then it is the one who says
 * so, and what stands before that is not looked at.
 */
export const forwardedFor = ({ trusted }: HaproxySettings): string[] =>
  trusted.length === 0
    ? []
    : [
        ...senders('is-trusted', trusted),
        ...Array.from({ length: HOPS }, (_, hop) => {
          const behind = Array.from({ length: hop }, (_, index) => `{ ${forwarded(index)} -m found }`);
          const conditions = ['is-trusted', '!{ var(txn.to) -m beg node- app- }', ...behind];
          return `http-request set-src ${forwarded(hop)} if ${conditions.join(' ')}`;
        }),
      ];

/** The address that stands so far from the end. */
const forwarded = (hop: number): string => `req.hdr_ip(x-forwarded-for,-${hop + 1})`;
