import { z } from 'zod';
import { haproxyDefaults } from '../../render/haproxy/settings.ts';
import { type ComposeConfig, replicas } from './compose.ts';

/** A port of the node that Docker is to open: one of `from` to `to`. `address` empty: all. */
const port = z.object({
  service: z.string(),
  from: z.int(),
  to: z.int(),
  protocol: z.string(),
  address: z.string(),
});
export type PublishedPort = z.output<typeof port>;

/** Of a compose file, which services it is for: a node that runs others does without. */
const services = z.array(z.string());

/** A network that compose makes for the app. Without `subnets` Docker chooses one. */
const network = z.object({
  name: z.string(),
  services,
  subnets: z.array(z.record(z.string(), z.unknown())).optional(),
  ipv6: z.boolean().optional(),
});

/** What a release takes of its node by Docker, which Docker says only when the containers start. */
export const hostNeedsSchema = z.object({
  ports: z.array(port),
  networks: z.array(network),
  /** What has to be there, since the compose file calls it external. */
  external: z.array(z.object({ kind: z.enum(['network', 'volume', 'secret']), name: z.string(), services })),
});
export type HostNeeds = z.output<typeof hostNeedsSchema>;

/** @param given the network of all apps, which each node has */
export function hostNeedsOf(config: ComposeConfig, project: string, given: string): HostNeeds {
  const running = Object.entries(config.services).filter(([, service]) => replicas(service) > 0);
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
    if (!secret.external) return [];
    const asking = running.filter(([, service]) => service.secrets?.some(({ source }) => source === short));
    return asking.length === 0
      ? []
      : [{ name: secret.name ?? short, services: asking.map(([name]) => name) }];
  });
  return {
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
        external && name !== given ? [{ kind: 'network' as const, name, services }] : [],
      ),
      ...volumes.map((volume) => ({ kind: 'volume' as const, ...volume })),
      ...secrets.map((secret) => ({ kind: 'secret' as const, ...secret })),
    ],
  };
}

export function needsFor(services: readonly string[], { ports, networks, external }: HostNeeds): HostNeeds {
  const isFor = (one: { services: string[] }) => one.services.some((name) => services.includes(name));
  return {
    ports: ports.filter(({ service }) => services.includes(service)),
    networks: networks.filter(isFor),
    external: external.filter(isFor),
  };
}

/** Ports that nobody can have, on whichever node, one text each. */
export function portProblems(ports: readonly PublishedPort[]): string[] {
  const own = Object.values(haproxyDefaults.ports);
  const single = ports.filter(({ from, to }) => from === to);
  return single.flatMap((each, index) => {
    const { service, from, protocol } = each;
    const where = `service ${service}: port ${from}`;
    if (protocol === 'tcp' && own.includes(from))
      return [
        `${where} is reserved on every node for covey's HAProxy, which serves all sites: remove it from \`ports\`, and give the service a CADDYFILE`,
      ];
    const other = single.slice(0, index).find((before) => isSamePort(before, each));
    if (other === undefined) return [];
    return [
      other.service === service
        ? `${where} can be published by only one container of the service`
        : `${where} is also published by service ${other.service}`,
    ];
  });
}

/** Whether only one of the two can be open. Without an address a port is that of IPv4 and IPv6. */
export function isSamePort(
  one: Pick<PublishedPort, 'from' | 'protocol' | 'address'>,
  other: Pick<PublishedPort, 'from' | 'protocol' | 'address'>,
): boolean {
  return one.from === other.from && one.protocol === other.protocol && isMet(one.address, other.address);
}

function isMet(one: string, other: string): boolean {
  if (one === '' || other === '' || one === other) return true;
  return one.includes(':') === other.includes(':') && [one, other].some((each) => ALL.includes(each));
}

const ALL = ['0.0.0.0', '::'];

/** One for each container. Ports that Docker chooses are always free. */
function portsOf({ services }: ComposeConfig): PublishedPort[] {
  return Object.entries(services).flatMap(([service, about]) => {
    if (['host', 'none'].includes(about.network_mode ?? '')) return [];
    const declared = (about.ports ?? []).flatMap(({ published, protocol, host_ip: address }) => {
      const [, from = '', to = from] = /^(\d+)(?:-(\d+))?$/.exec(String(published ?? '')) ?? [];
      if (from === '' || Number(from) === 0) return [];
      const numbers = { from: Number(from), to: Number(to) };
      return [
        {
          service,
          ...numbers,
          protocol: protocol ?? 'tcp',
          address: (address ?? '').replace(/^\[|\]$/g, ''),
        },
      ];
    });
    return Array.from({ length: replicas(about) }, () => declared).flat();
  });
}
