import { isReadableCaddyfile, tenantCaddyfileFaults } from '../../render/caddyfile/confinement.ts';
import { siteHostsIn } from '../../render/caddyfile/site-traits.ts';
import { withOwnContainers } from '../../render/caddyfile/transform.ts';
import { forbiddenTenantLines, nodePortsByEntry } from '../../render/haproxy/confinement.ts';
import type { ProjectModel } from '../compose/model.ts';
import { parseCheckUrls } from '../definition/checks.ts';
import { generatedRoutesOf, ROUTES_KEY, writtenRoutesOf } from '../definition/service-routes.ts';
import { isHostAllowed, isPortAllowed, portRangeHint } from './hosts.ts';
import { ignoreInvalid, type PolicyFault, type PolicyScope } from './rule.ts';

type SiteFault = Omit<PolicyFault, 'path'>;

function hostFaults(hosts: readonly string[], { limits }: PolicyScope): SiteFault[] {
  const hint =
    limits.domains.length === 0
      ? 'Ask a cluster admin for a domain.'
      : `Use one of your domains: ${limits.domains.join(', ')}.`;
  return [...new Set(hosts)]
    .filter((host) => !isHostAllowed(host, limits.domains))
    .map((host) => ({ what: `${host} is not an allowed domain`, instead: hint, needle: host }));
}

function portFaults(source: string, { limits: { ports } }: PolicyScope): SiteFault[] {
  return nodePortsByEntry(source).flatMap(({ entry, ranges }) => {
    if (ranges === undefined) {
      const what = `${entry} is the frontend that all sites share`;
      return [{ what, instead: 'Use `CADDYFILE` instead.', needle: entry }];
    }
    return ranges
      .filter(([from, to]) => !isPortAllowed(from, to, ports))
      .map(([from, to]) => ({
        what: `you are not allowed to use node port ${from === to ? from : `${from}-${to}`}`,
        instead: portRangeHint(ports),
        needle: `${from}`,
      }));
  });
}

function lineFaults(source: string): SiteFault[] {
  return forbiddenTenantLines(source).map((text) => ({
    what: `the line "${text}" is not allowed for tenants`,
    instead:
      'Use only timeouts, limits, `balance`, health checks and rules on the client address (`acl … src`).',
    needle: text,
  }));
}

/**
 * Caddy is on the networks of all apps and of the node. For a tenant, it may contact only the
 * tenant's own containers and may read no files. An external host could resolve to this node, and
 * other apps may use the same service names, so service names are replaced by container names
 * before the check. Faults that apply to every app are reported elsewhere.
 */
function reachFaults(text: string, { project, upstreamServices }: PolicyScope): SiteFault[] {
  const containers = Object.fromEntries(upstreamServices.map((name) => [name, `${project}-${name}-1`]));
  return tenantCaddyfileFaults(withOwnContainers(text, containers), Object.values(containers)).map(
    ({ message, hint, target }) => ({
      what: message,
      instead: hint,
      ...(target !== undefined && { needle: target }),
    }),
  );
}

const VARIABLES: Readonly<Record<string, (value: string, scope: PolicyScope) => SiteFault[]>> = {
  // A file that parses but cannot be checked is an error.
  CADDYFILE: (value, scope) =>
    isReadableCaddyfile(value)
      ? [...hostFaults(siteHostsIn(value), scope), ...reachFaults(value, scope)]
      : [],
  HAPROXY: (value, scope) => ignoreInvalid(() => [...portFaults(value, scope), ...lineFaults(value)]),
  // The Consul agent requests these URLs from the node, which has more network access than the app.
  CONSUL_CHECK_URLS: (value, scope) => {
    const urls = ignoreInvalid(() => parseCheckUrls(value, { isOld: true }));
    return hostFaults(
      urls.map((url) => new URL(url).hostname),
      scope,
    );
  },
};

/** Checks the domains and ports that the services request through their variables and settings. */
export function routeFaults(config: ProjectModel, scope: PolicyScope): PolicyFault[] {
  // Without settings, the compose file itself has this key, which is a violation of its own.
  const model = scope.isAdapted ? config : { ...config, [ROUTES_KEY]: undefined };
  return Object.entries(model.services).flatMap(([service, { environment }]) => {
    const written = {
      CADDYFILE: writtenRoutesOf(model, service, 'CADDYFILE'),
      HAPROXY: writtenRoutesOf(model, service, 'HAPROXY'),
      CONSUL_CHECK_URLS: environment?.CONSUL_CHECK_URLS,
    };
    const inVariables = Object.entries(written).flatMap(([name, text]) =>
      faultsIn(name, text, scope).map((fault) => ({
        ...fault,
        path: ['services', service, 'environment', name],
      })),
    );
    const { CADDYFILE: sites, HAPROXY: ports } = generatedRoutesOf(model)[service] ?? {};
    // A generated entry has the same port in `bind` and in `peer_port`.
    const portViolations = [
      ...new Map(faultsIn('HAPROXY', ports, scope).map((fault) => [fault.what, fault])).values(),
    ];
    return [
      ...inVariables,
      ...faultsIn('CADDYFILE', sites, scope).map((fault) => ({ ...fault, path: ['services', service] })),
      ...portViolations.map((fault) => ({
        ...fault,
        path: ['services', service, 'ports'],
        instead: `${fault.instead} To close the port, add \`--unpublish ${fault.needle}\`.`,
      })),
    ];
  });
}

const faultsIn = (variable: string, text: string | null | undefined, scope: PolicyScope): SiteFault[] =>
  text?.trim() ? (VARIABLES[variable]?.(text, scope) ?? []) : [];
