import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { siteHostsIn } from '../../../render/caddyfile/site-traits.ts';
import type { ProjectModel } from '../../compose/model.ts';
import { ROUTES_KEY, type ServiceRoutes, writtenRoutesOf } from '../../definition/service-routes.ts';
import { restrictedSitesIn } from '../../description/protect-row.ts';
import { joinProxyNetwork } from '../../proxy-networks.ts';
import type { SettingsContext } from '../context.ts';
import { domainAddress } from '../domain.ts';
import { declaredSettings } from '../extension.ts';
import type { DomainSetting } from '../settings.ts';
import type { SettingsStageResult } from '../stage.ts';
import { generateSiteRoutes } from './caddyfile.ts';
import { guessUpstream } from './candidates.ts';
import { ownProxyWarnings } from './client-addresses.ts';
import { ensureResolvableName, replaceContainerNames } from './container-names.ts';
import {
  droppedLabelFindings,
  labelledPortWarnings,
  siteLabelsOf,
  suggestDomains,
  withheldDefaultDomain,
  writtenSiteWarnings,
} from './labels/findings.ts';
import { type LabelTarget, type ProjectLabels, readProjectLabels } from './labels/site-rules.ts';
import { nodeNeedsOf } from './needs.ts';
import { prepareNetworkMode, privatizeNetworks, replaceBridgeMode } from './networks.ts';
import { generatePortRoutes, type ProxiedPort, routePorts } from './ports.ts';
import { enableProfiles, networkOwnerOf, startedServices } from './services.ts';
import { type ResolvedSite, resolveSites } from './sites.ts';
import { dropForbiddenTenantKeys } from './tenant-keys.ts';
import { tlsTwinOf } from './web-ports.ts';
import {
  ignoredVariableWarnings,
  ownRouteVariables,
  unmarkedRouteVariables,
  writtenUpstreamServices,
} from './written-routes.ts';

type Routes = Record<string, ServiceRoutes>;

/**
 * Applies an app's profiles, domains and ports, and removes the names that would keep two instances
 * from sharing a node. The steps change one copy of the model in place.
 */
