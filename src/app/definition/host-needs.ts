import { z } from 'zod';
import { CLUSTER_NETWORK, isAppNetwork } from '../../access/people.ts';
import { haproxyDefaults } from '../../render/haproxy/settings.ts';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import { serviceReplicas } from './compose.ts';
import { hostSitePortsOf } from './service-routes.ts';

/**
 * A node port that Docker must publish, chosen from the range `from` to `to`. An empty `address`
 * means all addresses.
 */
const port = z.object({
  service: z.string(),
  from: z.int(),
  to: z.int(),
  protocol: z.string(),
  address: z.string(),
});
export type PublishedPort = z.output<typeof port>;

/** The services that need a resource. A node that runs none of them does not need it. */
const services = z.array(z.string());

/** A network that compose creates for the app. Without `subnets`, Docker chooses a subnet. */
const network = z.object({
  name: z.string(),
  services,
  subnets: z.array(z.record(z.string(), z.unknown())).optional(),
  ipv6: z.boolean().optional(),
});

/**
 * The Docker resources that a release needs on its node. Docker itself reports a conflict only when
 * the containers start.
 */
export const hostNeedsSchema = z.object({
  ports: z.array(port),
  networks: z.array(network),
  /** Resources that must already exist, because the compose file declares them as external. */
  external: z.array(z.object({ kind: z.enum(['network', 'volume', 'secret']), name: z.string(), services })),
  /** Containers that the services refer to by name. Absent if there are none. */
  containers: z.array(z.object({ name: z.string(), services })).optional(),
  /**
   * The paths of the node that it mounts. With `isCreated`, Docker would mount a new empty directory
   * instead of failing. Only a failover checks these and `addresses`.
   */
  paths: z.array(z.object({ path: z.string(), isCreated: z.boolean().optional() })).optional(),
  /** The IP addresses on which it publishes ports. */
  addresses: z.array(z.string()).optional(),
  /**
   * The ports that its services on the host network declare. They may not listen on all of them, so
   * only the check of the slave uses these, and no operation is refused.
   */
  hostNetworkPorts: z.array(port).optional(),
});
export type HostNeeds = z.output<typeof hostNeedsSchema>;

/** A Docker resource that an app uses, but does not create. */
export const outsideResourceSchema = z.object({
  kind: z.enum(['network', 'volume', 'container']),
  name: z.string(),
});
export type OutsideResource = z.output<typeof outsideResourceSchema>;

export function outsideResourcesIn({ external, containers = [] }: HostNeeds): OutsideResource[] {
  return [
    ...external.flatMap(({ kind, name, services }) =>
      kind === 'secret' || services.length === 0 ? [] : [{ kind, name }],
    ),
    ...containers.map(({ name }) => ({ kind: 'container' as const, name })),
  ];
}

/** Returns the outside resources of some services of a compose model. */
export const outsideResourcesOf = (config: ProjectModel, services: readonly string[]): OutsideResource[] =>
  outsideResourcesIn(hostNeedsForServices(services, hostNeedsOf(config, '', CLUSTER_NETWORK)));

/** Returns the containers that a service links to, or whose namespaces or volumes it uses. */
function containersUsedBy(service: ProjectService): string[] {
  const references = [service.network_mode, service.pid, service.ipc, ...(service.volumes_from ?? [])];
  return [
    ...references.flatMap((reference) => /^container:([^:]+)/.exec(reference ?? '')?.[1] ?? []),
    ...(service.external_links ?? []).map((link) => link.replace(/:.*/, '')),
  ];
}

/**
 * @param clusterNetwork the network that all apps share, which exists on every node. The peer creates
 * the app's own proxy network on demand.
 */
export function hostNeedsOf(config: ProjectModel, project: string, clusterNetwork: string): HostNeeds {
  const running = Object.entries(config.services).filter(([, service]) => serviceReplicas(service) > 0);
  const used = new Set(running.flatMap(([, service]) => Object.keys(service.networks ?? {})));
  const networks = [...used].map((short) => {
    const declared = config.networks?.[short];
    const on = running.filter(([, service]) => short in (service.networks ?? {})).map(([name]) => name);
    return { ...declared, name: declared?.name ?? `${project}_${short}`, services: on };
  });
  const volumes = Object.entries(config.volumes ?? {}).flatMap(([short, volume]) => {
    if (!volume?.external) return [];
    const mounting = running.filter(([, service]) => service.volumes?.some(({ source }) => source === short));
    return [{ name: volume.name ?? short, services: mounting.map(([name]) => name) }];
  });
  const secrets = Object.entries(config.secrets ?? {}).flatMap(([short, secret]) => {
    if (!secret?.external) return [];
    const users = running.filter(([, service]) => service.secrets?.some(({ source }) => source === short));
    return users.length === 0 ? [] : [{ name: secret.name ?? short, services: users.map(([name]) => name) }];
  });
  const ownContainers = running.map(([, service]) => service.container_name);
  const containers = [...new Set(running.flatMap(([, service]) => containersUsedBy(service)))]
    .filter((name) => !ownContainers.includes(name))
    .map((name) => ({
      name,
      services: running.flatMap(([user, service]) =>
        containersUsedBy(service).includes(name) ? [user] : [],
      ),
    }));
  const hostNetworkPorts = running
    .flatMap(([name, service]) => hostNetworkPortsOf(name, service))
    .filter(
      ({ service, from, protocol }) => protocol !== 'tcp' || !hostSitePortsOf(config, service).includes(from),
    );
  return {
    ...(containers.length > 0 && { containers }),
    ...(hostNetworkPorts.length > 0 && { hostNetworkPorts }),
    ports: portsOf(config),
    networks: networks
      .filter(({ external, driver }) => !external && (driver ?? 'bridge') === 'bridge')
      .map(({ name, services, ipam, enable_ipv6: ipv6 }) => ({
        name,
        services,
        ...(ipam?.config?.length ? { subnets: ipam.config } : {}),
        ...(ipv6 ? { ipv6 } : {}),
      })),
    external: [
      ...networks.flatMap(({ external, name, services }) =>
        external && name !== clusterNetwork && !isAppNetwork(name)
          ? [{ kind: 'network' as const, name, services }]
          : [],
      ),
      ...volumes.map((volume) => ({ kind: 'volume' as const, ...volume })),
      ...secrets.map((secret) => ({ kind: 'secret' as const, ...secret })),
    ],
  };
}

