import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { isHaproxyIdentifier } from '../../render/haproxy/line.ts';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import type { PortRoute, SiteRoute } from '../entrances/routes.ts';
import { routeTextsOf } from './service-routes.ts';

/** The label that runs a service on several nodes: `all`, or comma-separated node names. */
const NODES_LABEL = 'covey.nodes';
const REPLICATE_LABEL = 'covey.replicate';
/** The label of a multi-node service whose members need a majority, such as a database cluster. */
const QUORUM_LABEL = 'covey.quorum';
/** With only two members, losing either one leaves no majority. */
const MIN_QUORUM_NODES = 3;

const services = z.array(z.string());
/** The hosts of these services' sites, in lower case. */
const hosts = z.array(z.string());

/** Fields for services that store separate data on each node. They are absent otherwise. */
const perNodeDataFields = {
  /** The full names of their volumes. Each node has its own volume of that name. */
  volumes: z.array(z.string()).optional(),
  /** The services without a site, whose HAPROXY routes to all of the nodes. */
  ports: services.optional(),
  /** The services that stay available as long as a majority of their members does. */
  quorum: services.optional(),
};

/** The multi-node services that a release requests. All of them run on the same nodes. */
export const balanceSpecSchema = z.object({
  nodes: z.union([z.literal('all'), z.array(z.string())]),
  services,
  hosts,
  ...perNodeDataFields,
});

/** The same as stored in the record. `nodes` lists the deployed nodes, with the master first. */
export const balancedSchema = z.looseObject({
  nodes: z.array(z.string()),
  services,
  hosts,
  ...perNodeDataFields,
});

export type BalanceSpec = z.output<typeof balanceSpecSchema>;
export type Balanced = z.output<typeof balancedSchema>;

/** The fields of a record that determine where the app runs. */
interface Placement {
  master: string;
  balanced?: Balanced | null | undefined;
}

export function additionalNodes({ master, balanced }: Placement): string[] {
  return (balanced?.nodes ?? []).filter((node) => node !== master);
}

/** Returns the master and the additional nodes. */
export const appNodesOf = (record: Placement): string[] => [record.master, ...additionalNodes(record)];

export function balancedServicesOn(node: string, record: Placement): readonly string[] {
  return record.balanced && additionalNodes(record).includes(node) ? record.balanced.services : [];
}

/**
 * Returns the per-node volumes on a node. The node retains them regardless of which node is the
 * master, because no other node has their data.
 */
export const perNodeVolumesOn = (
  node: string,
  { balanced }: Pick<Placement, 'balanced'>,
): readonly string[] => (balanced?.nodes.includes(node) && balanced.volumes) || [];

/** Whether every site of the app can be served by any of several nodes. */
export function isFullyBalanced({ balanced, domains }: Placement & { domains: readonly string[] }): boolean {
  if (!balanced || balanced.nodes.length < 2) return false;
  return domains.every((domain) => balanced.hosts.includes(domain.toLowerCase().replace(/:\d+$/, '')));
}

/** Returns how many members of a quorum service must be healthy. */
export const majorityOf = (members: number): number => Math.floor(members / 2) + 1;

/**
 * Resolves the requested nodes into the value that the record stores. Failed nodes are included,
 * but witnesses and nodes that have left are not.
 * @throws CoveyError `invalid`
 */
export function resolveBalancedNodes(
  spec: BalanceSpec | null | undefined,
  master: string,
  members: readonly { name: string; state: string; witness?: boolean }[],
): Balanced | null {
  if (!spec) return null;
  const clusterNodes = members.filter(({ state }) => state !== 'left').map(({ name }) => name);
  const isWitness = (node: string) => members.some(({ name, witness }) => name === node && witness);
  const requested =
    spec.nodes === 'all' ? clusterNodes.filter((node) => !isWitness(node)).toSorted() : spec.nodes;
  const witness = requested.find(isWitness);
  if (witness !== undefined)
    throw new CoveyError('invalid', `The label \`covey.nodes\` lists ${witness}, which is a witness.`, {
      hint: 'A witness runs no services. Remove it from the label, commit, and deploy again.',
    });
  const unknown = requested.filter((node) => !clusterNodes.includes(node));
  if (unknown.length > 0) {
    throw new CoveyError(
      'invalid',
      `The label \`covey.nodes\` lists nodes that are not in the cluster: ${unknown.join(', ')}.`,
      {
        hint: `Correct the compose file, commit, and deploy again. The cluster's nodes are ${clusterNodes.join(', ')}.`,
      },
    );
  }
  const nodes = [...new Set([master, ...requested])];
  if (spec.quorum && nodes.length < MIN_QUORUM_NODES) {
    throw new CoveyError(
      'invalid',
      `The label \`covey.quorum\` of ${spec.quorum.join(', ')} requires at least ${MIN_QUORUM_NODES} nodes, but the app would run only on ${nodes.join(' and ')}. With fewer members, losing one leaves no majority.`,
      { hint: 'List at least three nodes in `covey.nodes`, commit, and deploy again.' },
    );
  }
  return { ...spec, nodes };
}

