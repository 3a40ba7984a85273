import {
  chooseNamedSnapshots,
  chooseNewestSnapshots,
  type MasterSnapshots,
  type SnapshotChoice,
} from '../../engine/planner/snapshot-choice.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { isReplicationSnapshot } from '../../volumes/sets.ts';
import { upToCompleteSet } from './restore.ts';

/** The snapshots to restore, which are all on one node. */
export interface SourceSnapshots {
  node: string;
  choices: SnapshotChoice[];
}

interface SnapshotSelection {
  /** The source's volumes to restore. */
  volumes: readonly string[];
  /** One snapshot per volume. If empty, the newest ones up to `until` are chosen. */
  names: readonly string[];
  /** In microseconds since the epoch. */
  until: number | null;
  /** The volumes that the source snapshots together, or undefined if it was destroyed. */
  setVolumes: readonly string[] | undefined;
}

/**
 * Chooses snapshots of another app. They come from one node, because each node has the data of a
 * different time. That is the node with the newest data, or the first of several.
 * @throws CoveyError `not-found` if no node has a snapshot of every volume, `invalid`, `refused`
 */
export function chooseSourceSnapshots(
  nodes: readonly MasterSnapshots[],
  selection: SnapshotSelection,
): SourceSnapshots {
  const candidates = nodes.flatMap((available) => {
    try {
      return { node: available.node, choices: chooseOnNode(available, selection) };
    } catch (thrown) {
      if (asCoveyError(thrown).code !== 'not-found') throw thrown;
      return []; // another node may have them
    }
  });
  const newestOf = ({ choices }: SourceSnapshots) =>
    Math.max(...choices.map(({ snapshot }) => snapshot.at ?? 0));
  const [best] = candidates.toSorted((one, other) => newestOf(other) - newestOf(one));
  if (best) return best;
  const { volumes, names, until } = selection;
  const timeLimit = until === null ? '' : ` from ${new Date(until / 1000).toISOString()} or earlier`;
  const missing =
    names.length > 0 ? names.join(', ') : `a snapshot of each of ${volumes.join(', ')}${timeLimit}`;
  throw new CoveyError('not-found', `No single live node has ${missing}.`, {
    hint: 'Run `covey snapshot list APP` to list the snapshots on all nodes, or use `--volume` to restore only some volumes.',
  });
}

function chooseOnNode(
  available: MasterSnapshots,
  { volumes, names, until, setVolumes }: SnapshotSelection,
): SnapshotChoice[] {
  if (names.length > 0) return chooseNamedSnapshots(names, available, (volume) => volumes.includes(volume));
  const isDestroyed = setVolumes === undefined;
  if (isDestroyed) {
    // A destroy stops the app and then snapshots each volume separately. That state is consistent,
    // although it is not a set. It never contains a snapshot that replication has created.
    const last = chooseNewestSnapshots(volumes, available, null, volumes);
    const isFinal = last.every(({ snapshot }) => !isReplicationSnapshot(snapshot));
    if (isFinal && last.every(({ snapshot }) => until === null || (snapshot.at ?? 0) <= until)) return last;
  }
  const inSet = (setVolumes ?? volumes).filter((volume) => volumes.includes(volume));
  const usable = inSet.length > 1 ? upToCompleteSet(available, inSet, until) : available;
  return chooseNewestSnapshots(volumes, usable, until, isDestroyed ? volumes : []);
}
