import { randomUUID } from 'node:crypto';
import { replicationIntervalMs } from '../../../app/definition/schedules.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { logFailedWrite } from '../../../lib/state-file.ts';
import type { ReplicationStates } from '../../../volumes/replicas.ts';
import { assertSnapshotName } from '../../../volumes/snapshot-name.ts';
import { nextSnapshotStamp, type VolumeStore } from '../../../volumes/store.ts';
import type { ReplicationGate } from '../sets/replication-gate.ts';
import type { SnapshotSets } from '../sets/snapshot-sets.ts';
import type { VolumeTransfers } from '../transfers/volume-transfers.ts';

/**
 * Makes the present data of an app the newest replica on its slave. Call it on the master, while none
 * of the app's processes can write. It needs neither Docker nor a writable store.
 * Errors: `refused` if the data must not be replicated, and those of the transfer. The slave's
 * earlier replicas are then intact.
 * @param options.isStoreHanging sends the files without trying a snapshot, which would never finish
 */
export type SendLastState = (
  app: NamedRecord,
  signal: AbortSignal,
  options?: { isStoreHanging: boolean },
) => Promise<void>;

interface LastStateDeps {
  gate: Pick<ReplicationGate, 'isOpen'>;
  store: VolumeStore;
  sets: Pick<SnapshotSets, 'createdVolumes'>;
  replicas: ReplicationStates;
  transfers: Pick<VolumeTransfers, 'handOff' | 'sendFiles'>;
  logger: Logger;
}

/** A replication that waits for Docker during its freeze holds the locks of the volumes. */
const VOLUME_LOCK_TIMEOUT_MS = 3_000;

export function createLastStateSender(deps: LastStateDeps): SendLastState {
  const { gate, store, sets, replicas, transfers, logger } = deps;
  return async ({ name: app, record }, signal, options) => {
    const refused = (reason: string) =>
      new CoveyError('refused', `Cannot send the last state of ${app}: ${reason}.`);
    const to = record.slave;
    if (to === null) throw refused('it has no replica');
    if (record.importing) throw refused('its import is not complete');
    const confirm = async () => {
      if (!(await gate.isOpen(app, signal)))
        throw refused('an operation is changing it, or it has another master');
    };
    await confirm();
    const volumes = await sets.createdVolumes(
      record.volumes.filter((volume) => replicationIntervalMs(record, volume) > 0),
    );
    if (volumes.length === 0) return;
    const at = Date.now();
    const operation = `last-state-${randomUUID()}`;

    const sendSnapshots = async () => {
      const set = await snapshotUnlessLocked(store, volumes, signal);
      // The journal records a step before it runs, so this proves that none preceded the snapshots.
      await confirm();
      const transfer = { signal, mandate: { app, fence: null, operation }, report: () => undefined };
      for (const [volume, snapshot] of Object.entries(set))
        await transfers.handOff(volume, to, { ...transfer, snapshot });
      return set;
    };

    const sendFiles = () => {
      // A snapshot that is still on its way must not become the newest replica.
      const known = volumes.flatMap((volume) => replicas.snapshots(volume)).map(assertSnapshotName);
      const after = nextSnapshotStamp(known);
      return transfers.sendFiles(to, { app, operation, volumes, after, confirm }, signal);
    };

    const sendFilesAfter = (thrown: unknown) => {
      const error = asCoveyError(thrown);
      if (signal.aborted || error.code === 'refused' || error.code === 'not-found') throw error;
      logger.warn({ app, err: error }, 'Cannot send the last state as snapshots, so its files are sent');
      return sendFiles();
    };

    const snapshots = await (options?.isStoreHanging ? sendFiles() : sendSnapshots().catch(sendFilesAfter));
    for (const [volume, snapshot] of Object.entries(snapshots))
      await logFailedWrite(logger, replicas.recordInSync(volume, to, { at, snapshot }));
    logger.info({ app, to, snapshots }, 'Sent the last state of the app');
  };
}

async function snapshotUnlessLocked(
  store: VolumeStore,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const waiting = new AbortController();
  const giveUp = () => waiting.abort(new CoveyError('timeout', 'Another snapshot of the volumes is stuck.'));
  const timer = setTimeout(giveUp, VOLUME_LOCK_TIMEOUT_MS);
  try {
    return await store.snapshotSet(volumes, {
      signal: AbortSignal.any([signal, waiting.signal]),
      around: (snapshot) => {
        clearTimeout(timer);
        return snapshot();
      },
    });
  } finally {
    clearTimeout(timer);
  }
}