/** A volume that the compose file declares. */
interface Volume {
  short: string;
  full: string;
  replicated: boolean;
}

interface BalanceContext {
  /** The routes of the sites that each service defines. */
  sites: ReadonlyMap<string, readonly SiteRoute[]>;
  ports: readonly PortRoute[];
  /** The app's own volumes, without the external ones. */
  volumes: readonly Volume[];
}

/** Returns the services that request several nodes, or one line for each problem. */
export function parseBalanceSpec(
  config: ProjectModel,
  context: BalanceContext,
): { balanced: BalanceSpec | null; problems: string[] } {
  const labelled = Object.entries(config.services).flatMap(([name, { labels }]) => {
    const label = labels?.[NODES_LABEL];
    return label === undefined || label === null ? [] : [{ name, nodes: parseNodesLabel(String(label)) }];
  });
  const [first] = labelled;
  const names = labelled.map(({ name }) => name);
  const { deciding, problems } = findQuorumServices(config, names);
  if (first === undefined) return { balanced: null, problems };
  problems.push(
    ...labelled.flatMap(({ name, nodes }) =>
      (typeof nodes === 'string' ? [nodes] : serviceFaults(name, names, config, context)).map(
        (fault) => `service ${name}: \`${NODES_LABEL}\` ${fault}`,
      ),
    ),
  );
  const differing = labelled.filter(({ nodes }) => `${nodes}` !== `${first.nodes}`).map(({ name }) => name);
  if (differing.length > 0)
    problems.push(
      `\`${NODES_LABEL}\` of ${differing.join(', ')} differs from that of ${first.name}: use the same value in all services that have the label`,
    );
  if (problems.length > 0 || typeof first.nodes === 'string') return { balanced: null, problems };
  const balanced: BalanceSpec = {
    nodes: first.nodes.length === 0 ? 'all' : first.nodes,
    services: names,
    hosts: [...new Set(names.flatMap((name) => hostsIn(context.sites.get(name) ?? [])))],
  };
  const mounted = names.flatMap((name) => mountedBy(config.services[name] ?? {}, context.volumes));
  if (mounted.length > 0) balanced.volumes = [...new Set(mounted.map(({ full }) => full))];
  const ports = names.filter(
    (name) => isReachedByPort(config, name) && proxiedPortsOf(context.ports, name).length > 0,
  );
  if (ports.length > 0) balanced.ports = ports;
  if (deciding.length > 0) balanced.quorum = deciding;
  return { balanced, problems };
}

/** Returns the services that have the quorum label, and the problems with that label. */
function findQuorumServices({ services }: ProjectModel, balancedServices: readonly string[]) {
  const deciding: string[] = [];
  const problems: string[] = [];
  for (const [name, { labels }] of Object.entries(services)) {
    const value = String(labels?.[QUORUM_LABEL] ?? 'off').trim();
    if (value === 'off') continue;
    if (value !== 'on')
      problems.push(`service ${name}: \`${QUORUM_LABEL}\` must be "on" or "off", not "${value}"`);
    else if (!balancedServices.includes(name))
      problems.push(
        `service ${name}: \`${QUORUM_LABEL}\` requires \`${NODES_LABEL}\`, which lists the nodes of the members`,
      );
    else deciding.push(name);
  }
  return { deciding, problems };
}

/** Whether a service runs on several nodes and has no site, so that clients reach it by port. */
export const isReachedByPort = (config: ProjectModel, name: string): boolean =>
  config.services[name]?.labels?.[NODES_LABEL] != null &&
  routeTextsOf(config, name, 'CADDYFILE').length === 0;

