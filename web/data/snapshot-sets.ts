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
  /** The nodes that have at least one of the snapshots. */
  nodes: string[];
  /** False if the app no longer has these volumes. */
  isRestorable: boolean;
}

/** Snapshots of different volumes that are taken within this time form one set. */
const SET_WINDOW_MS = 60_000;

/**
 * Returns the sets of an app's complete snapshots, newest first.
 * @param snapshots oldest first, with one entry for each node
 * @param volumes the volumes that the app has now
 */
export function groupSnapshots(
  snapshots: readonly HeldSnapshot[],
  volumes: readonly string[],
): SnapshotSet[] {
  const complete = snapshots.filter(({ kind }) => ['plain', 'aside'].includes(kind));
  const copies = Map.groupBy(complete, ({ name }) => name);
  const nodesOf = ({ name }: HeldSnapshot) => copies.get(name)?.map(({ node }) => node) ?? [];
  const distinct = [...copies.values()].flatMap((same) => same.slice(0, 1));
  return [...Map.groupBy(distinct, ({ mark, volume }) => `${mark} ${volumes.includes(volume)}`).values()]
    .flatMap(splitIntoSets)
    .map((set) => ({
      at: set[0].at,
      mark: set[0].mark,
      snapshots: set,
      nodes: [...new Set(set.flatMap(nodesOf))].sort(),
      isRestorable: volumes.includes(set[0].volume),
    }))
    .sort((a, b) => b.at - a.at);
}

/** Splits at the longest pauses, so that a set never mixes two rounds of snapshots. */
function splitIntoSets(snapshots: HeldSnapshot[]): SnapshotSet['snapshots'][] {
  const sets: SnapshotSet['snapshots'][] = [];
  const pending = [snapshots];
  for (const group of pending) {
    const [first, ...rest] = group;
    if (!first) continue;
    const { at } = first;
    if (
      rest.every((each) => each.at - at < SET_WINDOW_MS) &&
      new Set(group.map(({ volume }) => volume)).size === group.length
    ) {
      sets.push([first, ...rest]);
    } else {
      const pauses = rest.map((each, index) => each.at - (group[index]?.at ?? at));
      const cut = pauses.indexOf(Math.max(...pauses)) + 1;
      pending.push(group.slice(0, cut), group.slice(cut));
    }
  }
  return sets;
}
