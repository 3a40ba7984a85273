import { CLUSTER_NETWORK } from '../../access/people.ts';
import { CoveyError } from '../../lib/errors.ts';
import { HOST_UPSTREAM_SUFFIX } from '../../render/caddyfile/host-upstreams.ts';
import {
  caddyfileMissingModules,
  caddyfileProblems,
  caddyfileViolations,
} from '../../render/caddyfile/problems.ts';
import { joinCaddyfiles, withOwnContainers } from '../../render/caddyfile/transform.ts';
import {
  HaproxyFaultsError,
  haproxyViolations,
  mergeHaproxy,
  parseHaproxy,
} from '../../render/haproxy/definition.ts';
import type { HaproxyDefinition, ServiceHaproxy } from '../../render/haproxy/sections.ts';
import type { ProjectModel } from '../compose/model.ts';
import { upstreamHostsIn } from '../entrances/text-routes.ts';
import { isOnProxyNetwork } from '../proxy-networks.ts';
import { isReachedByPort } from './balanced.ts';
import { containerNameFault } from './compose.ts';
import {
  generatedRoutesOf,
  hostSitePortsOf,
  ROUTES_KEY,
  type RouteVariable,
  routeTextsOf,
  servicesByAlias,
} from './service-routes.ts';

const CONTAINER = '$CONTAINER';

interface RouteInput {
  config: ProjectModel;
  /** Service -> container, for the services that have one. */
  containers: Readonly<Record<string, string>>;
  /** The addresses of the cluster's nodes. */
  nodes: readonly string[] | undefined;
  isOld: boolean | undefined;
}

/** The configuration that a release contributes to the proxies. */
export interface ReleaseRoutes {
  /** The sites of all services, with `$CONTAINER` replaced. */
  caddyfile: string;
  haproxy: HaproxyDefinition;
  /** The same by service. */
  sites: Map<string, string>;
  ports: Map<string, ServiceHaproxy>;
  problems: string[];
  /** Faults that would reject a new commit, but are tolerated in a release that has run. */
  tolerated: string[];
}

/** Validates and merges the hand-written and the generated routes of all services. */
export function readProxyRoutes(input: RouteInput): ReleaseRoutes {
  const { config, containers, isOld } = input;
  const routes: ReleaseRoutes = {
    caddyfile: '',
    haproxy: {},
    sites: new Map(),
    ports: new Map(),
    problems: [],
    tolerated: [],
  };
  const parts = Object.keys(config.services).flatMap((name) => {
    addSites(routes, name, input);
    return addPorts(routes, name, input);
  });
  const all = Object.keys(containers).join(', ');
  routes.caddyfile =
    collectFaults(routes.problems, all, () => joinCaddyfiles([...routes.sites.values()])) ?? '';
  // Also check the containers that the CADDYFILE names directly, without $CONTAINER.
  for (const container of upstreamHostsIn(routes.caddyfile, Object.values(containers))) {
    const fault = containerNameFault(container, 'caddy');
    if (fault !== undefined)
      routes.problems.push(unresolvableNameError('CADDYFILE', container, fault).message);
  }
  routes.haproxy = collectFaults(routes.problems, all, () => mergeHaproxy(parts, { isOld })) ?? {};
  if (isOld) routes.tolerated.push(...haproxyViolations(routes.haproxy));
  return routes;
}

/** Returns the problems of a compose model's CADDYFILEs on nodes that run covey's own Caddy. */
export function missingCaddyModulesOf(model: ProjectModel): string[] {
  return Object.keys(model.services).flatMap((name) =>
    routeTextsOf(model, name, 'CADDYFILE')
      .flatMap(caddyfileMissingModules)
      .map((fault) => `service ${name}: ${fault}`),
  );
}

/** Returns the result of `work`. If it fails with `invalid`, adds its faults to `problems`. */
export function collectFaults<T>(problems: string[], service: string, work: () => T): T | undefined {
  try {
    return work();
  } catch (thrown) {
    if (!(thrown instanceof CoveyError) || thrown.code !== 'invalid') throw thrown;
    const faults = thrown instanceof HaproxyFaultsError ? thrown.faults : [thrown.message];
    problems.push(...faults.map((fault) => `service ${service}: ${fault}`));
    return undefined;
  }
}

