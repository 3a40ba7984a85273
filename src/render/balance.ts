import { parseSiteAddress } from './caddyfile/address.ts';
import { type CaddySite, type Directive, directive, word } from './caddyfile/ast.ts';
import { healthCheckHost, hostTlsCheckPath, TLS_CHECK_PATH } from './haproxy/balance.ts';
import { probeHostOf } from './wildcards.ts';

/** The input for a node's Caddy configuration about an app that runs on several nodes. */
export interface CaddyBalance {
  /** The hosts of the sites that are balanced across these nodes. */
  readonly hosts: readonly string[];
  /** The balanced hosts that are served over TLS and can already receive requests. */
  readonly tlsHosts: readonly string[];
  /** The `container:port` addresses that serve the balanced hosts. */
  readonly upstreams: readonly string[];
  /** Whether the node is the app's master, which also serves the sites that are not balanced. */
  readonly isMaster: boolean;
  /**
   * Set while the node is removed from load balancing. With `leaving`, its health checks report
   * that. With `gone`, its responses also close their connections. Absent if the node takes part.
   */
  readonly out?: 'leaving' | 'gone' | undefined;
}

const isBalanced = ({ addresses }: CaddySite, { hosts }: CaddyBalance): boolean =>
  addresses.some((address) => hosts.includes(parseSiteAddress(address).host));

/** Returns whether this node serves a site of the app. */
export function isSiteServedHere(site: CaddySite, balance: CaddyBalance): boolean {
  return balance.isMaster || isBalanced(site, balance);
}

/**
 * Returns the extra directives of a site on a node that is `gone`. A late request is still served,
 * and its response makes the client use a new connection. The site itself stays: without its
 * certificate the checks would fail, and connections with in-flight requests would be treated as
 * lost.
 */
export function connectionCloseDirectives(site: CaddySite, balance: CaddyBalance | undefined): Directive[] {
  if (balance?.out !== 'gone' || !isBalanced(site, balance)) return [];
  return [
    // In a protocol upgrade, the `Connection` header is part of the handshake and must not change.
    directive(['@covey-out', 'not', 'header', 'Upgrade', '*']),
    directive(['header', '@covey-out', 'Connection', 'close']),
  ];
}

/**
 * The timeouts of a health check. `dial` limits the connection to one container, and `response` is
 * shared by the responses of all containers. HAProxy waits 750 ms for a check.
 */
const CHECK_TIMEOUTS_MS = { dial: 400, response: 300 };

/**
 * Handles a check that got no response. A container that accepted the connection, or exists but has
 * a full queue, is slow and is reported as up (204). Removing it would move its load to the others
 * and slow them down too. Any other error means that the container is missing (502) or, in a TLS
 * check, that the certificate is missing (404).
 */
const checkErrorHandler = directive(
  ['handle_errors'],
  [
    directive(['@slow', 'expression', timeoutExpression()]),
    directive([
      '@bare',
      'expression',
      `{err.status_code} == 502 && path('${TLS_CHECK_PATH}', '${TLS_CHECK_PATH}/*')`,
    ]),
    directive(['respond', '@slow', '204']),
    directive(['respond', '@bare', '404']),
    directive(['respond', '502']),
  ],
);

/**
 * Returns an expression that matches a response timeout or a connection timeout. It does not match
 * a failed DNS lookup, whose message starts with `dial tcp: lookup`.
 */
function timeoutExpression(): string {
  const isDialTimeout = `{err.message}.startsWith('dial tcp ') && {err.message}.endsWith('i/o timeout')`;
  return `{err.status_code} == 504 || (${isDialTimeout})`;
}

/**
 * Makes Caddy continue with the next directive after a proxy, because this handler writes no
 * response.
 */
const continueRoute = directive(['handle_response'], [directive(['vars', 'answered', 'yes'])]);

/**
 * Returns the site that HAProxy's health checks request.
 * - `/0`, `/1`, …: 204 if that container accepts requests, regardless of its status code and
 *   response time, and 502 if it does not.
 * - `/tls`: 204 if Caddy has certificates for all hosts, and 404 otherwise.
 * - `/tls/HOST`: the same for one host. It is also 404 if this Caddy does not have the host yet.
 *
 * A wildcard with on-demand certificates never passes, so TLS clients go to the master, which
 * receives the CA's challenges.
 *
 * While the node is removed from load balancing, every path returns 404. HAProxy then sends no new
 * requests, but lets in-flight requests finish.
 * @param sockets the `bind` directive of Caddy's HTTP socket, and the path of its TLS socket
 */
export function buildHealthCheckSite(
  app: string,
  { hosts, tlsHosts, upstreams, out }: CaddyBalance,
  sockets: { http: Directive; https: string },
): CaddySite {
  const dial = directive(['dial_timeout', `${CHECK_TIMEOUTS_MS.dial}ms`]);
  const responseTimeoutMs = Math.floor(CHECK_TIMEOUTS_MS.response / Math.max(1, upstreams.length));
  const probeContainer = (upstream: string) =>
    directive(
      ['reverse_proxy', upstream],
      [
        directive(['header_up', 'Host', probeHostOf(hosts[0] ?? '')]),
        directive(
          ['transport', 'http'],
          [dial, directive(['response_header_timeout', `${responseTimeoutMs}ms`])],
        ),
        directive(['handle_response'], [directive(['respond', '204'])]),
      ],
    );
  // Performs a TLS handshake as a client would, but the request matches no site and reaches no app.
  // The connection stays open until Caddy loads another configuration.
  const probeCertificate = (host: string) =>
    directive(
      ['reverse_proxy', `unix/${sockets.https}`],
      [
        directive(
          ['transport', 'http'],
          [
            dial,
            directive(['response_header_timeout', `${CHECK_TIMEOUTS_MS.response}ms`]),
            directive(['tls']),
            directive(['tls_insecure_skip_verify']),
            directive(['tls_server_name', probeHostOf(host)]),
            directive(['versions', '1.1']),
          ],
        ),
        continueRoute,
      ],
    );
  const containerChecks = upstreams.map((upstream, index) =>
    directive(['handle', `/${index}`], [probeContainer(upstream)]),
  );
  const certificateCheck = (path: string, checkedHosts: readonly string[]) =>
    directive(
      ['handle', path],
      [directive(['route'], [...checkedHosts.map(probeCertificate), directive(['respond', '204'])])],
    );
  const tlsChecks = [
    ...(tlsHosts.length === 0 ? [] : [certificateCheck(TLS_CHECK_PATH, tlsHosts)]),
    ...tlsHosts.map((host) => certificateCheck(hostTlsCheckPath(probeHostOf(host)), [host])),
    directive(['handle', `${TLS_CHECK_PATH}/*`], [directive(['respond', '404'])]),
  ];
  return {
    addresses: [word(`http://${healthCheckHost(app)}`)],
    directives: [
      sockets.http,
      ...(out === undefined
        ? [...containerChecks, ...tlsChecks, directive(['respond', '204']), checkErrorHandler]
        : [directive(['respond', '404'])]),
    ],
  };
}
