import { isAppNetwork, isManagedNetwork } from '../../access/people.ts';
import { tenantBridgeName } from '../../docker/compose/tenancy.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { offlineBridgeName } from '../../docker/offline/model.ts';
import { isOfflineProxyNetwork } from '../../docker/preview/offline.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Watched } from '../../lib/watched.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import type { ProxySubnets } from './proxy-subnets.ts';

/**
 * How long a requested network may stay empty before it is removed. Its containers start in a later
 * step.
 */
const UNUSED_GRACE_MS = 10 * 60_000;

/** Manages the Docker networks that Caddy shares with one tenant, one preview or one app with settings. */
export interface ManagedNetworks {
  /**
   * Creates such a network if it is missing, and connects Caddy to it. Throws if Docker has no
   * address range left.
   */
  join(network: string, signal: AbortSignal | undefined): Promise<void>;
  /**
   * Keeps Caddy connected to the networks that have containers, even after its container is
   * recreated, and removes the unused networks. Runs until the signal aborts.
   */
  reconcile(
    containers: Pick<Watched<readonly Container[]>, 'get' | 'changes'>,
    signal: AbortSignal,
  ): Promise<void>;
}

export function createManagedNetworks({
  engine,
  caddy,
  subnets,
  logger,
  soon: graceMs = UNUSED_GRACE_MS,
}: {
  engine: Pick<
    Engine,
    | 'networks'
    | 'containersByNetwork'
    | 'createNetwork'
    | 'removeNetwork'
    | 'connect'
    | 'disconnect'
    | 'container'
    | 'subnet'
  >;
  /** The name of Caddy's container. */
  caddy: string;
  subnets: ProxySubnets;
  logger: Pick<Logger, 'warn'>;
  soon?: number;
}): ManagedNetworks {
  /** When each network was last requested. It may not have a container yet. */
  const requestedAt = new Map<string, number>();
  const withLock = createKeyedLock();
  /** Serializes the changes, so that a network that a step has just created is not removed. */
  const serialized = (work: () => Promise<void>, signal: AbortSignal | undefined) =>
    withLock('networks', work, signal);

  /** Caddy's container may be missing. `reconcile` connects it once it has been recreated. */
  async function connectCaddy(network: string, signal: AbortSignal | undefined): Promise<void> {
    const container = await engine.container(caddy, { signal });
    if (container === undefined || network in container.endpoints) return;
    const subnet = isAppNetwork(network) ? await engine.subnet(network, { signal }) : undefined;
    await engine.connect(network, caddy, { address: subnet && subnets.proxyAddressIn(subnet), signal });
  }

  async function createNetwork(network: string, signal: AbortSignal | undefined): Promise<void> {
    if (isOfflineProxyNetwork(network))
      return engine.createNetwork(network, { bridge: offlineBridgeName(network), offline: {}, signal });
    // The network is internal, so a service reaches the internet only if its own networks do.
    const internal = isAppNetwork(network) && { internal: { subnet: await subnets.choose(network, signal) } };
    await engine.createNetwork(network, { bridge: tenantBridgeName(network), ...internal, signal });
  }

  async function reconcileNetwork(
    network: string,
    { exists, attached }: { exists: boolean; attached: readonly string[] },
    signal: AbortSignal,
  ): Promise<void> {
    if (!exists) {
      // The network was removed externally. Docker does not start a container that is attached to a
      // missing network.
      if (attached.includes(caddy)) await engine.disconnect(network, caddy, { signal });
      return;
    }
    if (attached.some((name) => name !== caddy)) {
      if (!attached.includes(caddy)) await connectCaddy(network, signal);
      return;
    }
    if (Date.now() - (requestedAt.get(network) ?? 0) < graceMs) return;
    requestedAt.delete(network);
    if (attached.includes(caddy)) await engine.disconnect(network, caddy, { signal });
    await engine.removeNetwork(network, { signal });
  }

  async function reconcileAll(containers: readonly Container[], signal: AbortSignal): Promise<void> {
    const existing = (await engine.networks({ signal })).filter(isManagedNetwork);
    const joined = await engine.containersByNetwork({ signal });
    for (const network of new Set([...existing, ...[...joined.keys()].filter(isManagedNetwork)]))
      await reconcileNetwork(
        network,
        { exists: existing.includes(network), attached: joined.get(network) ?? [] },
        signal,
      );
    for (const { container, network, aliases } of findConflictingAliases(containers)) {
      const { id, links } = container;
      await engine.disconnect(network, id, { signal });
      await engine.connect(network, id, { aliases, links, signal });
    }
  }

  return {
    join: (network, signal) => {
      const work = async () => {
        requestedAt.set(network, Date.now());
        if ((await engine.subnet(network, { signal })) === undefined) await createNetwork(network, signal);
        await connectCaddy(network, signal);
      };
      return serialized(work, signal);
    },

    async reconcile(containers, signal) {
      const attempt = (current: readonly Container[]) =>
        serialized(() => reconcileAll(current, signal), signal).catch((thrown) => {
          // The next change or the next periodic pass retries.
          if (!signal.aborted)
            logger.warn(`Cannot reconcile Caddy's networks: ${asCoveyError(thrown).message}`);
        });
      const onChanges = async () => {
        for await (const each of containers.changes(signal)) await attempt(each);
      };
      // Also runs periodically, because no event signals that a network's grace period has expired.
      const periodic = { intervalMs: graceMs, waitsFirst: true };
      await Promise.all([onChanges(), poll(() => attempt(containers.get()), periodic, signal)]);
    },
  };
}

/**
 * Returns the containers on managed networks that have the name of another project's container as an
 * alias, each with the aliases that it may keep. While the other container is down, Caddy would
 * send its requests to the one with the alias.
 */
export function findConflictingAliases(
  containers: readonly Pick<Container, 'id' | 'name' | 'project' | 'aliases' | 'links'>[],
): { container: Pick<Container, 'id' | 'links'>; network: string; aliases: string[] }[] {
  const owners = new Map(containers.map(({ name, project }) => [name.toLowerCase(), project]));
  return containers.flatMap((container) =>
    Object.entries(container.aliases).flatMap(([network, all]) => {
      const isConflicting = (alias: string) =>
        (owners.get(alias.toLowerCase()) ?? container.project) !== container.project;
      if (!isManagedNetwork(network) || !all.some(isConflicting)) return [];
      return [{ container, network, aliases: all.filter((alias) => !isConflicting(alias)) }];
    }),
  );
}
