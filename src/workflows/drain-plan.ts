import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../generated/covey/v1/Node.ts';
import { CoveyError } from '../lib/errors.ts';

/** The master and slave of an app. An empty string means none. */
interface Placement {
  master: string;
  slave: string;
}

export interface DrainMove {
  app: string;
  repo: string;
  branch: string;
  from: Placement;
  to: Placement;
}

export interface DrainPlan {
  /** Sorted by app name. */
  moves: DrainMove[];
  /** Apps that keep their replica on the node. */
  replicas: string[];
  /** Apps with services on the node because of the `covey.nodes` label. No move affects those. */
  services: string[];
  /** Apps whose records are unreadable, so that their placement is unknown. */
  unreadable: { app: string; error: string }[];
}

interface DrainSpec {
  node: string;
  /** The target for apps without a live slave. If empty, the node with the fewest apps is used. */
  to: string;
  /** Also moves the replicas, because the node is to leave the cluster. */
  replicas: boolean;
}

type AppSummary = Pick<App, 'name' | 'repo' | 'branch' | 'master' | 'slave' | 'error' | 'quorum' | 'even'> &
  MultiNodeApp;
/** The nodes that run services of a multi-node app. */
interface MultiNodeApp {
  name: string;
  balanced: readonly { node: string; members: readonly { service: string }[] }[];
}
type NodeSummary = Pick<Node, 'name' | 'state' | 'version' | 'masters' | 'slaves' | 'witness'>;

/**
 * Plans the moves that drain a node. An app moves to its slave, which has its data. Apps without a
 * live slave move to the specified node, or else each to the node that has the fewest apps by then.
 * Nothing moves to a witness, unless it is the specified node.
 * @throws CoveyError `not-found` for an unknown node, `refused` for one that is not alive,
 * `invalid`
 */
export function planDrain(
  spec: DrainSpec,
  { apps, nodes }: { apps: readonly AppSummary[]; nodes: readonly NodeSummary[] },
): DrainPlan {
  const { node, to, replicas } = spec;
  assertDrainable(spec, nodes);
  assertQuorumSurvives(node, { apps, nodes });
  const canRunApps = (name: string) =>
    nodes.some((each) => each.name === name && each.state === 'alive' && !each.witness);
  const loads = trackLoads(nodes, node);
  const sorted = apps.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const readable = sorted.filter(({ error }) => error === '');
  // An app that consists only of quorum services gains nothing from another master.
  const mastered = readable.filter(({ master, even }) => master === node && !even);
  const replicated = readable.filter(({ slave }) => slave === node);
  // Assign the apps with a fixed target first, so that the others are spread over the remaining
  // capacity.
  const masters = new Map<string, string>();
  for (const { name, slave } of mastered) if (canRunApps(slave)) masters.set(name, loads.assign(slave));
  for (const { name } of mastered.filter((app) => !masters.has(app.name))) {
    const master = to === '' ? loads.idlest('masters') : to;
    if (master === undefined) throw noTargetError();
    masters.set(name, loads.assign(master));
  }
  const slaveOf = (master: string, { slave }: AppSummary): string => {
    if (slave === '') return '';
    if (!replicas) return node;
    const other = loads.idlest('slaves', master);
    return other === undefined ? '' : loads.assign(other, 'slaves');
  };
  const moved = [...mastered, ...(replicas ? replicated : [])].map((app): DrainMove => {
    const { name, repo, branch } = app;
    const master = masters.get(name) ?? app.master;
    const from = { master: app.master, slave: app.slave };
    return { app: name, repo, branch, from, to: { master, slave: slaveOf(master, app) } };
  });
  return {
    moves: moved.toSorted((a, b) => (a.app < b.app ? -1 : 1)),
    replicas: replicas ? [] : replicated.map(({ name }) => name),
    services: appsWithServicesOn(node, readable),
    unreadable: sorted.filter(({ error }) => error !== '').map(({ name, error }) => ({ app: name, error })),
  };
}