export function withRoutes(source: ProjectModel, context: SettingsContext): SettingsStageResult {
  const { project, settings } = context;
  const model = structuredClone(source);
  const declared = declaredSettings(model['x-covey']);
  const isTenant = context.owner !== undefined;
  enableProfiles(model, settings.profiles.length > 0 ? settings.profiles : (declared.profiles ?? []));
  replaceBridgeMode(model, project);
  // Scripts and other apps may depend on the names that an adopted app has had.
  const aliases = settings.adopted ? new Map<string, string>() : replaceContainerNames(model, isTenant);
  if (!settings.adopted) privatizeNetworks(model, project);
  const hosts = [...settings.domains, ...declared.domains].map(({ host }) => host);
  const written = describeWrittenRoutes(model, { aliases, hosts }, context);
  // Labels and Caddyfiles depend on the published ports, which `routePorts` removes from the model.
  const labels = {
    ...readProjectLabels(structuredClone(model), [
      ...(settings.ignored_labels ?? []),
      ...(declared['ignore-labels'] ?? []),
    ]),
    app: context.app,
    protectedSites: [...(context.protectedSites ?? []), ...restrictedSitesIn(declared.protect)],
  };

  // A default domain that is already served is treated like a requested one, so a move never drops it.
  const served = servedDomains(
    model,
    settings.domains,
    declared.domains.length > 0 || written.hasSite,
    (site) => (context.isDefaultDomainNew ? withheldDefaultDomain(labels, site) : undefined),
  );
  // `--domain HOST` without an upstream must not replace the one that the compose file names for it.
  const yieldsToDeclared = (domain: DomainSetting) =>
    domain.service === undefined &&
    domain.port === undefined &&
    declared.domains.some((each) => domainAddress(each) === domainAddress(domain));
  const domains = [...served.domains.filter((domain) => !yieldsToDeclared(domain)), ...declared.domains];
  const suggested = suggestDomains(labels, {
    hosts: domains.map(({ host }) => host),
    written: written.hosts,
  });
  const resolution = resolveSites(model, domains);
  const reachable = makeSitesReachable(model, resolution.sites, context);
  const { sites } = reachable;
  const routes = withCaddyfiles(written.routes, model, labels, sites);
  const dropped = droppedLabelFindings(labels, sites);
  const ports = routePorts(model, {
    sites,
    hasDomain: domains.length > 0 || written.hasSite,
    unpublished: [...settings.unpublished, ...(declared.unpublish ?? [])],
    isTenant,
  });

  const named = ports.proxied.filter(({ service }) => !nameProblemOf(model, service, context));
  const upstreams = [
    ...written.upstreams,
    ...sites.map(({ via }) => via),
    ...named.map(({ service }) => service),
  ];
  for (const [name, service] of Object.entries(model.services))
    if (upstreams.includes(name) && !service.network_mode) joinProxyNetwork(model, service, context);
  const tenantWarnings = isTenant ? dropForbiddenTenantKeys(model) : [];

  return {
    model: { ...model, [ROUTES_KEY]: withHaproxies(routes, project, named) },
    summary: {
      services: startedServices(model).map(([name, { image, build }]) => ({
        name,
        image: image ?? '',
        built: Boolean(build),
      })),
      sites: sites.map((site) => ({
        url: `https://${domainAddress(site)}`,
        service: site.service,
        port: site.port,
      })),
      ports: ports.ports,
      suggestedDomains: suggested.domains,
      siteLabels: siteLabelsOf(labels, sites),
      needs: nodeNeedsOf(model),
      questions: resolution.questions,
      problems: [
        ...new Set([
          ...resolution.problems,
          ...reachable.problems,
          ...dropped.problems,
          ...ports.problems,
          ...ports.proxied.flatMap(({ service }) => nameProblemOf(model, service, context) ?? []),
        ]),
      ],
      warnings: [
        ...served.warnings,
        ...resolution.warnings,
        ...reachable.warnings,
        ...written.warnings,
        ...writtenSiteWarnings(labels, written.upstreams),
        ...suggested.warnings,
        ...dropped.warnings,
        ...labelledPortWarnings(labels, ports.ports),
        ...ownProxyWarnings(labels.model, sites),
        ...ports.warnings,
        ...tenantWarnings,
      ],
    },
  };
}

const nameProblemOf = (model: ProjectModel, name: string, context: SettingsContext): string | undefined =>
  ensureResolvableName(name, model.services[name] ?? {}, context);

/** Finds the hand-written routes, and the services that they need on the network of the proxies. */
function describeWrittenRoutes(
  model: ProjectModel,
  { aliases, hosts }: { aliases: ReadonlyMap<string, string>; hosts: readonly string[] },
  { settings }: SettingsContext,
): { routes: Routes; upstreams: string[]; hasSite: boolean; hosts: string[]; warnings: Problem[] } {
  const entries = Object.entries(model.services).flatMap(([name, service]): [string, ServiceRoutes][] => {
    const ignored = settings.adopted ? [] : ownRouteVariables(model, service, hosts);
    const alias = aliases.get(name);
    if (ignored.length === 0 && alias === undefined) return [];
    return [[name, { ...(ignored.length > 0 && { ignored }), ...(alias && { alias }) }]];
  });
  const routes = Object.fromEntries(entries);
  const caddyfiles = startedServices(model).flatMap(([name]) => {
    const caddyfile = writtenRoutesOf({ ...model, [ROUTES_KEY]: routes }, name, 'CADDYFILE');
    return caddyfile === undefined ? [] : [{ name, caddyfile, aliases }];
  });
  const upstreams = caddyfiles.flatMap((each) => writtenUpstreamServices(model, each));
  // A site that needs no container, such as a redirect, does not replace the app's domain.
  const isMarked = (name: string) =>
    settings.adopted || !unmarkedRouteVariables(model, model.services[name] ?? {}).includes('CADDYFILE');
  return {
    routes,
    upstreams,
    hasSite: caddyfiles.some(({ name }) => isMarked(name)),
    hosts: caddyfiles.flatMap(({ caddyfile }) => siteHostsIn(caddyfile)),
    warnings: startedServices(model).flatMap(([name, service]) =>
      ignoredVariableWarnings(name, service, routes[name]?.ignored ?? []),
    ),
  };
}

