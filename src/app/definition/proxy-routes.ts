import { CLUSTER_NETWORK } from '../../access/people.ts';
import { CoveyError } from '../../lib/errors.ts';
import { HOST_UPSTREAM_SUFFIX } from '../../render/caddyfile/host-upstreams.ts';
import {
  caddyfileMissingModules,
  caddyfileProblems,
  caddyfileViolations,
} from '../../render/caddyfile/problems.ts';
import { upstreamHostsIn } from '../../render/caddyfile/site-traits.ts';
import { joinCaddyfiles, withOwnContainers } from '../../render/caddyfile/transform.ts';
import { joinHaproxy, storedHaproxyViolations } from '../../render/haproxy/checks.ts';
import type { HaproxyDefinition } from '../../render/haproxy/sections.ts';
import type { ProjectModel } from '../compose/model.ts';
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
  problems: string[];
  /** Faults that would reject a new commit, but are tolerated in a release that has run. */
  tolerated: string[];
}

/** Validates and merges the hand-written and the generated routes of all services. */
export function joinProxyRoutes(input: RouteInput): ReleaseRoutes {
  const { config, containers, isOld } = input;
  const routes: ReleaseRoutes = {
    caddyfile: '',
    haproxy: {},
    problems: [],
    tolerated: [],
  };
  const names = Object.keys(config.services);
  const sites = names.flatMap((name) => sitesOf(routes, name, input));
  const all = Object.keys(containers).join(', ');
  routes.caddyfile = collectFaults(routes.problems, all, () => joinCaddyfiles(sites)) ?? '';
  // Also check the containers that the CADDYFILE names directly, without $CONTAINER.
  for (const container of upstreamHostsIn(routes.caddyfile, Object.values(containers))) {
    const fault = containerNameFault(container, 'caddy');
    if (fault !== undefined)
      routes.problems.push(unresolvableNameError('CADDYFILE', container, fault).message);
  }
  const { haproxy, faults } = joinHaproxy(
    names.flatMap((name) => haproxySourcesOf(routes, name, input)),
    { isOld },
  );
  routes.problems.push(...faults.map(({ service = all, fault }) => `service ${service}: ${fault}`));
  if (isOld) routes.tolerated.push(...storedHaproxyViolations(haproxy));
  return { ...routes, haproxy };
}

/** Returns the problems of a compose model's CADDYFILEs on nodes that run covey's own Caddy. */
export function missingCaddyModulesOf(model: ProjectModel): string[] {
  return Object.keys(model.services).flatMap((name) =>
    routeTextsOf(model, name, 'CADDYFILE')
      .flatMap(caddyfileMissingModules)
      .map((fault) => `service ${name}: ${fault}`),
  );
}

/** Returns the result of `work`. If it fails with `invalid`, adds its message to `problems`. */
export function collectFaults<T>(problems: string[], service: string, work: () => T): T | undefined {
  try {
    return work();
  } catch (thrown) {
    if (!(thrown instanceof CoveyError) || thrown.code !== 'invalid') throw thrown;
    problems.push(`service ${service}: ${thrown.message}`);
    return undefined;
  }
}

/** Returns the valid sites of a service as one text, if it has any, and adds its faults to `routes`. */
function sitesOf(routes: ReleaseRoutes, name: string, input: RouteInput): string[] {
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
  return joined ? [joined] : [];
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

function haproxySourcesOf({ problems }: ReleaseRoutes, service: string, input: RouteInput) {
  const { config, containers } = input;
  return routeTextsOf(config, service, 'HAPROXY').map((text) => {
    const ct =
      (isReachedByPort(config, service) && containers[service]) ||
      collectFaults(problems, service, () => reachableContainer(service, 'HAPROXY', input));
    return { service, ct, text };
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
