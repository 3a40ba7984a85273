// Lets Caddy admit and reject clients by their address, so that neither needs the peer.
import { SITE_CHECK_USER_AGENTS } from '../../app/definition/checks.ts';
import type { JsonObject } from '../../lib/json.ts';
import { EVERY_SITE, type SiteMarker, splitProtectedSite } from '../../render/protection.ts';
import { isWildcardHost } from '../../render/wildcards.ts';

/** The Caddy variable that is `admitted` or `rejected` if the client's address decides a request. */
const VERDICT_VARIABLE = 'covey_address';

export const isAdmittedByAddress: JsonObject = { vars: { [VERDICT_VARIABLE]: ['admitted'] } };
export const isRejectedByAddress: JsonObject = { vars: { [VERDICT_VARIABLE]: ['rejected'] } };

export const ADDRESS_REJECTION_TEXT = 'This site is private, and does not admit your address.';

export const REJECT_ADDRESS: JsonObject = {
  handler: 'static_response',
  status_code: 403,
  headers: { 'Cache-Control': ['no-store'], 'Content-Type': ['text/plain; charset=utf-8'] },
  body: `${ADDRESS_REJECTION_TEXT}\n`,
};

/** A covey token, or the start of one at each of its three alignments in Base64, followed by the rest. */
const TOKEN_PATTERN =
  'covey_[0-9a-f]{12}_[0-9a-f]{64}|^(?i:basic) .*(?:Y292ZXlf|NvdmV5X|jb3ZleV)[A-Za-z0-9+/]{102}';

/** Removes a covey token that a client has sent although its address admits it, as the peer does. */
const stripTokenRoute: JsonObject = {
  match: [{ ...isAdmittedByAddress, header_regexp: { Authorization: { pattern: TOKEN_PATTERN } } }],
  handle: [{ handler: 'headers', request: { delete: ['Authorization'] } }],
};

const matchPath = (pattern: string): JsonObject => ({
  vars_regexp: { '{http.request.uri.path}': { pattern } },
});

/** Matches the decoded paths that servers read in different ways. */
const isUnusualPath = matchPath('^(?:[^/]|$)|[%;\\\\]|//|/[.][.]?(?:/|$)');

/** Returns a pattern that ignores the case of ASCII letters only. `(?i)` would read "ſ" as "s". */
const ignoringCase = (text: string): string =>
  text.replace(/\W/g, '\\$&').replace(/[a-z]/g, (letter) => `[${letter}${letter.toUpperCase()}]`);

/** The networks from which Docker assigns the addresses of containers. */
const CONTAINER_NETWORKS = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'];

/** As in `findProtectionRule`, a longer path takes precedence, and then a more exact host. */
function bySpecificity(a: SiteMarker, b: SiteMarker): number {
  const [first, second] = [splitProtectedSite(a.site), splitProtectedSite(b.site)];
  const hostRank = (host: string) => (host === EVERY_SITE ? 0 : isWildcardHost(host) ? 1 : 2);
  return second.path.length - first.path.length || hostRank(second.host) - hostRank(first.host);
}

/**
 * Returns the routes that decide a protected request by its client's address. A client is admitted if
 * every rule that could apply lists it. The peer decides the requests that they leave undecided.
 * @param admit the handler that marks a request as admitted
 */
export function addressRoutes(markers: readonly SiteMarker[], admit: JsonObject): JsonObject[] {
  const admitted = [{ ...admit, [VERDICT_VARIABLE]: 'admitted' }];
  const hasPaths = markers.some(({ site }) => splitProtectedSite(site).path !== '');
  const routes = markers.toSorted(bySpecificity).flatMap(({ site, networks = [], isAddressOnly }) => {
    const { host, path } = splitProtectedSite(site);
    const onHost = host === EVERY_SITE ? {} : { host: [host] };
    const below = path === '' ? onHost : { ...onHost, ...matchPath(`^${ignoringCase(path)}`) };
    const isListed = networks.length === 0 ? [] : [{ client_ip: { ranges: networks } }];
    const mentioned = { ...onHost, ...matchPath(`${ignoringCase(path.split('/')[1] ?? '')}|%`) };
    const rejected = { handler: 'vars', [VERDICT_VARIABLE]: 'rejected' };
    return [
      ...isListed.map((listed) =>
        routeFor({ ...below, ...listed }, path === '' ? [] : [isUnusualPath], admitted),
      ),
      ...(isAddressOnly ? [routeFor(below, hasPaths ? [isUnusualPath] : [], [rejected])] : []),
      routeFor(below, isListed, [UNDECIDED]),
      ...(path === '' ? [] : [routeFor(mentioned, [...isListed, { not: [isUnusualPath] }], [UNDECIDED])]),
    ];
  });
  // The peer still admits health checks, and the calls of the app's own containers.
  const mayBeOwnCall = markers.length === 1 && markers[0]?.site === EVERY_SITE;
  const exceptions = [
    { header: { 'User-Agent': SITE_CHECK_USER_AGENTS } },
    ...(mayBeOwnCall ? [{ client_ip: { ranges: CONTAINER_NETWORKS } }] : []),
  ];
  return [
    // Only the first route of a group that matches runs.
    ...[...routes, { handle: admitted }].map((route) => ({ group: VERDICT_VARIABLE, ...route })),
    stripTokenRoute,
    routeFor(isRejectedByAddress, exceptions, [REJECT_ADDRESS]),
  ];
}

const UNDECIDED = { handler: 'vars', [VERDICT_VARIABLE]: 'undecided' };

/** Returns a route for the requests that match all of `required` and none of `excluded`. */
function routeFor(required: JsonObject, excluded: readonly JsonObject[], handle: JsonObject[]): JsonObject {
  const set = { ...required, ...(excluded.length > 0 && { not: excluded }) };
  return Object.keys(set).length === 0 ? { handle } : { match: [set], handle };
}
