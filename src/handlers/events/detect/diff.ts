import type { AppRecord } from '../../../app/record.ts';
import { runningServicesOf, stoppedServicesOf } from '../../../app/stopped.ts';
import type { ViewedApp } from '../../../cluster/view.ts';
import type { ContainerStatus } from '../../../generated/covey/v1/ContainerStatus.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { type Problem, problemKey, problemText } from '../../../lib/problem.ts';
import { type ClusterEvent, createClusterEvent } from './cluster-event.ts';
import {
  type ClusterObservation,
  hasReportedState,
  lostNodes,
  type NodeLossCause,
  presentMembers,
  replicaKey,
} from './observation.ts';

/**
 * Returns the cluster events between two observations. Missing information is not treated as a
 * change.
 */
export function diffObservations(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  return [
    ...consulChanges(before, after),
    ...membershipChanges(before, after),
    ...reachabilityChanges(before, after),
    ...versionChanges(before, after),
    ...appChanges(before, after),
    ...containerChanges(before, after),
    ...quarantineChanges(before, after),
    ...replicaChanges(before, after),
    ...divergedData(before, after),
    ...problemChanges(before, after),
  ];
}

function problemChanges(
  { problems: before = [] }: ClusterObservation,
  { at, problems: after = [] }: ClusterObservation,
): ClusterEvent[] {
  const event = (name: 'problem.begun' | 'problem.ended', problem: Problem, text: string) => {
    const { app, node, kind, reason, volume = '', subject = '' } = problem;
    const subjectFields = { at, ...(app && { app }), ...(node && { node }) };
    return createClusterEvent(name, subjectFields, text, { kind, reason, volume, subject });
  };
  return [
    ...without(after, before).map((problem) => event('problem.begun', problem, problemText(problem))),
    ...without(before, after).map((problem) =>
      // Not "resolved": a worse problem with another reason may have replaced this one.
      event('problem.ended', problem, `No longer reported: ${problem.message}`),
    ),
  ];
}

function without(problems: readonly Problem[], others: readonly Problem[]): Problem[] {
  const keys = new Set(others.map(problemKey));
  return problems.filter((problem) => !keys.has(problemKey(problem)));
}

function consulChanges(
  before: ClusterObservation,
  { at, self: node, isConsulReachable }: ClusterObservation,
): ClusterEvent[] {
  if (before.isConsulReachable === isConsulReachable) return [];
  if (isConsulReachable)
    return [createClusterEvent('consul.back', { at, node }, `Consul is reachable from ${node} again.`, {})];
  const text =
    `Consul is unreachable from ${node}, so that node cannot report changes to operations, ` +
    'records or members.';
  return [createClusterEvent('consul.lost', { at, node }, text, {})];
}

interface Quarantine {
  app: string;
  part: string;
  error: string;
  node?: string;
}

/**
 * Returns the quarantines by key. All nodes reject an unreadable record or swarm key, so it is
 * listed once, without a node.
 */
function quarantinesIn({ nodes }: ClusterObservation): Map<string, Quarantine> {
  const found = nodes.flatMap(({ name = '', quarantines = [] }) =>
    quarantines.map(({ app = '', part = '', error = '' }): Quarantine => {
      return { app, part, error, ...(part !== 'record' && part !== 'swarm' && { node: name }) };
    }),
  );
  return new Map(found.map((each) => [[each.app, each.part, each.node ?? ''].join(' '), each]));
}

function quarantineChanges(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  const { at } = after;
  const withReportingNodes = (observation: ClusterObservation): ClusterObservation => ({
    ...observation,
    nodes: observation.nodes.filter(({ name }) =>
      [before, after].every(({ nodes }) =>
        nodes.some((node) => node.name === name && hasReportedState(node)),
      ),
    ),
  });
  const were = quarantinesIn(withReportingNodes(before));
  const are = quarantinesIn(withReportingNodes(after));
  const onNode = ({ node }: Pick<Quarantine, 'node'>) => (node === undefined ? '' : ` on ${node}`);
  const added = [...are].flatMap(([key, quarantine]) => (were.has(key) ? [] : [quarantine]));
  const removed = [...were].flatMap(([key, quarantine]) => (are.has(key) ? [] : [quarantine]));
  return [
    ...added.map(({ error, part, ...origin }) => {
      const text = `${origin.app} is quarantined${onNode(origin)} (${part}): ${singleLine(error)}`;
      return createClusterEvent('quarantine.begun', { at, ...origin }, text, { part, error });
    }),
    ...removed.map(({ error: _, part, ...origin }) => {
      const text = `${origin.app} is no longer quarantined${onNode(origin)} (${part}).`;
      return createClusterEvent('quarantine.ended', { at, ...origin }, text, { part });
    }),
  ];
}

