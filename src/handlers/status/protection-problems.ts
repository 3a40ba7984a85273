import { protectionGoalOf } from '../../app/protection-goal.ts';
import { parseDeployDate } from '../../app/record.ts';
import { currentReportOf, memberStateOf, nodeReportOf, volumeOn } from '../../cluster/node-reports.ts';
import { nodeCandidates } from '../../cluster/placement/cluster-nodes.ts';
import { reportedWritesOf } from '../../cluster/release-writes.ts';
import { standbyObstacleOf } from '../../cluster/standby-obstacles.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { unprotectedWritesTexts } from '../../docker/release-writes.ts';
import type { Problem } from '../../lib/problem.ts';
import type { NodeCandidate } from '../../placement/candidates.ts';
import { chooseSlave } from '../../placement/choose-nodes.ts';
import { type ClusterHealth, hasLostSlave, lostSlaveFix, moveCommand } from './outages.ts';
import type { AssessedApp } from './risks.ts';

/** After a record has changed, the lease, the first replica and the nodes' reports get this long. */
const SETTLING_MS = 60_000;

/**
 * Returns a problem for each app that has less protection than it was given, and the related
 * notices. An unreachable slave and a late replica have their own problems.
 */
export function protectionProblems(
  apps: readonly AssessedApp[],
  health: ClusterHealth,
  now: number,
): Problem[] {
  const candidates = nodeCandidates({ ...health, apps });
  return apps.flatMap((app) => {
    const { slave, revision, deploy_date: date } = app.record;
    if (slave === null) return noSlaveProblems(app, health, candidates);
    if (!currentReportOf(health.nodes, slave)) return [];
    const isSettling = Math.abs(now - (revision ?? parseDeployDate(date) ?? 0)) < SETTLING_MS;
    return [
      ...blockedFailoverProblems(app, health, isSettling),
      ...(isSettling ? [] : [...vanishedReplicaProblems(app, health), ...capacityProblems(app)]),
      ...sameZoneNotices(app, health, candidates),
    ];
  });
}

function noSlaveProblems(
  app: AssessedApp,
  { nodes }: ClusterHealth,
  candidates: readonly NodeCandidate[],
): Problem[] {
  const { name, record, needs } = app;
  const isLost = hasLostSlave(record);
  const message = isLost ? `${name} has had no replica since its failover.` : `${name} has no replica.`;
  if (protectionGoalOf(record).replica !== 'maintained')
    return isLost ? [statusProblem('slave-lost', { app: name, message, fix: lostSlaveFix(app) })] : [];
  const { allowedNodes } = needs;
  const hasSecondNode = nodes.some(
    ({ name: node = '', witness }) =>
      node !== record.master && !witness && (allowedNodes.length === 0 || allowedNodes.includes(node)),
  );
  // After the recovery of a cluster of two, the app has lost a replica although only one node is left.
  if ((!hasSecondNode && !isLost) || record.importing) return [];
  const { reason } = chooseSlave(record.master, candidates, needs);
  return [
    statusProblem(isLost ? 'slave-lost' : 'replica-missing', {
      app: name,
      message: reason ? `${message} No node can store one: ${reason}.` : message,
      fix: reason
        ? `covey adds the replica when a node is available. To continue without one, run \`${moveCommand(app, record.master)} --no-replica\`.`
        : 'covey adds the replica automatically. If this lasts, run `covey app history` to see the attempts.',
    }),
  ];
}

function blockedFailoverProblems(
  { record, risk }: AssessedApp,
  { members, nodes, hasLeader }: ClusterHealth,
  isSettling: boolean,
): Problem[] {
  const { app, master, slave, failover, reason } = risk;
  if (failover === 'automatic' || protectionGoalOf(record).failover !== 'automatic') return [];
  const isMasterAlive = memberStateOf(members, master) === 'alive';
  const written = isMasterAlive ? reportedWritesOf(nodes, { name: app, record }) : [];
  // This kind of problem does not hold up a rolling upgrade, which has to finish before the fix works.
  if (written.length > 0) {
    const { message, fix } = unprotectedWritesTexts(app, written);
    const blocked = `${message} It does not fail over automatically.`;
    return [statusProblem('unprotected-writes', { app, node: master, message: blocked, fix })];
  }
  const obstacle = standbyObstacleOf(nodes, { name: app, record });
  const isPending = !obstacle && isSettling && isMasterAlive && hasLeader !== false;
  return [
    statusProblem(isPending ? 'failover-pending' : 'failover-blocked', {
      app,
      node: slave,
      message: `${app} ${isMasterAlive ? 'would not' : 'will not'} fail over automatically from ${master} to ${slave}: ${reason}`,
      fix: isPending
        ? 'This is normal for up to a minute after a deploy or a move.'
        : (obstacle?.fix ?? 'See docs/reference/failover.md, "Check that automatic failover is ready".'),
    }),
  ];
}

/** Reports the volumes that the master has replicated, but of which the slave has no snapshot. */
function vanishedReplicaProblems({ record, risk }: AssessedApp, { nodes }: ClusterHealth): Problem[] {
  const { app, master, slave, atRiskSeconds } = risk;
  if (atRiskSeconds >= 0) return [];
  const [sender, receiver] = [master, slave].map((node) => nodeReportOf(nodes, node));
  return record.volumes.flatMap((volume) => {
    const { replicatedTo, replicatedAt, intervalMs } = volumeOn(sender, volume) ?? {};
    const wasSent = replicatedTo === slave && Number(replicatedAt) > 0 && Number(intervalMs) > 0;
    if (!wasSent || !receiver?.volumes || volumeOn(receiver, volume)?.newest) return [];
    return statusProblem('replica-missing', {
      app,
      node: slave,
      volume,
      message: `The replica ${slave} has lost its copy of volume ${volume} of ${app}.`,
      fix: `The next replication sends a new one. Run \`covey node doctor ${slave}\` to check its volume store.`,
    });
  });
}

/** The message has no figures, because a tenant may not see the load of a node. */
function capacityProblems({ risk: { app, master, slave, capacity } }: AssessedApp): Problem[] {
  if (capacity !== 'no-memory' && capacity !== 'no-disk') return [];
  const shortage =
    capacity === 'no-disk' ? 'disk space' : `memory for the apps that it would take over from ${master}`;
  return [
    statusProblem('failover-no-capacity', {
      app,
      node: slave,
      message: `${app} may not run after a failover: ${slave} has too little free ${shortage}.`,
      fix: `Run \`covey status --if-lost ${master}\`. Then free resources on ${slave}, or choose another replica.`,
    }),
  ];
}

function sameZoneNotices(
  app: AssessedApp,
  { nodes }: ClusterHealth,
  candidates: readonly NodeCandidate[],
): Problem[] {
  const { master, slave } = app.risk;
  const zoneOf = (node: string | undefined) => nodeReportOf(nodes, node ?? null)?.zone || undefined;
  const zone = zoneOf(master);
  if (zone === undefined || zone !== zoneOf(slave)) return [];
  const { node: better } = chooseSlave(master, candidates, app.needs);
  if ((zoneOf(better) ?? zone) === zone) return [];
  return [
    statusProblem('replica-same-zone', {
      app: app.name,
      node: slave,
      message: `The master ${master} and the replica ${slave} of ${app.name} are in the same zone.`,
      fix: `Run \`${moveCommand(app, master)} --replica ${better} --same-commit\`.`,
    }),
  ];
}
