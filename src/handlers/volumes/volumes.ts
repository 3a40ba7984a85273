import { replicationIntervalMs } from '../../app/definition/schedules.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { currentReportOf, nodeReportOf, volumeOn } from '../../cluster/node-reports.ts';
import { type ExistingRecord, findApp, recordsOf } from '../../cluster/records.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Volume__Output as VolumeRow } from '../../generated/covey/v1/Volume.ts';
import type { VolumeStatus } from '../../generated/covey/v1/VolumeStatus.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { problemText } from '../../lib/problem.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { ProblemSource } from '../feature.ts';
import {
  clockProblems,
  replicationProblems,
  subvolumeNotices,
  volumeProblems,
  volumeTroubleFix,
} from './problems.ts';
import { queryRetention } from './retention.ts';
import { durableWriteProblems, heavyReplicationNotices } from './rounds/problems.ts';
import { safetySnapshotNotices } from './snapshot-notices.ts';

/**
 * Lists the replicated volumes of one app or of all apps, with their newest snapshots and the age
 * of their replicas. With `retention`, also lists what a purge would remove.
 */
export function volumesHandler(
  deps: Pick<ClusterContext, 'memory' | 'peer' | 'timeouts'>,
): RpcHandlers['Cluster']['Volumes'] {
  return async ({ app, retention }, { signal }) => {
    const records = recordsOf(deps.memory.view().apps);
    const apps = app === '' ? records.readable : [findApp(records, app)];
    return {
      volumes: volumeRows(apps, deps.memory.nodes(), Date.now()),
      retention: retention ? await queryRetention(deps, apps, app, signal) : [],
    };
  };
}

/**
 * Returns a row for each replicated volume, from the nodes' reports. Times are Unix milliseconds.
 */
export function volumeRows(
  records: readonly ExistingRecord[],
  nodes: readonly NodeStatus[],
  now: number,
): VolumeRow[] {
  return records.flatMap((app) => app.record.volumes.map((volume) => rowOf(app, volume, nodes, now)));
}

const withDivergedData = memoizeByObject((nodes: readonly NodeStatus[]) =>
  nodes.filter(({ volumes }) => volumes?.some(({ diverged }) => diverged?.length)),
);

function rowOf(
  { name, record }: ExistingRecord,
  volume: string,
  nodes: readonly NodeStatus[],
  now: number,
): VolumeRow {
  const { master, slave } = record;
  const statusOn = (node: string | null) => volumeOn(nodeReportOf(nodes, node), volume);
  const isMasterUnreachable = !currentReportOf(nodes, master);
  const last = statusOn(isMasterUnreachable ? slave : master);
  const sending = replicationTo(statusOn(master), slave);
  // A slave that has lost its snapshots has no replica, whatever the master has sent.
  const slaveVolumes = currentReportOf(nodes, slave)?.volumes;
  const isLost = slaveVolumes !== undefined && !statusOn(slave)?.newest;
  const reportedAt = isMasterUnreachable ? last?.newestAt : sending?.replicatedAt;
  const replicatedAt = slave === null || isLost ? 0 : Number(reportedAt ?? 0);
  // Nothing is replicated while Docker mounts a volume that is not in the volume store.
  const onMaster = statusOn(master);
  const blocker =
    onMaster?.live === false && onMaster.trouble
      ? problemText({ message: onMaster.trouble, fix: volumeTroubleFix(onMaster) })
      : '';
  return {
    app: name,
    volume,
    master,
    slave: slave ?? '',
    lastSnapshot: last?.newest ?? '',
    lastSnapshotAt: Number(last?.newestAt ?? 0),
    lastReplicatedAt: replicatedAt,
    lagMs: replicatedAt === 0 ? -1 : Math.max(0, now - replicatedAt),
    intervalMs: blocker ? 0 : replicationIntervalMs(record, volume),
    error: blocker || (sending?.replicationError ?? ''),
    diverged: withDivergedData(nodes).flatMap(({ name: node = '' }) =>
      (statusOn(node)?.diverged ?? []).map((snapshot) => ({ node, snapshot })),
    ),
  };
}

/** Ignores the report of a master that has an outdated record and therefore names another slave. */
function replicationTo(onMaster: VolumeStatus | undefined, slave: string | null): VolumeStatus | undefined {
  return onMaster?.replicatedTo === slave ? onMaster : undefined;
}

export const volumeProblemSource: ProblemSource = ({ apps, nodes, now }) => {
  const { error = [], notice = [] } = Object.groupBy(
    safetySnapshotNotices(apps, nodes),
    ({ severity }) => severity,
  );
  return [
    [
      ...clockProblems(nodes),
      ...volumeProblems(nodes),
      ...replicationProblems(volumeRows(apps, nodes, now), apps, nodes, now),
      ...durableWriteProblems(apps, nodes),
      ...heavyReplicationNotices(apps, nodes),
      ...error,
    ],
    [...subvolumeNotices(nodes), ...notice],
  ];
};
