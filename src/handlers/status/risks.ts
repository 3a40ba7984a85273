import { balancedServicesOn, majorityOf } from '../../app/definition/balanced.ts';
import { type FailoverSuspension, protectionGoalOf, unreplicatedDataOf } from '../../app/protection-goal.ts';
import { reportedRoundsOf } from '../../cluster/durable-promise.ts';
import type { Memory } from '../../cluster/memory.ts';
import { appContainersIn, currentReportOf, nodeReportOf, volumeOn } from '../../cluster/node-reports.ts';
import { appSizes } from '../../cluster/placement/cluster-nodes.ts';
import { sharingAppsOf } from '../../cluster/placement/sharing-apps.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { standbyObstacleOf } from '../../cluster/standby-obstacles.ts';
import type { Member } from '../../consul/members.ts';
import type { AppRisk__Output as AppRisk } from '../../generated/covey/v1/AppRisk.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { failoverObstacle } from '../../lease/decision.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { type AppNeeds, MIN_FREE_DISK_BYTES } from '../../placement/candidates.ts';
import { sharingGroups } from '../../placement/sharing.ts';
import { CLOCK_TOLERANCE_MS, failoverSituationOf, replicaAgeOf } from '../failover/index.ts';
import type { ClusterHealth } from './outages.ts';

/** An app with the outcome of losing its master. */
export interface AssessedApp extends ExistingRecord {
  risk: AppRisk;
  needs: AppNeeds;
}

export interface RiskDeps {
  memory: Memory;
  /** Returns the nodes that a tenant may use. An empty list allows all nodes. */
  allowedNodes: (tenant: string) => readonly string[];
}

const SUSPENSION_REASONS: Record<FailoverSuspension, string> = {
  'small-cluster': 'automatic failover needs three nodes',
  'slave-declined': 'the app has no replica',
  'replication-off': 'replication is off for a volume',
  importing: 'the import has not finished',
};

const votersIn = memoizeByObject((members: readonly Member[]) =>
  members.filter(({ server, state }) => server && state !== 'left'),
);

/** Counts Consul's voters, and those that would be alive without the node. */
export function votersWithout(node: string, members: readonly Member[]) {
  const all = votersIn(members);
  const votersLeft = all.filter(({ name, state }) => name !== node && state === 'alive').length;
  return { voters: all.length, votersLeft, keepsMajority: votersLeft >= majorityOf(all.length) };
}

/**
 * Determines for each app what the loss of its master would mean.
 * @param apps must include all apps of each master, because they share the memory of their slaves
 * @param now Unix milliseconds
 */
