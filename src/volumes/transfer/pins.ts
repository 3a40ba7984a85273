import path from 'node:path';
import { z } from 'zod';
import type { Logger } from '../../lib/logger.ts';
import { logStateLoss, openStateFile } from '../../lib/state-file.ts';
import { assertSnapshotName, bySnapshotDate } from '../snapshot-name.ts';

/**
 * The snapshots that a purge must not delete: those that this node has in common with another node,
 * which are the parents of the next increments, and those that a running transfer uses.
 *
 * The common snapshots are recorded in the peer's state directory. They describe other nodes, and
 * the volume store has to keep Buttervolume's layout. Losing the file costs at most the saving of
 * an incremental transfer.
 */
export interface SnapshotPins {
  isPinned(snapshot: string): boolean;
  /** Returns the nodes with which this node has any snapshot in common. */
  peers(): string[];
  /** Returns the volume's snapshots that this node has in common with `peer`, oldest first. */
  common(volume: string, peer: string): string[];
  /**
   * Records that `peer` has `snapshot` too. Existing pins remain. Errors: `failed` if the file
   * cannot be written.
   */
  add(snapshot: string, peer: string): Promise<void>;
  /**
   * Records that `peer` has pinned `snapshot` too, and unpins the volume's older snapshots for that
   * peer. Errors: those of `add`.
   */
  settle(snapshot: string, peer: string): Promise<void>;
  /** Removes the pins for a peer that has left, or for a volume that is no longer sent to it. */
  forget(which: { peer: string; volume?: string }): Promise<void>;
  /**
   * Pins snapshots for a transfer until the result is disposed. These pins are not stored on disk.
   */
  hold(snapshots: string[]): Disposable;
}

/** Peer -> volume -> snapshots. */
const fileSchema = z.record(z.string(), z.record(z.string(), z.array(z.string())));

/** Reads `pins.json` in the peer's state directory. */
export async function openSnapshotPins(
  stateDir: string,
  logger: Pick<Logger, 'error'>,
): Promise<SnapshotPins> {
  const file = await openStateFile(path.join(stateDir, 'pins.json'), {
    schema: fileSchema,
    empty: {},
    loss: logStateLoss(
      logger,
      'the snapshots of each replicated volume will not be purged until it has been replicated again',
    ),
  });
  const pinned = file.value;
  const holdCounts = new Map<string, number>();

  const common = (volume: string, peer: string) => pinned()[peer]?.[volume] ?? [];

  function set(volume: string, peer: string, snapshots: string[]): Promise<void> {
    const names = [...new Set(snapshots)].map(assertSnapshotName).sort(bySnapshotDate);
    return file.set({ ...pinned(), [peer]: { ...pinned()[peer], [volume]: names.map(({ name }) => name) } });
  }

  return {
    peers: () => Object.keys(pinned()),
    common,
    isPinned: (snapshot) =>
      holdCounts.has(snapshot) ||
      Object.values(pinned()).some((volumes) =>
        Object.values(volumes).some((snapshots) => snapshots.includes(snapshot)),
      ),

    async add(snapshot, peer) {
      const { volume } = assertSnapshotName(snapshot);
      await set(volume, peer, [...common(volume, peer), snapshot]);
    },

    async settle(snapshot, peer) {
      const name = assertSnapshotName(snapshot);
      // A newer pin is retained, because an old snapshot can be sent again by name.
      const newer = common(name.volume, peer).filter(
        (other) => bySnapshotDate(assertSnapshotName(other), name) > 0,
      );
      await set(name.volume, peer, newer.length > 0 ? newer : [snapshot]);
    },

    async forget({ peer, volume }) {
      const { [peer]: volumes = {}, ...others } = pinned();
      const remaining =
        volume === undefined
          ? {}
          : Object.fromEntries(Object.entries(volumes).filter(([name]) => name !== volume));
      await file.set(Object.keys(remaining).length === 0 ? others : { ...others, [peer]: remaining });
    },

    hold(snapshots) {
      const unreleased = [...snapshots];
      for (const name of unreleased) holdCounts.set(name, (holdCounts.get(name) ?? 0) + 1);
      return {
        [Symbol.dispose]() {
          for (const name of unreleased.splice(0)) {
            const count = (holdCounts.get(name) ?? 1) - 1;
            if (count === 0) holdCounts.delete(name);
            else holdCounts.set(name, count);
          }
        },
      };
    },
  };
}
