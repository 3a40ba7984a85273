import { unlessInvalid } from '../../../../lib/errors.ts';
import { shellQuote } from '../../../../lib/shell-quote.ts';
import type { Directive } from '../../../../render/caddyfile/ast.ts';
import { parseCaddyfile } from '../../../../render/caddyfile/parser.ts';
import type { ProjectModel } from '../../../compose/model.ts';
import type { AppRecord, NamedRecord } from '../../../record.ts';
import { domainAddress, parseDomain } from '../../domain.ts';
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

const restrictsClients = ({ name, args, block = [] }: Directive): boolean =>
  name.text === 'basic_auth' || args.some(({ text }) => text === 'client_ip') || block.some(restrictsClients);

/** Whether any site of the app requires a sign-in, a password or certain client addresses. */
export function hasRestrictedSite({ protection, caddyfile }: AppRecord): boolean {
  const blocks = unlessInvalid(() => parseCaddyfile(caddyfile))?.sites;
  if (blocks === undefined) return true; // An unreadable site may be private.
  return Boolean(protection?.length) || blocks.some(({ directives }) => directives.some(restrictsClients));
}

/** Describes the sites that an app serves publicly despite their labels. Returns undefined if there are none. */
export function exposedSitesProblem(
  { name, record }: NamedRecord,
  siteLabels: readonly SiteLabel[],
): { found: string; fix: string } | undefined {
  // A preview has other hosts, and is private unless a user has decided otherwise.
  if (siteLabels.length === 0 || record.trial) return undefined;
  const protectedSites = (record.protection ?? []).map(({ site }) => site);
  // Status reports an invalid Caddyfile as a quarantine.
  const blocks = unlessInvalid(() => parseCaddyfile(record.caddyfile))?.sites ?? [];
  const dropped = siteLabels.filter(({ domain, site, restricts, applied }) => {
    const url = `https://${domainAddress(parseDomain(domain))}`;
    const block = blocks.find(({ addresses }) =>
      addresses.some(({ text }) => text.replace(/,$/, '') === url),
    );
    if (block === undefined || isProtectedSite(protectedSites, site)) return false;
    return !applied || (restricts && !block.directives.some(restrictsClients));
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
