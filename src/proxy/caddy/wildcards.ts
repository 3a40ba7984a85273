import { asObject, type JsonObject, objectsIn, stringsIn } from '../../lib/json.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { EXACT_HOSTS_VARIABLE, WILDCARD_CERTIFICATE_VARIABLE } from '../../render/caddy.ts';
import { isWildcardHost, wildcardFor } from '../../render/wildcards.ts';
import type { KeyPair } from '../certificates/x509.ts';
import type { CaddyConfig } from './config-schema.ts';

type Server = NonNullable<NonNullable<CaddyConfig['apps']>['http']>['servers'][string];

/** Returns the hosts that a top-level route matches. */
export const hostsOfRoute = memoizeByObject((route: object): readonly string[] =>
  objectsIn(asObject(route).match).flatMap(({ host }) => stringsIn(host)),
);

const isWildcardSite = (route: object): boolean => hostsOfRoute(route).some(isWildcardHost);

/** Returns the hosts that a wildcard site lists in a variable (`render/caddy.ts`). */
function listedHosts(route: object, variable: string): string[] {
  return objectsIn(asObject(route).handle).flatMap((handler) => {
    const listed = handler[variable];
    return typeof listed === 'string'
      ? listed.split(' ')
      : objectsIn(handler.routes).flatMap((inner) => listedHosts(inner, variable));
  });
}

/** Returns the hosts of other apps that a wildcard site covers. */
export const listedExactHosts = (route: object): string[] => listedHosts(route, EXACT_HOSTS_VARIABLE);

/** Returns the wildcards whose sites accept a certificate from the peer. */
export function wildcardsAcceptingCertificates({ apps }: CaddyConfig): string[] {
  const sites = Object.values(apps?.http?.servers ?? {}).flatMap(({ routes }) =>
    routes.filter(isWildcardSite),
  );
  // A CADDYFILE can set the variable too, so it applies only to the site's own host.
  return sites.flatMap((site) =>
    listedHosts(site, WILDCARD_CERTIFICATE_VARIABLE).filter((host) => hostsOfRoute(site).includes(host)),
  );
}

/** Adds certificates as text. With paths, a missing file would prevent Caddy from starting. */
export function withLoadedCertificates(config: CaddyConfig, pairs: readonly KeyPair[]): CaddyConfig {
  if (pairs.length === 0) return config;
  const tls = asObject(config.apps?.tls);
  const before = asObject(tls.certificates);
  const certificates = { ...before, load_pem: [...objectsIn(before.load_pem), ...pairs] };
  return { ...config, apps: { ...config.apps, tls: { ...tls, certificates } } };
}

/** Matches these hosts. Caddy would order certificates for the hosts of a plain host matcher. */
const matchHosts = (host: readonly string[]) => [{ not: [{ not: [{ host }] }] }];

/** Caddy would log the request under the wildcard's app. */
const SKIP_LOG = { handler: 'vars', log_skip: true };

const redirectToHttps = {
  handler: 'static_response',
  status_code: 308,
  headers: { Location: ['https://{http.request.host}{http.request.uri}'] },
};

/**
 * Keeps the requests for other apps' exact hosts away from wildcard sites, which Caddy sorts last.
 * They get the response that they would get without the wildcard. For a host on another node, that
 * is 421: a browser has reused its connection, because the wildcard certificate covers the host.
 */
export function withExactHostsFirst(routes: readonly object[], scheme: 'http' | 'https'): readonly object[] {
  const first = routes.findIndex(isWildcardSite);
  if (first === -1) return routes;
  const exact = [...new Set(routes.filter(isWildcardSite).flatMap(listedExactHosts))];
  const stop = (hosts: readonly string[], handler: object) =>
    hosts.length === 0 ? [] : [{ match: matchHosts(hosts), handle: [SKIP_LOG, handler], terminal: true }];
  if (scheme === 'http') return routes.toSpliced(first, 0, ...stop(exact, redirectToHttps));
  const served = new Set(routes.flatMap(hostsOfRoute));
  const { local = [], remote = [] } = Object.groupBy(exact, (host) =>
    served.has(host) ? 'local' : 'remote',
  );
  return routes.toSpliced(
    first,
    0,
    ...stop(local, { handler: 'static_response', status_code: 404 }),
    ...stop(remote, { handler: 'static_response', status_code: 421 }),
  );
}

const sniOf = (policy: JsonObject): string[] => stringsIn(asObject(policy.match).sni);

/** Returns the hosts of a server's exact sites that one of its wildcard sites covers. */
function coveredHosts({ routes }: Server): string[] {
  const hosts = new Set(routes.flatMap(hostsOfRoute));
  return [...hosts].filter((host) => !isWildcardHost(host) && hosts.has(wildcardFor(host)));
}

/**
 * Gives each exact host under a wildcard the TLS settings that it would have without the wildcard.
 * Caddy would order no certificate for it, and would apply the wildcard's issuer and client
 * authentication to it.
 * @param isTlsServer whether a server accepts TLS connections
 */
export function withOwnTlsForExactHosts(
  config: CaddyConfig,
  isTlsServer: (server: Server) => boolean,
): CaddyConfig {
  const http = config.apps?.http;
  const found = Object.entries(http?.servers ?? {}).find(
    ([, server]) => isTlsServer(server) && server.routes.some(isWildcardSite),
  );
  if (http === undefined || found === undefined) return config;
  const [name, server] = found;
  const covered = coveredHosts(server);
  if (covered.length === 0) return config;
  const policies = objectsIn(server.tls_connection_policies);
  const withFiles = new Set(
    policies.flatMap((policy) => (policy.certificate_selection ? sniOf(policy) : [])),
  );
  // `withManagedCertificates` handles the hosts under a wildcard whose certificate is a file.
  const managed = covered.filter((host) => !withFiles.has(host) && !withFiles.has(wildcardFor(host)));
  const ofOtherApps = new Set(server.routes.filter(isWildcardSite).flatMap(listedExactHosts));
  const named = new Set(policies.flatMap(sniOf));
  const unnamed = covered.filter(
    (host) => ofOtherApps.has(host) && !named.has(host) && named.has(wildcardFor(host)),
  );
  const own =
    unnamed.length === 0
      ? server
      : { ...server, tls_connection_policies: [{ match: { sni: unnamed } }, ...policies] };
  const servers = { ...http.servers, [name]: own };
  const tls = withAutomation(asObject(config.apps?.tls), covered, managed);
  return { ...config, apps: { ...config.apps, http: { ...http, servers }, tls } };
}

/**
 * Gives each covered host an automation policy that precedes those of wildcards.
 * @param managed the hosts for which Caddy must order a certificate
 */
function withAutomation(tls: JsonObject, covered: readonly string[], managed: readonly string[]): JsonObject {
  const automation = asObject(tls.automation);
  const policies = objectsIn(automation.policies);
  const fallback = policies.find(({ subjects }) => subjects === undefined);
  const own = covered.map((host) => ({
    ...(policies.find(({ subjects }) => stringsIn(subjects).includes(host)) ?? fallback),
    subjects: [host],
  }));
  const others = policies.flatMap((policy) => {
    if (policy.subjects === undefined) return [policy];
    const subjects = stringsIn(policy.subjects).filter((host) => !covered.includes(host));
    return subjects.length === 0 ? [] : [{ ...policy, subjects }];
  });
  const certificates = asObject(tls.certificates);
  const automate = [...new Set([...stringsIn(certificates.automate), ...managed])];
  return {
    ...tls,
    automation: { ...automation, policies: [...own, ...others] },
    ...(automate.length > 0 && { certificates: { ...certificates, automate } }),
  };
}
