import { unlessInvalid } from '../../../../lib/errors.ts';
import type { Problem } from '../../../../lib/problem.ts';
import { shellQuote } from '../../../../lib/shell-quote.ts';
import { createWarning } from '../../../../lib/warnings.ts';
import { rulesForPath } from '../../../../render/protection.ts';
import { domainAddress, formatDomain, parseDomain } from '../../domain.ts';
import type { DomainSetting } from '../../settings.ts';
import type { SiteLabel, SummaryPort } from '../../summary.ts';
import { networkOwnerOf, startedServices } from '../services.ts';
import { webPortsOf } from '../web-ports.ts';
import { proxyLabelsOf, readsProxyLabels } from './project-routes.ts';
import { type LabelTarget, type ProjectLabels, type SiteRule, siteRulesOf } from './site-rules.ts';
import { isDisabledForTraefik } from './traefik.ts';

/** The labels of a project, and the facts about its app that decide whether a site may drop one. */
export interface LabelContext extends ProjectLabels {
  app: string;
  /** The sites of the app's protection rules. */
  protectedSites: readonly string[];
}

/** A rule that a site does not apply. `site` is the `HOST[/PATH]` whose protection replaces it. */
interface DroppedRule extends Pick<SiteRule, 'label' | 'restricts'> {
  site: string;
}

const distinct = (texts: readonly string[]): string[] => [...new Set(texts)];

export const isProtectedSite = (protectedSites: readonly string[], address: string): boolean => {
  const [host = '', path = ''] = address.split(/(?=\/)(.*)/s);
  const rules = protectedSites.map((site) => ({ site }));
  return rulesForPath(rules, host, path || '/').length > 0;
};

function droppedRules(
  labels: ProjectLabels,
  site: LabelTarget,
  sites: readonly LabelTarget[],
): DroppedRule[] {
  return siteRulesOf(labels, site, sites).unapplied.map((rule) => ({
    ...rule,
    site: protectedAddress(site.host, rule.path),
  }));
}

/** A protection rule accepts fewer characters in its path than a label, so it may be wider. */
const protectedAddress = (host: string, path: string): string =>
  `${host}${/^(\/[\w~-][\w.~-]*)*/.exec(path)?.[0].toLowerCase() ?? ''}`;

const undecided = ({ protectedSites }: LabelContext, rules: readonly DroppedRule[]): DroppedRule[] =>
  rules.filter(({ site }) => !isProtectedSite(protectedSites, site));

/** Returns shell words. Hosts and labels may contain `*` or brackets. */
const shellQuoteAll = (words: readonly string[], flag = ''): string =>
  distinct(words)
    .map(shellQuote)
    .map((word) => (flag === '' ? word : `${flag} ${word}`))
    .join(' ');

const labelList = (rules: readonly Pick<SiteRule, 'label'>[]): string =>
  distinct(rules.map(({ label }) => label)).join(', ');

/**
 * Returns the choices for sites that drop labels.
 * @param instruct turns flags into the end of a sentence
 */
function choicesText(rules: readonly DroppedRule[], instruct: (flags: string) => string): string {
  const ignoring = (some: readonly DroppedRule[]) =>
    shellQuoteAll(
      some.map(({ label }) => label),
      '--ignore-label',
    );
  const sites = rules.flatMap(({ site, restricts }) => (restricts ? [site] : []));
  if (sites.length === 0) return `To continue without these labels, ${instruct(ignoring(rules))}.`;
  const others = rules.filter(({ site }) => !isProtectedSite(sites, site));
  const protecting = `${shellQuoteAll(sites, '--protect')} ${ignoring(others)}`.trim();
  return `To require covey's sign-in instead, ${instruct(protecting)}. To make it public without these labels, ${instruct(ignoring(rules))}.`;
}

