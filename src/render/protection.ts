import { hasDotSegment, isInsidePath, readingsOfPath } from './request-paths.ts';
import { isUnderWildcard } from './wildcards.ts';

/** The protected site that stands for all sites of an app, including those that it gets later. */
export const EVERY_SITE = '*';

/** Splits `HOST[/PATH]`. The path is empty or starts with a slash. */
export function splitProtectedSite(site: string): { host: string; path: string } {
  const slash = site.indexOf('/');
  return slash === -1 ? { host: site, path: '' } : { host: site.slice(0, slash), path: site.slice(slash) };
}

/** Whether `pattern` is the host itself or its wildcard. */
export const coversHost = (pattern: string, host: string): boolean =>
  pattern === host || isUnderWildcard(host, pattern);

/** The fields of a rule that decide where it applies. */
interface SiteRule {
  readonly site: string;
  readonly adds?: boolean | undefined;
  readonly public?: boolean | undefined;
}

/**
 * Returns the rules that a request has to satisfy, the most specific first. It is public if there are none.
 * @param host in lower case, without a port
 * @param path normalized. For a path as a client sends it, use `rulesForRequest`.
 */
export function rulesForPath<Rule extends SiteRule>(
  rules: readonly Rule[],
  host: string,
  path: string,
): Rule[] {
  const hostRank = (name: string) => (name === host ? 2 : name === EVERY_SITE ? 0 : 1);
  const lower = path.toLowerCase();
  const matching = rulesForHost(rules, host)
    .map((rule) => ({ rule, ...splitProtectedSite(rule.site.toLowerCase()) }))
    .filter((each) =>
      each.rule.public ? `${lower}/`.startsWith(`${each.path}/`) : lower.startsWith(each.path),
    )
    .toSorted((a, b) => b.path.length - a.path.length || hostRank(b.host) - hostRank(a.host))
    .map(({ rule }) => rule);
  const exception = matching.findIndex((rule) => !rule.adds);
  return matching.slice(0, exception === -1 ? undefined : exception + 1).filter((rule) => !rule.public);
}

/**
 * Returns the rules of every reading of a path. Returns `ambiguous` if dot segments could lead into or
 * out of a protected path.
 * @param host in lower case, without a port
 * @param rawPath as the client sent it, without the query
 */
export function rulesForRequest<Rule extends SiteRule>(
  rules: readonly Rule[],
  host: string,
  rawPath: string,
): Rule[] | 'ambiguous' {
  const pathOf = ({ site }: Rule) => splitProtectedSite(site).path;
  const candidates = rulesForHost(rules, host).filter(
    (rule) => !rule.public || isInsidePath(rawPath, pathOf(rule)),
  );
  const readings = readingsOfPath(rawPath);
  const isMentioned = (rule: Rule) => {
    const [, segment] = pathOf(rule).split('/');
    return !rule.public && segment !== undefined && readings.some((path) => path.includes(segment));
  };
  if (readings.some(hasDotSegment) && candidates.some(isMentioned)) return 'ambiguous';
  return [...new Set(readings.flatMap((path) => rulesForPath(candidates, host, path)))];
}

/** Whether a client needs neither credentials nor a listed address for a request. */
export function isPublicRequest(rules: readonly SiteRule[], host: string, rawPath: string): boolean {
  const required = rulesForRequest(rules, host, rawPath || '/');
  return required !== 'ambiguous' && required.length === 0;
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

/**
 * Returns the rule that an app's calls to its own sites satisfy. There is none if some clients bypass
 * the rule for all sites, because they could make the app fetch a private page.
 */
export const ruleForOwnCalls = <Rule extends SiteRule>(rules: readonly Rule[]): Rule | undefined =>
  rules.every((rule) => !rule.public && (rule.adds || rule.site === EVERY_SITE))
    ? rules.find(({ site }) => site === EVERY_SITE)
    : undefined;