function replicaChanges(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  const were = new Map(before.replicas.map((each) => [replicaKey(each), each.state]));
  return after.replicas.flatMap((each): ClusterEvent[] => {
    const { app, volume, master, slave, state, text } = each;
    const was = were.get(replicaKey(each)) ?? 'unknown';
    if (state === was || state === 'unknown') return [];
    const origin = { at: after.at, app, node: master };
    const details = { volume, slave };
    if (state !== 'well') return [createClusterEvent(`replication.${state}`, origin, text, details)];
    if (was === 'unknown') return [];
    return [
      createClusterEvent(
        'replication.well',
        origin,
        `Replication of volume ${volume} to ${slave} has recovered.`,
        details,
      ),
    ];
  });
}

function divergedData(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  return after.nodes.flatMap((node) => {
    const old = before.nodes.find(({ name }) => name === node.name);
    if (old === undefined || !hasReportedState(old) || !hasReportedState(node)) return [];
    const were = new Set((old.volumes ?? []).flatMap(({ diverged = [] }) => diverged));
    return (node.volumes ?? []).flatMap(({ app = '', volume = '', diverged = [] }) =>
      diverged
        .filter((snapshot) => !were.has(snapshot))
        .map((snapshot) => {
          const { name = '' } = node;
          const text = `${name} has data of ${app} that the master does not have, saved as snapshot ${snapshot}.`;
          return createClusterEvent('data.diverged', { at: after.at, app, node: name }, text, {
            volume,
            snapshot,
          });
        }),
    );
  });
}

function appChanges(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  const { at } = after;
  if (before.view === undefined || after.view === undefined) return [];
  const were = new Map(before.view.apps.map((app) => [app.name, app]));
  const are = new Set(after.view.apps.map(({ name }) => name));
  const maintenanceBefore = before.view.maintenance;
  const maintenanceAfter = after.view.maintenance;
  const lost = new Set([...lostNodes(before).keys(), ...lostNodes(after).keys()]);
  const isLost = (node: string) => lost.has(node);
  const gone = [...were.keys()].filter((app) => !are.has(app));
  const entered = [...maintenanceAfter].filter((app) => !maintenanceBefore.has(app));
  const exited = [...maintenanceBefore].filter((app) => !maintenanceAfter.has(app));
  return [
    ...after.view.apps.flatMap((app) => recordEvents(were.get(app.name), app, { at, isLost })),
    ...gone.map((app) => createClusterEvent('app.gone', { at, app }, `${app} was removed.`, {})),
    ...entered.map((app) =>
      createClusterEvent('maintenance.on', { at, app }, `${app} is in maintenance.`, {}),
    ),
    ...exited.map((app) =>
      createClusterEvent('maintenance.off', { at, app }, `${app} is no longer in maintenance.`, {}),
    ),
  ];
}

