import { readApp } from '../../../../../src/cluster/view.ts';
import type { Member } from '../../../../../src/consul/members.ts';
import type { ContainerStatus } from '../../../../../src/generated/covey/v1/ContainerStatus.ts';
import type { NodeStatus } from '../../../../../src/generated/covey/v1/NodeStatus.ts';
import { diffObservations } from '../../../../../src/handlers/events/detect/diff.ts';
import type { ClusterObservation } from '../../../../../src/handlers/events/detect/observation.ts';

export const NOW = Date.UTC(2026, 2, 1, 10);
export const APP = 'shop_master.ddb14';

export const member = (name: string, state: Member['state'] = 'alive'): Member => ({
  name,
  state,
  server: true,
  address: `10.0.0.${name.at(-1)}`,
});

/** Returns the status of a node that reaches all other nodes. */
export const node = (name: string, more: NodeStatus = {}): NodeStatus => ({
  name,
  reachable: true,
  version: '1.0.0',
  generation: 7,
  reach: ['node1', 'node2', 'node3']
    .filter((other) => other !== name)
    .map((other) => ({ node: other, reached: true, since: NOW - 3_600_000 })),
  ...more,
});

/**
 * Returns a node's reachability reports. `unreached` has the milliseconds for which each node has
 * been unreachable.
 */
export const reachOf = (unreached: Record<string, number>, all = ['node1', 'node2', 'node3']) =>
  all.map((other) => {
    const span = unreached[other];
    return { node: other, reached: span === undefined, since: NOW - (span ?? 3_600_000) };
  });

export const container = (more: ContainerStatus = {}): ContainerStatus => ({
  app: APP,
  service: 'web',
  name: 'shop-web-1',
  state: 'running',
  health: '',
  restarts: 0,
  ...more,
});

export const record = (more: object = {}): string =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2', deploy_id: 'd1', ...more });

/** Returns a view from records by app name, each with its index. */
export const viewOf = (
  records: Record<string, [value: string, index: number]>,
  maintenance: string[] = [],
) => ({
  apps: Object.entries(records).map(([name, [value, index]]) => readApp(name, value, index)),
  maintenance: new Set(maintenance),
});

/** Returns an observation of three healthy nodes, as node1 sees them. */
export const observation = (more: Partial<ClusterObservation> = {}): ClusterObservation => ({
  at: NOW,
  self: 'node1',
  isConsulReachable: true,
  replicas: [],
  view: viewOf({}),
  members: [member('node1'), member('node2'), member('node3')],
  nodes: [node('node1'), node('node2'), node('node3')],
  ...more,
});

/** Returns the kind, app and node of each event between two observations. */
export const eventsBetween = (
  before: Partial<ClusterObservation>,
  after: Partial<ClusterObservation>,
): string[] =>
  diffObservations(observation(before), observation(after)).map(({ kind, app, node: nodeName }) =>
    [kind, app, nodeName].filter((each) => each !== undefined).join(' '),
  );
