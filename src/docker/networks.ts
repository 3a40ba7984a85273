import type Docker from 'dockerode';
import { CLUSTER_NETWORK } from '../access/people.ts';
import { asCoveyError } from '../lib/errors.ts';
import { retry } from '../lib/retry.ts';
import { countFreeSubnets } from './address-pools.ts';
import {
  type DockerCallOptions,
  fetchDockerInfo,
  ignoreDockerStatus,
  type RunDockerRequest,
} from './docker-call.ts';
import { offlineIpamConfig } from './offline/subnets.ts';

/** A network to create. Without `subnets`, Docker allocates one from its address pools. */
interface NetworkSpec {
  subnets?: readonly Readonly<Record<string, unknown>>[] | undefined;
  ipv6?: boolean | undefined;
}

interface BridgeOptions {
  /** The name of the network's interface on the node. */
  bridge: string;
  labels?: Record<string, string>;
  /** Makes the network internal, without a default route. Its subnet is not from Docker's pools. */
  offline?: { subnet?: string | undefined };
}

interface PublishedPort {
  container: string;
  /** The compose project. Empty if compose did not create the container. */
  project: string;
  port: number;
  protocol: string;
  address: string;
}

/** The names by which a container is resolved on a network, and by which it resolves others. */
interface EndpointNames {
  aliases?: readonly string[];
  /** Entries of the form `NAME:ALIAS`. */
  links?: readonly string[];
}

/** Docker API calls on networks and published ports. Errors: as `Engine`. */
export interface NetworkApi {
  networks(options?: DockerCallOptions): Promise<string[]>;
  /** Returns the networks that connect only the containers of this node. */
  bridgeNetworks(options?: DockerCallOptions): Promise<string[]>;
  /**
   * Returns why Docker cannot create these networks now, or undefined if it can. Only a real
   * attempt accounts for address pools, existing networks and the host's routes, so the networks
   * are created under temporary names and removed immediately.
   */
  networkProblem(specs: readonly NetworkSpec[], options?: DockerCallOptions): Promise<string | undefined>;
  /** Returns how many more networks the address pools allow at most. */
  freeSubnets(options?: DockerCallOptions): Promise<number>;
  /** Removes the networks of a compose project, except those with running containers. */
  removeNetworks(project: string, options?: DockerCallOptions): Promise<void>;
  /** Returns network -> names of the containers that are attached, or will be when they start. */
  containersByNetwork(options?: DockerCallOptions): Promise<Map<string, string[]>>;
  /** Creates a bridge network, unless the network exists. Fails if no subnet is free. */
  createNetwork(name: string, options: DockerCallOptions & BridgeOptions): Promise<void>;
  /**
   * If the host's MTU is below Docker's default, creates the missing bridge networks with that MTU.
   * Otherwise does nothing.
   */
  createLowMtuNetworks(
    networks: readonly { name: string; labels: Record<string, string> }[],
    options?: DockerCallOptions,
  ): Promise<void>;
  /** Returns the host's address on a bridge network, or undefined if there is no such network. */
  gateway(network: string, options?: DockerCallOptions): Promise<string | undefined>;
  /** Removes a network, unless running containers are attached to it. */
  removeNetwork(name: string, options?: DockerCallOptions): Promise<void>;
  /** Attaches a running or stopped container to a network. Succeeds if it is already attached. */
  connect(network: string, container: string, options?: DockerCallOptions & EndpointNames): Promise<void>;
  /** Detaches a running or stopped container from a network. */
  disconnect(network: string, container: string, options?: DockerCallOptions): Promise<void>;
  publishedPorts(options?: DockerCallOptions): Promise<PublishedPort[]>;
  /**
   * Whether the node is in a Docker swarm, whose networks are listed only on nodes that use them.
   */
  isInSwarm(options?: DockerCallOptions): Promise<boolean>;
}

/** The label of probe networks. The next probe removes those that a crashed peer left behind. */
const PROBE_LABEL = 'covey.try';

const PROBE_PREFIX = 'covey-try-';

export const isProbeNetwork = (name: string): boolean => name.startsWith(PROBE_PREFIX);

