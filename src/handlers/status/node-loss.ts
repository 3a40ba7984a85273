import { additionalNodes } from '../../app/definition/balanced.ts';
import { protectionGoalOf } from '../../app/protection-goal.ts';
import { isAppStopped } from '../../app/stopped.ts';
import { currentReportOf } from '../../cluster/node-reports.ts';
import { nodeCandidates } from '../../cluster/placement/cluster-nodes.ts';
import { balancedRows, quorumRows } from '../../cluster/services.ts';
import type { AffectedApp__Output as AffectedApp } from '../../generated/covey/v1/AffectedApp.ts';
import type { NodeDemand } from '../../generated/covey/v1/NodeDemand.ts';
import type { NodeLoss } from '../../generated/covey/v1/NodeLoss.ts';
import { nodeNotFoundError } from '../../lib/errors.ts';
import { afterPlacement, type NodeCandidate } from '../../placement/candidates.ts';
import { chooseSlave } from '../../placement/choose-nodes.ts';
import type { Feature } from '../feature.ts';
import type { ClusterHealth } from './outages.ts';
import { type AssessedApp, votersWithout } from './risks.ts';

export type TrafficSource = NonNullable<Feature['trafficIfLost']>;

interface Loss {
  node: string;
  keepsMajority: boolean;
  health: ClusterHealth;
}

/**
 * Simulates the loss of a node: first all failovers, and then the rebuilds of replicas.
 * @throws CoveyError `not-found`
 */
export function simulateNodeLoss(
  node: string,
  apps: readonly AssessedApp[],
  health: ClusterHealth,
  trafficSources: readonly TrafficSource[],
): NodeLoss {
  if (!health.nodes.some(({ name }) => name === node)) throw nodeNotFoundError(node);
  const majority = votersWithout(node, health.members);
  const loss = { node, keepsMajority: majority.keepsMajority, health };
  const before = nodeCandidates({ ...health, apps }).filter(({ name }) => name !== node);
  let candidates = before;
  for (const { risk, needs } of apps)
    if (risk.master === node && risk.restartOn)
      candidates = afterPlacement(
        candidates,
        { from: risk, to: { master: risk.restartOn, slave: '' } },
        needs,
      );

  function rebuild(app: AssessedApp, master: string): Partial<AffectedApp> {
    const obstacle = rebuildObstacle(app, master, loss);
    if (obstacle) return { reason: obstacle };
    const { node: slave, reason } = chooseSlave(master, candidates, app.needs);
    if (slave === undefined) return { reason };
    candidates = afterPlacement(
      candidates,
      { from: { master, slave: '' }, to: { master, slave } },
      app.needs,
    );
    return { newSlave: slave };
  }

  const affected = apps.flatMap((app): AffectedApp[] => {
    const { name, risk } = app;
    const outcome = outcomeOf(app, loss);
    if (outcome === undefined) return [];
    const row = { app: name, risk: risk.master === node ? risk : null, newSlave: '', reason: '', ...outcome };
    if (row.effect === 'restarts') return [{ ...row, ...rebuild(app, risk.restartOn) }];
    return [row.effect === 'loses-replica' ? { ...row, ...rebuild(app, risk.master) } : row];
  });
  return {
    ...majority,
    node,
    apps: affected,
    demands: demandsOf(before, candidates),
    traffic: trafficOf(loss, trafficSources),
  };
}

function outcomeOf(app: AssessedApp, loss: Loss): { effect: string; reason?: string } | undefined {
  const { record, risk } = app;
  const { node, keepsMajority } = loss;
  const service = serviceLosingQuorum(app, loss);
  if (service) return { effect: 'down', reason: `service ${service} would lose its quorum` };
  if (record.master === node && risk.failover === 'automatic') return { effect: 'restarts' };
  const hasLease =
    record.slave !== null && protectionGoalOf(record).failover === 'automatic' && !isAppStopped(record);
  if (record.master === node)
    return runsWithoutMaster(app, loss) ? { effect: 'fewer-nodes' } : { effect: 'down', reason: risk.reason };
  const keepsSlave = record.slave !== node && currentReportOf(loss.health.nodes, record.slave) !== undefined;
  if (hasLease && !keepsMajority && !keepsSlave)
    return {
      effect: 'stops',
      reason: 'an app with automatic failover needs its replica or a Consul majority',
    };
  if (record.slave === node) return { effect: 'loses-replica' };
  return additionalNodes(record).includes(node) ? { effect: 'fewer-nodes' } : undefined;
}

/** Returns whether another node runs all services of the app. */
function runsWithoutMaster(app: AssessedApp, { node, health }: Loss): boolean {
  const { ct, balanced } = app.record;
  return (
    Object.keys(ct).every((service) => balanced?.services.includes(service)) &&
    balancedRows(app, health.nodes).some((row) => row.node !== node && row.state === 'up')
  );
}

function serviceLosingQuorum(app: AssessedApp, { node, health }: Loss): string | undefined {
  const { balanced } = app.record;
  if (!balanced?.quorum || !balanced.nodes.includes(node) || isAppStopped(app.record)) return undefined;
  const nodes = health.nodes.map((each) => (each.name === node ? { ...each, reachable: false } : each));
  return quorumRows(app, balancedRows(app, nodes)).find(({ well = 0, needed = 0 }) => well < needed)?.service;
}

function rebuildObstacle(
  { record }: AssessedApp,
  master: string,
  { keepsMajority, health }: Loss,
): string | undefined {
  if (protectionGoalOf(record).replica !== 'maintained') return 'automatic rebuilds are off';
  if (!keepsMajority) return 'a rebuild needs a Consul majority';
  const isReachable = health.nodes.some(({ name, reachable }) => name === master && reachable);
  return isReachable ? undefined : `the master ${master} is unreachable`;
}

function demandsOf(before: readonly NodeCandidate[], after: readonly NodeCandidate[]): NodeDemand[] {
  return before.flatMap((old, at) => {
    const { name: node, freeMemoryBytes, freeDiskBytes } = old;
    const next = after[at] ?? old;
    if (next.masters === old.masters && next.slaves === old.slaves) return [];
    return {
      node,
      memoryBytes: freeMemoryBytes - next.freeMemoryBytes,
      freeMemoryBytes,
      diskBytes: freeDiskBytes - next.freeDiskBytes,
      freeDiskBytes: Math.max(0, freeDiskBytes),
    };
  });
}

function trafficOf({ node, keepsMajority, health }: Loss, sources: readonly TrafficSource[]): string[] {
  const effects = sources.flatMap((source) => source({ node, keepsMajority }));
  if (effects.length > 0) return effects;
  if (health.nodes.some(({ name, witness }) => name === node && witness))
    return [`${node} is a witness and receives no traffic.`];
  return [
    `covey manages no DNS records and no floating IP, so clients that use the address of ${node} would fail.`,
  ];
}