const addingDomains = (app: string, domains: readonly DomainSetting[]) => (choiceFlags: string) =>
  `run \`covey domain add ${app} ${shellQuoteAll(domains.map(formatDomain))} ${choiceFlags}\``;

/** Returns the problem of the sites that would drop a label, and warnings for the protected ones. */
export function droppedLabelFindings(
  context: LabelContext,
  sites: readonly LabelTarget[],
): { problems: string[]; warnings: Problem[] } {
  const dropped = sites.flatMap((site) => droppedRules(context, site, sites));
  const open = undecided(context, dropped);
  const replaced = dropped.filter((rule) => !open.includes(rule));
  const bySite = (rules: readonly DroppedRule[]) => [...Map.groupBy(rules, ({ site }) => site)];
  const sentences = bySite(open).map(
    ([site, rules]) => `covey cannot apply these proxy labels to ${site}: ${labelList(rules)}.`,
  );
  const choices = () => choicesText(open, (flags) => `add \`${flags}\``);
  return {
    problems: open.length > 0 ? [[...sentences, choices()].join(' ')] : [],
    warnings: bySite(replaced).map(([site, rules]) =>
      createWarning('label-not-applied', {
        subject: `${site}: ${labelList(rules)}`,
        message: `${site} has covey's protection instead of these proxy labels: ${labelList(rules)}.`,
      }),
    ),
  };
}

/** Returns a warning if the labels of its upstream keep the default domain from being served. */
export function withheldDefaultDomain(context: LabelContext, site: LabelTarget): Problem | undefined {
  const isDisabled =
    isDisabledForTraefik(proxyLabelsOf(context.model.services[site.service] ?? {})) &&
    !readsProxyLabels(context.model, site.service);
  const dropped = undecided(context, droppedRules(context, site, [site]));
  if (dropped.length > 0) return withheldHostWarning(context, [site], dropped);
  if (!isDisabled) return undefined;
  return createWarning('label-not-applied', {
    subject: site.host,
    message: `The default domain ${site.host} is not served, because service ${site.service} has the label traefik.enable=false.`,
    fix: `To make it public, run \`covey domain add ${context.app} ${shellQuote(formatDomain(site))}\`.`,
  });
}

function withheldHostWarning(
  { app }: LabelContext,
  sites: readonly LabelTarget[],
  dropped: readonly DroppedRule[],
): Problem {
  const host = sites[0]?.host ?? '';
  return createWarning('label-not-applied', {
    subject: `${host}: ${labelList(dropped)}`,
    message: `${host} is not served, because covey cannot apply these proxy labels: ${labelList(dropped)}.`,
    fix: choicesText(dropped, addingDomains(app, sites)),
  });
}

/**
 * Returns `--domain` values for the hosts in the labels, and a warning for each host that is left
 * out because it would drop a label.
 * @param served the hosts that the app has
 */
export function suggestDomains(
  context: LabelContext,
  served: { hosts: readonly string[]; written: readonly string[] },
): { domains: string[]; warnings: Problem[] } {
  const { model, routes } = context;
  // A bundled proxy reads the labels itself, so it receives all requests for their hosts.
  const [proxy] =
    startedServices(model).find(
      ([name, service]) => webPortsOf(service)?.evidence === 'site-port' && readsProxyLabels(model, name),
    ) ?? [];
  const offered = routes
    .toSorted((a, b) => Number(a.isInexact ?? false) - Number(b.isInexact ?? false))
    .flatMap(({ kind, host, path, service, port }): LabelTarget[] => {
      const parsed = kind === 'site' && host && unlessInvalid(() => parseDomain(`${host}${path}`));
      if (!parsed || parsed.host.endsWith('.localhost') || served.written.includes(parsed.host)) return [];
      const target = proxy
        ? { path: '', service: proxy, port: undefined }
        : { path: parsed.path, service, port };
      return [{ host: parsed.host, ...target }];
    });
  const sites = [...Map.groupBy(offered, domainAddress).values()].flatMap((same) => same.slice(0, 1));
  const result: { domains: string[]; warnings: Problem[] } = { domains: [], warnings: [] };
  for (const [host, own] of Map.groupBy(sites, (site) => site.host)) {
    const dropped = undecided(
      context,
      own.flatMap((site) => droppedRules(context, site, own)),
    );
    if (dropped.length === 0) result.domains.push(...(proxy ? [host] : own.map(formatDomain)));
    else if (!served.hosts.includes(host)) result.warnings.push(withheldHostWarning(context, own, dropped));
  }
  return result;
}

