import { failoverLimits } from '../../app/definition/takeover.ts';
import { durableOf } from '../../app/durable.ts';
import { appModelOf } from '../../app/model.ts';
import {
  automaticFailoverOf,
  describeMissingMajority,
  isTooSmallForFailover,
  protectionGoalOf,
} from '../../app/protection-goal.ts';
import type { NamedRecord } from '../../app/record.ts';
import { isAppStopped } from '../../app/stopped.ts';
import type { UnfinishedOperation } from '../../cluster/app-operations.ts';
import { reportedRoundsOf } from '../../cluster/durable-promise.ts';
import { ifAvailable, type Memory } from '../../cluster/memory.ts';
import {
  currentReportOf,
  isReplicaDamaged,
  memberStateOf,
  nodeReportOf,
  nodesReaching,
  volumeOn,
} from '../../cluster/node-reports.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { reportedWritesOf } from '../../cluster/release-writes.ts';
import { standbyObstacleOf } from '../../cluster/standby-obstacles.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { type FailoverSituation, failoverObstacle } from '../../lease/decision.ts';
import { leaseCovers, leaseReleases, termInLease } from '../../lease/value.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import type { ProblemSource } from '../feature.ts';

/**
 * Returns the facts on which an app's slave decides whether to fail over, as this node sees them.
 * Returns undefined if the app has no automatic failover or no slave.
 * @param now Unix milliseconds
 * @param unfinished the app's unfinished operation, or null if it has none. The default is the cached one.
 */
export function failoverSituationOf(
  memory: Memory,
  { name, record }: Pick<ExistingRecord, 'name' | 'record'>,
  now: number,
  unfinished: UnfinishedOperation | null = cachedUnfinishedOperation(memory, name),
): FailoverSituation | undefined {
  const { master, slave } = record;
  const limits = failoverLimits({ takeover: automaticFailoverOf(record) });
  if (limits === undefined || slave === null) return undefined;
  const lease = memory.lease(master);
  const replicas = record.volumes.map((volume) => ({
    volume,
    age: replicaAgeOf(memory, { master, slave }, volume, now),
  }));
  // Only an app with settings replicates at once after a stop, whether or not its data has changed.
  const stoppedAt =
    appModelOf(record).usesSnapshotSets && isAppStopped(record) ? (record.stopped?.at ?? 0) : 0;
  return {
    master,
    ...limits,
    isConsulReachable: memory.isConsulReachable(),
    state: memberStateOf(memory.members(), master),
    reachedBy: nodesReaching(memory.nodes(), master),
    lease: lease && {
      covers: leaseCovers(lease.lease, name, slave),
      guarded: lease.lease.guarded,
      watched: lease.lease.watched === true,
      released: leaseReleases(lease.lease, name),
      termMs: termInLease(lease.lease, name),
      silentFor: lease.silentFor,
      hasChanged: lease.hasChanged,
      isNew: lease.isNew,
      seenAfter: lease.seenAfter,
    },
    unfinishedOn: unfinished ? unguardedNodeOf(memory, master, unfinished) : undefined,
    mayHaveWrongData: unfinished?.isRollbackUnsent ?? false,
    lacksPromise: isPromiseReportedMissing(memory, record),
    missesStop: replicas.some(
      ({ age }) => typeof age === 'number' && now - age + CLOCK_TOLERANCE_MS < stoppedAt,
    ),
    unprotectedWrites: reportedWritesOf(memory.nodes(), { name, record }),
    volumes: replicas.map(({ volume, age }) => ({
      volume,
      age: typeof age === 'number' ? Math.max(0, age - (lease?.silentFor ?? 0)) : age,
      ...(isReplicaDamaged(memory.nodes(), slave, volume) && { isDamaged: true }),
    })),
  };
}

/** Returns why an app with automatic failover would not fail over now, if there is a reason. */
export function failoverObstacleOf(memory: Memory, app: NamedRecord): string | undefined {
  const { slave } = app.record;
  if (slave === null) return 'the app has no replica';
  if (!currentReportOf(memory.nodes(), slave)) return `the replica ${slave} is unreachable`;
  const refusal = standbyObstacleOf(memory.nodes(), app);
  if (refusal) return joinSentences([refusal.cause, refusal.fix]).replace(/\.$/, '');
  const situation = failoverSituationOf(memory, app, Date.now());
  return situation && failoverObstacle(situation);
}