/** Returns the container ports to which the sites may send requests. */
function portsOfSites({ services }: ProjectModel, sites: readonly ResolvedSite[]): number[] {
  return [...new Set(sites.flatMap(({ via, port }) => [port, tlsTwinOf(services[via] ?? {}, port) ?? port]))];
}

/** Prepares the containers of the sites for Caddy, and omits the sites that it cannot reach. */
function makeSitesReachable(
  model: ProjectModel,
  sites: readonly ResolvedSite[],
  context: SettingsContext,
): { sites: ResolvedSite[]; problems: string[]; warnings: Problem[] } {
  const problems = new Map<string, string>();
  const warnings: Problem[] = [];
  for (const [name, own] of Map.groupBy(sites, ({ via }) => via)) {
    const { problem = nameProblemOf(model, name, context), warning } = prepareNetworkMode(
      model,
      { name, ports: portsOfSites(model, own) },
      context,
    );
    if (problem !== undefined) problems.set(name, problem);
    if (warning !== undefined) warnings.push(warning);
  }
  return { sites: sites.filter(({ via }) => !problems.has(via)), problems: [...problems.values()], warnings };
}

function withCaddyfiles(
  routes: Routes,
  model: ProjectModel,
  labels: ProjectLabels,
  sites: readonly ResolvedSite[],
): Routes {
  const changed = { ...routes };
  for (const [name, own] of Map.groupBy(sites, ({ via }) => via))
    changed[name] = {
      ...routes[name],
      ...generateSiteRoutes(labels, own, sites),
      ...(model.services[name]?.network_mode === 'host' && { hostPorts: portsOfSites(model, own) }),
    };
  return changed;
}

function withHaproxies(routes: Routes, project: string, ports: readonly ProxiedPort[]): Routes {
  const changed = { ...routes };
  for (const [name, own] of Map.groupBy(ports, ({ service }) => service))
    changed[name] = { ...routes[name], ...generatePortRoutes(project, own) };
  return changed;
}

/**
 * Returns the stored domains that the app serves. Nobody has requested an optional domain, which
 * comes from the cluster's base domain. It is therefore omitted if the compose file has sites of its
 * own, or if serving it would need an answer or lead to a service with a network mode.
 * @param withhold returns a warning if the optional domain must not lead to this upstream
 */
function servedDomains(
  model: ProjectModel,
  stored: readonly DomainSetting[],
  hasOwnSite: boolean,
  withhold: (site: LabelTarget) => Problem | undefined,
): { domains: DomainSetting[]; warnings: Problem[] } {
  const requested = stored.filter(({ optional }) => !optional);
  const host = stored.find(({ optional }) => optional)?.host;
  if (host === undefined || hasOwnSite) return { domains: requested, warnings: [] };
  const { candidates, isCertain } = guessUpstream(model, host);
  const [best] = candidates;
  if (best === undefined) return { domains: requested, warnings: [] };
  const owner = model.services[networkOwnerOf(model, best.service)];
  const hasNetworkMode = Boolean(owner?.network_mode);
  // An agent in the network of several nodes, such as a tunnel connector, is not a site.
  if (isCertain && hasNetworkMode && owner?.labels?.['covey.nodes'] !== undefined)
    return { domains: requested, warnings: [] };
  if (isCertain && !hasNetworkMode) {
    const withheld = withhold({ host, path: '', ...best });
    if (withheld === undefined) return { domains: [...stored], warnings: [] };
    return { domains: requested, warnings: requested.length > 0 ? [] : [withheld] };
  }
  const reason = isCertain
    ? `service ${best.service} sets \`network_mode\``
    : 'it could lead to several services or ports';
  const warning = createWarning('setting-unused', {
    subject: host,
    message: `The default domain ${host} is not served, because ${reason}.`,
    fix: `To serve it, choose its port, for example with \`--domain ${shellQuote(host)}=${best.service}:${best.port}\`.`,
  });
  return { domains: requested, warnings: requested.length > 0 ? [] : [warning] };
}
