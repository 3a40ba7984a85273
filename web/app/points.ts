import type { Backup__Output as Backup } from '../../src/generated/covey/v1/Backup.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';

/** Snapshots of several volumes that were taken together. */
export interface SnapshotSet {
  kind: 'snapshot';
  at: number;
  snapshots: HeldSnapshot[];
  /** The operation that took the snapshots, if a user requested them. */
  operation?: PastOperation;
}

/**
 * An entry of an app's timeline. `at` is in unix milliseconds. The app can be restored to most
 * kinds of entry.
 */
export type TimelinePoint =
  | SnapshotSet
  | { kind: 'release'; at: number; release: PastRelease; operation?: PastOperation }
  | { kind: 'backup'; at: number; backup: Backup }
  | { kind: 'operation'; at: number; operation: PastOperation }
  /** A run of consecutive snapshot sets, newest first. */
  | { kind: 'snapshots'; at: number; moments: readonly SnapshotSet[] };

/** Snapshots of different volumes that are taken within this time form one set. */
const SET_WINDOW_MS = 60_000;
/** Up to this many consecutive snapshot sets are listed individually. */
const MAX_UNCOLLAPSED_SETS = 3;

/**
 * Returns the timeline of an app, newest first. An operation is merged with the release or the
 * snapshots that it created.
 * @param input.master the node whose snapshots the app can be restored to
 */
export function buildTimeline(input: {
  master: string;
  releases: readonly PastRelease[];
  snapshots: readonly HeldSnapshot[];
  backups: readonly Backup[];
  operations: readonly PastOperation[];
}): TimelinePoint[] {
  const releases = input.releases.map((release): TimelinePoint & { operation?: PastOperation } => ({
    kind: 'release',
    at: release.deployedAt,
    release,
  }));
  const sets = groupSnapshots(input.snapshots, input.master);
  const operations = input.operations.filter((operation) => {
    const { begun: startedAt, ended: endedAt, outcome } = operation;
    const candidates = operation.operation === 'snapshot' ? sets : releases;
    const result = candidates.find(
      ({ at, operation: by }) => !by && at >= startedAt - 1_000 && at <= endedAt + 1_000,
    );
    if (outcome !== 'done' || !result) return true;
    result.operation = operation;
    return false;
  });
  const points: TimelinePoint[] = [
    ...releases,
    ...sets,
    ...input.backups.map((backup): TimelinePoint => ({ kind: 'backup', at: backup.at, backup })),
    ...operations.map((operation): TimelinePoint => ({ kind: 'operation', at: operation.ended, operation })),
  ];
  return collapseRuns(points.sort((a, b) => b.at - a.at));
}

function groupSnapshots(snapshots: readonly HeldSnapshot[], master: string): SnapshotSet[] {
  const sets: SnapshotSet[] = [];
  for (const each of snapshots) {
    if (each.node !== master || each.kind !== 'plain') continue;
    const last = sets.at(-1);
    const isSame =
      last &&
      each.at - last.at < SET_WINDOW_MS &&
      !last.snapshots.some(({ volume }) => volume === each.volume);
    if (isSame) last.snapshots.push(each);
    else sets.push({ kind: 'snapshot', at: each.at, snapshots: [each] });
  }
  return sets;
}

/**
 * Collapses each long run of scheduled snapshots into one point, because they would crowd out the
 * other entries.
 */
function collapseRuns(points: readonly TimelinePoint[]): TimelinePoint[] {
  const collapsed: TimelinePoint[] = [];
  let run: SnapshotSet[] = [];
  const flushRun = () => {
    const [first] = run;
    if (first && run.length > MAX_UNCOLLAPSED_SETS)
      collapsed.push({ kind: 'snapshots', at: first.at, moments: run });
    else collapsed.push(...run);
    run = [];
  };
  for (const point of points) {
    if (point.kind === 'snapshot' && !point.operation) run.push(point);
    else {
      flushRun();
      collapsed.push(point);
    }
  }
  flushRun();
  return collapsed;
}
