import type Docker from 'dockerode';
import { asCoveyError } from '../lib/errors.ts';
import { type Call, type CallOptions, gone, infoOf } from './docker-call.ts';

/** A network to be. Without `subnets` Docker takes one of its address pools. */
interface Wanted {
  subnets?: readonly Readonly<Record<string, unknown>>[] | undefined;
  ipv6?: boolean | undefined;
}

interface PortOfContainer {
  container: string;
  /** Compose project; empty if compose did not make it. */
  project: string;
  port: number;
  protocol: string;
  address: string;
}

/** By which names a container is found on a network, and by which it finds others there. */
interface Known {
  aliases?: readonly string[];
  /** `NAME:ALIAS` each. */
  links?: readonly string[];
}

/** Docker's networks, and its ports of the host. Errors: as of `Engine`. */
export interface Networks {
  networks(options?: CallOptions): Promise<string[]>;
  /**
   * Why Docker could not make these networks now; undefined: it could. Only a try counts its pools,
   * its networks and the host's routes, so it makes them under covey's names and removes them at
   * once.
   */
  networkProblem(wanted: readonly Wanted[], options?: CallOptions): Promise<string | undefined>;
  /** Removes the networks of a compose project, but for those that running containers are on. */
  removeNetworks(project: string, options?: CallOptions): Promise<void>;
  /** Network -> names of the containers that are on it, or will be as soon as they start. */
  joined(options?: CallOptions): Promise<Map<string, string[]>>;
  /** Makes a bridge, whose interface has that name; one that is there stays. Errors: no pool. */
  makeNetwork(name: string, options: CallOptions & { bridge: string }): Promise<void>;
  /** The host's own address on a bridge; undefined where there is no such network. */
  gateway(network: string, options?: CallOptions): Promise<string | undefined>;
  /** Removes a network; one that running containers are on stays. */
  removeNetwork(name: string, options?: CallOptions): Promise<void>;
  /** Puts a container on a network, also one that does not run. That it is there is fine. */
  connect(network: string, container: string, options?: CallOptions & Known): Promise<void>;
  /** Takes a container off a network, also one that does not run. */
  disconnect(network: string, container: string, options?: CallOptions): Promise<void>;
  publishedPorts(options?: CallOptions): Promise<PortOfContainer[]>;
  /** Whether the node is in a Docker swarm, which lists networks only where they are used. */
  isInSwarm(options?: CallOptions): Promise<boolean>;
}

/** Label of networks made as a try. The next try removes what a dying peer left. */
const TRY = 'covey.try';

/** install.sh gives this network the MTU of the host's default route. */
const SHARED_NETWORK = 'cluster_default';
const MTU = 'com.docker.network.driver.mtu';

/** Where a network that is to go has containers, and where a container is on a network already. */
const IN_USE = 403;

/** Docker makes one in some tenths of a second. What is older than this was left; in seconds. */
const LEFT = 60;

