import { networkInterfaces } from 'node:os';
import { recordedAppsIn } from '../../cluster/view.ts';
import type { NodeTenants } from '../../engine/actions/admit.ts';
import { tenantSteps } from '../../engine/actions/table.ts';
import { poll } from '../../lib/retry.ts';
import type { Core, Feature } from '../feature.ts';
import type { IngressFeature } from '../ingress/index.ts';
import { projectNamesHandler } from './app-names.ts';
import { readFirewallRules, tenantFirewallCheck } from './firewall.ts';
import { releaseFormerNetworks } from './former-networks.ts';
import { createManagedNetworks } from './managed-networks.ts';
import { createNodeTenants } from './node-tenants.ts';
import { createOfflineNetworks, type OfflineNetworks } from './offline-networks.ts';
import { createProxySubnets } from './proxy-subnets.ts';

const OFFLINE_RECONCILE_MS = 60_000;

export interface TenantsFeature extends Feature {
  tenants: NodeTenants;
  prepareOffline: OfflineNetworks['prepare'];
  /** Returns the last measured disk usage of each tenant on this node. */
  diskUsage: ReturnType<typeof createNodeTenants>['disks']['measured'];
  freeQuota: ReturnType<typeof createNodeTenants>['disks']['freeBytes'];
}

/**
 * Isolates the apps of tenants with networks and cgroups, and enforces their quotas. Also provides the
 * networks of previews and isolated copies, and the proxy networks of apps with settings.
 */
export function tenantsFeature(
  { config, docker, store, peers, proxies, watched, cluster: { node, kv, members, logger } }: Core,
  ingress: IngressFeature,
): TenantsFeature {
  const { containers, view } = watched;
  const subnets = createProxySubnets({
    range: config.proxyNetworks,
    kv,
    engine: docker,
    apps: () => view.get()?.apps.map(({ name }) => name),
    logger,
  });
  const networks = createManagedNetworks({ engine: docker, caddy: config.caddyContainer, subnets, logger });
  const offline = createOfflineNetworks({
    engine: docker,
    nodeAddresses: async () => {
      const local = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
      const all = [...local, ...(await members()), ...ingress.publicAddresses()];
      return [...all.map(({ address }) => address), ...ingress.floatingAddresses()];
    },
  });
  const firewallCheck = tenantFirewallCheck({
    node,
    apps: () => recordedAppsIn(view.get() ?? { apps: [] }),
    readRules: readFirewallRules,
    engine: docker,
    caddy: config.caddyContainer,
    port: peers.port,
  });
  const tenants = createNodeTenants({ kv, engine: docker, networks, containers, view: view.get, logger });
  return {
    tenants,
    prepareOffline: offline.prepare,
    diskUsage: tenants.disks.measured,
    freeQuota: tenants.disks.freeBytes,
    handlers: { Peer: { ProjectNames: projectNamesHandler({ store, engine: docker }) } },
    steps: [tenantSteps.bind({ engine: docker, tenants })],
    tasks: {
      "Caddy's networks": (signal) => networks.reconcile(containers, signal),
      'former networks': (signal) => releaseFormerNetworks({ engine: docker, containers, logger }, signal),
      'offline networks': (signal) =>
        poll(
          () => offline.reconcile(signal),
          {
            intervalMs: OFFLINE_RECONCILE_MS,
            retryMs: 1_000,
            onError: ({ message }) => logger.warn(`Cannot reconcile the offline networks: ${message}`),
          },
          signal,
        ),
      'tenant disk usage': async (signal) => {
        await proxies.waitForView(signal);
        await tenants.disks.run(signal);
      },
    },
    periodicChecks: [...tenants.disks.checks, firewallCheck],
  };
}
