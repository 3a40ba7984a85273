import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../generated/covey/v1/Node.ts';
import { CoveyError, nodeNotFoundError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import {
  type AppNeeds,
  type AppNodes,
  afterPlacement,
  candidatesOf,
  type NodeCandidate,
} from '../placement/candidates.ts';
import { chooseMaster, chooseSlave, masterObstacle, type NodeChoice } from '../placement/choose-nodes.ts';
import { companionsOf, providersFirst, separationWarnings, sharingGroups } from '../placement/sharing.ts';

export interface DrainMove {
  app: string;
  repo: string;
  branch: string;
  from: AppNodes;
  to: AppNodes;
}

export interface DrainPlan {
  /** Sorted by app name, except that an app follows those whose resources it uses. */
  moves: DrainMove[];
  /** Apps that keep their replica on the node. */
  replicas: string[];
  /** Apps with services on the node because of the `covey.nodes` label. No move affects those. */
  services: string[];
  /** Apps whose records are unreadable, so that their placement is unknown. */
  unreadable: { app: string; error: string }[];
  /** Apps that stay as they are, because no other node can receive them or their replica. */
  unplaced: { app: string; error: string }[];
  /** About the apps that share a resource and that the moves would separate. */
  warnings: Problem[];
}

interface DrainSpec {
  node: string;
  /** The target for apps that cannot move to their slave. If empty, covey chooses the nodes. */
  to: string;
  /** Also moves the replicas, because the node is to leave the cluster. */
  replicas: boolean;
}

type AppSummary = Pick<App, 'name' | 'repo' | 'branch' | 'master' | 'slave' | 'error' | 'quorum' | 'even'> &
  Partial<Pick<App, 'size' | 'owner' | 'allowedNodes' | 'uses' | 'provides'>> &
  Pick<AppNeeds, 'companions' | 'blockedSlaves'> &
  MultiNodeApp;
/** The nodes that run services of a multi-node app. */
interface MultiNodeApp {
  name: string;
  balanced: readonly { node: string; members: readonly { service: string }[] }[];
}
type NodeSummary = Pick<Node, 'name' | 'state'> & Partial<Node>;

/**
 * Plans the moves that drain a node. An app moves to its slave, which has its data. If the slave
 * cannot run it, the app moves to the specified node, or else to the best node by then. Apps
 * that share a resource move together, if a node can run them all.
 * @throws CoveyError `not-found` for an unknown node, `refused` for one that is not alive,
 * `invalid`
 */
export function planDrain(
  spec: DrainSpec,
  { apps, nodes }: { apps: readonly AppSummary[]; nodes: readonly NodeSummary[] },
): DrainPlan {
  const { node } = spec;
  assertDrainable(spec, nodes);
  assertQuorumSurvives(node, { apps, nodes });
  // A node that has become a witness must not remain a slave.
  const replicas = spec.replicas || memberOf(node, nodes).witness === true;
  const sorted = apps.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const readable = sorted.filter(({ error }) => error === '');
  // An app that consists only of quorum services gains nothing from another master.
  const mastered = readable.filter(({ master, even }) => master === node && !even);
  const replicated = readable.filter(({ slave }) => slave === node);
  const hasTarget = nodes.some(({ name, state, witness }) => name !== node && state === 'alive' && !witness);
  if (mastered.length > 0 && !hasTarget) throw noTargetError();

  let candidates = candidatesOf(
    nodes,
    readable.map((app) => ({ ...app, ...needsOf(app) })),
  ).map((each) => (each.name === node ? { ...each, exclusion: 'is being drained' } : each));
  const moves: DrainMove[] = [];
  const unplaced: DrainPlan['unplaced'] = [];
  /** Returns all apps, with their nodes after the moves so far. */
  const afterMoves = () =>
    readable.map((app) => ({ ...app, ...moves.find((move) => move.app === app.name)?.to }));
  function assign(listed: AppSummary, master: string): void {
    const { name, repo, branch, uses = [], provides = [] } = listed;
    const companions = uses.length + provides.length > 0 ? companionsOf(name, afterMoves()) : [];
    const app = { ...listed, companions };
    const { node: slave, reason } = replicas
      ? otherSlaveFor(app, master, candidates)
      : { node: app.slave && slaveAfterMove(app, master, candidates) };
    if (slave === undefined) {
      unplaced.push({ app: name, error: `No node can store its replica: ${reason}.` });
      return;
    }
    const move = {
      app: name,
      repo,
      branch,
      from: { master: app.master, slave: app.slave },
      to: { master, slave },
    };
    moves.push(move);
    candidates = afterPlacement(candidates, move, needsOf(app));
  }
  const single = new Set(mastered);
  for (const group of sharingGroups(readable)) {
    const leaving = group.filter((app) => single.has(app));
    const master = masterForGroup(group, leaving, { ...spec, replicas }, candidates);
    if (master === undefined) continue;
    for (const app of leaving) {
      single.delete(app);
      assign(app, master);
    }
  }
  // The moves to slaves come first, because they copy no data. Large apps are the hardest to fit.
  const remaining: AppSummary[] = [];
  for (const app of [...single].toSorted((a, b) => needsOf(b).memoryBytes - needsOf(a).memoryBytes)) {
    if (canRunOnSlave(app, candidates)) assign(app, app.slave);
    else remaining.push(app);
  }
  for (const app of remaining) {
    const { node: master, reason } = otherMasterFor(app, { ...spec, replicas }, candidates);
    if (master === undefined) unplaced.push({ app: app.name, error: `No node can run it: ${reason}.` });
    else assign(app, master);
  }
  if (replicas) for (const app of replicated) assign(app, app.master);
  const ordered = providersFirst(readable).flatMap(({ name }) => moves.filter(({ app }) => app === name));
  return {
    moves: ordered,
    warnings: warningsAfter(ordered, afterMoves(), nodes),
    unplaced,
    replicas: replicas ? [] : replicated.map(({ name }) => name),
    services: appsWithServicesOn(node, readable),
    unreadable: sorted.filter(({ error }) => error !== '').map(({ name, error }) => ({ app: name, error })),
  };
}

/**
 * Returns the node for the members of a sharing group that leave the drained node, or undefined if
 * none can run them all. The rest of the group decides first, and then the slave of most members.
 */
function masterForGroup(
  group: readonly AppSummary[],
  leaving: readonly AppSummary[],
  spec: DrainSpec,
  candidates: readonly NodeCandidate[],
): string | undefined {
  // A tenant's app may be restricted to some nodes.
  const first = leaving.find(({ allowedNodes }) => allowedNodes?.length) ?? leaving[0];
  if (first === undefined) return undefined;
  const total = (size: 'memoryBytes' | 'dataBytes', apps = leaving) =>
    apps.reduce((sum, app) => sum + needsOf(app)[size], 0);
  const memoryBytes = total('memoryBytes');
  const slaves = [...Map.groupBy(leaving, ({ slave }) => slave)].toSorted(
    ([, a], [, b]) => b.length - a.length,
  );
  const preferred = [...group.map(({ master }) => master), ...slaves.map(([slave]) => slave)].find((name) => {
    const node = candidates.find((each) => each.name === name);
    const dataBytes = total(
      'dataBytes',
      leaving.filter(({ slave }) => slave !== name),
    );
    return node && masterObstacle(node, { ...needsOf(first), memoryBytes, dataBytes }) === undefined;
  });
  if (preferred !== undefined) return preferred;
  const size = { app: first.name, memoryBytes, dataBytes: total('dataBytes') };
  return otherMasterFor({ ...first, size }, spec, candidates).node;
}

/** Returns one warning for each pair of apps that the moves leave separated. */
function warningsAfter(
  moves: readonly DrainMove[],
  apps: readonly AppSummary[],
  nodes: readonly NodeSummary[],
): Problem[] {
  const live = nodes.flatMap(({ name, state }) => (state === 'alive' ? [name] : []));
  const placed = apps.map((app) => ({ ...app, additionalNodes: app.balanced.map(({ node }) => node) }));
  return moves.flatMap(({ app: name, from }, at) => {
    const app = placed.find((each) => each.name === name);
    const earlier = moves.slice(0, at).map((move) => move.app);
    return (app ? separationWarnings(app, from, placed, live) : [])
      .filter(({ subject = '' }) => !earlier.includes(subject))
      .map((warning) => ({ ...warning, app: name }));
  });
}

/** Returns the sorted names of the multi-node apps that have services on the node. */
export function appsWithServicesOn(node: string, apps: readonly MultiNodeApp[]): string[] {
  const found = apps.filter(({ balanced }) => balanced.some((each) => each.node === node));
  return found.map(({ name }) => name).toSorted();
}

const needsOf = ({
  size,
  owner = '',
  allowedNodes = [],
  companions = [],
  blockedSlaves = [],
}: AppSummary): AppNeeds => ({
  memoryBytes: size?.memoryBytes ?? 0,
  dataBytes: size?.dataBytes ?? 0,
  owner,
  allowedNodes,
  companions,
  blockedSlaves,
});

/** The slave already stores the app's data. */
function canRunOnSlave(app: AppSummary, candidates: readonly NodeCandidate[]): boolean {
  const slave = candidates.find(({ name }) => name === app.slave);
  return slave !== undefined && masterObstacle(slave, { ...needsOf(app), dataBytes: 0 }) === undefined;
}

/** Uses a node that an earlier drain has cordoned only if no other node qualifies. */
function withDrainedAsFallback(
  candidates: readonly NodeCandidate[],
  choose: (nodes: readonly NodeCandidate[]) => NodeChoice,
): NodeChoice {
  const choice = choose(candidates);
  if (choice.node !== undefined) return choice;
  return choose(
    candidates.map((each) => (each.cordon === 'drained' ? { ...each, cordon: undefined } : each)),
  );
}

/** A specified node overrides cordons and capacity, but not the limits of the app's tenant. */
function otherMasterFor(
  app: AppSummary,
  { node, to, replicas }: DrainSpec,
  candidates: readonly NodeCandidate[],
): NodeChoice {
  const needs = needsOf(app);
  if (to !== '' && (needs.allowedNodes.length === 0 || needs.allowedNodes.includes(to))) return { node: to };
  const hasSlave = app.slave !== '';
  const pairing = { slave: hasSlave && !replicas ? node : '', needsSlave: hasSlave && replicas };
  return withDrainedAsFallback(candidates, (nodes) =>
    canRunOnSlave(app, nodes) ? { node: app.slave } : chooseMaster(pairing, nodes, needs),
  );
}

/**
 * The old master has the data, so it becomes the slave, unless the app's companions have another
 * one or both copies would be in one zone.
 */
function slaveAfterMove(app: AppSummary, master: string, candidates: readonly NodeCandidate[]): string {
  const companion = app.companions?.find((each) => each.master === master && each.slave);
  if (companion?.slave === app.master) return app.master;
  if (companion && chooseSlave(master, candidates, needsOf(app)).node === companion.slave)
    return companion.slave;
  const zoneOf = (node: string) => candidates.find(({ name }) => name === node)?.zone;
  const zone = zoneOf(master);
  if (zone === undefined || zone !== zoneOf(app.master)) return app.master;
  const { node } = chooseSlave(master, candidates, needsOf(app));
  if (node === undefined || app.blockedSlaves?.includes(node)) return app.master;
  return (zoneOf(node) ?? zone) === zone ? app.master : node;
}

/** An app loses its replica only if no third node is up, and never because of capacity or a cordon. */
function otherSlaveFor(app: AppSummary, master: string, candidates: readonly NodeCandidate[]): NodeChoice {
  const others = candidates.filter(({ name, exclusion }) => name !== master && !exclusion);
  if (app.slave === '' || others.length === 0) return { node: '' };
  const choice = withDrainedAsFallback(candidates, (nodes) => chooseSlave(master, nodes, needsOf(app)));
  return choice.node === undefined && others.some(({ name }) => name === app.slave)
    ? { node: app.slave }
    : choice;
}

function memberOf(name: string, nodes: readonly NodeSummary[]): NodeSummary {
  const member = nodes.find((each) => each.name === name);
  if (member) return member;
  throw nodeNotFoundError(name);
}

function assertDrainable({ node, to }: DrainSpec, nodes: readonly NodeSummary[]): void {
  const hint = 'Specify another node with `--to`, or omit `--to`.';
  for (const name of to === '' ? [node] : [node, to]) {
    const member = memberOf(name, nodes);
    if (name === to && member.witness)
      throw new CoveyError('refused', `Cannot move apps to ${to}: it is a witness.`, { hint });
    if (member.state === 'alive') continue;
    throw new CoveyError('refused', `${name} is not alive: its state in Consul is "${member.state}".`, {
      hint:
        name === node
          ? 'Bring the node back to move its apps. Or fail them over with `covey failover now APP`, which loses the writes since the last replication.'
          : hint,
    });
  }
  if (node === to) {
    throw new CoveyError('invalid', `Cannot drain ${node} to itself.`, { hint });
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
    const hint = `Run \`covey app show ${name}\` to find the unhealthy members, and fix them first.`;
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
    hint: 'Run `covey node list` and check that another node is alive and that its peer is reachable. A witness receives no apps.',
  });
}