function addSites(routes: ReleaseRoutes, name: string, input: RouteInput): void {
  const { problems, tolerated } = routes;
  const prefixed = (fault: string) => `service ${name}: ${fault}`;
  const texts = routeTextsOf(input.config, name, 'CADDYFILE').flatMap((caddyfile) => {
    const text = collectFaults(problems, name, () => bindContainer(caddyfile, name, input));
    const faults = caddyfileProblems(text ?? caddyfile);
    problems.push(...faults.map(prefixed));
    if (faults.length > 0) problems.push(...ownVariableHints(caddyfile, name, input).map(prefixed));
    (input.isOld ? tolerated : problems).push(...caddyfileViolations(caddyfile, input.nodes).map(prefixed));
    return text !== undefined && faults.length === 0 ? [withOwnContainers(text, reachableNames(input))] : [];
  });
  const joined = collectFaults(problems, name, () => joinCaddyfiles(texts));
  if (joined) routes.sites.set(name, joined);
}

/** Explains the faults of a CADDYFILE that seems to be meant for the service's own Caddy. */
function ownVariableHints(caddyfile: string, name: string, { config }: RouteInput): string[] {
  const service = config.services[name] ?? {};
  const isOwn = /caddy/i.test(service.image ?? '') && !caddyfile.includes(CONTAINER);
  if (!isOwn || ROUTES_KEY in config || isOnProxyNetwork(config, service)) return [];
  return [
    "if the variable CADDYFILE is meant for the service's own Caddy, rename it, or deploy with `covey up --domain HOST`, which passes it to the container unread",
  ];
}

/** Maps the names by which a CADDYFILE may refer to the app's containers to those containers. */
export function reachableNames({
  config,
  containers,
}: Pick<RouteInput, 'config' | 'containers'>): Record<string, string> {
  const services = Object.keys(containers).map((name) => [name, name] as const);
  const entries = [...servicesByAlias(config), ...services].flatMap(([name, service]) => {
    const container = containers[service];
    const isJoined = isOnProxyNetwork(config, config.services[service] ?? {});
    return container !== undefined && isJoined ? [[name, container]] : [];
  });
  return Object.fromEntries(entries);
}

function addPorts(
  routes: ReleaseRoutes,
  name: string,
  input: RouteInput,
): { ct: string; part: ServiceHaproxy }[] {
  const { config, containers, isOld } = input;
  return routeTextsOf(config, name, 'HAPROXY').flatMap((haproxy) => {
    const ct =
      (isReachedByPort(config, name) && containers[name]) ||
      collectFaults(routes.problems, name, () => reachableContainer(name, 'HAPROXY', input));
    const part = collectFaults(routes.problems, name, () => parseHaproxy(haproxy, { isOld }));
    if (part === undefined || ct === undefined) return [];
    routes.ports.set(name, { ...routes.ports.get(name), ...part });
    return [{ ct, part }];
  });
}

function bindContainer(caddyfile: string, name: string, input: RouteInput): string {
  if (!caddyfile.includes(CONTAINER)) return caddyfile;
  const { config, containers } = input;
  // Only the ports of generated sites have been checked against the node's own.
  const isGenerated = caddyfile === generatedRoutesOf(config)[name]?.CADDYFILE;
  if (
    isGenerated &&
    config.services[name]?.network_mode === 'host' &&
    hostSitePortsOf(config, name).length > 0
  )
    return caddyfile.replaceAll(CONTAINER, `${containers[name]}${HOST_UPSTREAM_SUFFIX}`);
  return caddyfile.replaceAll(CONTAINER, reachableContainer(name, 'CADDYFILE', input));
}

/** Returns the container's name, or throws `invalid` if the proxies cannot reach it. */
function reachableContainer(
  name: string,
  variable: RouteVariable,
  { config, containers }: RouteInput,
): string {
  const service = config.services[name] ?? {};
  const container = containers[name];
  if (container === undefined) {
    throw new CoveyError('invalid', `${variable} requires a container, but the service has 0 replicas.`);
  }
  if (service.network_mode) {
    const [, other] = /^service:(.+)$/.exec(service.network_mode) ?? [];
    const advice = other
      ? `put ${variable} on service ${other}, whose network it shares, and connect ${other} to ${CLUSTER_NETWORK}`
      : `remove \`network_mode\`, and connect the service to ${CLUSTER_NETWORK}`;
    throw new CoveyError(
      'invalid',
      `${variable} cannot reach a service with \`network_mode: ${service.network_mode}\`: ${advice}.`,
    );
  }
  if (!isOnProxyNetwork(config, service)) {
    throw new CoveyError(
      'invalid',
      `${variable} requires the service to be on the external network ${CLUSTER_NETWORK}.`,
    );
  }
  const fault = containerNameFault(container, variable === 'HAPROXY' ? 'haproxy' : 'caddy');
  if (fault !== undefined) throw unresolvableNameError(variable, container, fault);
  return container;
}

function unresolvableNameError(variable: string, container: string, fault: string): CoveyError {
  const advice = 'give the service a shorter or simpler `container_name`';
  return new CoveyError(
    'invalid',
    `${variable} cannot reach container ${container}, because its name ${fault}: ${advice}.`,
  );
}
