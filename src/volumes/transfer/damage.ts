import path from 'node:path';
import { z } from 'zod';
import type { Logger } from '../../lib/logger.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../lib/state-file.ts';
import { showSubvolume } from '../btrfs.ts';
import { newestSnapshotOf } from '../snapshot-name.ts';
import type { VolumeSnapshot, VolumeStore } from '../store.ts';
import { snapshotIdentityOf } from './parents.ts';

/** A snapshot `differs` from the same one on another node, or has `unreadable` files. */
export const damageKindSchema = z.enum(['differs', 'unreadable']);

type DamageKind = z.output<typeof damageKindSchema>;

/**
 * The snapshots on this node that may be damaged. An increment shares all unchanged data with its
 * parent, so it would be damaged too. The marks are by identity, so they also apply to copies.
 */
export interface DamagedSnapshots {
  isDamaged(snapshot: VolumeSnapshot): boolean;
  /**
   * Marks all snapshots of a volume, because the start of the damage is unknown. If they are unreadable,
   * it also marks the future snapshots of the live volume.
   */
  mark(volume: string, kind: DamageKind): Promise<void>;
  /** Call when a snapshot was completely readable. It removes the mark of its live volume. */
  recordReadable(snapshot: VolumeSnapshot): Promise<void>;
  /** Call when an increment has arrived. It gets the mark of its parent. */
  inherit(parent: VolumeSnapshot, identity: string): Promise<void>;
  /** Omits the snapshots that differ. A sender does not read the unchanged data of an unreadable one. */
  parentsToOffer(snapshots: readonly VolumeSnapshot[]): VolumeSnapshot[];
  /**
   * Omits the damaged snapshots of one volume.
   * @param mayInherit retains the newest replica, because a recent replica with the same damage is better
   * than an old one
   */
  parentsToAccept(snapshots: readonly VolumeSnapshot[], mayInherit: boolean): VolumeSnapshot[];
  /** Makes `parentsToAccept` ignore `mayInherit` for a volume, until the result is disposed. */
  stopInheriting(volume: string): Disposable;
}

/** Reads `damaged-snapshots.json` in the peer's state directory. A failed write is only logged. */
export async function openDamagedSnapshots(
  stateDir: string,
  store: Pick<VolumeStore, 'snapshots' | 'exists' | 'volumePath'>,
  logger: Pick<Logger, 'error'>,
): Promise<DamagedSnapshots> {
  const file = await openStateFile(path.join(stateDir, 'damaged-snapshots.json'), {
    /** The identity of a snapshot, or the UUID of a live volume -> its damage. */
    schema: z.record(z.string(), damageKindSchema),
    empty: {},
    sync: true,
    loss: logStateLoss(logger, 'a damaged snapshot may become the parent of a replica'),
  });
  const repairing = new Set<string>();
  const idsOf = (snapshot: VolumeSnapshot) => [
    snapshotIdentityOf(snapshot),
    snapshot.subvolume.parentUuid ?? '',
  ];
  const kindOf = (snapshot: VolumeSnapshot) =>
    idsOf(snapshot)
      .map((id) => file.value()[id])
      .find(Boolean);

  /** Also forgets the snapshots that were deleted. */
  async function add(ids: readonly string[], kind: DamageKind): Promise<void> {
    const before = file.value();
    const existing = new Set((await store.snapshots(undefined, { parts: true })).flatMap(idsOf));
    const retained = Object.entries(file.value()).filter(([id]) => existing.has(id) || !(id in before));
    // The rules for a snapshot that differs are the stricter ones.
    const added = ids.map((id) => [id, file.value()[id] === 'differs' ? 'differs' : kind] as const);
    await logFailedWrite(logger, file.set(Object.fromEntries([...retained, ...added])));
  }

  return {
    isDamaged: (snapshot) => kindOf(snapshot) !== undefined,

    async mark(volume, kind) {
      const ids = (await store.snapshots(volume, { parts: true })).map(snapshotIdentityOf);
      if (kind === 'unreadable' && (await store.exists(volume)))
        ids.push((await showSubvolume(store.volumePath(volume))).uuid);
      await add(ids, kind);
    },

    async recordReadable({ subvolume }) {
      const { [subvolume.parentUuid ?? '']: kind, ...others } = file.value();
      if (kind === 'unreadable') await logFailedWrite(logger, file.set(others));
    },

    async inherit(parent, identity) {
      const kind = kindOf(parent);
      if (kind) await add([identity], kind);
    },

    parentsToOffer: (snapshots) => snapshots.filter((each) => kindOf(each) !== 'differs'),

    parentsToAccept(snapshots, mayInherit) {
      const newest = newestSnapshotOf(snapshots.filter(({ subvolume }) => subvolume.readonly));
      return snapshots.filter(
        (each) => !kindOf(each) || (mayInherit && each === newest && !repairing.has(each.volume)),
      );
    },

    stopInheriting(volume) {
      repairing.add(volume);
      return { [Symbol.dispose]: () => void repairing.delete(volume) };
    },
  };
}
