import { isIPv4 } from 'node:net';
import type Docker from 'dockerode';
import { CLUSTER_NETWORK } from '../access/people.ts';
import { MINUTE_MS } from '../lib/durations.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { readIfExists } from '../lib/files.ts';
import { retry } from '../lib/retry.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import {
  APP_SUBNET_PREFIX,
  countFreeSubnets,
  isFreeOf,
  parseRouteTable,
  splitSubnet,
  subnetsIn,
} from './address-pools.ts';
import { NETWORK_DEFINITION_LABEL, type PlainNetwork } from './compose/plain-networks.ts';
import {
  type DockerCallOptions,
  fetchDockerInfo,
  fetchDockerSettings,
  ignoreDockerStatus,
  type RunDockerRequest,
} from './docker-call.ts';
import { linkRelayPrefix } from './links/names.ts';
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
  /** Makes the network internal, with this subnet or else one from Docker's pools. */
  internal?: { subnet: string | undefined };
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

/** An existing network of a compose project. */
export interface ProjectNetwork {
  name: string;
  /** The value of `NETWORK_DEFINITION_LABEL`. Undefined unless covey has created it as a `PlainNetwork`. */
  definition: string | undefined;
  /** The addresses that covey assigns, as `ADDRESS/PREFIX`. Undefined if it assigns none. */
  fixedRange: string | undefined;
}

/** A subnet of a Docker network. */
export interface NetworkSubnet {
  network: string;
  /** As `ADDRESS/PREFIX`. */
  subnet: string;
  /** On a bridge, this is the node's address. */
  gateway: string;
  isBridge: boolean;
  /** The compose project. Absent if the network belongs to none. */
  project?: string | undefined;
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
  /** Returns how many more networks the address pools allow at most, or small ones with `hasFixedRange`. */
  freeSubnets(options?: DockerCallOptions & { hasFixedRange?: boolean }): Promise<number>;
  /** Returns the subnets of the node's Docker networks, and the destinations of its routes. */
  usedSubnets(options?: DockerCallOptions): Promise<string[]>;
  /** Returns the subnet of a network, or undefined if there is no such network. */
  subnet(network: string, options?: DockerCallOptions): Promise<string | undefined>;
  /** Returns the names of the containers that relay a project's links, in any state. */
  linkRelays(project: string, options?: DockerCallOptions): Promise<string[]>;
  /** Removes the relays of a compose project, and its networks that have no running containers. */
  removeNetworks(project: string, options?: DockerCallOptions): Promise<void>;
  /** Returns network -> names of the containers that are attached, or will be when they start. */
  containersByNetwork(options?: DockerCallOptions): Promise<Map<string, string[]>>;
  /** Creates a bridge network, unless the network exists. Fails if no subnet is free. */
  createNetwork(name: string, options: DockerCallOptions & BridgeOptions): Promise<void>;
  /**
   * Creates the missing networks with the host's MTU, if that is below Docker's default. With
   * `hasFixedRange`, it creates them in any case with a part of a pool's subnet, half of which it
   * reserves for fixed addresses.
   * With `isRequired`, it also creates them in any case.
   */
  createPlainNetworks(
    networks: readonly PlainNetwork[],
    options: DockerCallOptions & { hasFixedRange: boolean; isRequired?: boolean },
  ): Promise<void>;
  projectNetworks(project: string, options?: DockerCallOptions): Promise<ProjectNetwork[]>;
  /**
   * Changes the settings of a stopped container on one of its networks. Docker can only detach and attach
   * it, so the call cannot be aborted, and a failure may leave the container without that network.
   */
  updateEndpoint(
    network: string,
    container: string,
    changes: { fixedAddress?: string; links?: readonly string[] },
  ): Promise<void>;
  /** Returns the host's address on a bridge network, or undefined if there is no such network. */
  gateway(network: string, options?: DockerCallOptions): Promise<string | undefined>;
  subnets(options?: DockerCallOptions & { includesIpv6?: boolean }): Promise<NetworkSubnet[]>;
  /** Removes a network, unless running containers are attached to it. */
  removeNetwork(name: string, options?: DockerCallOptions): Promise<void>;
  /** Attaches a running or stopped container to a network. Succeeds if it is already attached. */
  connect(
    network: string,
    container: string,
    options?: DockerCallOptions & EndpointNames & { address?: string | undefined },
  ): Promise<void>;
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

/** The label with the subnet of a pool, of which a network has only a part. */
const POOL_SUBNET_LABEL = 'covey.pool-subnet';

const PROBE_PREFIX = 'covey-try-';

export const isProbeNetwork = (name: string): boolean => name.startsWith(PROBE_PREFIX);

const MTU_OPTION = 'com.docker.network.driver.mtu';
const DOCKER_DEFAULT_MTU = 1500;

/** Docker's status for removing a network with containers, or attaching a container twice. */
const IN_USE_STATUS = 403;

/** A probe takes a fraction of a second per network, so an older one has been left behind. */
const STALE_PROBE_SECONDS = 60;

/** How long the subnet of a probe is assumed to overlap no route of the host. */
const PROBED_SUBNET_LIFETIME_MS = 10 * MINUTE_MS;

/** Another program may create a network with a subnet between its probe and its use. */
const MAX_SUBNET_ATTEMPTS = 5;

/** install.sh gives the cluster's network the MTU of the host's default route. */
const hostMtuOf = (networks: readonly Docker.NetworkInspectInfo[]): string | undefined =>
  networks.find(({ Name }) => Name === CLUSTER_NETWORK)?.Options?.[MTU_OPTION];

const subnetsOf = (networks: readonly Docker.NetworkInspectInfo[]): string[] =>
  networks.flatMap(({ IPAM }) => (IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet ?? []));

/** The peer is on the host network, so it has the node's routes. */
const usedSubnetsOf = async (networks: readonly Docker.NetworkInspectInfo[]): Promise<string[]> => [
  ...subnetsOf(networks),
  ...parseRouteTable((await readIfExists('/proc/net/route')) ?? ''),
];

/** Returns an unused part of a pool's subnet that other networks already share, or undefined. */
async function findSharedSubnet(networks: readonly Docker.NetworkInspectInfo[]) {
  const isFree = isFreeOf(await usedSubnetsOf(networks));
  for (const whole of new Set(networks.flatMap(({ Labels }) => Labels?.[POOL_SUBNET_LABEL] ?? []))) {
    const subnet = subnetsIn(whole, APP_SUBNET_PREFIX).find(isFree);
    if (subnet !== undefined) return { whole, subnet };
  }
  return undefined;
}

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

