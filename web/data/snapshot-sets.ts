import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import { locale } from '../i18n.ts';

/** Includes the seconds, because replication may take several snapshots per minute. */
export const formatSnapshotTime = new Intl.DateTimeFormat(locale, {
  dateStyle: 'medium',
  timeStyle: 'medium',
}).format;

/** Snapshots of several volumes that were taken together. */
export interface SnapshotSet {
  /** In Unix milliseconds. */
  at: number;
  /** The reason for a safety snapshot, such as "before-restore". Empty for a regular one. */
  mark: string;
  snapshots: [HeldSnapshot, ...HeldSnapshot[]];
}

/** Snapshots of different volumes that are taken within this time form one set. */
const SET_WINDOW_MS = 60_000;

/**
 * Returns the sets to which an app can be restored, newest first.
 * @param snapshots oldest first
 */
export function groupSnapshots(
  snapshots: readonly HeldSnapshot[],
  { master, volumes }: { master: string; volumes: readonly string[] },
): SnapshotSet[] {
  const usable = snapshots.filter(
    ({ node, volume, kind }) =>
      node === master && volumes.includes(volume) && ['plain', 'aside'].includes(kind),
  );
  return [...Map.groupBy(usable, ({ mark }) => mark).values()]
    .flatMap(splitIntoSets)
    .sort((a, b) => b.at - a.at);
}

/** Splits at the longest pauses, so that a set never mixes two rounds of snapshots. */
function splitIntoSets(snapshots: HeldSnapshot[]): SnapshotSet[] {
  const sets: SnapshotSet[] = [];
  const pending = [snapshots];
  for (const group of pending) {
    const [first, ...rest] = group;
    if (!first) continue;
    const { at, mark } = first;
    if (
      rest.every((each) => each.at - at < SET_WINDOW_MS) &&
      new Set(group.map(({ volume }) => volume)).size === group.length
    ) {
      sets.push({ at, mark, snapshots: [first, ...rest] });
    } else {
      const pauses = rest.map((each, index) => each.at - (group[index]?.at ?? at));
      const cut = pauses.indexOf(Math.max(...pauses)) + 1;
      pending.push(group.slice(0, cut), group.slice(cut));
    }
  }
  return sets;
}