/** Returns the sorted names of the multi-node apps that have services on the node. */
export function appsWithServicesOn(node: string, apps: readonly MultiNodeApp[]): string[] {
  const found = apps.filter(({ balanced }) => balanced.some((each) => each.node === node));
  return found.map(({ name }) => name).toSorted();
}

/**
 * Tracks the number of apps on the other nodes. A witness, or a node whose peer is unreachable, is
 * never chosen automatically.
 */
function trackLoads(nodes: readonly NodeSummary[], drained: string) {
  const loads = nodes
    .filter(({ name, state, version }) => name !== drained && state === 'alive' && version !== '')
    .filter(({ witness }) => !witness)
    .map(({ name, masters, slaves }) => ({ name, masters, slaves }));
  return {
    /** Counts one more app for the node, and returns the node. */
    assign: (node: string, role: 'masters' | 'slaves' = 'masters'): string => {
      const load = loads.find(({ name }) => name === node);
      if (load) load[role] += 1;
      return node;
    },
    /** Returns the least loaded node for the role, or undefined if there is none except `other`. */
    idlest: (role: 'masters' | 'slaves', other = ''): string | undefined => {
      const weight = ({ masters, slaves }: (typeof loads)[number]) =>
        role === 'masters' ? masters : masters + slaves;
      const byWeight = loads.toSorted(
        (a, b) => weight(a) - weight(b) || a.slaves - b.slaves || (a.name < b.name ? -1 : 1),
      );
      return byWeight.find(({ name }) => name !== other)?.name;
    },
  };
}

function memberOf(name: string, nodes: readonly NodeSummary[]): NodeSummary {
  const member = nodes.find((each) => each.name === name);
  if (member) return member;
  throw new CoveyError('not-found', `There is no node ${name}.`, {
    hint: 'Run `covey nodes` to list the nodes.',
  });
}

function assertDrainable({ node, to }: DrainSpec, nodes: readonly NodeSummary[]): void {
  for (const name of to === '' ? [node] : [node, to]) {
    const member = memberOf(name, nodes);
    if (member.state === 'alive') continue;
    throw new CoveyError('refused', `${name} is not alive: its state in Consul is "${member.state}".`, {
      hint:
        name === node
          ? 'Bring the node back to move its apps. Or fail them over with `covey move APP --to NODE --from-replica`, which loses the writes since the last replication.'
          : 'Specify another node with `--to`, or omit `--to`.',
    });
  }
  if (node === to) {
    throw new CoveyError('invalid', `Cannot drain ${node} to itself.`, {
      hint: 'Specify another node with `--to`, or omit `--to`.',
    });
  }
}

/**
 * Checks that all quorum services can do without the node.
 * @throws CoveyError `refused` if the node runs a member that a service needs, `not-found`
 */
export function assertQuorumSurvives(
  node: string,
  {
    apps,
    nodes,
  }: { apps: readonly Pick<AppSummary, 'name' | 'balanced' | 'quorum'>[]; nodes: readonly NodeSummary[] },
): void {
  memberOf(node, nodes);
  for (const { name, balanced, quorum } of apps) {
    const membersOnNode = balanced.find((each) => each.node === node)?.members ?? [];
    const atRisk = quorum.find(
      ({ service, well: healthy, needed }) =>
        healthy <= needed && membersOnNode.some((member) => member.service === service),
    );
    if (atRisk === undefined) continue;
    const { service, members, well: healthy } = atRisk;
    const hint = `Run \`covey app ${name}\` to find the unhealthy members, and fix them first.`;
    if (healthy === 1)
      throw new CoveyError(
        'refused',
        `${node} runs the last healthy member of service ${service} of ${name} (${members} members in total). This member may have the only complete copy of the data.`,
        { hint },
      );
    throw new CoveyError(
      'refused',
      `${node} runs one of the last ${healthy} healthy members of service ${service} of ${name} (${members} members in total). Without this member, the service cannot accept writes.`,
      { hint },
    );
  }
}

function noTargetError(): CoveyError {
  return new CoveyError('refused', 'No other node is available to run the apps.', {
    hint: 'Run `covey nodes` and check that another node is alive and that its peer is reachable. A witness is used only with `--to`.',
  });
}
