import { CoveyError } from '../../lib/errors.ts';
import { isHaproxyIdentifier } from './line.ts';
import { nodeCheckOptions, nodeServer } from './node-tls.ts';
import { OUTAGE_ERROR_LINES } from './outage.ts';
import { ABORT_ON_CLOSE_OPTION, formatHaproxySection } from './parts.ts';
import { SESSION_SHUTDOWN_LINES } from './session-shutdown.ts';
import type { HaproxySettings } from './settings.ts';

/** The input for balancing an app's sites across the nodes that run them. */
export interface HaproxyBalance {
  /** The names of the nodes, with the master first. */
  readonly nodes: readonly string[];
  /** The hosts of the sites, in lower case and without ports. */
  readonly hosts: readonly string[];
  /** The hosts that are served over TLS. */
  readonly tlsHosts: readonly string[];
  /**
   * The number of containers that must respond. Caddy's check site has a path for each: `/0`, `/1`,
   * …
   */
  readonly checks: number;
  /** If true, all clients go to the first of `nodes` that is up. */
  readonly isOrdered?: boolean;
}

export interface BalancedApp {
  readonly name: string;
  readonly master: string;
  readonly balance?: HaproxyBalance | undefined;
}

/** The prefix of the backends of balanced apps. Backends from HAPROXY have other prefixes. */
const BALANCED_PREFIX = 'app-';

export const isBalancedBackend = (name = ''): boolean => name.startsWith(BALANCED_PREFIX);

/**
 * The name of the unchecked server in each balanced backend. It receives all ACME challenges, and
 * other requests if no node is up.
 */
const FALLBACK_SERVER = ':last';

/** The suffix of the hosts that health checks request. It is not a real domain. */
export const CHECK_HOST_SUFFIX = '.check.covey';

/**
 * The path at which Caddy reports whether it has certificates for all hosts. Each host has a
 * subpath.
 */
export const TLS_CHECK_PATH = '/tls';

/** Returns the path of the certificate check for one host. */
export const hostTlsCheckPath = (host: string): string => `${TLS_CHECK_PATH}/${host}`;

/**
 * Up to this number of TLS hosts, each gets its own backend. The limit exists because each backend
 * makes every node check every container once more per 0.8 s.
 */
const MAX_HOST_BACKENDS = 4;

/**
 * Returns the name prefix of an app's balanced backends.
 * @throws CoveyError `invalid` if the name is too long
 */
export function balancedBackend(app: string): string {
  const name = `${BALANCED_PREFIX}${escapeName(app, /[^A-Za-z0-9_.-]/g, ':')}`;
  if (isHaproxyIdentifier(`${name}-https`)) return name;
  throw new CoveyError('invalid', `The app name ${app} is too long for an HAProxy backend name.`);
}

/**
 * Returns the backend name prefix for each host whose HTTPS traffic is balanced separately. With
 * separate backends, a certificate that is missing on a node affects only that host.
 */
function hostBackends({ name, balance }: BalancedApp): Map<string, string> {
  const hosts = balance?.tlsHosts ?? [];
  if (hosts.length < 2 || hosts.length > MAX_HOST_BACKENDS) return new Map();
  const perHost = hosts.map((host) => [host, `${balancedBackend(name)}:${host}`] as const);
  return new Map(perHost.every(([, backend]) => isHaproxyIdentifier(`${backend}-https`)) ? perHost : []);
}

/** HAProxy accepts at most 64 words on a line. */
const MAX_BACKENDS_PER_RULE = 40;

/**
 * Returns the lines of the built-in HTTPS frontend that select the per-host backends. Traffic for
 * other hosts, or for a node's backend, is routed by the domain map alone.
 */
export function hostBackendRules(apps: readonly BalancedApp[]): { before: string[]; rules: string[] } {
  const names = apps.flatMap((app) => [...hostBackends(app).values()]);
  const chunks = Array.from({ length: Math.ceil(names.length / MAX_BACKENDS_PER_RULE) }, (_, index) =>
    names.slice(index * MAX_BACKENDS_PER_RULE, (index + 1) * MAX_BACKENDS_PER_RULE),
  );
  const backendName = 'var(txn.to),concat(:,txn.sni)';
  return {
    before: names.length === 0 ? [] : ['tcp-request content set-var(txn.sni) req.ssl_sni,lower'],
    rules: chunks.map(
      (chunk) => `use_backend %[${backendName}]-https if { ${backendName} -m str ${chunk.join(' ')} }`,
    ),
  };
}

