import { appModelOf } from '../../app/model.ts';
import { parseDeployDate } from '../../app/record.ts';
import { currentReportOf, volumeOn } from '../../cluster/node-reports.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Volume__Output as VolumeRow } from '../../generated/covey/v1/Volume.ts';
import type { VolumeStatus } from '../../generated/covey/v1/VolumeStatus.ts';
import { formatDuration, HOUR_MS } from '../../lib/durations.ts';
import type { Problem } from '../../lib/problem.ts';
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';

/** A younger replica is never late, because a failed replication is retried within this time. */
const MIN_LATE_AGE_MS = 60_000;

const MAX_LISTED_SUBVOLUMES = 3;

/** Returns a problem for each late or failed replica. An unreachable master has its own problem. */
export function replicationProblems(
  rows: readonly VolumeRow[],
  records: readonly ExistingRecord[],
  nodes: readonly NodeStatus[],
  now: number,
): Problem[] {
  const deployed = new Map(records.map(({ name, record }) => [name, parseDeployDate(record.deploy_date)]));
  const committed = new Map(records.map(({ name, record }) => [name, record.revision ?? 0]));
  const withSets = new Set(
    records.filter(({ record }) => appModelOf(record).usesSnapshotSets).map(({ name }) => name),
  );
  return rows.flatMap(({ app, volume, master, slave, intervalMs, lastReplicatedAt, error }) => {
    const report = currentReportOf(nodes, master);
    if (intervalMs <= 0 || report === undefined) return [];
    const status = volumeOn(report, volume);
    if (wasNeverCreated(status)) return [];
    const never = lastReplicatedAt === 0;
    // A record without a readable date is an old one.
    const deployedAt = deployed.get(app) ?? 0;
    const age = now - (never ? deployedAt : lastReplicatedAt);
    const committedAt = committed.get(app) ?? 0;
    const progress = {
      newest: status?.newest ?? '',
      replicatedAt: lastReplicatedAt,
      deployedAt,
      committedAt,
      now,
    };
    if (withSets.has(app) && error === '' && isCatchingUpAfterDeploy(progress)) return [];
    const replication = `Replication of volume ${volume} of ${app} to ${slave}`;
    const fields = {
      app,
      volume,
      node: slave,
      fix: `Run \`covey node doctor --all\`, and run \`docker logs covey-peer\` on ${master}.`,
    };
    if (age <= Math.max(2 * intervalMs, MIN_LATE_AGE_MS))
      return error === ''
        ? []
        : statusProblem('replication-failed', { ...fields, message: `${replication} failed: ${error}` });
    const last = never ? 'there is no replica yet' : `the replica is ${formatDuration(age)} old`;
    const cause = error === '' ? '' : ` Last error: ${error}`;
    return statusProblem('replica-late', {
      ...fields,
      message: `${replication} is late: ${last}, and the interval is ${formatDuration(intervalMs)}.${cause}`,
    });
  });
}

/** Compose does not create a declared volume that no service uses. */
const wasNeverCreated = (status: VolumeStatus | undefined): boolean =>
  status?.live === false && status.snapshots === 0;

/** Calls `report` for each volume of each node. */
const perVolume = (
  nodes: readonly NodeStatus[],
  report: (node: string, status: VolumeStatus) => Problem | Problem[],
): Problem[] => nodes.flatMap(({ name = '', volumes = [] }) => volumes.flatMap((each) => report(name, each)));

const reachableOf = (nodes: readonly NodeStatus[]): NodeStatus[] => nodes.filter((node) => node.reachable);

/** Returns a problem for each volume whose node has stopped purging because of a suspect clock. */
export function clockProblems(nodes: readonly NodeStatus[]): Problem[] {
  return perVolume(reachableOf(nodes), (node, { app, volume, clockDoubt }) => {
    if (!clockDoubt) return [];
    return statusProblem('purge-paused', {
      app,
      node,
      volume,
      message: `${node} has stopped purging the snapshots of volume ${volume} of ${app}: ${clockDoubt}`,
      fix: `Check the clock of ${node}. See docs/reference/snapshots.md, "Clocks".`,
    });
  });
}

/** Returns a problem for each volume that cannot be replaced or is not on BTRFS. */
export function volumeProblems(nodes: readonly NodeStatus[]): Problem[] {
  return perVolume(reachableOf(nodes), (node, status) => {
    const { app, volume, trouble, troubleReason } = status;
    if (!trouble) return [];
    return statusProblem(troubleReason === 'volume-not-on-btrfs' ? troubleReason : 'volume-blocked', {
      app,
      node,
      volume,
      message: `${app} on ${node}: ${trouble}`,
      fix: volumeTroubleFix(status),
    });
  });
}

export function volumeTroubleFix({ troubleReason }: VolumeStatus): string | undefined {
  if (troubleReason === 'volume-not-on-btrfs') return 'Deploy the app again to copy its data to BTRFS.';
  if (troubleReason !== 'volume-blocked') return undefined;
  return (
    'Move the path out of the volume store. If you do not need its contents, delete it instead: ' +
    'use `btrfs subvolume delete` for a subvolume and `rm -r` for a directory.'
  );
}

export function subvolumeNotices(nodes: readonly NodeStatus[]): Problem[] {
  return perVolume(nodes, (node, { app, volume, subvolumes = [] }) => {
    if (subvolumes.length === 0) return [];
    const paths = subvolumes.slice(0, MAX_LISTED_SUBVOLUMES).map((path) => JSON.stringify(path));
    const more = subvolumes.length > paths.length ? ' and others' : '';
    return statusProblem('nested-subvolumes', {
      app,
      node,
      volume,
      message:
        `Volume ${volume} of ${app} on ${node} contains nested BTRFS subvolumes: ${paths.join(', ')}${more}. ` +
        'Every snapshot copies them file by file, and a move or restore turns them into directories.',
      fix: 'To convert them permanently, see docs/reference/volumes.md, "Nested subvolumes".',
    });
  });
}

/** A record is dated before the build, so a deploy can finish this long after its date. */
const LONGEST_DEPLOY_MS = HOUR_MS;

/** The time to send the first set after a deploy, and the first set of all. */
const SEND_MS = { next: 15_000, first: 60_000 };

/**
 * Returns whether the sets of an app are behind only because the first set after a deploy is on its
 * way. Times are Unix milliseconds.
 * @param newest the name of the volume's newest snapshot on the master, or empty
 * @param replicatedAt 0 if there is no replica
 */
function isCatchingUpAfterDeploy({
  newest,
  replicatedAt,
  deployedAt,
  committedAt,
  now,
}: {
  newest: string;
  replicatedAt: number;
  deployedAt: number;
  committedAt: number;
  now: number;
}): boolean {
  const isRecentDeploy = now - deployedAt < LONGEST_DEPLOY_MS;
  const snapshot = parseSnapshotName(newest);
  if (snapshot?.at == null) return isRecentDeploy;
  const createdAt = Math.floor(snapshot.at / 1000);
  if (replicatedAt > 0) return Math.abs(now - committedAt) < SEND_MS.next;
  return isRecentDeploy && now - Math.max(createdAt, committedAt) < SEND_MS.first;
}
