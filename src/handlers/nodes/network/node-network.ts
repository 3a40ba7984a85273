import { reportedPeers } from '../../../cluster/node-support.ts';
import type { Check } from '../../../lib/check.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { Core } from '../../feature.ts';
import type { NodeRecovery } from '../recovery/node-recovery.ts';
import { type ConnectionDeps, connectionChecks, probeNodeHandler } from './connections.ts';
import { firewallChecks } from './firewall-check.ts';
import { createFirewallNeeds, type FirewallNeeds } from './firewall-needs.ts';

/** Creates the parts of the feature `nodes` that concern the firewall and the ports between nodes. */
export function createNodeNetwork(
  { config, gossip, watched, cluster }: Pick<Core, 'config' | 'gossip' | 'watched' | 'cluster'>,
  recovery: Pick<NodeRecovery, 'nodes'>,
): { checks: Check[]; probeNode: RpcHandlers['Peer']['ProbeNode']; firewall: FirewallNeeds } {
  const connections: ConnectionDeps = {
    ...cluster,
    peerPort: config.listen.port,
    consulDataDirectory: config.consul.dataDir,
    isWitness: (member) => reportedPeers(gossip, [member])[0]?.peer?.witness === true,
    view: watched.view.get,
  };
  return {
    checks: [...connectionChecks(connections), ...firewallChecks(config.state)],
    probeNode: probeNodeHandler(connections),
    firewall: createFirewallNeeds({
      config,
      // The stored list survives a boot, and Consul's list also grows while there is no leader.
      nodes: () => [...recovery.nodes(), ...(gossip.members() ?? []).filter(({ state }) => state !== 'left')],
      logger: cluster.logger,
    }),
  };
}