const MTU_OPTION = 'com.docker.network.driver.mtu';
const DOCKER_DEFAULT_MTU = 1500;

/** Docker's status for removing a network with containers, or attaching a container twice. */
const IN_USE_STATUS = 403;

/** A probe takes a fraction of a second per network, so an older one has been left behind. */
const STALE_PROBE_SECONDS = 60;

/** install.sh gives the cluster's network the MTU of the host's default route. */
const hostMtuOf = (networks: readonly Docker.NetworkInspectInfo[]): string | undefined =>
  networks.find(({ Name }) => Name === CLUSTER_NETWORK)?.Options?.[MTU_OPTION];

const subnetsOf = (networks: readonly Docker.NetworkInspectInfo[]): string[] =>
  networks.flatMap(({ IPAM }) => (IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet ?? []));

export function createNetworkApi(docker: Docker, call: RunDockerRequest): NetworkApi {
  const list = (filters: Record<string, string[]>, options: DockerCallOptions | undefined) =>
    call('list networks', options, (abortSignal) => docker.listNetworks({ filters, abortSignal }));
  const remove = (id: string, name: string, options?: DockerCallOptions, statuses?: readonly number[]) =>
    ignoreDockerStatus(
      call(`remove network ${name}`, options, (abortSignal) => docker.getNetwork(id).remove({ abortSignal })),
      statuses,
    );
  const createBridge = (network: Docker.NetworkCreateOptions, options?: DockerCallOptions) =>
    ignoreDockerStatus(
      call(`create network ${network.Name}`, options, (abortSignal) =>
        docker.createNetwork({ ...network, Driver: 'bridge', CheckDuplicate: true, abortSignal }),
      ),
      [409],
    );

  const probe: NetworkApi['networkProblem'] = async (specs, options) => {
    const earlierProbes = await list({ label: [PROBE_LABEL] }, options);
    for (const { Id, Name, Created } of earlierProbes)
      if (Date.parse(Created ?? '') < Date.now() - STALE_PROBE_SECONDS * 1_000)
        await remove(Id, Name, options);
    const created: { id: string; name: string }[] = [];
    try {
      for (const { subnets, ipv6 } of specs) {
        const name = `${PROBE_PREFIX}${crypto.randomUUID()}`;
        const network = {
          Name: name,
          Driver: 'bridge',
          Labels: { [PROBE_LABEL]: 'true' },
          ...(subnets && { IPAM: { Driver: 'default', Config: subnets.map(toIpamConfig) } }),
          ...(ipv6 && { EnableIPv6: true }),
        };
        const { id } = await call('create a network', options, (abortSignal) =>
          docker.createNetwork({ ...network, abortSignal }),
        );
        created.push({ id, name });
      }
      return undefined;
    } catch (thrown) {
      options?.signal?.throwIfAborted();
      const { code, message } = asCoveyError(thrown);
      if (code === 'unavailable' || code === 'timeout') throw thrown;
      return message;
    } finally {
      // Remove them without the signal: they must not remain even if the caller has aborted.
      for (const { id, name } of created) await remove(id, name);
    }
  };
  let lastProbe: Promise<unknown> = Promise.resolve();

  return {
    networks: async (options) => (await list({}, options)).map(({ Name }) => Name),

    bridgeNetworks: async (options) => (await list({ driver: ['bridge'] }, options)).map(({ Name }) => Name),

    networkProblem(specs, options) {
      // Two probes of one subnet would fail each other.
      const run = () => probe(specs, options);
      const result = lastProbe.then(run, run);
      lastProbe = result;
      return result;
    },

    async freeSubnets(options) {
      const { DefaultAddressPools: pools } = await call('report its address pools', options, (abortSignal) =>
        fetchDockerInfo(docker, abortSignal),
      );
      const used = (await list({}, options)).filter(({ Name }) => !isProbeNetwork(Name));
      return countFreeSubnets(pools, subnetsOf(used));
    },

    async removeNetworks(project, options) {
      for (const { Id, Name } of await list({ label: [`com.docker.compose.project=${project}`] }, options))
        await remove(Id, Name, options, [404, IN_USE_STATUS]);
    },

    containersByNetwork: (options) =>
      call('list containers', options, async (abortSignal) => {
        const found = new Map<string, string[]>();
        for (const { Names, NetworkSettings } of await docker.listContainers({ all: true, abortSignal }))
          for (const network of Object.keys(NetworkSettings?.Networks ?? {}))
            found.set(network, [...(found.get(network) ?? []), (Names[0] ?? '').replace(/^\//, '')]);
        return found;
      }),

    async createNetwork(name, { bridge, labels, offline, ...options }) {
      const mtu = hostMtuOf(await list({ name: [CLUSTER_NETWORK] }, options));
      const Options = { 'com.docker.network.bridge.name': bridge, ...(mtu && { [MTU_OPTION]: mtu }) };
      const network = { Name: name, Options, ...(labels && { Labels: labels }) };
      if (!offline) return void (await createBridge(network, options));
      const create = async () => {
        const existing = await list({}, options);
        if (existing.some(({ Name }) => Name === name)) return;
        const { ServerVersion } = await call('report its version', options, (abortSignal) =>
          fetchDockerInfo(docker, abortSignal),
        );
        const Config = [offlineIpamConfig(offline.subnet, subnetsOf(existing), ServerVersion)];
        await createBridge({ ...network, Internal: true, IPAM: { Driver: 'default', Config } }, options);
      };
      // Another call may take the same subnet first.
      await retry(create, { intervalMs: 200, timeoutMs: 2_000 }, options.signal);
    },

    async createLowMtuNetworks(networks, options) {
      if (networks.length === 0) return;
      const existing = await list({}, options);
      const mtu = hostMtuOf(existing);
      if (mtu === undefined || Number(mtu) >= DOCKER_DEFAULT_MTU) return;
      for (const { name, labels } of networks)
        if (!existing.some(({ Name }) => Name === name))
          await createBridge({ Name: name, Labels: labels, Options: { [MTU_OPTION]: mtu } }, options);
    },

    gateway: async (network, options) => {
      const found = await list({ name: [network] }, options);
      // Docker's name filter also matches substrings.
      return found.find(({ Name }) => Name === network)?.IPAM?.Config?.[0]?.Gateway;
    },

    removeNetwork: (name, options) => remove(name, name, options, [404, IN_USE_STATUS]),

    async connect(network, container, { aliases, links, ...options } = {}) {
      const EndpointConfig = {
        ...(aliases && { Aliases: [...aliases] }),
        ...(links && { Links: [...links] }),
      };
      // The library's types have no signal here, but it accepts one.
      const join = (abortSignal: AbortSignal) =>
        docker.getNetwork(network).connect({ Container: container, EndpointConfig, abortSignal } as object);
      await ignoreDockerStatus(call(`connect container ${container} to network ${network}`, options, join), [
        IN_USE_STATUS,
      ]);
    },

    async disconnect(network, container, options) {
      const leave = (abortSignal: AbortSignal) =>
        docker.getNetwork(network).disconnect({ Container: container, Force: true, abortSignal } as object);
      await ignoreDockerStatus(
        call(`disconnect container ${container} from network ${network}`, options, leave),
      );
    },

    isInSwarm: (options) =>
      call('report its swarm state', options, async (abortSignal) => {
        return (await fetchDockerInfo(docker, abortSignal)).Swarm?.LocalNodeState === 'active';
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

const IPAM_FIELDS: Record<string, string> = {
  subnet: 'Subnet',
  gateway: 'Gateway',
  ip_range: 'IPRange',
  aux_addresses: 'AuxiliaryAddresses',
};

/** Converts a subnet from the compose format to that of Docker's API. */
function toIpamConfig(subnet: Readonly<Record<string, unknown>>): Record<string, string> {
  const entries = Object.entries(subnet).flatMap(([key, value]) =>
    IPAM_FIELDS[key] ? [[IPAM_FIELDS[key], value]] : [],
  );
  return Object.fromEntries(entries);
}
