import { automaticFailoverOf } from '../../app/protection-goal.ts';
import type { NamedRecord } from '../../app/record.ts';
import { ifAvailable, type Memory } from '../../cluster/memory.ts';
import { currentReportOf, nodeReportOf } from '../../cluster/node-reports.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { failoverDelayMs } from '../../lease/decision.ts';
import { leaseReleases } from '../../lease/value.ts';
import { formatDuration } from '../../lib/durations.ts';
import type { Problem } from '../../lib/problem.ts';
import { MIN_FREE_DISK_BYTES } from '../../placement/candidates.ts';
import type { ProblemSource } from '../feature.ts';
import type { NodeFault } from './node-fault.ts';
import { failoverObstacleOf, failoverSituationOf } from './readiness.ts';

/** A database fails before the last byte is used: PostgreSQL allocates its log 16 MiB at a time. */
const FULL_BELOW_BYTES = 32 * 1024 ** 2;

/** The part of the slave's store that must be free before a full master hands an app over. */
const SLAVE_FREE_PERCENT = 10;

const FREE_SPACE_HINT = 'Free up space in the volume store. See docs/guides/disk-space.md.';

type StoreLoad = NodeStatus['load'];

const hasLessFree = (load: StoreLoad, bytes: number): boolean =>
  Number(load?.storeBytes) > 0 && Number(load?.storeFreeBytes) < bytes;

export const isStoreFull = (load: StoreLoad): boolean => hasLessFree(load, FULL_BELOW_BYTES);

/** Whether the fault is a reason to hand the app over. */
export const isAffectedBy = ({ record }: NamedRecord, { part }: Pick<NodeFault, 'part'>): boolean =>
  part !== 'space' || record.volumes.length > 0;

/** Returns why a master with this fault does not hand the app over now, if there is a reason. */
export function handoverObstacleOf(
  memory: Memory,
  app: NamedRecord,
  { part, isStoreHanging }: Pick<NodeFault, 'part' | 'isStoreHanging'>,
): string | undefined {
  const { master } = app.record;
  const operation = memory.operation(app.name);
  if (memory.consulHasLeader() === false) return 'Consul has no leader';
  if (operation && 'running' in operation) return 'an operation is running on the app';
  if ((part === 'docker' || isStoreHanging) && memory.lease(master)?.lease.watched !== true)
    return `the watchdog of ${master} is not working, and Docker cannot stop the app`;
  return failoverObstacleOf(memory, app) ?? (part === 'space' ? spaceObstacleOf(memory, app) : undefined);
}

/**
 * An app may have filled the store itself. Its data then stays on the old master as a snapshot, so that
 * node prevents a second failover, and the app cannot fill one node after another.
 */
function spaceObstacleOf(memory: Memory, { record: { master, slave } }: NamedRecord): string | undefined {
  const nodes = memory.nodes();
  const load = currentReportOf(nodes, slave)?.load;
  const neededBytes = Math.max(MIN_FREE_DISK_BYTES, (Number(load?.storeBytes) * SLAVE_FREE_PERCENT) / 100);
  if (!load || hasLessFree(load, neededBytes))
    return `the replica ${slave} has too little free space in its volume store`;
  const isShort = (node: NodeStatus) =>
    node.name !== master && node.reachable && !node.witness && hasLessFree(node.load, MIN_FREE_DISK_BYTES);
  return nodes.some(isShort)
    ? 'the volume store of another node is full too, and the app might fill one node after another'
    : undefined;
}

const FAULT_TEXTS: Record<NodeFault['part'], string> = {
  docker: 'Docker is not responding',
  store: 'the volume store has failed',
  space: 'the volume store is full',
};

function reportedFaultOf(node: NodeStatus | undefined): NodeFault['part'] | undefined {
  if (node?.fault === 'docker' || node?.fault === 'store') return node.fault;
  return node?.reachable && isStoreFull(node.load) ? 'space' : undefined;
}

/** Returns a problem if an app with automatic failover stays on a broken or full master. */
function waitingProblems(memory: Memory, app: NamedRecord, nodes: readonly NodeStatus[]): Problem[] {
  const { name, record } = app;
  const { master } = record;
  const part = reportedFaultOf(nodeReportOf(nodes, master));
  if (!part || record.slave === null || !automaticFailoverOf(record) || !isAffectedBy(app, { part }))
    return [];
  const lease = memory.lease(master)?.lease;
  // The lock of the failover itself is not an obstacle.
  if (lease && leaseReleases(lease, name)) return [];
  const obstacle = handoverObstacleOf(memory, app, { part });
  if (obstacle === undefined) return [];
  const message = `${name} does not fail over from ${master}, where ${FAULT_TEXTS[part]}: ${obstacle}.`;
  const fix = part === 'space' ? FREE_SPACE_HINT : `Repair ${master}, or remove the obstacle.`;
  return [statusProblem('failover-waiting', { app: name, node: master, message, fix })];
}

/** Returns a problem while the slave waits whether the master's Docker starts again. */
function dockerStopProblems(memory: Memory, app: NamedRecord): Problem[] {
  const { master, slave } = app.record;
  const lease = memory.lease(master)?.lease;
  if (!lease || lease.guarded || !leaseReleases(lease, app.name)) return [];
  const situation = failoverSituationOf(memory, app, Date.now());
  // An obstacle has its own problem.
  if (situation === undefined || failoverObstacleOf(memory, app) !== undefined) return [];
  const delay = formatDuration(failoverDelayMs(situation));
  const message = `${app.name} is down, because Docker was stopped on ${master}. It fails over to ${slave} ${delay} after the stop.`;
  const fix = `Run \`systemctl start docker\` on ${master}, or \`covey failover now ${app.name}\`.`;
  return [statusProblem('failover-waiting', { app: app.name, node: master, message, fix })];
}

export const handoverProblemSource: ProblemSource = ({ memory, apps, nodes }) => [
  ifAvailable(() =>
    apps.flatMap((app) => [...waitingProblems(memory, app, nodes), ...dockerStopProblems(memory, app)]),
  ) ?? [],
];