function recordEvents(
  before: ViewedApp | undefined,
  after: ViewedApp,
  { at, isLost }: { at: number; isLost: (node: string) => boolean },
): ClusterEvent[] {
  const { name: app, index } = after;
  if (before?.index === index) return [];
  const was = before && 'record' in before ? before.record : undefined;
  const is = 'record' in after ? after.record : undefined;
  const isRelease =
    is !== undefined &&
    (before === undefined ||
      (was !== undefined &&
        (was.deploy_id !== is.deploy_id ||
          was.master !== is.master ||
          was.slave !== is.slave ||
          was.commit !== is.commit)));
  const stops = was && is && !isRelease ? stopEvents(was, is, { at, app, generation: `${index}` }) : [];
  if (stops.length > 0) return stops;
  // This includes the case that the old or the new record is unreadable, so that they cannot be
  // compared.
  if (!isRelease)
    return [
      createClusterEvent('app.changed', { at, app }, `The record of ${app} changed.`, {
        generation: `${index}`,
      }),
    ];
  const { master, slave, commit = '', deploy_id: deployId = '' } = is;
  const details = {
    generation: `${index}`,
    master,
    slave: slave ?? '',
    commit,
    deployId,
    fromMaster: was?.master ?? '',
    fromSlave: was?.slave ?? '',
  };
  const where = slave === null ? `on ${master}` : `on ${master}, with ${slave} as its replica`;
  const origin = { at, app, node: master };
  if (was !== undefined && was.master !== master && isLost(was.master))
    return [
      createClusterEvent(
        'app.takeover',
        origin,
        `${app} failed over from ${was.master} and now runs ${where}.`,
        details,
      ),
    ];
  const from = was === undefined || was.master === master ? '' : ` It previously ran on ${was.master}.`;
  return [createClusterEvent('app.deployed', origin, `${app} was deployed ${where}.${from}`, details)];
}

function stopEvents(
  was: AppRecord,
  is: AppRecord,
  { at, app, generation }: { at: number; app: string; generation: string },
): ClusterEvent[] {
  const event = (change: 'stopped' | 'started', services: readonly string[]) => {
    if (services.length === 0) return [];
    const text = `covey ${change} ${services.join(', ')} of ${app}.`;
    const details = { generation, services: services.join(' ') };
    return [createClusterEvent(`app.${change}`, { at, app, node: is.master }, text, details)];
  };
  return [
    ...event('stopped', runningServicesOf(was, stoppedServicesOf(is))),
    ...event('started', runningServicesOf(is, stoppedServicesOf(was))),
  ];
}

/**
 * How long a node must fail to reach another before that is reported. The other node may turn out
 * to be lost.
 */
const UNREACHABLE_REPORT_MS = 15_000;

function membershipChanges(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  if (before.members === undefined) return [];
  const { at } = after;
  const were = new Set(presentMembers(before).map(({ name }) => name));
  const are = new Map(presentMembers(after).map((member) => [member.name, member]));
  const joined = [...are.values()].filter(({ name }) => !were.has(name));
  const left = [...were].filter((name) => !are.has(name));
  return [
    ...joined.map(({ name: node, address }) =>
      createClusterEvent('node.joined', { at, node }, `${node} (${address}) joined the cluster.`, {
        address,
      }),
    ),
    ...left.map((node) => createClusterEvent('node.left', { at, node }, `${node} left the cluster.`, {})),
  ];
}

function reachabilityChanges(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  const { at } = after;
  const were = lostNodes(before);
  const are = lostNodes(after);
  const previousNodes = new Set([
    ...before.nodes.map(({ name = '' }) => name),
    ...presentMembers(before).map(nameOf),
  ]);
  const currentMembers = new Set(presentMembers(after).map(nameOf));
  const lost = [...are].filter(([node]) => previousNodes.has(node) && !were.has(node));
  const back = [...were.keys()].filter((node) => currentMembers.has(node) && !are.has(node));
  const wasCut = new Set(unreachablePairs(before, were).map(pairKey));
  const cut = unreachablePairs(after, are).filter((pair) => !wasCut.has(pairKey(pair)));
  const reached = reachPairs(after).filter((pair) => pair.reached && wasCut.has(pairKey(pair)));
  return [
    ...lost.map(([node, cause]) =>
      createClusterEvent('node.lost', { at, node }, reasonOf(node, cause), { cause }),
    ),
    ...back.map((node) => createClusterEvent('node.back', { at, node }, `${node} is reachable again.`, {})),
    ...cut.map(({ from, to }) =>
      createClusterEvent('reach.lost', { at, node: from }, `${from} cannot reach the peer of ${to}.`, { to }),
    ),
    ...reached.map(({ from, to }) =>
      createClusterEvent('reach.back', { at, node: from }, `${from} can reach the peer of ${to} again.`, {
        to,
      }),
    ),
  ];
}

const nameOf = ({ name }: { name: string }) => name;

const reasonOf = (node: string, cause: NodeLossCause): string =>
  cause === 'consul'
    ? `${node} is lost: Consul reports it as failed.`
    : `${node} is lost: no node can reach its peer.`;

