import { CoveyError } from '../lib/errors.ts';
import { pollUntil } from '../lib/retry.ts';
import type { ReplicationStates } from './replicas.ts';
import { newestCompleteSet } from './sets.ts';
import { snapshotsOfVolumes } from './snapshot-list.ts';
import { assertSnapshotName, newestSnapshotOf } from './snapshot-name.ts';
import type { VolumeStore } from './store.ts';
import type { VolumeGuard } from './transfer/guard.ts';
import type { SnapshotPins } from './transfer/pins.ts';

export interface SnapshotDeletionDeps {
  store: Pick<VolumeStore, 'snapshots' | 'removeSnapshot' | 'exists'>;
  pins: Pick<SnapshotPins, 'isPinned'>;
  replicas: Pick<ReplicationStates, 'snapshots'>;
  guard: Pick<VolumeGuard, 'purge'>;
  /** Returns the replicated volumes of the app that uses a volume, or undefined if no app uses it. */
  volumesOfUser(volume: string): readonly string[] | undefined;
  /** How long to wait for the transfers of a volume, in milliseconds. Tests override it. */
  transferWaitMs?: number;
}

const TRANSFER_WAIT_MS = 30_000;
const POLL_INTERVAL_MS = 100;

/**
 * Deletes snapshots on this node at a user's request, except those that replication or a failover
 * needs. Returns the reason for each of those, by its name. With `isDryRun`, nothing is deleted.
 * Errors: `invalid` for a bad name, `locked` if a transfer of a volume does not finish in time.
 */
export async function deleteLocalSnapshots(
  deps: SnapshotDeletionDeps,
  names: readonly string[],
  { isDryRun, signal }: { isDryRun: boolean; signal: AbortSignal },
): Promise<Map<string, string>> {
  const needed = new Map<string, string>();
  for (const [volume, snapshots] of Map.groupBy(names.map(assertSnapshotName), (each) => each.volume)) {
    const work = async () => {
      const reasonToKeep = await findNeededSnapshots(deps, volume);
      for (const { name } of snapshots) {
        const reason = reasonToKeep(name);
        if (reason !== undefined) needed.set(name, reason);
        else if (!isDryRun) await deps.store.removeSnapshot(name, { signal });
      }
    };
    await (isDryRun ? work() : betweenTransfers(deps, volume, work, signal));
  }
  return needed;
}

/** Returns a function that returns why a snapshot of the volume must stay, or undefined. */
async function findNeededSnapshots(
  { store, pins, replicas, volumesOfUser }: SnapshotDeletionDeps,
  volume: string,
): Promise<(name: string) => string | undefined> {
  // A live volume without an app may belong to a record that Consul has lost.
  const siblings = volumesOfUser(volume) ?? ((await store.exists(volume)) ? [] : undefined);
  // The pins of a destroyed app remain, but nothing depends on them.
  if (siblings === undefined) return () => undefined;
  const all = await snapshotsOfVolumes(store, [volume, ...siblings]);
  const complete = all.filter(({ subvolume }) => subvolume.readonly);
  const newest = [
    newestSnapshotOf(complete.filter((each) => each.volume === volume)),
    ...newestCompleteSet(complete, siblings),
  ];
  return (name) => {
    if (newest.some((each) => each?.name === name)) return 'a restore or a failover starts from it';
    const isReplicated = pins.isPinned(name) || replicas.snapshots(volume).includes(name);
    return isReplicated ? 'the next replication depends on it' : undefined;
  };
}

/** Runs `work` while no transfer or purge of the volume runs. The guard offers no way to queue. */
async function betweenTransfers(
  { guard, transferWaitMs = TRANSFER_WAIT_MS }: SnapshotDeletionDeps,
  volume: string,
  work: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const hasRun = async () => (await guard.purge(volume, work)) !== null;
  if (!(await pollUntil(hasRun, { intervalMs: POLL_INTERVAL_MS, timeoutMs: transferWaitMs }, signal)))
    throw new CoveyError('locked', `A transfer of volume ${volume} is running, and may need its snapshots.`);
}
