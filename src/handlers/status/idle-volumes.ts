import { replicationIntervalMs } from '../../app/definition/schedules.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import { poll } from '../../lib/retry.ts';
import type { FactPublisher } from '../../observed/node-facts.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { findUnchangedVolumes } from '../../volumes/unchanged.ts';

/** BTRFS commits at this interval anyway, so the sync of a comparison adds little work. */
const COMPARE_INTERVAL_MS = 30_000;

interface IdleVolumeDeps extends FactPublisher, Pick<ClusterContext, 'node' | 'logger'> {
  view: () => ClusterView | undefined;
  store: VolumeStore;
}

/**
 * Publishes which of this master's volumes are unchanged since their newest snapshot, until the
 * signal aborts. Otherwise an idle volume with hourly replication would show an hour at risk.
 */
export async function publishIdleVolumes(
  { node, view, store, publish, logger }: IdleVolumeDeps,
  signal: AbortSignal,
): Promise<void> {
  async function compare(): Promise<void> {
    const volumes = recordedAppsIn(view() ?? { apps: [] })
      .filter(({ record }) => record.master === node)
      .flatMap(({ record }) =>
        record.volumes.filter((each) => replicationIntervalMs(record, each) > COMPARE_INTERVAL_MS),
      );
    const at = Date.now();
    const unchanged = await findUnchangedVolumes(store, volumes, { signal });
    // Gossip delivers in order, so no node combines the new time with a volume that has changed.
    publish('unchanged', new Map([...unchanged].map(([volume, snapshot]) => [volume, { volume, snapshot }])));
    publish('compared', new Map(unchanged.size > 0 ? [[undefined, { at }]] : []));
  }
  const onError = ({ message }: Error) =>
    logger.warn(`Cannot compare the volumes with their snapshots: ${message}`);
  await poll(compare, { intervalMs: COMPARE_INTERVAL_MS, onError }, signal);
}
