import { isTenantNetwork, tenantNetworkOf } from '../../access/people.ts';
import { tenantBridgeName } from '../../docker/compose/tenancy.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { isPreviewNetwork } from '../../docker/preview/network.ts';
import { type Check, defineChecks, type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import type { Watched } from '../../lib/watched.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';

/**
 * How long a requested network may stay empty before it is removed. Its containers start in a later
 * step.
 */
const UNUSED_GRACE_MS = 10 * 60_000;

/**
 * Blocks the node's own ports, the cloud's metadata service and other Docker networks for tenants,
 * but not the sites. The forwarding rules are in the table `mangle`: Docker's nftables backend has no
 * chain `DOCKER-USER`, and its iptables backend puts its own rules first in the table `filter`.
 */
export const TENANT_FIREWALL_RULES = [
  'iptables -I INPUT -i cvt-+ -m conntrack --ctstate NEW -j REJECT',
  'iptables -I INPUT -i cvt-+ -p tcp -m multiport --dports 80,443 -j ACCEPT',
  'iptables -t mangle -I FORWARD -i cvt-+ -d 169.254.0.0/16 -j DROP',
  // Docker isolates its networks too, but deletes and reinserts that rule when it creates a network.
  'iptables -t mangle -I FORWARD -i cvt-+ -o cvt-+ -m physdev ! --physdev-is-bridged -j DROP',
  'iptables -t mangle -I FORWARD -i cvt-+ -o br-+ -j DROP',
  'iptables -t mangle -I FORWARD -i cvt-+ -o docker0 -j DROP',
];

const FIREWALL_HINT = `Run \`${TENANT_FIREWALL_RULES.join('; ')}\`, and configure the host to apply these rules at each boot.`;

/** Manages the Docker network of each tenant on this node. */
export interface TenantNetworks {
  /**
   * Creates a tenant's network if it is missing, and connects Caddy to it. Throws if Docker has no
   * address range left.
   */
  join(tenant: string, signal: AbortSignal | undefined): Promise<void>;
  /**
   * Keeps Caddy connected to the networks that have containers, even after its container is
   * recreated, and removes the unused networks. Runs until the signal aborts.
   */
  reconcile(
    containers: Pick<Watched<readonly Container[]>, 'get' | 'changes'>,
    signal: AbortSignal,
  ): Promise<void>;
  /** The checks of the host's firewall, which the operator has to configure. */
  checks: Check[];
}

export function createTenantNetworks({
  engine,
  caddy,
  port,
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
    | 'gateway'
    | 'exec'
  >;
  /** The name of Caddy's container. */
  caddy: string;
  /** The port on which this peer listens. */
  port: number;
  logger: Pick<Logger, 'warn'>;
  soon?: number;
}): TenantNetworks {
  /** When each network was last requested. It may not have a container yet. */
  const requestedAt = new Map<string, number>();
  const withLock = createKeyedLock();
  /** Serializes the changes, so that a network that a step has just created is not removed. */
  const serialized = (work: () => Promise<void>, signal: AbortSignal | undefined) =>
    withLock('networks', work, signal);

  /** Caddy's container may be missing. `reconcile` connects it once it has been recreated. */
  async function connectCaddy(network: string, signal: AbortSignal | undefined): Promise<void> {
    if (await engine.container(caddy, { signal })) await engine.connect(network, caddy, { signal });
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
    const existing = (await engine.networks({ signal })).filter(isTenantNetwork);
    const joined = await engine.containersByNetwork({ signal });
    for (const network of new Set([...existing, ...[...joined.keys()].filter(isTenantNetwork)]))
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

  /**
   * Probes the peer's port from Caddy's container. It is on the tenant networks, so the tenants'
   * containers can reach whatever it reaches there.
   */
  async function checkPorts(signal: AbortSignal): Promise<Finding> {
    const network = (await engine.networks({ signal })).find(
      (each) => isTenantNetwork(each) && !isPreviewNetwork(each),
    );
    const gateway = network && (await engine.gateway(network, { signal }));
    if (!gateway) return okFinding('no tenant has an app on this node');
    const argv = ['nc', '-z', '-w', '2', gateway, `${port}`];
    const { exitCode, stderr } = await engine.exec(caddy, argv, { signal });
    if (exitCode === 0)
      return warningFinding(
        "tenant containers can reach the node's own ports and the ports that other apps publish",
        FIREWALL_HINT,
      );
    const isConclusive = exitCode === 1 && !/usage/i.test(stderr);
    return okFinding(
      isConclusive
        ? "tenant containers cannot reach the node's own ports"
        : `not checked: \`nc -z\` is not available in ${caddy}`,
    );
  }

  return {
    checks: defineChecks(FIREWALL_HINT, { 'ports for tenants': checkPorts }),

    join: (tenant, signal) => {
      const network = tenantNetworkOf(tenant);
      const work = async () => {
        requestedAt.set(network, Date.now());
        if (!(await engine.networks({ signal })).includes(network))
          await engine.createNetwork(network, { bridge: tenantBridgeName(network), signal });
        await connectCaddy(network, signal);
      };
      return serialized(work, signal);
    },

    async reconcile(containers, signal) {
      const attempt = (current: readonly Container[]) =>
        serialized(() => reconcileAll(current, signal), signal).catch((thrown) => {
          // The next change or the next periodic pass retries.
          if (!signal.aborted)
            logger.warn(`Cannot reconcile the tenant networks: ${asCoveyError(thrown).message}`);
        });
      const onChanges = async () => {
        for await (const each of containers.changes(signal)) await attempt(each);
      };
      /**
       * Also runs periodically, because no event signals that a network's grace period has expired.
       */
      const periodically = async () => {
        while (!signal.aborted) {
          await sleep(graceMs, signal);
          if (!signal.aborted) await attempt(containers.get());
        }
      };
      await Promise.all([onChanges(), periodically()]);
    },
  };
}

/**
 * Returns the containers on tenant networks that have the name of another project's container as an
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
      if (!isTenantNetwork(network) || !all.some(isConflicting)) return [];
      return [{ container, network, aliases: all.filter((alias) => !isConflicting(alias)) }];
    }),
  );
}