  /** The subnets that Docker selected in the last probe, and that `createWithFixedRange` has not tried. */
  let probed = { subnets: [] as string[], at: 0 };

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
      const selected = created.filter((_, index) => !specs[index]?.subnets).map(({ id }) => id);
      const subnets = selected.length === 0 ? [] : subnetsOf(await list({ id: selected }, options));
      probed = { subnets: subnets.filter((each) => isIPv4(each.replace(/\/.*/, ''))), at: performance.now() };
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

  /** Runs `work` while no other probe runs. Two probes of one subnet would fail each other. */
  function withoutOtherProbes<T>(work: () => Promise<T>): Promise<T> {
    const result = lastProbe.then(work, work);
    lastProbe = result;
    return result;
  }

  /** The probes that wait for their turn, by their networks. */
  const waitingProbes = new Map<string, Promise<string | undefined>>();

  /** Calls for equal networks share a probe that starts after all of them, as when many apps fail over. */
  const sharedProbe: NetworkApi['networkProblem'] = (specs, { signal, ...options } = {}) => {
    const key = JSON.stringify(specs.map(({ subnets, ipv6 }) => [subnets, ipv6]));
    const result = waitingProbes.getOrInsertComputed(key, () =>
      withoutOtherProbes(() => {
        waitingProbes.delete(key);
        return probe(specs, options);
      }),
    );
    return signal ? unlessAborted(result, signal) : result;
  };

  /** Lets Docker select a subnet of its pools, and returns it with its first part. */
  async function takePoolSubnet(name: string, mayBeProbed: boolean, options: DockerCallOptions) {
    const hasSubnet = probed.subnets.length > 0 && performance.now() - probed.at < PROBED_SUBNET_LIFETIME_MS;
    const problem = mayBeProbed && hasSubnet ? undefined : await probe([{}], options);
    const whole = probed.subnets.shift();
    if (problem !== undefined || whole === undefined)
      throw new CoveyError(
        'failed',
        `Cannot create network ${name}: ${problem ?? 'Docker assigns no IPv4 subnet.'}`,
        { hint: 'Run `covey node doctor`, which checks the address pools of Docker.' },
      );
    return { whole, subnet: subnetsIn(whole, APP_SUBNET_PREFIX)[0] ?? whole };
  }

