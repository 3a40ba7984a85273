import { poll } from '../../../lib/retry.ts';
import { showSubvolume } from '../../../volumes/btrfs.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { Core, Feature } from '../../feature.ts';
import { diskUsageOf } from '../../tenants/index.ts';
import { createAppSizeMeter } from './app-sizes.ts';
import { cordonHandler, cordonNoticeSource, removeDepartedCordons } from './cordon.ts';
import { createOutsideUsePublisher } from './outside-uses.ts';
import { separationProblemSource } from './separation-problems.ts';

/** How soon a new or changed app is measured. */
const SIZE_POLL_INTERVAL_MS = 5_000;
/** How soon a release that could not be read is read again. */
const USES_RETRY_INTERVAL_MS = 60_000;

/** The inputs of placement that the cluster maintains: cordons, and what apps use and share. */
export function createPlacementInputs(
  { config, cluster, docker, store, gossip, watched }: Core,
  isDataWatched: (app: string) => boolean,
): Required<Pick<Feature, 'handlers' | 'tasks' | 'problems'>> {
  const { node, deployRoot, logger } = cluster;
  const cachedSize = createDataSizeCache(store, diskUsageOf);
  const measure = createAppSizeMeter({
    node,
    view: watched.view.get,
    containers: watched.containers.get,
    engine: docker,
    // The cache notices a change only after a commit of BTRFS, which may take 30 s.
    dataSize: (volumes, signal, isUrgent) =>
      isUrgent ? diskUsageOf(volumes.map(store.volumePath), signal) : cachedSize(volumes, signal),
    isDataWatched,
    publish: gossip.publish,
    logger,
  });
  const publishUses = createOutsideUsePublisher({
    node,
    deployRoot,
    driver: config.driver.name,
    view: watched.view.get,
    engine: docker,
    publish: gossip.publish,
    logger,
  });
  const onError = ({ message }: Error) => logger.warn(`Cannot publish the needs of apps: ${message}`);
  return {
    handlers: { Cluster: { Cordon: cordonHandler(cluster) } },
    tasks: {
      cordons: (signal) => removeDepartedCordons(cluster, signal),
      'app sizes': (signal) =>
        poll(() => measure(signal), { intervalMs: SIZE_POLL_INTERVAL_MS, onError }, signal),
      'external resources': async (signal) => {
        const onChanges = async () => {
          for await (const _ of watched.view.changes(signal)) await publishUses(signal).catch(onError);
        };
        const retries = poll(
          () => publishUses(signal),
          { intervalMs: USES_RETRY_INTERVAL_MS, onError },
          signal,
        );
        await Promise.all([onChanges(), retries]);
      },
    },
    problems: (state) => [...cordonNoticeSource(state), ...separationProblemSource(state)],
  };
}

/**
 * Returns a function that measures the total size of volumes in bytes. It reuses the last result
 * until BTRFS has committed a change to one of them, so that idle volumes are not walked.
 */
export function createDataSizeCache(
  store: Pick<VolumeStore, 'list' | 'exists' | 'volumePath'>,
  measure: (paths: string[], signal: AbortSignal) => Promise<number>,
): (volumes: readonly string[], signal: AbortSignal) => Promise<number> {
  const results = new Map<string, { volumes: readonly string[]; version: string; bytes: number }>();

  /** Returns null if changes cannot be detected. */
  async function versionOf(volume: string, signal: AbortSignal): Promise<string | null> {
    if (!(await store.exists(volume))) return 'missing';
    const { uuid, generation, hasNested } = await showSubvolume(store.volumePath(volume), { signal });
    return hasNested ? null : `${uuid} ${generation}`;
  }

  async function forgetRemoved(): Promise<void> {
    const live = new Set(await store.list());
    for (const [key, { volumes }] of results)
      if (!volumes.some((each) => live.has(each))) results.delete(key);
  }

  return async (volumes, signal) => {
    const key = volumes.join('/');
    const versions = await Promise.all(volumes.map((volume) => versionOf(volume, signal)));
    const last = results.get(key);
    if (last?.version === versions.join() && !versions.includes(null)) return last.bytes;
    if (!last) await forgetRemoved();
    const bytes = await measure(volumes.map(store.volumePath), signal);
    results.set(key, { volumes, version: versions.join(), bytes });
    return bytes;
  };
}
