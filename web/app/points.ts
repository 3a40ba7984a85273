import type { Backup__Output as Backup } from '../../src/generated/covey/v1/Backup.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';

/** Snapshots of several volumes that were made at one moment. */
export interface Moment {
  kind: 'snapshot';
  at: number;
  held: HeldSnapshot[];
  /** By what it was made, where somebody asked for it. */
  operation?: PastOperation;
}

/** Something that was, in unix milliseconds; to most of it the app can go back. */
export type Point =
  | Moment
  | { kind: 'release'; at: number; release: PastRelease; operation?: PastOperation }
  | { kind: 'backup'; at: number; backup: Backup }
  | { kind: 'operation'; at: number; operation: PastOperation }
  /** Several with nothing between them, the newest first. */
  | { kind: 'snapshots'; at: number; moments: readonly Moment[] };

/** Snapshots of several volumes that were made so close together are of one moment, in milliseconds. */
const ONE_MOMENT = 60_000;
/** So many snapshots in a row are each for itself. */
const APART = 3;

/**
 * All that became of an app, the newest first. What was done and what came of it is one point.
 * @param told.master the node whose snapshots it can be put back to
 */
export function pointsOf(told: {
  master: string;
  releases: readonly PastRelease[];
  snapshots: readonly HeldSnapshot[];
  backups: readonly Backup[];
  operations: readonly PastOperation[];
}): Point[] {
  const releases = told.releases.map((release): Point & { operation?: PastOperation } => ({
    kind: 'release',
    at: release.deployedAt,
    release,
  }));
  const moments = momentsOf(told.snapshots, told.master);
  const operations = told.operations.filter((operation) => {
    const { begun, ended, outcome } = operation;
    const made = operation.operation === 'snapshot' ? moments : releases;
    const its = made.find(({ at, operation: by }) => !by && at >= begun - 1_000 && at <= ended + 1_000);
    if (outcome !== 'done' || !its) return true;
    its.operation = operation;
    return false;
  });
  const points: Point[] = [
    ...releases,
    ...moments,
    ...told.backups.map((backup): Point => ({ kind: 'backup', at: backup.at, backup })),
    ...operations.map((operation): Point => ({ kind: 'operation', at: operation.ended, operation })),
  ];
  return inRows(points.sort((a, b) => b.at - a.at));
}

function momentsOf(snapshots: readonly HeldSnapshot[], master: string): Moment[] {
  const moments: Moment[] = [];
  for (const each of snapshots) {
    if (each.node !== master || each.kind !== 'plain') continue;
    const last = moments.at(-1);
    const isSame =
      last && each.at - last.at < ONE_MOMENT && !last.held.some(({ volume }) => volume === each.volume);
    if (isSame) last.held.push(each);
    else moments.push({ kind: 'snapshot', at: each.at, held: [each] });
  }
  return moments;
}

/** The clock makes many snapshots: between other things those of a long time are one point. */
function inRows(points: readonly Point[]): Point[] {
  const found: Point[] = [];
  let row: Moment[] = [];
  const end = () => {
    const [first] = row;
    if (first && row.length > APART) found.push({ kind: 'snapshots', at: first.at, moments: row });
    else found.push(...row);
    row = [];
  };
  for (const point of points) {
    if (point.kind === 'snapshot' && !point.operation) row.push(point);
    else {
      end();
      found.push(point);
    }
  }
  end();
  return found;
}
