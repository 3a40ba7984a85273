import type { SiteProtection__Output as SiteProtection } from '../../src/generated/covey/v1/SiteProtection.ts';
import { coversHost, rulesForPath, siteRulesOf, splitProtectedSite } from '../../src/render/protection.ts';
import { isUnderWildcard } from '../../src/render/wildcards.ts';
import { t } from '../i18n.ts';

/** Returns who a rule admits, or who can connect without one. */
export function describeAccess(rule: SiteProtection | undefined): string {
  if (rule === undefined) return t('Everyone');
  const from = rule.from.join(', ');
  if (rule.method === 'addresses') return t('Only {}', from);
  const login = rule.method === 'password' ? t('Password') : t('covey sign-in');
  return from ? t('{}, or {}', from, login) : login;
}

/** Returns the rule for `HOST[/PATH]`, and the rules that apply to only some of its paths or hosts. */
export function rulesOfSite(
  protections: readonly SiteProtection[],
  site: string,
): { rule: SiteProtection | undefined; narrower: SiteProtection[] } {
  const { host, path } = splitProtectedSite(site.toLowerCase());
  const [first] = rulesForPath(siteRulesOf(protections), host, path || '/');
  const found = protections.find((each) => each.site === first?.site);
  const narrower = protections.filter((each) => {
    const other = splitProtectedSite(each.site);
    const sharesHost = coversHost(other.host, host) || coversHost(host, other.host);
    return (
      each !== found &&
      sharesHost &&
      other.path.startsWith(path) &&
      (other.path !== path || isUnderWildcard(other.host, host))
    );
  });
  return { rule: found, narrower };
}

/** Returns the rules for a published port, or for a range such as `5000-5010`. */
export function rulesOfPorts(protections: readonly SiteProtection[], published: string): SiteProtection[] {
  const [first = 0, last = first] = published.split('-').map(Number);
  return protections.filter(({ port }) => port > 0 && first <= port && port <= last);
}

/** Splits the text of an address field into the entries of `from`. */
export const splitAddresses = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);