  /** Docker accepts fixed addresses only in a subnet that was requested, so covey selects one first. */
  async function createWithFixedRange(network: Docker.NetworkCreateOptions, options: DockerCallOptions) {
    for (let attempt = 1; ; attempt++) {
      const { whole, subnet } =
        (await findSharedSubnet(await list({}, options))) ??
        (await takePoolSubnet(network.Name, attempt === 1, options));
      const Labels = { ...network.Labels, [POOL_SUBNET_LABEL]: whole };
      const { gateway, dynamicRange } = splitSubnet(subnet);
      const Config = [{ Subnet: subnet, IPRange: dynamicRange, Gateway: gateway }];
      try {
        return await createBridge({ ...network, Labels, IPAM: { Driver: 'default', Config } }, options);
      } catch (thrown) {
        const isTaken = /overlap|already in use/i.test(asCoveyError(thrown).message);
        if (!isTaken || attempt === MAX_SUBNET_ATTEMPTS) throw thrown;
      }
    }
  }

  const disconnect: NetworkApi['disconnect'] = async (network, container, options) => {
    const leave = (abortSignal: AbortSignal) =>
      docker.getNetwork(network).disconnect({ Container: container, Force: true, abortSignal } as object);
    await ignoreDockerStatus(
      call(`disconnect container ${container} from network ${network}`, options, leave),
    );
  };

  const connect = (network: string, container: string, EndpointConfig: object, options?: DockerCallOptions) =>
    call(`connect container ${container} to network ${network}`, options, (abortSignal) =>
      // The library's types have no signal here, but it accepts one.
      docker.getNetwork(network).connect({ Container: container, EndpointConfig, abortSignal } as object),
    );