export function assessApps(
  deps: RiskDeps,
  apps: readonly ExistingRecord[],
  { nodes, members }: ClusterHealth,
  now: number,
): AssessedApp[] {
  // `Memory.nodes` converts all reports on each call, which is too slow to repeat for each app.
  const memory = { ...deps.memory, nodes: () => nodes, members: () => members };
  const sizes = appSizes(nodes);
  const sharing = sharingGroups(sharingAppsOf({ apps, nodes }));
  const pairs = Map.groupBy(apps, ({ record }) => `${record.master} ${record.slave ?? ''}`);
  const assessed = [...pairs.values()].flatMap((group) => {
    const slave = currentReportOf(nodes, group[0]?.record.slave ?? null);
    const demandBytes = group
      .filter((app) => !isRunningOn(slave, app))
      .reduce((sum, { name }) => sum + (sizes.get(name)?.memoryBytes ?? 0), 0);
    return group.map((app): AssessedApp => {
      const { name, record } = app;
      const size = sizes.get(name) ?? null;
      const { failover, reason } = failoverOf(memory, app, slave, now);
      const target = failover === 'none' ? undefined : slave;
      const owner = record.owner ?? '';
      const { memoryBytes = 0, dataBytes = 0 } = size ?? {};
      const companions = sharing
        .find((all) => all.some((each) => each.name === name))
        ?.filter((each) => each.name !== name);
      return {
        ...app,
        needs: {
          memoryBytes,
          dataBytes,
          owner,
          allowedNodes: owner ? deps.allowedNodes(owner) : [],
          ...(companions && { companions }),
        },
        risk: {
          app: name,
          master: record.master,
          slave: record.slave ?? '',
          failover,
          restartOn: target?.name ?? '',
          reason,
          atRiskSeconds: slave ? secondsAtRisk(memory, app, slave, now) : -1,
          capacity: target ? capacityOf(target, size, demandBytes) : '',
          size,
          ...reportedRoundsOf(nodes, record),
          unreplicated: unreplicatedDataOf(record),
        },
      };
    });
  });
  return assessed.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** During a move or a failover, the slave's free memory already accounts for the app. */
function isRunningOn(node: NodeStatus | undefined, { name, record }: ExistingRecord): boolean {
  const shared = balancedServicesOn(node?.name ?? '', record);
  return appContainersIn(node?.containers, name).some(
    ({ service = '', state }) => state === 'running' && !shared.includes(service),
  );
}

/** A failover turns the replica into a volume without copying it, so it needs little disk space. */
function capacityOf({ load }: NodeStatus, size: AppRisk['size'], demandBytes: number): string {
  if (!load) return 'unknown';
  if (Number(load.storeFreeBytes) < MIN_FREE_DISK_BYTES) return 'no-disk';
  if (!size) return 'unknown';
  return size.memoryBytes > 0 && demandBytes > Number(load.memoryAvailableBytes) ? 'no-memory' : 'ok';
}

/** @param slave the report of the app's slave, if it is reachable */
function failoverOf(
  memory: Memory,
  app: ExistingRecord,
  slave: NodeStatus | undefined,
  now: number,
): Pick<AppRisk, 'failover' | 'reason'> {
  const { record } = app;
  const impossible = (reason: string) => ({ failover: 'none', reason });
  if (record.slave === null) return impossible('the app has no replica');
  if (!slave) return impossible(`the replica ${record.slave} is unreachable`);
  if (record.importing) return impossible(SUSPENSION_REASONS.importing);
  const obstacle = standbyObstacleOf(memory.nodes(), app);
  if (obstacle) return impossible(obstacle.cause);
  const missing = record.volumes.find((volume) => !volumeOn(slave, volume)?.newest);
  if (missing) return impossible(`volume ${missing} has no replica`);
  const { keepsMajority, votersLeft } = votersWithout(record.master, memory.members());
  const noMajority = `Consul has no majority without ${record.master}`;
  if (!keepsMajority && votersLeft === 0) return impossible(noMajority);
  if (!keepsMajority)
    return { failover: 'manual', reason: `${noMajority}, so it needs \`covey cluster recover\`` };
  const situation = failoverSituationOf(memory, app, now);
  if (!situation) {
    const { suspension } = protectionGoalOf(record);
    return {
      failover: 'manual',
      reason: suspension ? SUSPENSION_REASONS[suspension] : 'automatic failover is off',
    };
  }
  const reason = failoverObstacle(situation) ?? '';
  return { failover: reason ? 'manual' : 'automatic', reason };
}

/**
 * Returns an upper bound for the period whose writes are not on the slave, or -1 if there is none.
 * Masters read their clock before they snapshot or compare a volume, and a late report only
 * increases the result.
 */
function secondsAtRisk(
  memory: Pick<Memory, 'nodes'>,
  { record }: ExistingRecord,
  slave: NodeStatus,
  now: number,
): number {
  if (record.volumes.length === 0) return 0;
  const master = nodeReportOf(memory.nodes(), record.master);
  const ages = record.volumes.map((volume) => {
    const { unchangedSince, unchangedAt = 0, troubleReason } = volumeOn(master, volume) ?? {};
    const age = replicaAgeOf(memory, { master: record.master, slave: slave.name ?? '' }, volume, now);
    if (typeof age !== 'number' || troubleReason === 'volume-not-on-btrfs') return Number.POSITIVE_INFINITY;
    const idleAge = now - Number(unchangedAt);
    const isIdle = unchangedSince === volumeOn(slave, volume)?.newest && idleAge >= -CLOCK_TOLERANCE_MS;
    return isIdle ? Math.min(age, Math.max(0, idleAge)) : age;
  });
  const oldest = Math.max(...ages);
  return Number.isFinite(oldest) ? Math.ceil((oldest + CLOCK_TOLERANCE_MS) / 1_000) : -1;
}
