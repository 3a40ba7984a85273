import { join } from 'node:path';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { recordedAppsIn } from '../../cluster/view.ts';
import { DOCKER_CONTAINERS_DIR } from '../../docker/disk-usage.ts';
import { GIB } from '../../lib/bytes.ts';
import { HOUR_MS } from '../../lib/durations.ts';
import { poll } from '../../lib/retry.ts';
import { readStoreSpace } from '../../volumes/free-space.ts';
import type { Core, Feature } from '../feature.ts';
import { openLogArchive } from './archive.ts';
import { openLogCollector } from './collector.ts';
import { nodeRequestsHandler, nodeSearchLogsHandler } from './node-search.ts';
import { LOG_ACCESS_RULES } from './rules.ts';
import { requestsHandler, searchLogsHandler } from './search.ts';

/** Docker retains 30 MB of a container's log, so one that writes up to 4 MB per second loses nothing. */
const COLLECT_INTERVAL_MS = 5_000;

/** The archive takes at most these shares of its disk and of the space that is otherwise free. */
const MAX_ARCHIVE = { bytes: 2 * GIB, diskShare: 0.05, freeShare: 0.25 };

/** The archive is swept early once it has grown by this much. */
const SWEEP_AFTER_BYTES = 32 * 1024 ** 2;

/** Archives the output and the requests of this node's apps, and searches them. */
export async function logsFeature({ config, docker, proxies, watched, cluster }: Core): Promise<Feature> {
  const { node, kv, logger } = cluster;
  const root = join(config.state, 'logs');
  const archive = openLogArchive(root);
  const apps = () => recordedAppsIn(watched.view.get() ?? { apps: [] });
  const collector = await openLogCollector({
    archive,
    apps,
    logger,
    containers: watched.containers.get,
    stateFile: join(config.state, 'log-positions.json'),
    containersDirectory: DOCKER_CONTAINERS_DIR,
    caddyContainer: config.caddyContainer,
  });
  let unswept = { bytes: 0, since: Number.NEGATIVE_INFINITY };

  async function collectAndSweep(): Promise<void> {
    // The sweep comes first, because it makes space on a full disk.
    if (unswept.bytes >= SWEEP_AFTER_BYTES || performance.now() - unswept.since >= HOUR_MS) {
      const { size, free } = await readStoreSpace(config.state);
      const maxBytes = Math.min(
        MAX_ARCHIVE.bytes,
        size * MAX_ARCHIVE.diskShare,
        free * MAX_ARCHIVE.freeShare,
      );
      await archive.sweep(apps(), maxBytes, Date.now());
      unswept = { bytes: 0, since: performance.now() };
    }
    unswept.bytes += await collector.collect();
  }

  const deps = {
    node,
    archive,
    collector,
    engine: docker,
    findApp: async (name: string, signal: AbortSignal) => findApp(await loadRecords(kv, signal), name),
  };
  return {
    rules: LOG_ACCESS_RULES,
    handlers: {
      Cluster: { SearchLogs: searchLogsHandler(cluster), Requests: requestsHandler(cluster) },
      Peer: { SearchLogs: nodeSearchLogsHandler(deps), Requests: nodeRequestsHandler(deps) },
    },
    tasks: {
      'log archive': async (signal) => {
        await proxies.waitForView(signal);
        await poll(collectAndSweep, { intervalMs: COLLECT_INTERVAL_MS }, signal);
      },
      'logs of new containers': async (signal) => {
        await proxies.waitForView(signal);
        for await (const _ of watched.apps.changes(signal)) await collector.followNew();
      },
    },
    close: collector.close,
  };
}
