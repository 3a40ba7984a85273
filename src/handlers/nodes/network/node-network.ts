import { join } from 'node:path';
import { reportedPeers } from '../../../cluster/node-support.ts';
import { type Check, defineChecks, okFinding, warningFinding } from '../../../lib/check.ts';
import { pathExists, readIfExists } from '../../../lib/files.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { Core } from '../../feature.ts';
import type { NodeRecovery } from '../recovery/node-recovery.ts';
import { type ConnectionDeps, connectionChecks, probeNodeHandler } from './connections.ts';
import { createFirewallNeeds, type FirewallNeeds } from './firewall-needs.ts';

const HINT =
  'Run `journalctl -u covey-firewall` on the node, fix the cause, and run `systemctl restart covey-firewall`.';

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

/** Reports the state that node/firewall has stored. */
export function firewallChecks(stateDirectory: string, settingsFile = '/etc/covey/firewall.conf'): Check[] {
  return defineChecks(HINT, {
    firewall: async () => {
      if (!(await pathExists(settingsFile))) return okFinding('not managed by covey');
      const status = (await readIfExists(join(stateDirectory, 'firewall-status'))) ?? '';
      const [, state, detail = 'the service is not running'] = /^(active|failed) (.+)/.exec(status) ?? [];
      return state === 'active'
        ? okFinding(`active, with ${detail}`)
        : warningFinding(`the rules are missing or outdated: ${detail}`, HINT);
    },
  });
}