const mountedBy = (service: ProjectService, volumes: readonly Volume[]): Volume[] =>
  volumes.filter(({ short }) => service.volumes?.some(({ source }) => source === short));

/**
 * Whether each node has its own volume of this name. That is the case if its label turns
 * replication off and a multi-node service mounts it.
 */
export function isPerNodeVolume({ services, volumes }: ProjectModel, short: string): boolean {
  if (volumes?.[short]?.labels?.[REPLICATE_LABEL]?.trim().toLowerCase() !== 'off') return false;
  return Object.values(services).some(
    (service) =>
      service.labels?.[NODES_LABEL] != null && service.volumes?.some(({ source }) => source === short),
  );
}

/** Returns the node names in the label, an empty list for `all`, or a problem as a string. */
function parseNodesLabel(label: string): string[] | string {
  if (label.trim() === 'all') return [];
  const names = label.split(',').map((name) => name.trim());
  const fault = names.find((name) => !isHaproxyIdentifier(name));
  if (fault !== undefined) return `must be "all" or a comma-separated list of nodes, not "${label}"`;
  return [...new Set(names)];
}

function serviceFaults(
  name: string,
  all: readonly string[],
  config: ProjectModel,
  { sites, ports, volumes }: BalanceContext,
): string[] {
  const service = config.services[name] ?? {};
  const own = sites.get(name) ?? [];
  const upstreams = own.filter((site) => site.service === name && !site.is_fallback);
  const shared = mountedBy(service, volumes).filter(({ replicated }) => replicated);
  const needed = Object.keys(service.depends_on ?? {}).filter((other) => !all.includes(other));
  const others = [...sites]
    .filter(([other]) => !all.includes(other))
    .flatMap(([, routes]) => hostsIn(routes));
  const contested = hostsIn(own).filter((host) => others.includes(host));
  return [
    ...shared.map(
      ({ short }) =>
        `cannot be used with the replicated volume ${short}, because only one node can write to it: to give each node its own volume, label the volume \`${REPLICATE_LABEL}: "off"\``,
    ),
    ...(isReachedByPort(config, name) ? unpublishedPortFaults(service, proxiedPortsOf(ports, name)) : []),
    ...(own.length > 0 && (upstreams.length === 0 || upstreams.some(({ protocol }) => protocol))
      ? ['requires a site that sends requests to the container of this service over plain HTTP']
      : []),
    ...needed.map(
      (other) => `cannot be used with \`depends_on\` ${other}, because ${other} runs only on the master`,
    ),
    ...contested.map(
      (host) =>
        `cannot be used with the site ${host}, because a service that runs only on the master also serves it`,
    ),
  ];
}

/**
 * Reports each `peer_port` that the service does not publish. HAProxy on each node connects to the
 * service on all nodes, so these ports must be open on the nodes themselves.
 */
function unpublishedPortFaults(
  { network_mode: mode, ports }: ProjectService,
  routes: readonly PortRoute[],
): string[] {
  if (mode === 'host') return [];
  const open = (ports ?? []).map(({ published }) => String(published ?? ''));
  return [...new Set(routes.map(({ peer_port: port }) => port ?? 0))]
    .filter((port) => !open.includes(String(port)))
    .map(
      (port) =>
        `without a site requires \`peer_port\` ${port} from HAPROXY to be open on each node: publish it under \`ports\`, or set \`network_mode: host\``,
    );
}

const proxiedPortsOf = (routes: readonly PortRoute[], name: string): PortRoute[] =>
  routes.filter(({ service, entry }) => service === name && entry !== undefined);

const hostsIn = (sites: readonly SiteRoute[]): string[] => [...new Set(sites.map(({ host }) => host))];

/** The parts of a release that a node other than the master needs, besides its directory. */
export interface NodeReleaseNeeds {
  /** The services whose images the node needs. `all` means every service that is started. */
  images: 'all' | readonly string[];
  runs: readonly string[];
}

/**
 * Returns what a record requires of a node. The slave needs all images, so that it can take over.
 * Other nodes need only the images of the services that they run.
 */
export function releaseNeedsOf(
  node: string,
  record: Placement & { slave: string | null; commit?: string | undefined },
): NodeReleaseNeeds | undefined {
  if (!record.commit || record.master === node) return undefined;
  const runs = balancedServicesOn(node, record);
  if (record.slave === node) return { images: 'all', runs };
  return runs.length > 0 ? { images: runs, runs } : undefined;
}
