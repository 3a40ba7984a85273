import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import { coversHost, EVERY_SITE, splitProtectedSite } from '../render/protection.ts';

/** Makes some of an app's sites private. The record field `protection` is a list of these rules. */
export const protectionRuleSchema = z.looseObject({
  /** `EVERY_SITE`, or `HOST[/PATH]`. The host may be a wildcard, and the path is a prefix. */
  site: z.string(),
  /** A random value to which sessions are bound, so that replacing the rule invalidates them. */
  id: z.string(),
  /** The scrypt hash of the site's password. If absent, the site requires covey's sign-in. */
  password_hash: z.string().optional(),
});

export type ProtectionRule = z.output<typeof protectionRuleSchema>;

/** Describes a record's rules for the API, without their hashes. */
export function describeProtection(
  rules: readonly ProtectionRule[] | null | undefined,
): { site: string; method: string }[] {
  return (rules ?? []).map(({ site, password_hash: hash }) => ({
    site,
    method: hash === undefined ? 'sign-in' : 'password',
  }));
}

const SITE_PATTERN = /^((?:\*\.)?[\w-]+(?:\.[\w-]+)*)(?::\d+)?((?:\/[\w~-][\w.~-]*|\/\.[\w-]+)*)\/?\*?$/;

/**
 * Returns the `site` of a rule for user input, which may be a URL.
 * @throws CoveyError `invalid`
 */
export function parseProtectedSite(text: string): string {
  if (text === EVERY_SITE) return EVERY_SITE;
  const [, host, path] = SITE_PATTERN.exec(text.toLowerCase().replace(/^https?:\/\//, '')) ?? [];
  if (host !== undefined) return `${host}${path}`;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid site.`, {
    hint: 'Use HOST or HOST/PATH, as `covey domain list APP` shows them.',
  });
}

/** @throws CoveyError `not-found` if the app does not serve the site's host */
export function assertServesSite(app: string, domains: readonly string[], site: string): void {
  if (site === EVERY_SITE) return;
  const { host } = splitProtectedSite(site);
  const hosts = domains.map((domain) => domain.replace(/:\d+$/, ''));
  if (hosts.some((own) => coversHost(own, host))) return;
  throw new CoveyError('not-found', `${app} has no site on the host ${host}.`, {
    hint: `Run \`covey domain list ${app}\` to list its sites.`,
  });
}

/**
 * Returns the rules without the one for `site`.
 * @throws CoveyError `refused` if the site has no rule of its own and another rule protects it
 */
export function withoutProtectedSite(
  app: string,
  rules: readonly ProtectionRule[],
  site: string,
): ProtectionRule[] {
  const others = rules.filter((rule) => rule.site !== site);
  const { host, path } = splitProtectedSite(site);
  const wider = others.length === rules.length ? findProtectionRule(others, host, path || '/') : undefined;
  if (wider === undefined || wider === 'ambiguous') return others;
  const scope = wider.site === EVERY_SITE ? `all sites of ${app} are` : `${wider.site} is`;
  throw new CoveyError('refused', `Cannot make only ${site} public, because ${scope} protected.`, {
    hint: `Protect each private site with \`covey domain protect ${app} HOST\`, then remove the wider protection with \`covey domain unprotect ${app} ${shellQuote(wider.site)}\`.`,
  });
}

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

/** Returns the rules that protect the host or some of its paths. */
export function rulesForHost<Rule extends { site: string }>(rules: readonly Rule[], host: string): Rule[] {
  return rules.filter(({ site }) => site === EVERY_SITE || coversHost(splitProtectedSite(site).host, host));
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
