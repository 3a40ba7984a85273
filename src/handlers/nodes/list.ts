import { balancedServicesOn } from '../../app/definition/balanced.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { NodeGossip } from '../../cluster/node-gossip.ts';
import { recordedAppsIn } from '../../cluster/view.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { clusterHealth } from '../status/outages.ts';

export function nodesHandler({
  memory,
  gossip,
}: Pick<ClusterContext, 'memory'> & { gossip: Pick<NodeGossip, 'states'> }): RpcHandlers['Cluster']['Nodes'] {
  const isWitness = (node: string) => {
    const state = gossip.states().get(node);
    return state !== undefined && publishedFactsOf(state).peer?.witness === true;
  };
  return async () => {
    const { nodes: reports, members } = clusterHealth(memory);
    const statuses = new Map(reports.map((status) => [status.name, status]));
    const records = recordedAppsIn(memory.view());
    return {
      nodes: members.map(({ name, address, state }) => ({
        name,
        address,
        state,
        version: statuses.get(name)?.version ?? '',
        commit: statuses.get(name)?.commit ?? '',
        masters: records.filter(({ record }) => record.master === name).length,
        slaves: records.filter(({ record }) => record.slave === name).length,
        servicesOf: records.filter(({ record }) => balancedServicesOn(name, record).length > 0).length,
        silent: statuses.get(name)?.reachable !== true,
        load: statuses.get(name)?.load ?? null,
        witness: isWitness(name),
      })),
    };
  };
}
