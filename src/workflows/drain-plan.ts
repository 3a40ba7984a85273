import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../generated/covey/v1/Node.ts';
import { CoveyError } from '../lib/errors.ts';

/** Master and slave of an app; empty: none. */
interface Place {
  master: string;
  slave: string;
}

export interface Move {
  app: string;
  repo: string;
  branch: string;
  from: Place;
  to: Place;
}

export interface DrainPlan {
  /** By name. */
  moves: Move[];
  /** Apps that keep their replica on the node. */
  replicas: string[];
  /** Apps with services on the node by the label covey.nodes: no move takes these from it. */
  services: string[];
  /** Apps of which nobody knows where they are, with what is wrong with their records. */
  unreadable: { app: string; error: string }[];
}

interface Wanted {
  node: string;
  /** Where those go that have no living slave; empty: to the node that has the fewest. */
  to: string;
  /** The node is to leave: it keeps no replica either. */
  replicas: boolean;
}

type Known = Pick<App, 'name' | 'repo' | 'branch' | 'master' | 'slave' | 'error' | 'quorum' | 'even'> &
  Spread;
/** Which nodes have services of an app that runs on several. */
interface Spread {
  name: string;
  balanced: readonly { node: string; members: readonly { service: string }[] }[];
}
type Member = Pick<Node, 'name' | 'state' | 'version' | 'masters' | 'slaves'>;

/**
 * Where the apps of a node go: to their slave, which has their data. The others go to one node that
 * is named, or each to the one that has the fewest by then.
 * @throws CoveyError `not-found` and `refused` for a node that is none or not alive, `invalid`
 */
export function planDrain(
  wanted: Wanted,
  { apps, nodes }: { apps: readonly Known[]; nodes: readonly Member[] },
): DrainPlan {
  const { node, to, replicas } = wanted;
  assertDrainable(wanted, nodes);
  assertSpared(node, { apps, nodes });
  const isAlive = (name: string) => nodes.some((each) => each.name === name && each.state === 'alive');
  const loads = loadsOf(nodes, node);
  const sorted = apps.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const readable = sorted.filter(({ error }) => error === '');
  // What runs alike on several nodes and decides by majority gains nothing by another master.
  const own = readable.filter(({ master, even }) => master === node && !even);
  const kept = readable.filter(({ slave }) => slave === node);
  // Those whose target is given come first: the others are spread over what is left.
  const masters = new Map<string, string>();
  for (const { name, slave } of own) if (isAlive(slave)) masters.set(name, loads.give(slave));
  for (const { name } of own.filter((app) => !masters.has(app.name))) {
    const master = to === '' ? loads.idlest('masters') : to;
    if (master === undefined) throw nowhere();
    masters.set(name, loads.give(master));
  }
  const slaveOf = (master: string, { slave }: Known): string => {
    if (slave === '') return '';
    if (!replicas) return node;
    const other = loads.idlest('slaves', master);
    return other === undefined ? '' : loads.give(other, 'slaves');
  };
  const moved = [...own, ...(replicas ? kept : [])].map((app): Move => {
    const { name, repo, branch } = app;
    const master = masters.get(name) ?? app.master;
    const from = { master: app.master, slave: app.slave };
    return { app: name, repo, branch, from, to: { master, slave: slaveOf(master, app) } };
  });
  return {
    moves: moved.toSorted((a, b) => (a.app < b.app ? -1 : 1)),
    replicas: replicas ? [] : kept.map(({ name }) => name),
    services: servicesOn(node, readable),
    unreadable: sorted.filter(({ error }) => error !== '').map(({ name, error }) => ({ app: name, error })),
  };
}

/** Names of the apps that have services on the node as on others, in order. */
export function servicesOn(node: string, apps: readonly Spread[]): string[] {
  const found = apps.filter(({ balanced }) => balanced.some((each) => each.node === node));
  return found.map(({ name }) => name).toSorted();
}

/** What the other nodes carry. One whose peer is silent is chosen only where it is named. */
function loadsOf(nodes: readonly Member[], drained: string) {
  const loads = nodes
    .filter(({ name, state, version }) => name !== drained && state === 'alive' && version !== '')
    .map(({ name, masters, slaves }) => ({ name, masters, slaves }));
  return {
    /** The node gets one more. */
    give: (node: string, role: 'masters' | 'slaves' = 'masters'): string => {
      const load = loads.find(({ name }) => name === node);
      if (load) load[role] += 1;
      return node;
    },
    /** Who has the fewest apps in the role; undefined where there is none but `other`. */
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

function memberOf(name: string, nodes: readonly Member[]): Member {
  const member = nodes.find((each) => each.name === name);
  if (member) return member;
  throw new CoveyError('not-found', `There is no node ${name}.`, {
    hint: 'Run `covey nodes` to list the nodes.',
  });
}

function assertDrainable({ node, to }: Wanted, nodes: readonly Member[]): void {
  for (const name of to === '' ? [node] : [node, to]) {
    const member = memberOf(name, nodes);
    if (member.state === 'alive') continue;
    throw new CoveyError('refused', `${name} is not alive: its state in Consul is "${member.state}".`, {
      hint:
        name === node
          ? 'Bring the node back to move its apps. Or fail them over with `covey deploy --from-replica`, which loses the writes since the last replication.'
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
 * @throws CoveyError `refused` where the node has a member of a service that has none to spare,
 *   `not-found`
 */
export function assertSpared(
  node: string,
  { apps, nodes }: { apps: readonly Pick<Known, 'name' | 'balanced' | 'quorum'>[]; nodes: readonly Member[] },
): void {
  memberOf(node, nodes);
  for (const { name, balanced, quorum } of apps) {
    const its = balanced.find((each) => each.node === node)?.members ?? [];
    const short = quorum.find(
      ({ service, well, needed }) => well <= needed && its.some((member) => member.service === service),
    );
    if (short === undefined) continue;
    const { service, members, well } = short;
    const hint = `Run \`covey app ${name}\` to find the unhealthy members, and fix them first.`;
    if (well === 1)
      throw new CoveyError(
        'refused',
        `${node} runs the last healthy member of service ${service} of ${name} (${members} members in total). This member may have the only complete copy of the data.`,
        { hint },
      );
    throw new CoveyError(
      'refused',
      `${node} runs one of the last ${well} healthy members of service ${service} of ${name} (${members} members in total). Without this member, the service cannot accept writes.`,
      { hint },
    );
  }
}

function nowhere(): CoveyError {
  return new CoveyError('refused', 'No other node is available to run the apps.', {
    hint: 'Run `covey nodes` and check that another node is alive and that its peer is reachable.',
  });
}
