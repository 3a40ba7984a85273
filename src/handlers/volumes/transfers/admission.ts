import { APP_PREFIX } from '../../../app/keys.ts';
import { parseRecord } from '../../../app/record.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Fences } from '../../../engine/guards/fences.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { VolumeReceiverDeps } from '../../../volumes/transfer/receive.ts';

/**
 * Returns the check that admits a sender of snapshots. It admits an operation that holds the app's
 * lock, or the app's master if this node is its slave. A replication holds no lock, so the record
 * decides. It is read from Consul's leader, because a master that was partitioned and replaced has
 * an outdated view. Without Consul, no replica is accepted.
 */
export function createSnapshotAdmission(deps: {
  node: string;
  kv: Pick<Kv, 'get'>;
  fences: Pick<Fences, 'pass'>;
}): VolumeReceiverDeps['admit'] {
  const { node, kv, fences } = deps;
  return async ({ app, fence, volume, from }) => {
    if (fence !== null) return fences.pass(app, fence);
    const entry = await kv.get(`${APP_PREFIX}${app}`, { consistent: true });
    if (entry === undefined) throw refused(`There is no app ${app}.`);
    const record = parseRecord(app, entry.value);
    if (record.master !== from) throw refused(`The master of ${app} is ${record.master}, not ${from}.`);
    if (record.slave !== node)
      throw refused(
        `The slave of ${app} is ${record.slave ?? 'not set'}, so ${node} does not accept its replicas.`,
      );
    if (!record.volumes.includes(volume))
      throw refused(`Volume ${volume} is not a replicated volume of ${app}.`);
  };
}

function refused(message: string): CoveyError {
  return new CoveyError('refused', message, {
    hint: "Only an app's master can replicate, and only to the app's slave. Run `covey apps` to see both.",
  });
}
