import type { ClusterContext } from '../../cluster/context.ts';
import { nodeRows } from '../../cluster/placement/cluster-nodes.ts';
import { recordedAppsIn } from '../../cluster/view.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { clusterHealth } from '../status/index.ts';

export function nodesHandler({ memory }: Pick<ClusterContext, 'memory'>): RpcHandlers['Cluster']['Nodes'] {
  return async () => ({
    nodes: nodeRows({ ...clusterHealth(memory), apps: recordedAppsIn(memory.view()) }),
    checksProxyLabels: true,
  });
}