/** Warns about TCP and UDP routers, and about open ports that lead past the restrictions of a label. */
export function labelledPortWarnings(labels: ProjectLabels, ports: readonly SummaryPort[]): Problem[] {
  const { model, routes } = labels;
  const isBundled = startedServices(model).some(([name]) => readsProxyLabels(model, name));
  const routers = routes
    .filter(({ kind, label }) => kind === 'tcp' && !isBundled && !labels.ignored.includes(label))
    .map(({ label, service, rules }) =>
      createWarning('label-not-applied', {
        subject: `service ${service}: ${label}`,
        message: `covey routes no TCP or UDP traffic by these labels of service ${service}: ${labelList([{ label }, ...rules])}.`,
        fix: 'To open the port for every client, list it under `ports` in the compose file.',
      }),
    );
  const bypasses = ports.flatMap(({ service, published, target, protocol, reach }) => {
    if (reach !== 'every-node' && reach !== 'master') return [];
    const [from = 0, to = from] = target.split('-').map(Number);
    const webPorts = webPortsOf(model.services[service] ?? {})?.ports ?? [from];
    const rules = routes
      .filter((route) => networkOwnerOf(model, route.service) === service)
      .filter(({ port }) => (port ? [port] : webPorts).some((each) => each >= from && each <= to))
      .flatMap((route) =>
        route.rules.filter((rule) => rule.restricts && (route.kind !== 'tcp' || rule.label !== route.label)),
      );
    if (rules.length === 0) return [];
    return createWarning('protection-bypassed', {
      subject: `${service}:${published}/${protocol}`,
      message: `Port ${published} of service ${service} is open to every client, regardless of these proxy labels: ${labelList(rules)}.`,
      fix: `To close it, add \`--unpublish ${Number.parseInt(published, 10)}\`.`,
    });
  });
  return [...new Map([...routers, ...bypasses].map((warning) => [warning.subject, warning])).values()];
}

/** Warns about the restricted services to which a hand-written CADDYFILE sends requests. */
export function writtenSiteWarnings({ routes }: ProjectLabels, upstreams: readonly string[]): Problem[] {
  return distinct(upstreams).flatMap((service) => {
    const rules = routes
      .filter((route) => route.service === service && route.kind !== 'tcp')
      .flatMap((route) => route.rules.filter(({ restricts }) => restricts));
    if (rules.length === 0) return [];
    return createWarning('label-not-applied', {
      subject: `service ${service}: CADDYFILE`,
      message: `A CADDYFILE leads to service ${service} without these proxy labels: ${labelList(rules)}.`,
      fix: 'Make sure that the CADDYFILE has the same restrictions.',
    });
  });
}

/** Lists the labels that affect the sites, whether or not a site is protected. */
export function siteLabelsOf(labels: ProjectLabels, sites: readonly LabelTarget[]): SiteLabel[] {
  return sites.flatMap((site) => {
    const { applied, unapplied } = siteRulesOf(labels, site, sites);
    return [...applied, ...unapplied].map((rule) => ({
      domain: formatDomain(site),
      site: protectedAddress(site.host, rule.path),
      label: rule.label,
      restricts: rule.restricts !== undefined,
      applied: applied.includes(rule),
      ...(rule.effect?.kind === 'strip' && { strips: rule.effect.prefix }),
    }));
  });
}