/** A suspension in strict mode leaves the promise in Consul, because it confirms no write. */
function isPromiseReportedMissing(memory: Memory, record: ExistingRecord['record']): boolean {
  const durable = durableOf(record);
  if (durable === undefined) return false;
  const { durability } = reportedRoundsOf(memory.nodes(), record);
  return durability === 'starting' || (durability === 'suspended' && !durable.strict);
}

function cachedUnfinishedOperation(memory: Memory, app: string): UnfinishedOperation | null {
  const state = memory.operation(app);
  return state && 'unfinished' in state ? state.unfinished : null;
}

/** The master's lease stops the app there, and the failover's recovery stops it on the live nodes. */
function unguardedNodeOf(
  memory: Memory,
  master: string,
  { startedOn, renamedOn }: UnfinishedOperation,
): string | undefined {
  const isUnguarded = (node: string) => node !== master && memberStateOf(memory.members(), node) !== 'alive';
  return renamedOn ?? startedOn.find(isUnguarded);
}

/** The tolerated error in measuring the difference between clocks. */
export const CLOCK_TOLERANCE_MS = 2_000;

/**
 * Returns the age of the slave's replica of a volume in milliseconds, or null if there is none.
 *
 * If nothing was written since the last replication, the master sends no new snapshot and only
 * reports that both nodes are in sync. That time stays valid whatever happens to the master. The
 * snapshot's date is used only if the master has reported nothing, because after a clock was ahead,
 * snapshot names continue from that wrong time.
 */
export function replicaAgeOf(
  memory: Pick<Memory, 'nodes'>,
  { master, slave }: { master: string; slave: string },
  volume: string,
  now: number,
): number | null | 'unknown' {
  const nodes = memory.nodes();
  const replica = volumeOn(nodeReportOf(nodes, slave), volume);
  if (!replica?.newest) return null;
  const sent = volumeOn(nodeReportOf(nodes, master), volume);
  const at = Number((sent?.replicatedTo === slave ? sent.replicatedAt : replica.newestAt) ?? 0);
  // A future date comes from a wrong clock, whose error is unknown.
  return at === 0 || at > now + CLOCK_TOLERANCE_MS ? 'unknown' : Math.max(0, now - at);
}

/**
 * Returns the notices for an automatic failover that a compose file requests without the nodes for
 * it. `protectionProblems` reports a failover that is set up but blocked.
 */
function failoverNotices(memory: Memory, records: readonly ExistingRecord[]): Problem[] {
  const automatic = records.filter(({ record }) => automaticFailoverOf(record));
  const perApp = automatic
    .filter(({ record }) => record.slave === null && protectionGoalOf(record).replica !== 'maintained')
    .map(({ name: app }) =>
      statusProblem('failover-no-slave', {
        app,
        message: `${app} has automatic failover enabled, but no replica.`,
        fix: 'Deploy the app with `--replica NODE`.',
      }),
    );
  if (automatic.length === 0) return [];
  const members = memory.members();
  if (!isTooSmallForFailover(members)) return perApp;
  return [statusProblem('failover-no-majority', describeMissingMajority(members)), ...perApp];
}

/**
 * Returns a notice for each slave that does not have its app's release. This is not a problem,
 * because the slave fetches it in the background, and an upgrade continues only if there are no problems.
 */
function missingReleaseNotices(nodes: readonly NodeStatus[]): Problem[] {
  return nodes.flatMap(({ name: node, reachable, lacking = [] }) =>
    (reachable ? lacking : []).map(({ app, error }) =>
      statusProblem('release-missing', {
        app,
        node,
        message: `The replica ${node} does not have the release of ${app}, so a failover would need git or a registry: ${error}`,
      }),
    ),
  );
}

export const failoverProblemSource: ProblemSource = ({ memory, apps, nodes }) => [
  [...(ifAvailable(() => failoverNotices(memory, apps)) ?? []), ...missingReleaseNotices(nodes)],
];