export function hostNeedsForServices(
  services: readonly string[],
  { ports, networks, external, containers }: HostNeeds,
): HostNeeds {
  const isFor = (one: { services: string[] }) => one.services.some((name) => services.includes(name));
  return {
    ports: ports.filter(({ service }) => services.includes(service)),
    networks: networks.filter(isFor),
    external: external.filter(isFor),
    ...(containers && { containers: containers.filter(isFor) }),
  };
}

/** Whether a published port is one on which HAProxy listens on every node. */
export const isProxyPort = ({ from, to, protocol }: PublishedPort): boolean =>
  from === to && protocol === 'tcp' && Object.values(haproxyDefaults.ports).includes(from);

/** Returns the problems with ports that cannot be published on any node. */
export function portProblems(ports: readonly PublishedPort[]): string[] {
  const single = ports.filter(({ from, to }) => from === to);
  const reserved = [...Map.groupBy(single.filter(isProxyPort), ({ service }) => service)].map(
    ([service, own]) => {
      const numbers = [...new Set(own.map(({ from }) => `port ${from}`))];
      const [verb, pronoun] = numbers.length === 1 ? ['is', 'it'] : ['are', 'them'];
      return `service ${service}: ${numbers.join(' and ')} ${verb} reserved on every node for covey's HAProxy, which serves all sites: deploy with \`covey up --domain HOST\`, or remove ${pronoun} from \`ports\` and give the service a CADDYFILE`;
    },
  );
  return [...reserved, ...duplicatePortProblems(single.filter((port) => !isProxyPort(port)))];
}

function duplicatePortProblems(single: readonly PublishedPort[]): string[] {
  return single.flatMap((each, index) => {
    const { service, from } = each;
    const where = `service ${service}: port ${from}`;
    const other = single.slice(0, index).find((before) => isSamePort(before, each));
    if (other === undefined) return [];
    return [
      other.service === service
        ? `${where} can be published by only one container of the service`
        : `${where} is also published by service ${other.service}`,
    ];
  });
}

/** Whether two published ports conflict. A port without an address covers both IPv4 and IPv6. */
export function isSamePort(
  one: Pick<PublishedPort, 'from' | 'protocol' | 'address'>,
  other: Pick<PublishedPort, 'from' | 'protocol' | 'address'>,
): boolean {
  return (
    one.from === other.from && one.protocol === other.protocol && addressesOverlap(one.address, other.address)
  );
}

function addressesOverlap(one: string, other: string): boolean {
  if (one === '' || other === '' || one === other) return true;
  return (
    one.includes(':') === other.includes(':') &&
    [one, other].some((each) => WILDCARD_ADDRESSES.includes(each))
  );
}

const WILDCARD_ADDRESSES = ['0.0.0.0', '::'];

/**
 * Returns the published ports of each container. Ports that Docker chooses are omitted, because
 * they are always free. On the host network, they are the ports that domains lead to.
 */
export function portsOf(config: ProjectModel): PublishedPort[] {
  return Object.entries(config.services).flatMap(([service, definition]) => {
    if (['host', 'none'].includes(definition.network_mode ?? ''))
      return hostSitePortsOf(config, service).map((port) => ({
        service,
        from: port,
        to: port,
        protocol: 'tcp',
        address: '',
      }));
    const declared = (definition.ports ?? []).flatMap(({ published, protocol, host_ip: address }) => {
      const [, from = '', to = from] = /^(\d+)(?:-(\d+))?$/.exec(String(published ?? '')) ?? [];
      if (from === '' || Number(from) === 0) return [];
      return {
        service,
        from: Number(from),
        to: Number(to),
        protocol: protocol ?? 'tcp',
        address: (address ?? '').replace(/^\[|\]$/g, ''),
      };
    });
    return Array.from({ length: serviceReplicas(definition) }, () => declared).flat();
  });
}

/** Returns the single ports in `expose` and the targets in `ports`, if the service is on the host network. */
function hostNetworkPortsOf(
  service: string,
  { network_mode: mode, ports, expose }: ProjectService,
): PublishedPort[] {
  if (mode !== 'host') return [];
  const declared = [
    ...(ports ?? []).map(({ target, protocol }) => `${target}/${protocol ?? 'tcp'}`),
    ...(expose ?? []).map((each) => (String(each).includes('/') ? String(each) : `${each}/tcp`)),
  ];
  return [...new Set(declared)].flatMap((text) => {
    const [, number, protocol = ''] = /^(\d+)\/(\w+)$/.exec(text) ?? [];
    const found = { service, from: Number(number), to: Number(number), protocol, address: '' };
    // HAProxy has its ports on the master too, so the service runs without them.
    return number === undefined || isProxyPort(found) ? [] : [found];
  });
}
