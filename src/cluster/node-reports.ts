// Indexed lookups in the nodes and members of `Memory`. A search for each app would take quadratic time.
import type { Member } from '../consul/members.ts';
import type { ContainerStatus } from '../generated/covey/v1/ContainerStatus.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import type { VolumeStatus } from '../generated/covey/v1/VolumeStatus.ts';
import { memoizeByObject } from '../lib/memoize.ts';

const reportsByName = memoizeByObject((nodes: readonly NodeStatus[]) =>
  Map.groupBy(nodes, ({ name }) => name),
);
const volumesByName = memoizeByObject((volumes: readonly VolumeStatus[]) =>
  Map.groupBy(volumes, ({ volume }) => volume),
);
const containersByApp = memoizeByObject((containers: readonly ContainerStatus[]) =>
  Map.groupBy(containers, ({ app }) => app),
);

const membersByName = memoizeByObject((members: readonly Member[]) =>
  Map.groupBy(members, ({ name }) => name),
);

export const memberStateOf = (members: readonly Member[], node: string): Member['state'] | undefined =>
  membersByName(members).get(node)?.[0]?.state;

/** Returns the last report of a node, even if the node is unreachable. */
export const nodeReportOf = (nodes: readonly NodeStatus[], node: string | null): NodeStatus | undefined =>
  node === null ? undefined : reportsByName(nodes).get(node)?.[0];

/** Returns undefined if the node is unreachable. */
export function currentReportOf(nodes: readonly NodeStatus[], node: string | null): NodeStatus | undefined {
  const report = nodeReportOf(nodes, node);
  return report?.reachable ? report : undefined;
}

export const volumeOn = (node: NodeStatus | undefined, volume: string): VolumeStatus | undefined =>
  node?.volumes && volumesByName(node.volumes).get(volume)?.[0];

export const appContainersIn = (
  containers: readonly ContainerStatus[] | undefined,
  app: string,
): readonly ContainerStatus[] => (containers && containersByApp(containers).get(app)) ?? [];

const callersByNode = memoizeByObject((nodes: readonly NodeStatus[]) => {
  const callers = new Map<string | undefined, string[]>();
  for (const { name = '', reachable, reach = [] } of nodes)
    for (const { node, reached } of reachable ? reach : []) {
      if (!reached || node === name) continue;
      if (!callers.has(node)) callers.set(node, []);
      callers.get(node)?.push(name);
    }
  return callers;
});

/** Returns the other reachable nodes whose peers can reach the peer of `node`. */
export const nodesReaching = (nodes: readonly NodeStatus[], node: string): readonly string[] =>
  callersByNode(nodes).get(node) ?? [];

/** Whether the node has reported that its newest snapshot of a volume is damaged. */
export const isReplicaDamaged = (nodes: readonly NodeStatus[], node: string, volume: string): boolean =>
  volumeOn(nodeReportOf(nodes, node), volume)?.isDamaged === true;
