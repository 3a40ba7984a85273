import { recordedAppsIn } from '../../cluster/view.ts';
import type { NodeTenants } from '../../engine/actions/admit.ts';
import { tenantSteps } from '../../engine/actions/table.ts';
import type { Core, Feature } from '../feature.ts';
import { projectNamesHandler } from './app-names.ts';
import { readFirewallRules, tenantFirewallCheck } from './firewall.ts';
import { createTenantNetworks } from './networks.ts';
import { createNodeTenants } from './node-tenants.ts';

export interface TenantsFeature extends Feature {
  tenants: NodeTenants;
  /** Returns the last measured disk usage of each tenant on this node. */
  diskUsage: ReturnType<typeof createNodeTenants>['disks']['measured'];
  freeQuota: ReturnType<typeof createNodeTenants>['disks']['freeBytes'];
}

/** Isolates the apps of tenants with networks and cgroups, and enforces their quotas. */
export function tenantsFeature({
  config,
  docker,
  store,
  peers,
  proxies,
  watched,
  cluster: { node, kv, logger },
}: Core): TenantsFeature {
  const { containers, view } = watched;
  const networks = createTenantNetworks({ engine: docker, caddy: config.caddyContainer, logger });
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
    diskUsage: tenants.disks.measured,
    freeQuota: tenants.disks.freeBytes,
    handlers: { Peer: { ProjectNames: projectNamesHandler({ store, engine: docker }) } },
    steps: [tenantSteps.bind({ engine: docker, tenants })],
    tasks: {
      'tenant networks': (signal) => networks.reconcile(containers, signal),
      'tenant disk usage': async (signal) => {
        await proxies.waitForView(signal);
        await tenants.disks.run(signal);
      },
    },
    periodicChecks: [...tenants.disks.checks, firewallCheck],
  };
}