/** Returns the host at which a node's Caddy reports whether the app is up on that node. */
export function healthCheckHost(app: string): string {
  return `${escapeName(app, /[^a-z0-9.]/g, '-')}${CHECK_HOST_SUFFIX}`;
}

/**
 * Replaces each disallowed character with its code point between two markers. The marker is itself
 * escaped, so different names never collide.
 */
function escapeName(text: string, disallowed: RegExp, marker: string): string {
  return text.replace(disallowed, (char) => `${marker}${char.codePointAt(0)?.toString(16)}${marker}`);
}

/**
 * Returns a rule for each built-in frontend that sends balanced traffic from another node to this
 * node's own Caddy. Balancing it again could make it loop between nodes.
 * @param isFromNode an HAProxy condition
 */
export function localBalanceRules(self: string, isFromNode: string): { http: string; https: string } {
  const isBalanced = `${isFromNode} { var(txn.to) -m beg ${BALANCED_PREFIX} }`;
  const isCheck = `${isFromNode} { req.hdr(host),host_only,lower -m end ${CHECK_HOST_SUFFIX} }`;
  return {
    http: `http-request set-var(txn.to) str(${self}) if ${isBalanced} or ${isCheck}`,
    https: `tcp-request content set-var(txn.to) str(${self}) if ${isBalanced}`,
  };
}

/**
 * An unresponsive node is marked down within 2.6 s: 0.8 s until the next check, which may take 0.75
 * s, and a second check 0.25 s later. Its open connections are then closed immediately. That is
 * safe because a failed check means a lost node or container: Caddy responds differently for a slow
 * container or a missing certificate.
 */
const CHECK_TIMING = [
  'timeout check 750ms',
  'default-server inter 800ms fastinter 250ms downinter 800ms fall 2 rise 1 on-marked-down shutdown-sessions',
];

/**
 * Retries on another node if a node does not accept the connection. HAProxy uses the same retry
 * count for a GET that a node accepted but did not respond to. Such a GET is sent to at most one
 * more node, because it may have crashed the first one. Requests that may have side effects are not
 * resent.
 */
const redispatchLines = (retries: number, { isOrdered }: HaproxyBalance): string[] => [
  `balance ${isOrdered ? 'first' : 'roundrobin'}`,
  'timeout connect 1s',
  `retries ${retries}`,
  'option redispatch 1',
];

