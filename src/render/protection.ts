import { isUnderWildcard } from './wildcards.ts';

/** The protected site that stands for all sites of an app, including those that it gets later. */
export const EVERY_SITE = '*';

/**
 * The Caddy variable in which each site of an app lists the app's protected sites
 * (`formatSiteMarkers`). `proxy/caddy/protection.ts` adds the access check in front of all directives of the site.
 */
export const PROTECTED_SITES_VARIABLE = 'covey_protected';

/** Splits `HOST[/PATH]`. The path is empty or starts with a slash. */
export function splitProtectedSite(site: string): { host: string; path: string } {
  const slash = site.indexOf('/');
  return slash === -1 ? { host: site, path: '' } : { host: site.slice(0, slash), path: site.slice(slash) };
}

/** Whether `pattern` is the host itself or its wildcard. */
export const coversHost = (pattern: string, host: string): boolean =>
  pattern === host || isUnderWildcard(host, pattern);

/**
 * Returns the most specific rule for a request, or undefined if the request is public. Returns
 * `ambiguous` if the app could read the path as a protected one although it is spelled differently.
 * @param host in lower case, without a port
 * @param rawPath as the client sent it, without the query
 */
export function findProtectionRule<Rule extends { site: string }>(
  rules: readonly Rule[],
  host: string,
  rawPath: string,
): Rule | 'ambiguous' | undefined {
  const candidates = rulesForHost(rules, host).map((rule) => ({ rule, ...splitProtectedSite(rule.site) }));
  const path = lenientPath(rawPath);
  const hasDotSegment = /\/\.\.?(?:\/|$)/.test(path);
  const mentions = (prefix: string) => prefix !== '' && path.includes(prefix.split('/')[1] ?? '');
  if (hasDotSegment && candidates.some((each) => mentions(each.path))) return 'ambiguous';
  const hostRank = (name: string) => (name === host ? 2 : name === EVERY_SITE ? 0 : 1);
  return candidates
    .filter((each) => path.startsWith(each.path))
    .toSorted((a, b) => b.path.length - a.path.length || hostRank(b.host) - hostRank(a.host))[0]?.rule;
}

/**
 * Returns the rules that a request has to satisfy, the most specific first. It is public if there are none.
 * @param host in lower case, without a port
 * @param path normalized and in lower case
 */
export function rulesForPath<
  Rule extends { site: string; adds?: boolean | undefined; public?: boolean | undefined },
>(rules: readonly Rule[], host: string, path: string): Rule[] {
  const hostRank = (name: string) => (name === host ? 2 : name === EVERY_SITE ? 0 : 1);
  const matching = rulesForHost(rules, host)
    .map((rule) => ({ rule, ...splitProtectedSite(rule.site) }))
    .filter((each) =>
      each.rule.public ? `${path}/`.startsWith(`${each.path}/`) : path.startsWith(each.path),
    )
    .toSorted((a, b) => b.path.length - a.path.length || hostRank(b.host) - hostRank(a.host))
    .map(({ rule }) => rule);
  const exception = matching.findIndex((rule) => !rule.adds);
  return matching.slice(0, exception === -1 ? undefined : exception + 1).filter((rule) => !rule.public);
}

/** Returns the API's rules for sites (`SiteProtection`) in the form that `rulesForPath` takes. */
export const siteRulesOf = <Rule extends { site: string; method: string; exception?: boolean | undefined }>(
  protections: readonly Rule[],
): (Rule & { adds: boolean; public: boolean })[] =>
  protections
    .filter(({ site }) => site !== '')
    .map((rule) => ({ ...rule, adds: !rule.exception, public: rule.method === 'public' }));

/** Returns the rules that protect the host or some of its paths. */
export function rulesForHost<Rule extends { site: string }>(rules: readonly Rule[], host: string): Rule[] {
  return rules.filter(({ site }) => {
    const pattern = splitProtectedSite(site).host;
    return pattern === EVERY_SITE || coversHost(pattern, host);
  });
}

/** How often `lenientPath` decodes a path. Each server behind Caddy may decode it once more. */
const MAX_DECODINGS = 4;

/** Reads a path as the most lenient server would: decoded, in lower case and without parameters. */
function lenientPath(rawPath: string): string {
  let path = rawPath;
  for (let round = 0; round < MAX_DECODINGS; round++)
    path = path.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return `/${path}`
    .toLowerCase()
    .replaceAll('\\', '/')
    .replace(/;[^/]*/g, '')
    .replace(/\/+/g, '/');
}

/** A protected site as Caddy needs it. */
export interface SiteMarker {
  readonly site: string;
  /** The clients that are admitted by their address. Absent if the rule has no addresses. */
  readonly networks?: readonly string[];
  /** True if all other clients are rejected, instead of being asked for credentials. */
  readonly isAddressOnly?: boolean;
}

/** Returns the value of `PROTECTED_SITES_VARIABLE`. An entry is `SITE`, `SITE|only|NETWORKS` or `SITE|also|NETWORKS`. */
export const formatSiteMarkers = (markers: readonly SiteMarker[]): string =>
  markers
    .map(({ site, networks, isAddressOnly }) =>
      networks ? [site, isAddressOnly ? 'only' : 'also', networks.join()].join('|') : site,
    )
    .join(' ');

/** The inverse of `formatSiteMarkers`. */
export const parseSiteMarkers = (text: string): SiteMarker[] =>
  text.split(' ').map((entry) => {
    const [site = '', kind, networks] = entry.split('|');
    if (networks === undefined) return { site };
    return { site, networks: networks.split(',').filter(Boolean), isAddressOnly: kind === 'only' };
  });
