// Chooses the snapshots of a moment, and the release that wrote their data.
import { lifetimeStartOf } from '../../../app/lifetime.ts';
import { type AppRecord, parseDeployDate } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import type { MasterSnapshots } from '../../../engine/planner/snapshot-choice.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { assertSnapshotName, parseSnapshotName, type SnapshotName } from '../../../volumes/snapshot-name.ts';
import { chooseSourceSnapshots, periodicSetVolumesOf } from '../../volumes/index.ts';

/** An app's state at an earlier time, as one node has it. */
export interface SnapshotMoment {
  /** The time of the data, in Unix milliseconds. */
  at: number;
  node: string;
  release: PastRelease;
  /** False if the data is older than all releases that covey retains. `release` is then the oldest. */
  isReleaseKnown: boolean;
  snapshots: SnapshotName[];
}

interface AppHistory {
  record: AppRecord;
  /** Oldest first, with the running one last. */
  releases: readonly [PastRelease, ...PastRelease[]];
  /** Of several nodes with the same data, the first is chosen. */
  nodes: readonly [MasterSnapshots, ...MasterSnapshots[]];
}

/** Snapshots have their times in microseconds. */
const newestTimeOf = (snapshots: readonly (SnapshotName | null)[]): number =>
  Math.max(0, ...snapshots.map((each) => each?.at ?? 0));

const committedEndOf = ({ ended }: PastRelease): number =>
  ended ? ended.at * 1_000 : Number.POSITIVE_INFINITY;

/** A deploy starts the next release, which may migrate the data, between its snapshots and its commit. */
const dataEndOf = (release: PastRelease): number =>
  newestTimeOf(Object.values(release.ended?.snapshots ?? {}).map(parseSnapshotName)) ||
  committedEndOf(release);

const startOf = ({ record }: PastRelease): number => (parseDeployDate(record.deploy_date) ?? 0) * 1_000;

/** The snapshots from before the app existed belong to an earlier app with its name. */
function ownSnapshotsOf({ record, nodes }: AppHistory): MasterSnapshots[] {
  const since = (lifetimeStartOf(record) ?? 0) * 1_000;
  return nodes.map((node) => ({
    ...node,
    snapshots: node.snapshots.filter((name) => (parseSnapshotName(name)?.at ?? 0) >= since),
  }));
}

/** Returns undefined if no single node has a snapshot of each volume. */
function choose(
  nodes: readonly MasterSnapshots[],
  { record }: PastRelease,
  selection: { volumes: readonly string[]; names: readonly string[]; until: number | null },
): Pick<SnapshotMoment, 'node' | 'snapshots'> | undefined {
  try {
    const setVolumes = periodicSetVolumesOf(record);
    const { node, choices } = chooseSourceSnapshots(nodes, { ...selection, setVolumes });
    return { node, snapshots: choices.map(({ snapshot }) => snapshot) };
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'not-found') throw thrown;
    return undefined; // The caller tries an earlier release or a backup, or reports it.
  }
}

/**
 * Returns the newest state up to `until`, in microseconds, or undefined if there is none. It has the
 * release that wrote its data, because a later one may be unable to start on that data.
 */
export function findMomentUntil(history: AppHistory, until: number): SnapshotMoment | undefined {
  const { releases, record } = history;
  if (until < (lifetimeStartOf(record) ?? 0) * 1_000) return undefined;
  const nodes = ownSnapshotsOf(history);
  for (const [index, release] of [...releases.entries()].toReversed()) {
    const [previous, { volumes }] = [releases[index - 1], release.record];
    const end = Math.min(until, dataEndOf(release));
    const found =
      volumes.length === 0
        ? { node: history.nodes[0].node, snapshots: [] }
        : choose(nodes, release, { volumes, names: [], until: end });
    if (found === undefined) continue;
    const time = newestTimeOf(found.snapshots) || end;
    if (previous && time <= dataEndOf(previous)) continue;
    const isReleaseKnown = previous !== undefined || time >= startOf(release);
    return { ...found, at: Math.floor(time / 1_000), release, isReleaseKnown };
  }
  return undefined;
}

/**
 * Returns the state with these snapshots. Each other volume gets its newest snapshot up to their time.
 * Errors: `not-found`, `invalid`, and `refused` for a snapshot of a volume that the app did not have.
 */
export function findNamedMoment(history: AppHistory, names: readonly string[]): SnapshotMoment {
  const named = names.map(assertSnapshotName);
  const time = newestTimeOf(named);
  // A safety snapshot has the data of the release that an operation is about to replace.
  const endOf = named.every(({ kind }) => kind === 'plain') ? dataEndOf : committedEndOf;
  const [oldest] = history.releases;
  // The last state of a removed volume is later than the last release that had the volume.
  const declaring = history.releases.filter(({ record }) =>
    named.every(({ volume }) => record.volumes.includes(volume)),
  );
  const release = declaring.find((each) => time <= endOf(each)) ?? declaring.at(-1) ?? oldest;
  const { volumes } = release.record;
  const others = volumes.filter((volume) => !named.some((each) => each.volume === volume));
  for (const node of ownSnapshotsOf(history)) {
    const chosen = choose([node], release, { volumes, names, until: null });
    const rest =
      others.length > 0 ? choose([node], release, { volumes: others, names: [], until: time }) : chosen;
    if (!chosen || !rest) continue;
    const isReleaseKnown = release !== oldest || time >= startOf(release);
    const snapshots = [...new Set([...chosen.snapshots, ...rest.snapshots])];
    return { at: Math.floor(time / 1_000), node: node.node, release, isReleaseKnown, snapshots };
  }
  throw new CoveyError(
    'not-found',
    `No live node has ${names.join(', ')} together with a snapshot of each other volume from that time.`,
    { hint: 'Run `covey snapshot list APP` to list the snapshots on all nodes.' },
  );
}
