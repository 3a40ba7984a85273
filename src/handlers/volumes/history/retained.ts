import { referencedVolumes } from '../../../app/claims.ts';
import { retentionOn } from '../../../app/definition/schedules.ts';
import { projectOf } from '../../../app/identity.ts';
import { appModelOf } from '../../../app/model.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { type PastRelease, snapshotsOfReleases } from '../../../app/releases.ts';
import { volumesWithReplicas } from '../../../engine/planner/replica.ts';
import { parseRetention } from '../../../lib/durations.ts';
import { selectExpiredLabeledSnapshots } from '../../../volumes/labeled-retention.ts';
import { selectExpiredSnapshots } from '../../../volumes/retention.ts';
import { newestCompleteSet } from '../../../volumes/sets.ts';
import {
  bySnapshotDate,
  FROM_BACKUP_LABEL,
  lastVolumeStateOf,
  MISMATCH_LABEL,
  newestSnapshotOf,
  parseSnapshotName,
  type SnapshotName,
} from '../../../volumes/snapshot-name.ts';
import { isSupersededBy } from '../../../volumes/superseded.ts';
import { groupIntervalMs, setRetentionOn } from '../sets/members.ts';

/** An app, and what else determines which of its snapshots are retained. */
export interface HistoryOwner extends NamedRecord {
  releases: readonly PastRelease[];
  /** The records of all other apps. */
  others: readonly NamedRecord[];
}

/** The backup store has a downloaded backup. A mismatched replica would need a full copy. */
const LOCAL_LABELS = [FROM_BACKUP_LABEL, MISMATCH_LABEL];

const parseSnapshotNames = (names: readonly string[]): SnapshotName[] =>
  [...new Set(names)].flatMap((name) => parseSnapshotName(name) ?? []);

/** Returns the volumes that the app's current or retained releases declare. */
export const historyVolumesOf = ({
  record,
  releases,
}: Pick<HistoryOwner, 'record' | 'releases'>): string[] => [
  ...new Set([record, ...releases.map((each) => each.record)].flatMap(({ volumes }) => volumes)),
];

/**
 * Returns the app's history: the snapshots that one node would retain if it had those of all nodes.
 * A volume that the app no longer declares retains its last state, the snapshots of releases and its
 * safety snapshots. Those with `LOCAL_LABELS` are omitted.
 * @param now in Unix milliseconds
 */
export function retainedHistoryOf(app: HistoryOwner, names: readonly string[], now: number): SnapshotName[] {
  const { record, releases } = app;
  const all = parseSnapshotNames(names)
    .filter(({ kind, mark }) => kind === 'plain' || (kind === 'aside' && !LOCAL_LABELS.includes(mark ?? '')))
    .map((each) => ({ ...each, subvolume: { readonly: true } }));
  const ofReleases = new Set(snapshotsOfReleases(releases));
  const isProtected = (name: string) => ofReleases.has(name);

  function expiredOf(volume: string, series: typeof all): string[] {
    const retention = retentionOn(record.master, record, volume);
    if (retention === null) {
      const last = lastVolumeStateOf(series);
      const plain = series.filter((each) => each.kind === 'plain' && each !== last);
      return plain.map(({ name }) => name).filter((name) => !isProtected(name));
    }
    const { sets } = setRetentionOn(record.master, record, volume);
    const ages = parseRetention(retention.pattern);
    return selectExpiredSnapshots(all, volume, { ages, now, isProtected, sets });
  }

  return [...Map.groupBy(all, ({ volume }) => volume)].flatMap(([volume, series]) => {
    if (!isHistoryVolume(app, volume)) return [];
    const expired = new Set([...expiredOf(volume, series), ...selectExpiredLabeledSnapshots(series, now)]);
    return series.filter(({ name }) => !expired.has(name));
  });
}

function isHistoryVolume(app: HistoryOwner, volume: string): boolean {
  if (app.record.volumes.includes(volume)) return true;
  // Each node has different data under the name of a per-node volume.
  if (recordsOf(app).some(({ balanced }) => balanced?.volumes?.includes(volume))) return false;
  if (app.others.some(({ record }) => referencedVolumes(record).includes(volume))) return false;
  return volume.startsWith(`${projectOf(app.name)}_`) || historyVolumesOf(app).includes(volume);
}

/** Returns the app's records, newest first. */
const recordsOf = ({ record, releases }: HistoryOwner): AppRecord[] => [
  record,
  ...releases.map((each) => each.record).toReversed(),
];

/**
 * Returns the snapshots of the history that the app's master or slave must fetch, in the order that
 * keeps the increments small. None of them changes the snapshots that a failover or a restore on
 * this node starts from: only replication and operations advance those.
 * @param own the names of the node's snapshots
 * @param now in Unix milliseconds
 */
export function selectSnapshotsToFetch(
  app: HistoryOwner,
  { node, own, now }: { node: string; own: readonly string[]; now: number },
  history: readonly SnapshotName[],
): SnapshotName[] {
  const { record } = app;
  const local = parseSnapshotNames(own);
  const ownNames = new Set(own);
  const setVolumes = appModelOf(record).usesSnapshotSets ? volumesWithReplicas(record) : [];
  const newestSet = newestCompleteSet(local, setVolumes);

  return [...Map.groupBy(history, ({ volume }) => volume)].flatMap(([volume, series]) => {
    const declaring = recordsOf(app).find(({ volumes }) => volumes.includes(volume));
    if (node !== record.master && declaring && !volumesWithReplicas(declaring).includes(volume)) return [];
    const plain = local
      .filter((each) => each.volume === volume && each.kind === 'plain')
      .sort(bySnapshotDate);
    const isDeclared = record.volumes.includes(volume);
    // The initial copy comes first. It is resumable, and becomes the parent of the increments.
    if (isDeclared && plain.length === 0) return [];
    const current = setVolumes.includes(volume)
      ? newestSet.find((each) => each.volume === volume)
      : newestSnapshotOf(plain);
    const isAllowed = (snapshot: SnapshotName) => {
      if (current && bySnapshotDate(snapshot, current) < 0) return true;
      const mayBecomeCurrent = isDeclared && lastVolumeStateOf([snapshot]) !== null;
      // New snapshots would have to sort after one from a clock that was ahead.
      return !mayBecomeCurrent && (snapshot.at ?? 0) / 1000 <= now;
    };
    const every = setVolumes.includes(volume) ? groupIntervalMs(record, setVolumes) : 0;
    const missing = series.filter(
      (each) => !ownNames.has(each.name) && isAllowed(each) && !isSupersededBy(plain, each, every),
    );
    return inTransferOrder(missing, plain[0]);
  });
}

/** Fills the gaps forwards and then extends the history backwards, so that each parent is adjacent. */
function inTransferOrder(missing: readonly SnapshotName[], oldest: SnapshotName | undefined): SnapshotName[] {
  const sorted = missing.toSorted(bySnapshotDate);
  const plain = sorted.filter(({ kind }) => kind === 'plain');
  const isEarlier = (each: SnapshotName) => oldest === undefined || bySnapshotDate(each, oldest) < 0;
  return [
    ...plain.filter((each) => !isEarlier(each)),
    ...plain.filter(isEarlier).toReversed(),
    ...sorted.filter(({ kind }) => kind !== 'plain').toReversed(),
  ];
}