  const linkRelays: NetworkApi['linkRelays'] = (project, options) =>
    call('list containers', options, async (abortSignal) => {
      const filters = { name: [`^${linkRelayPrefix(project)}`] };
      const found = await docker.listContainers({ all: true, filters, abortSignal });
      return found.map(({ Names }) => (Names[0] ?? '').replace(/^\//, ''));
    });

  return {
    networks: async (options) => (await list({}, options)).map(({ Name }) => Name),

    bridgeNetworks: async (options) => (await list({ driver: ['bridge'] }, options)).map(({ Name }) => Name),

    networkProblem: sharedProbe,

    async freeSubnets(options) {
      const { DefaultAddressPools: pools } = await call('report its address pools', options, (abortSignal) =>
        fetchDockerSettings(docker, abortSignal),
      );
      const used = (await list({}, options)).filter(({ Name }) => !isProbeNetwork(Name));
      return countFreeSubnets(pools, subnetsOf(used), options?.hasFixedRange ? APP_SUBNET_PREFIX : 0);
    },

    usedSubnets: async (options) => usedSubnetsOf(await list({}, options)),

    subnet: async (network, options) =>
      subnetsOf((await list({ name: [network] }, options)).filter(({ Name }) => Name === network))[0],

    linkRelays,

    async removeNetworks(project, options) {
      for (const name of await linkRelays(project, options))
        await ignoreDockerStatus(
          call(`remove container ${name}`, options, (abortSignal) =>
            docker.getContainer(name).remove({ force: true, abortSignal }),
          ),
        );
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

    async createNetwork(name, { bridge, labels, offline, internal, ...options }) {
      const mtu = hostMtuOf(await list({ name: [CLUSTER_NETWORK] }, options));
      const Options = { 'com.docker.network.bridge.name': bridge, ...(mtu && { [MTU_OPTION]: mtu }) };
      const network = { Name: name, Options, ...(labels && { Labels: labels }) };
      const Subnet = internal?.subnet;
      const IPAM = Subnet && {
        Driver: 'default',
        Config: [{ Subnet, Gateway: splitSubnet(Subnet).gateway }],
      };
      const isolation = internal && { Internal: true, EnableIPv6: false, ...(IPAM && { IPAM }) };
      if (!offline) return void (await createBridge({ ...network, ...isolation }, options));
      const create = async () => {
        const existing = await list({}, options);
        if (existing.some(({ Name }) => Name === name)) return;
        const { ServerVersion } = await call('report its version', options, (abortSignal) =>
          fetchDockerSettings(docker, abortSignal),
        );
        const Config = [offlineIpamConfig(offline.subnet, subnetsOf(existing), ServerVersion)];
        await createBridge({ ...network, Internal: true, IPAM: { Driver: 'default', Config } }, options);
      };
      // Another call may take the same subnet first.
      await retry(create, { intervalMs: 200, timeoutMs: 2_000 }, options.signal);
    },

    async createPlainNetworks(networks, { hasFixedRange, isRequired, ...options }) {
      if (networks.length === 0) return;
      const existing = await list({}, options);
      const mtu = hostMtuOf(existing);
      const hasLowMtu = mtu !== undefined && Number(mtu) < DOCKER_DEFAULT_MTU;
      for (const { name, labels, driverOptions, isInternal, isAttachable, hasIpv6 } of networks) {
        if (existing.some(({ Name }) => Name === name)) continue;
        const network = {
          Name: name,
          Labels: labels,
          Options: { ...(hasLowMtu && { [MTU_OPTION]: mtu }), ...driverOptions },
          Internal: isInternal,
          Attachable: isAttachable,
          EnableIPv6: hasIpv6,
        };
        if (hasFixedRange) await withoutOtherProbes(() => createWithFixedRange(network, options));
        else if (hasLowMtu || isRequired) await createBridge(network, options);
      }
    },

    async projectNetworks(project, options) {
      const networks = await list({ label: [`com.docker.compose.project=${project}`] }, options);
      return networks.map(({ Name, Labels, IPAM }) => {
        const definition = Labels?.[NETWORK_DEFINITION_LABEL];
        const subnet = IPAM?.Config?.find(({ IPRange }) => IPRange)?.Subnet;
        return { name: Name, definition, fixedRange: definition && subnet && splitSubnet(subnet).fixedRange };
      });
    },

    async updateEndpoint(network, container, { fixedAddress, links }) {
      const { NetworkSettings } = await call(`inspect container ${container}`, undefined, (abortSignal) =>
        docker.getContainer(container).inspect({ abortSignal }),
      );
      const current = NetworkSettings.Networks[network];
      await disconnect(network, container);
      await connect(network, container, {
        ...current,
        ...(links && { Links: links }),
        ...(fixedAddress && { IPAMConfig: { ...current?.IPAMConfig, IPv4Address: fixedAddress } }),
      });
    },

    gateway: async (network, options) => {
      const found = await list({ name: [network] }, options);
      // Docker's name filter also matches substrings.
      return found.find(({ Name }) => Name === network)?.IPAM?.Config?.[0]?.Gateway;
    },

    subnets: async (options) =>
      (await list({}, options)).flatMap(({ Name, Driver, IPAM, Labels }) =>
        (IPAM?.Config ?? []).flatMap(({ Subnet = '', Gateway }) => {
          const hasIpv4 = isIPv4(Subnet.split('/')[0] ?? '');
          if (Subnet === '' || (!hasIpv4 && !options?.includesIpv6)) return [];
          return {
            network: Name,
            subnet: Subnet,
            // Older versions of Docker do not report the default gateway of a subnet that was requested.
            gateway: Gateway || (hasIpv4 ? splitSubnet(Subnet).gateway : ''),
            isBridge: Driver === 'bridge',
            project: Labels?.['com.docker.compose.project'],
          };
        }),
      ),

    removeNetwork: (name, options) => remove(name, name, options, [404, IN_USE_STATUS]),

    async connect(network, container, { aliases, links, address, ...options } = {}) {
      const EndpointConfig = {
        ...(aliases && { Aliases: [...aliases] }),
        ...(links && { Links: [...links] }),
        ...(address && { IPAMConfig: { IPv4Address: address } }),
      };
      await ignoreDockerStatus(connect(network, container, EndpointConfig, options), [IN_USE_STATUS]);
    },

    disconnect,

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
