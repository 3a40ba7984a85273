import { APP_PREFIX } from '../../../app/keys.ts';
import { type AppRecord, parseRecord } from '../../../app/record.ts';
import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Fences } from '../../../engine/guards/fences.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { VolumeReceiverDeps } from '../../../volumes/transfer/receive.ts';

/**
 * Returns the check that admits a sender of snapshots. It admits an operation that holds the app's
 * lock, or the app's master if this node is its slave. A replication holds no lock, so the record
 * decides. It is read from Consul's leader, because a master that was partitioned and replaced has
 * an outdated view. Without Consul, this node's view decides, unless this node has the live volume,
 * because it may then have taken over.
 */
export function createSnapshotAdmission(deps: {
  node: string;
  kv: Pick<Kv, 'get'>;
  fences: Pick<Fences, 'pass'>;
  store: Pick<VolumeStore, 'exists'>;
  view?: () => ClusterView | undefined;
  /** See `Memory.consulHasLeader`. */
  consulHasLeader?: () => boolean | undefined;
}): VolumeReceiverDeps['admit'] {
  const { node, kv, fences } = deps;

  async function currentRecord(app: string, volume: string): Promise<AppRecord | undefined> {
    const viewed = recordOf(deps.view?.(), app);
    const fallback = viewed && !(await deps.store.exists(volume)) ? viewed : undefined;
    // Without a leader, the read would wait for its timeout.
    if (fallback && deps.consulHasLeader?.() === false) return fallback;
    try {
      const entry = await kv.get(`${APP_PREFIX}${app}`, { consistent: true });
      return entry && parseRecord(app, entry.value);
    } catch (thrown) {
      if (fallback && asCoveyError(thrown).code === 'unavailable') return fallback;
      throw thrown;
    }
  }

  return async ({ app, fence, volume, from }) => {
    if (fence !== null) return fences.pass(app, fence);
    const record = await currentRecord(app, volume);
    if (record === undefined) throw refused(`There is no app ${app}.`);
    if (record.master !== from) throw refused(`The master of ${app} is ${record.master}, not ${from}.`);
    if (record.slave !== node)
      throw refused(
        `The replica of ${app} is ${record.slave ?? 'not set'}, so ${node} does not accept its data.`,
      );
    if (!record.volumes.includes(volume))
      throw refused(`Volume ${volume} is not a replicated volume of ${app}.`);
  };
}

function refused(message: string): CoveyError {
  return new CoveyError('refused', message, {
    hint: "Only an app's master can replicate, and only to the app's replica. Run `covey app list` to see both.",
  });
}