interface Pair {
  from: string;
  to: string;
  reached: boolean;
  since: number;
}

const pairKey = ({ from, to }: Pair): string => `${from} ${to}`;

function reachPairs({ nodes }: ClusterObservation): Pair[] {
  return nodes.flatMap(({ name: from = '', reach = [] }) =>
    reach.map(({ node: to = '', reached = false, since }) => {
      return { from, to, reached, since: Number(since ?? 0) };
    }),
  );
}

/**
 * Returns the broken connections between nodes that are both up. The reports of a lost node are
 * stale.
 */
function unreachablePairs(observation: ClusterObservation, lost: ReadonlyMap<string, NodeLossCause>): Pair[] {
  const here = new Set(presentMembers(observation).map(nameOf));
  return reachPairs(observation).filter(
    ({ from, to, reached, since }) =>
      !reached &&
      !lost.has(from) &&
      !lost.has(to) &&
      here.has(to) &&
      observation.at - since >= UNREACHABLE_REPORT_MS,
  );
}

function versionChanges(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  const were = new Map(before.nodes.map(({ name, version = '' }) => [name, version]));
  return after.nodes.flatMap(({ name: node = '', version = '' }): ClusterEvent[] => {
    const was = were.get(node) ?? '';
    if (was === '' || version === '' || was === version) return [];
    const text = `The peer of ${node} now runs version ${version} (previously ${was}).`;
    return [createClusterEvent('node.version', { at: after.at, node }, text, { version, before: was })];
  });
}

/** Returns the events for the containers of apps on each node. */
function containerChanges(before: ClusterObservation, after: ClusterObservation): ClusterEvent[] {
  return after.nodes.flatMap((node) => {
    const old = before.nodes.find(({ name }) => name === node.name);
    if (old === undefined || !hasReportedState(old) || !hasReportedState(node)) return [];
    const { name = '' } = node;
    const were = new Map((old.containers ?? []).map((each) => [each.name, each]));
    const are = new Set((node.containers ?? []).map((each) => each.name));
    const gone = (old.containers ?? []).filter((each) => !are.has(each.name) && isUp(each));
    return [
      ...gone.map((each) => diedEvent({ ...each, state: 'removed' }, name, after.at)),
      ...(node.containers ?? []).flatMap((each) =>
        containerEvents(were.get(each.name), each, name, after.at),
      ),
    ];
  });
}

/**
 * A container that waits for its restart policy is treated as up, because the restart is reported
 * instead.
 */
const isUp = ({ state }: ContainerStatus): boolean => state === 'running' || state === 'restarting';

function containerEvents(
  before: ContainerStatus | undefined,
  container: ContainerStatus,
  node: string,
  at: number,
): ClusterEvent[] {
  const { app = '', name = '', service = '', state = '', health = '', restarts = 0 } = container;
  const origin = { at, app, node };
  const details = { container: name, service, state };
  const was = before ?? { state: '', health: '', restarts: 0 };
  const found: ClusterEvent[] = [];
  if (restarts > (was.restarts ?? 0)) {
    const text = `Docker restarted container ${name} of ${app} on ${node} (restart count: ${restarts}).`;
    found.push(
      createClusterEvent('container.restarted', origin, text, { ...details, restarts: `${restarts}` }),
    );
  } else if (isUp(container) && (!isUp(was) || restarts < (was.restarts ?? 0)))
    found.push(
      createClusterEvent(
        'container.started',
        origin,
        `Container ${name} of ${app} started on ${node}.`,
        details,
      ),
    );
  else if (isUp(was) && !isUp(container) && !container.stopped) found.push(diedEvent(container, node, at));
  if (health !== was.health && isUp(container) && (health === 'unhealthy' || health === 'healthy'))
    found.push(
      createClusterEvent(
        `container.${health}`,
        origin,
        `Container ${name} of ${app} on ${node} is ${health}.`,
        details,
      ),
    );
  return found;
}

function diedEvent(container: ContainerStatus, node: string, at: number): ClusterEvent {
  const { app = '', name = '', service = '', state = '' } = container;
  const text = `Container ${name} of ${app} is no longer running on ${node} (${state}).`;
  return createClusterEvent('container.died', { at, app, node }, text, { container: name, service, state });
}