export function networkCalls(docker: Docker, call: Call): Networks {
  const list = (filters: Record<string, string[]>, options: CallOptions | undefined) =>
    call('list networks', options, (abortSignal) => docker.listNetworks({ filters, abortSignal }));
  const remove = (id: string, name: string, options?: CallOptions, statuses?: readonly number[]) =>
    gone(
      call(`remove network ${name}`, options, (abortSignal) => docker.getNetwork(id).remove({ abortSignal })),
      statuses,
    );

  return {
    networks: async (options) => (await list({}, options)).map(({ Name }) => Name),

    async networkProblem(wanted, options) {
      const before = await list({ label: [TRY] }, options);
      for (const { Id, Name, Created } of before)
        if (Date.parse(Created ?? '') < Date.now() - LEFT * 1_000) await remove(Id, Name, options);
      const made: { id: string; name: string }[] = [];
      try {
        for (const { subnets, ipv6 } of wanted) {
          const name = `covey-try-${crypto.randomUUID()}`;
          const network = {
            Name: name,
            Driver: 'bridge',
            Labels: { [TRY]: 'true' },
            ...(subnets && { IPAM: { Driver: 'default', Config: subnets.map(asDocker) } }),
            ...(ipv6 && { EnableIPv6: true }),
          };
          const { id } = await call('create a network', options, (abortSignal) =>
            docker.createNetwork({ ...network, abortSignal }),
          );
          made.push({ id, name });
        }
        return undefined;
      } catch (thrown) {
        options?.signal?.throwIfAborted();
        const { code, message } = asCoveyError(thrown);
        if (code === 'unavailable' || code === 'timeout') throw thrown;
        return message;
      } finally {
        // Also for a caller who has gone: it must not stay.
        for (const { id, name } of made) await remove(id, name);
      }
    },

    async removeNetworks(project, options) {
      for (const { Id, Name } of await list({ label: [`com.docker.compose.project=${project}`] }, options))
        await remove(Id, Name, options, [404, IN_USE]);
    },

    joined: (options) =>
      call('list containers', options, async (abortSignal) => {
        const found = new Map<string, string[]>();
        for (const { Names, NetworkSettings } of await docker.listContainers({ all: true, abortSignal }))
          for (const network of Object.keys(NetworkSettings?.Networks ?? {}))
            found.set(network, [...(found.get(network) ?? []), (Names[0] ?? '').replace(/^\//, '')]);
        return found;
      }),

    async makeNetwork(name, { bridge, ...options }) {
      const found = await list({ name: [SHARED_NETWORK] }, options);
      const mtu = found.find(({ Name }) => Name === SHARED_NETWORK)?.Options?.[MTU];
      const network = {
        Name: name,
        Driver: 'bridge',
        CheckDuplicate: true,
        Options: { 'com.docker.network.bridge.name': bridge, ...(mtu && { [MTU]: mtu }) },
      };
      const make = (abortSignal: AbortSignal) => docker.createNetwork({ ...network, abortSignal });
      await gone(call(`create network ${name}`, options, make), [409]);
    },

    gateway: async (network, options) => {
      const found = await list({ name: [network] }, options);
      // Docker takes a part of a name too.
      return found.find(({ Name }) => Name === network)?.IPAM?.Config?.[0]?.Gateway;
    },

    removeNetwork: (name, options) => remove(name, name, options, [404, IN_USE]),

    async connect(network, container, { aliases, links, ...options } = {}) {
      const EndpointConfig = {
        ...(aliases && { Aliases: [...aliases] }),
        ...(links && { Links: [...links] }),
      };
      // The library's types know no signal here; it takes one.
      const join = (abortSignal: AbortSignal) =>
        docker.getNetwork(network).connect({ Container: container, EndpointConfig, abortSignal } as object);
      await gone(call(`connect container ${container} to network ${network}`, options, join), [IN_USE]);
    },

    async disconnect(network, container, options) {
      const leave = (abortSignal: AbortSignal) =>
        docker.getNetwork(network).disconnect({ Container: container, Force: true, abortSignal } as object);
      await gone(call(`disconnect container ${container} from network ${network}`, options, leave));
    },

    isInSwarm: (options) =>
      call('report its swarm state', options, async (abortSignal) => {
        return (await infoOf(docker, abortSignal)).Swarm?.LocalNodeState === 'active';
      }),

    publishedPorts: (options) =>
      call('list ports', options, async (abortSignal) =>
        (await docker.listContainers({ abortSignal })).flatMap(({ Names, Labels, Ports }) =>
          (Ports ?? [])
            .filter(({ PublicPort }) => PublicPort)
            .map(({ PublicPort, Type, IP }) => ({
              container: (Names[0] ?? '').replace(/^\//, ''),
              project: Labels?.['com.docker.compose.project'] ?? '',
              port: PublicPort,
              protocol: Type,
              address: IP ?? '',
            })),
        ),
      ),
  };
}

const FIELDS: Record<string, string> = {
  subnet: 'Subnet',
  gateway: 'Gateway',
  ip_range: 'IPRange',
  aux_addresses: 'AuxiliaryAddresses',
};

/** A subnet as a compose file has it, as Docker's API takes it. */
function asDocker(subnet: Readonly<Record<string, unknown>>): Record<string, string> {
  const known = Object.entries(subnet).flatMap(([key, value]) => (FIELDS[key] ? [[FIELDS[key], value]] : []));
  return Object.fromEntries(known);
}
