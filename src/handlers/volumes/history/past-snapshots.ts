import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { HOUR_MS } from '../../../lib/durations.ts';
import type { Logger } from '../../../lib/logger.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../../lib/state-file.ts';
import { isReplicationSnapshot } from '../../../volumes/sets.ts';
import { assertSnapshotName } from '../../../volumes/snapshot-name.ts';

/**
 * The snapshots that this node has or once had, by app. A snapshot that a user has deleted here, for
 * example to free disk space, is therefore not fetched again from another node.
 */
export interface PastSnapshots {
  /**
   * Records the node's current snapshots, and returns those that it has had before. If none of
   * those is left, the node has lost its store, and they are forgotten.
   * @param anywhere the snapshots on all nodes, if every node has responded. Others are forgotten.
   */
  observe(app: string, own: readonly string[], anywhere?: readonly string[]): Promise<ReadonlySet<string>>;
  retain(apps: readonly string[]): Promise<void>;
}

export async function openPastSnapshots(stateDir: string, logger: Logger): Promise<PastSnapshots> {
  const file = await openStateFile(path.join(stateDir, 'past-snapshots.json'), {
    schema: z.record(z.string(), z.array(z.string())),
    empty: {},
    loss: logStateLoss(logger, 'snapshots that were deleted only on this node may be copied to it again'),
  });
  const stored = new Map(Object.entries(file.value()));
  /** The last list of each app, including the snapshots that are not stored. */
  const lastLists = new Map<string, readonly string[]>();
  const save = async () => {
    const next = Object.fromEntries(stored);
    if (!isDeepStrictEqual(next, file.value())) await logFailedWrite(logger, file.set(next));
  };

  return {
    async observe(app, own, anywhere) {
      const earlier = new Set([...(stored.get(app) ?? []), ...(lastLists.get(app) ?? [])]);
      const past = own.some((name) => earlier.has(name)) ? earlier : new Set<string>();
      const existing = anywhere && new Set(anywhere);
      const names = [...new Set([...past, ...own])].filter((name) => existing?.has(name) ?? true);
      stored.set(app, names.filter(isLongLived).sort());
      lastLists.set(app, own);
      await save();
      return past;
    },
    async retain(apps) {
      for (const app of stored.keys()) {
        if (apps.includes(app)) continue;
        stored.delete(app);
        lastLists.delete(app);
      }
      await save();
    },
  };
}

/** Storing the recent snapshots of replication would rewrite the file in every round. */
function isLongLived(name: string): boolean {
  const snapshot = assertSnapshotName(name);
  return !isReplicationSnapshot(snapshot) || Date.now() - (snapshot.at ?? 0) / 1000 > HOUR_MS;
}
