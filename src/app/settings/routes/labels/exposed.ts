import { shellQuote } from '../../../../lib/shell-quote.ts';
import type { ProjectModel } from '../../../compose/model.ts';
import { routesOf } from '../../../entrances/record-routes.ts';
import { restrictedSitesOf } from '../../../protection.ts';
import type { AppRecord, NamedRecord } from '../../../record.ts';
import { parseDomain } from '../../domain.ts';
import { type SiteLabel, summaryOf } from '../../summary.ts';
import { isProtectedSite, siteLabelsOf } from './findings.ts';
import { readProjectLabels } from './site-rules.ts';

/** Returns the labels of the sites in a release's model. The summary of version 0.3.0 does not list them. */
export function siteLabelsOfRelease(model: ProjectModel, ignored: readonly string[] = []): SiteLabel[] {
  const { siteLabels = [], sites = [] } = summaryOf(model) ?? {};
  if (siteLabels.length > 0) return siteLabels;
  const targets = sites.map(({ url, service, port }) => ({ ...parseDomain(url), service, port }));
  return siteLabelsOf(readProjectLabels(model, ignored), targets);
}

/** Whether any site of the app requires a sign-in, a password or certain client addresses. */
export function hasRestrictedSite(record: AppRecord): boolean {
  const { sites } = routesOf(record);
  // An unreadable site may be private.
  const isUnreadable = sites.length === 0 && record.caddyfile.trim() !== '';
  return (
    isUnreadable ||
    Boolean(record.protection?.length) ||
    sites.some(({ restricted }) => restricted.length > 0)
  );
}

/** Describes the sites that an app serves publicly despite their labels. Returns undefined if there are none. */
export function exposedSitesProblem(
  { name, record }: NamedRecord,
  siteLabels: readonly SiteLabel[],
): { found: string; fix: string } | undefined {
  // A preview has other hosts, and is private unless a user has decided otherwise.
  if (siteLabels.length === 0 || record.trial) return undefined;
  const protectedSites = restrictedSitesOf(record.protection);
  const dropped = siteLabels.filter(({ domain, site, restricts, applied }) => {
    const { host, path } = parseDomain(domain);
    const route = routesOf(record).sites.find((each) => each.host === host && each.path === path);
    if (route === undefined || isProtectedSite(protectedSites, site)) return false;
    return !applied || (restricts && route.restricted.length === 0);
  });
  const exposed = dropped.filter(({ restricts }) => restricts);
  const [first] = exposed;
  if (first === undefined) return undefined;
  const sites = [...new Set(exposed.map(({ site }) => site))];
  const labels = [...new Set(exposed.map(({ label }) => label))];
  const protecting = sites
    .map((site) => `\`covey domain protect ${name} ${shellQuote(site)}\``)
    .join(' and ');
  // Adding any of its domains again deploys the app's running commit. That also needs a decision about
  // the labels that restrict nothing.
  const ignoring = (some: readonly SiteLabel[]) => {
    const flags = some.map(({ label }) => `--ignore-label ${shellQuote(label)}`);
    const words = [shellQuote(first.domain), ...new Set(flags)];
    return `\`covey domain add ${name} ${words.join(' ')}\``;
  };
  const applying = exposed.every(({ applied }) => applied)
    ? ` To apply the labels, run ${ignoring(dropped.filter(({ applied }) => !applied))}.`
    : '';
  return {
    found: `${name} serves ${sites.join(', ')} to everyone, without these proxy labels: ${labels.join(', ')}`,
    fix: `To require a password, run ${protecting}.${applying} If it is meant to be public, run ${ignoring(dropped)}.`,
  };
}
