import { z } from 'zod';
import { memoizeByObject } from '../../lib/memoize.ts';
import { isUnderWildcard } from '../../render/wildcards.ts';

/** The fields of a Caddy server that this module uses. */
interface Server {
  readonly routes: readonly object[];
  readonly tls_connection_policies?: unknown;
}

/** Returns a site's hosts, and whether the site handles every request for them. */
const hostsOf = memoizeByObject((route: { readonly match?: unknown; readonly terminal?: unknown }) => {
  const match: readonly { readonly host?: unknown }[] = Array.isArray(route.match) ? route.match : [];
  const hosts = match.map(({ host }) => host);
  return {
    hosts: hosts.every((all) => Array.isArray(all)) ? hosts.flat() : [],
    handlesAll: route.terminal === true && match.every((each) => Object.keys(each).join() === 'host'),
  };
});

/** A server's TLS connection policies, by SNI host. */
const policies = z.array(
  z.looseObject({
    client_authentication: z.unknown().optional(),
    match: z.looseObject({ sni: z.array(z.string()).default([]) }).default({ sni: [] }),
  }),
);

/** On status 421, browsers retry on a new connection (RFC 9110, 15.5.20). */
const misdirected = { handle: [{ handler: 'static_response', status_code: 421 }], terminal: true };

/** Caddy would respond with status 200 and an empty page. */
const notFound = { handle: [{ handler: 'static_response', status_code: 404 }], terminal: true };

/**
 * Responds with 421 instead of an empty page if this Caddy has no site for a host. Browsers reuse a
 * connection to one site for another if its certificate covers both (RFC 9113, 9.1.1), and HAProxy
 * has routed that connection to the first site's node. A path that no site serves gets 404.
 *
 * Also restricts a site that requires client certificates to connections made for its own hosts.
 * Caddy would restrict all sites as soon as one requires them, which breaks a proxy in front of
 * another app that uses one SNI name for several hosts.
 */
export function withMisdirectedRoutes(server: Server): { routes: object[]; strict_sni_host?: false } {
  const served = server.routes.map(hostsOf).filter(({ hosts }) => hosts.length > 0);
  // These routes come last. List only the hosts that have sites for some paths, because every load
  // would have to parse a list of all hosts.
  const partlyHandled = new Set(served.filter(({ handlesAll }) => !handlesAll).flatMap(({ hosts }) => hosts));
  const otherHosts = { ...misdirected, match: [{ not: [{ host: [...partlyHandled] }] }] };
  const unserved = partlyHandled.size === 0 ? [misdirected] : [otherHosts, notFound];
  const all = policies.parse(server.tls_connection_policies ?? []);
  const guarded = all.flatMap(({ client_authentication, match: { sni } }) =>
    client_authentication ? [sni] : [],
  );
  const named = all.flatMap(({ match: { sni } }) => sni);
  const routes = [...server.routes, ...(served.length > 0 ? unserved : [])];
  // If a policy applies to all hosts, they are unknown here, so leave the check to Caddy.
  if (guarded.length === 0 || guarded.some((hosts) => hosts.length === 0)) return { routes };
  return { routes: [...guarded.map((hosts) => guard(hosts, named)), ...routes], strict_sni_host: false };
}

/**
 * Rejects requests for these hosts on a connection to another host, which required no client
 * certificate.
 * @param named the hosts of all connection policies. Those under a wildcard are not part of it.
 */
function guard(hosts: readonly string[], named: readonly string[]) {
  const exempt = named.filter(
    (host) => !hosts.includes(host) && hosts.some((own) => isUnderWildcard(host, own)),
  );
  if (exempt.length === 0) return { ...misdirected, match: [{ host: hosts, not: [sniIn(hosts)] }] };
  const match = [
    { host: hosts, not: [sniIn(hosts), { host: exempt }] },
    { host: hosts, ...sniIn(exempt), not: [{ host: exempt }] },
  ];
  return { ...misdirected, match };
}

/** Matches the connections that were made for one of these hosts or wildcards. */
function sniIn(hosts: readonly string[]) {
  const names = hosts
    .map((host) => host.replace(/[.+?^${}()|[\]\\]/g, '\\$&').replace('*', '[^.]+'))
    .join('|');
  return { vars_regexp: { '{http.request.tls.server_name}': { pattern: `(?i)^(?:${names})$` } } };
}