/** Renders the backends of an app that runs on several nodes, for the HAProxy on `node`. */
export function balanceSections(
  app: BalancedApp,
  members: readonly { readonly name: string; readonly address: string }[],
  node: string,
  settings: HaproxySettings,
): string[] {
  const { paths } = settings;
  const { balance, master } = app;
  if (balance === undefined) return [];
  const backend = balancedBackend(app.name);
  const balancedMembers = balance.isOrdered
    ? balance.nodes.flatMap((each) => members.filter(({ name }) => name === each))
    : members.filter(({ name }) => balance.nodes.includes(name));
  const perHostBackends = hostBackends(app);
  const target = (member: (typeof balancedMembers)[number], scheme: 'http' | 'https') =>
    member.name === node
      ? `unix@${scheme === 'http' ? paths.caddyHttp : paths.caddyHttps} send-proxy-v2`
      : nodeServer(member, scheme, settings);
  const fallbackServer = (scheme: 'http' | 'https') =>
    balancedMembers
      .filter(({ name }) => name === master)
      .map((member) => `server ${FALLBACK_SERVER} ${target(member, scheme)} backup`);
  const servers = (scheme: 'http' | 'https') => {
    const checked = balancedMembers.map((member) => {
      const addr = member.name === node ? 'addr 127.0.0.1 ' : '';
      return `server ${member.name} ${target(member, scheme)} check ${addr}${nodeCheckOptions(member.name, settings)}`;
    });
    return [...checked, ...fallbackServer(scheme)];
  };
  // HAProxy needs a separate connection for each request of a check.
  const checkRequest = (path: string) => [
    'http-check connect default',
    `http-check send meth HEAD uri ${path} ver HTTP/1.1 hdr Host ${healthCheckHost(app.name)} hdr User-Agent covey`,
    'http-check expect status 204',
  ];
  const containerChecks = Array.from({ length: balance.checks }, (_, index) =>
    checkRequest(`/${index}`),
  ).flat();
  const checks = ['option httpchk', 'http-check disable-on-404'];
  // A node without a certificate gets no traffic. The certificate check comes last, because HAProxy
  // ignores a 404 that is followed by another response.
  const httpsBackend = (name: string, certificateChecks: readonly string[]) =>
    formatHaproxySection(`backend ${name}-https`, [
      'mode tcp',
      ...SESSION_SHUTDOWN_LINES,
      ...redispatchLines(3, balance),
      `use-server ${FALLBACK_SERVER} if { req.ssl_alpn acme-tls/1 }`,
      ...checks,
      ...containerChecks,
      ...certificateChecks,
      ...CHECK_TIMING,
      ...servers('https'),
    ]);
  return [
    formatHaproxySection(`backend ${backend}-http`, [
      'mode http',
      ABORT_ON_CLOSE_OPTION,
      ...OUTAGE_ERROR_LINES,
      ...redispatchLines(1, balance),
      // The nodes of a shared host all lead to the same container, which would fail again.
      `retry-on conn-failure empty-response${balance.isOrdered ? '' : ' 502 503'}`,
      'http-request disable-l7-retry unless METH_GET',
      `use-server ${FALLBACK_SERVER} if { path_beg /.well-known/acme-challenge/ }`,
      ...checks,
      ...containerChecks,
      ...CHECK_TIMING,
      ...servers('http'),
    ]),
    ...(perHostBackends.size === 0
      ? [httpsBackend(backend, balance.tlsHosts.length > 0 ? checkRequest(TLS_CHECK_PATH) : [])]
      : // The shared backend remains for hosts that no node has a certificate for.
        [formatHaproxySection(`backend ${backend}-https`, ['mode tcp', ...fallbackServer('https')])]),
    ...[...perHostBackends].map(([host, hostBackend]) =>
      httpsBackend(hostBackend, checkRequest(hostTlsCheckPath(host))),
    ),
  ];
}

/**
 * Returns the initial state of the balanced servers for the next HAProxy process. An existing
 * server retains its state, because a reload would otherwise mark all servers as up. A new server
 * is down until its first check, because its Caddy may not have the app yet. The fallback server
 * handles requests meanwhile.
 * @param state the server state as the runtime API prints it
 * @param targets the `address:port` of each server in the next configuration, by `backend/server`
 */
export function balancedServerState(state: string, targets: ReadonlyMap<string, string>): string[] {
  const previous = new Map(
    state.split('\n').flatMap((line): [string, string][] => {
      const fields = line.split(' ');
      return fields.length < 19 || !isBalancedBackend(fields[1]) ? [] : [[`${fields[1]}/${fields[3]}`, line]];
    }),
  );
  return [...targets].flatMap(([key, target]) => {
    const [backend = '', server = ''] = key.split('/');
    if (!isBalancedBackend(backend) || server === FALLBACK_SERVER) return [];
    const { address, port } = splitTarget(target);
    const fields = previous.get(key)?.split(' ') ?? [];
    // The port changes with encryption. Later fields would override the TLS and check options.
    if (fields[4] === address) return [[...fields.slice(0, 18), port, '-'].join(' ')];
    return [`0 ${backend} 0 ${server} ${address} 0 0 1 1 0 1 0 0 6 0 0 0 - ${port} -`];
  });
}

/** Splits a target as the state file writes it. A socket has neither an address nor a port. */
function splitTarget(target: string): { address: string; port: string } {
  if (target.startsWith('unix@')) return { address: '-', port: '0' };
  const [, address = '', port = ''] = /^\[?([^\]]*)\]?:(\d+)$/.exec(target) ?? [];
  return { address, port };
}
