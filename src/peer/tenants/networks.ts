import { isTenantNetwork, networkOf } from '../../access/people.ts';
import { bridgeOf } from '../../docker/compose/tenancy.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { isPreviewNetwork } from '../../docker/preview/network.ts';
import { type Check, checks, type Finding, ok, warning } from '../../doctor/check.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import type { Watched } from '../../lib/watched.ts';
import { keyedLock } from '../../volumes/keyed-lock.ts';

/** Between the step that wants a network and the containers on it, in milliseconds. */
const SOON = 10 * 60_000;

/**
 * Blocks the node's own ports and the cloud's metadata service for tenants, but not the sites. The
 * last rule is in the table `mangle`: Docker's nftables backend has no chain `DOCKER-USER`, and its
 * iptables backend puts its own rules first in the `FORWARD` chain of the table `filter`.
 */
export const TENANT_FIREWALL_RULES = [
  'iptables -I INPUT -i cvt-+ -m conntrack --ctstate NEW -j REJECT',
  'iptables -I INPUT -i cvt-+ -p tcp -m multiport --dports 80,443 -j ACCEPT',
  'iptables -t mangle -I FORWARD -i cvt-+ -d 169.254.0.0/16 -j DROP',
];

const RULES = `Run \`${TENANT_FIREWALL_RULES.join('; ')}\`, and configure the host to apply these rules at each boot.`;

/** Each tenant's network on this node. */
export interface TenantNetworks {
  /** Makes a tenant's network, if it is not there, and puts Caddy on it. Errors: no room for it. */
  join(tenant: string, signal: AbortSignal | undefined): Promise<void>;
  /**
   * Keeps Caddy on the networks that have containers, whoever made it anew, and removes the others.
   * Ends by the signal.
   */
  tend(
    containers: Pick<Watched<readonly Container[]>, 'get' | 'changes'>,
    signal: AbortSignal,
  ): Promise<void>;
  /** Of the host's firewall, which is its operator's. */
  checks: Check[];
}

export function createTenantNetworks({
  engine,
  caddy,
  port,
  logger,
  soon = SOON,
}: {
  engine: Pick<
    Engine,
    | 'networks'
    | 'joined'
    | 'makeNetwork'
    | 'removeNetwork'
    | 'connect'
    | 'disconnect'
    | 'container'
    | 'gateway'
    | 'exec'
  >;
  /** Name of Caddy's container. */
  caddy: string;
  /** On which this peer listens. */
  port: number;
  logger: Pick<Logger, 'warn'>;
  soon?: number;
}): TenantNetworks {
  /** When somebody last wanted a network that may have no container yet. */
  const wanted = new Map<string, number>();
  const locked = keyedLock();
  /** One after the other: what a step has just made must not go. */
  const inTurn = (work: () => Promise<void>, signal: AbortSignal | undefined) =>
    locked('networks', work, signal);

  /** Caddy may be away: who makes its container anew has `tend` see to it. */
  async function connectCaddy(network: string, signal: AbortSignal | undefined): Promise<void> {
    if (await engine.container(caddy, { signal })) await engine.connect(network, caddy, { signal });
  }

  async function tendOne(
    network: string,
    { isHere, on }: { isHere: boolean; on: readonly string[] },
    signal: AbortSignal,
  ): Promise<void> {
    if (!isHere) {
      // Somebody has removed it, and Docker starts no container that is to be on such a network.
      if (on.includes(caddy)) await engine.disconnect(network, caddy, { signal });
      return;
    }
    if (on.some((name) => name !== caddy)) {
      if (!on.includes(caddy)) await connectCaddy(network, signal);
      return;
    }
    if (Date.now() - (wanted.get(network) ?? 0) < soon) return;
    wanted.delete(network);
    if (on.includes(caddy)) await engine.disconnect(network, caddy, { signal });
    await engine.removeNetwork(network, { signal });
  }

  async function look(containers: readonly Container[], signal: AbortSignal): Promise<void> {
    const here = (await engine.networks({ signal })).filter(isTenantNetwork);
    const joined = await engine.joined({ signal });
    for (const network of new Set([...here, ...[...joined.keys()].filter(isTenantNetwork)]))
      await tendOne(network, { isHere: here.includes(network), on: joined.get(network) ?? [] }, signal);
    for (const { container, network, aliases } of mistaken(containers)) {
      const { id, links } = container;
      await engine.disconnect(network, id, { signal });
      await engine.connect(network, id, { aliases, links, signal });
    }
  }

  /** Caddy's container is on the networks of tenants: what it reaches there, theirs do too. */
  async function lookAtPorts(signal: AbortSignal): Promise<Finding> {
    const network = (await engine.networks({ signal })).find(
      (each) => isTenantNetwork(each) && !isPreviewNetwork(each),
    );
    const gateway = network && (await engine.gateway(network, { signal }));
    if (!gateway) return ok('no tenant has an app on this node');
    const argv = ['nc', '-z', '-w', '2', gateway, `${port}`];
    const { exitCode, stderr } = await engine.exec(caddy, argv, { signal });
    if (exitCode === 0)
      return warning(
        "tenant containers can reach the node's own ports and the ports that other apps publish",
        RULES,
      );
    const isKnown = exitCode === 1 && !/usage/i.test(stderr);
    return ok(
      isKnown
        ? "tenant containers cannot reach the node's own ports"
        : `not checked: \`nc -z\` is not available in ${caddy}`,
    );
  }

  return {
    checks: checks(RULES, { 'ports for tenants': lookAtPorts }),

    join: (tenant, signal) => {
      const network = networkOf(tenant);
      const work = async () => {
        wanted.set(network, Date.now());
        if (!(await engine.networks({ signal })).includes(network))
          await engine.makeNetwork(network, { bridge: bridgeOf(network), signal });
        await connectCaddy(network, signal);
      };
      return inTurn(work, signal);
    },

    async tend(containers, signal) {
      const attempt = (now: readonly Container[]) =>
        inTurn(() => look(now, signal), signal).catch((thrown) => {
          // The next change, or the next look, tries again.
          if (!signal.aborted)
            logger.warn(`Cannot reconcile the tenant networks: ${asCoveyError(thrown).message}`);
        });
      const now = async () => {
        for await (const each of containers.changes(signal)) await attempt(each);
      };
      /** That a network is not wanted any more nothing tells. */
      const again = async () => {
        while (!signal.aborted) {
          await sleep(soon, signal);
          if (!signal.aborted) await attempt(containers.get());
        }
      };
      await Promise.all([now(), again()]);
    },
  };
}

/**
 * Containers on tenants' networks that have the name of somebody else's container for an alias:
 * while that one is away, Caddy would take them for it. With the aliases that they may keep.
 */
export function mistaken(
  containers: readonly Pick<Container, 'id' | 'name' | 'project' | 'aliases' | 'links'>[],
): { container: Pick<Container, 'id' | 'links'>; network: string; aliases: string[] }[] {
  const owners = new Map(containers.map(({ name, project }) => [name.toLowerCase(), project]));
  return containers.flatMap((container) =>
    Object.entries(container.aliases).flatMap(([network, all]) => {
      const isOthers = (alias: string) =>
        (owners.get(alias.toLowerCase()) ?? container.project) !== container.project;
      if (!isTenantNetwork(network) || !all.some(isOthers)) return [];
      return [{ container, network, aliases: all.filter((alias) => !isOthers(alias)) }];
    }),
  );
}
