import { randomUUID } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import { streamStepEvents } from '../../engine/operations/progress.ts';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { logFailedWrite } from '../../lib/state-file.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { isSubvolume, setSubvolumeReadonly, snapshotSubvolume } from '../../volumes/btrfs.ts';
import { type DigestOptions, digestSnapshot, type SnapshotDigest } from '../../volumes/digest.ts';
import type { ReplicationStates } from '../../volumes/replicas.ts';
import { assertSnapshotName, MISMATCH_LABEL } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import type { DamagedSnapshots } from '../../volumes/transfer/damage.ts';
import { REPAIR_LABEL, removeSnapshotParts } from '../../volumes/transfer/parts.ts';
import { REPLICATION_ID_PREFIX } from '../../volumes/transfer/priority.ts';
import type { ChooseSnapshots } from './jobs/snapshots-to-send.ts';
import { groupsToReplicate, type ReplicationGroup } from './sets/members.ts';
import type { ReplicationGate } from './sets/replication-gate.ts';
import type { SnapshotSets } from './sets/snapshot-sets.ts';
import type { VolumeTransfers } from './transfers/volume-transfers.ts';

/** The work on one node's snapshots that comparing and repairing a replica need. */
export interface ReplicaChecks {
  damage: DamagedSnapshots;
  /** Protects a snapshot from purges until the result is disposed. It delays no transfer. */
  hold(snapshot: string): Promise<Disposable>;
  /** See `digestSnapshot`. */
  digest(snapshot: string, options: DigestOptions): Promise<SnapshotDigest>;
  /** Saves a replica as a safety snapshot, because it may have data that the master has lost. */
  saveMismatch(snapshot: string): Promise<void>;
  /** Errors: `refused` if a full copy of this size would leave too little space for the apps. */
  assertRoomForCopy(bytes: number): Promise<void>;
  removeRepairCopies(volume: string): Promise<void>;
}

interface ReplicaCheckDeps
  extends Pick<ClusterContext, 'node' | 'logger'>,
    Pick<VolumeTransfers, 'pins' | 'guard' | 'damage'> {
  store: VolumeStore;
}

/** `covey node doctor` warns below this share. */
const MIN_FREE_SHARE = 0.1;

export function createReplicaChecks(deps: ReplicaCheckDeps): ReplicaChecks {
  const { node, store, pins, guard, damage, logger } = deps;
  // A purge that is already running has made its list without this pin.
  const hold: ReplicaChecks['hold'] = (snapshot) =>
    guard.transfer(assertSnapshotName(snapshot).volume, async () => pins.hold([snapshot]));
  return {
    damage,
    hold,

    async digest(snapshot, options) {
      using _held = await hold(snapshot);
      return await digestSnapshot(store.snapshotPath(snapshot), options);
    },

    async saveMismatch(snapshot) {
      const target = store.snapshotPath(`${snapshot}@+${MISMATCH_LABEL}`);
      // A read-only snapshot would keep the identity, and the master would take its own data for this one.
      if (!(await isSubvolume(target)))
        await snapshotSubvolume(store.snapshotPath(snapshot), target, { readonly: false });
      await setSubvolumeReadonly(target, true);
    },

    async assertRoomForCopy(bytes) {
      const { bavail, blocks, bsize } = await statfs(store.root);
      const missing = bytes + (MIN_FREE_SHARE * blocks - bavail) * bsize;
      if (missing > 0)
        throw new CoveyError(
          'refused',
          `A full copy needs ${formatSize(missing)} more free space in the volume store of ${node}.`,
        );
    },

    async removeRepairCopies(volume) {
      const all = await store.snapshots(volume, { parts: true });
      await removeSnapshotParts({ store, pins, log: logger }, all, { ofRepair: true });
    },
  };
}

interface MasterDeps extends ReplicaCheckDeps, Pick<VolumeTransfers, 'handOff'> {
  view: () => ClusterView | undefined;
  gate: Pick<ReplicationGate, 'pendingReverts'>;
  sets: Pick<SnapshotSets, 'createdVolumes'>;
  choose: ChooseSnapshots;
  replicas: Pick<ReplicationStates, 'of' | 'recordInSync'>;
}

/** Handles the calls with which a slave compares and repairs its replica. */
export function replicaCheckHandlers(
  deps: MasterDeps,
): Pick<RpcHandlers['Peer'], 'DigestSnapshot' | 'SendRepairCopy' | 'RenewReplica'> {
  const { node, store, damage, handOff, gate, sets, choose, replicas, logger } = deps;
  const checks = createReplicaChecks(deps);
  const mandateOf = (app: string) => ({
    app,
    fence: null,
    operation: `${REPLICATION_ID_PREFIX}${randomUUID()}`,
  });

  /** A volume without scheduled replication is a group of its own. */
  function groupOf(app: string, volume: string): ReplicationGroup {
    const view = deps.view();
    const record = recordOf(view, app);
    if (!view || record?.master !== node || record.slave === null || !record.volumes.includes(volume))
      throw new CoveyError('refused', `${node} does not replicate volume ${volume} of ${app}.`);
    const scheduled = groupsToReplicate(node, view).find(
      (each) => each.app === app && each.volumes.includes(volume),
    );
    return scheduled ?? { app, index: 0, volumes: [volume], to: record.slave, every: 0, isSet: false };
  }

  return {
    DigestSnapshot: ({ snapshot, prefix }, { signal }) =>
      streamStepEvents(async (send) => {
        const onProgress = (bytes: number) => send({ percent: -1, detail: `${formatSize(bytes)} read` });
        const digest = await checks.digest(snapshot, { prefix, signal, onProgress });
        const { volume } = assertSnapshotName(snapshot);
        if (digest.unreadable !== undefined) await damage.mark(volume, 'unreadable');
        else if (prefix === '') {
          const read = (await store.snapshots(volume)).find(({ name }) => name === snapshot);
          if (read) await damage.recordReadable(read);
        }
        return digest;
      }),

    SendRepairCopy: ({ app, volume }, { signal }) =>
      streamStepEvents(async (send) => {
        const { to } = groupOf(app, volume);
        await checks.removeRepairCopies(volume);
        const snapshot = await store.snapshot(volume, { label: REPAIR_LABEL, signal });
        const report = (detail: string) => send({ percent: -1, detail });
        const mandate = mandateOf(app);
        await handOff(volume, to, { signal, report, mandate, snapshot, passing: true, background: true });
        return snapshot;
      }),

    RenewReplica: ({ app, volume }, { signal }) =>
      streamStepEvents(async (send) => {
        const listed = groupOf(app, volume);
        const group = { ...listed, volumes: await sets.createdVolumes(listed.volumes) };
        const { to } = group;
        const isOpen = (await gate.pendingReverts(app, signal))?.length === 0;
        const chosen = isOpen ? await choose(group, signal, [], { isFresh: true }) : null;
        if (chosen === null)
          throw new CoveyError('locked', `An operation on ${app} has paused its replication.`);
        const report = (detail: string) => send({ percent: -1, detail });
        const snapshots = Object.entries(chosen.snapshots);
        for (const [member, snapshot] of snapshots)
          await handOff(member, to, { signal, report, mandate: mandateOf(app), snapshot });
        for (const [member, snapshot] of snapshots) {
          // A scheduled round may have recorded a later state.
          if (replicas.of(member, to).pending?.snapshot === snapshot)
            await logFailedWrite(logger, replicas.recordInSync(member, to, { at: chosen.at, snapshot }));
        }
        await checks.removeRepairCopies(volume);
        return null;
      }),
  };
}
