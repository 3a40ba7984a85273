import { randomUUID } from 'node:crypto';
import { projectOf } from '../../app/identity.ts';
import { recordOf } from '../../cluster/view.ts';
import { DOCKER_CONTAINERS_DIR } from '../../docker/disk-usage.ts';
import { type AppFinding, combineAppFindings, defineChecks } from '../../lib/check.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { ifExists } from '../../lib/files.ts';
import { poll } from '../../lib/retry.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import { readStoreSpace } from '../../volumes/free-space.ts';
import type { Core, Feature } from '../feature.ts';
import { type AppData, createDiskUse, type DiskUse, diskLimitOf } from './disk-use.ts';
import { createDockerDiskUse } from './docker-disk.ts';
import { createIncidents } from './incidents.ts';
import { type AppUsage, appContainersOf, createResourceMeter, NO_SAMPLE, usageByApp } from './meter.ts';

export interface ResourcesFeature extends Feature, Pick<DiskUse, 'imminentFiller'> {
  /** Returns the latest measurement of each app that runs on this node. */
  usage(): ReadonlyMap<string, AppUsage>;
  /** Returns the data of the apps whose master is this node. */
  data(): AppData[];
  /** Whether the size of an app's data must be measured often. */
  isDataWatched(app: string): boolean;
  /** Set when a finding appears or ends. */
  findingChanges: Watched<void>;
}

const SAMPLE_INTERVAL_MS = 5_000;
const RECONNECT_DELAY_MS = 1_000;

/** Measures what the apps use on this node, and names the one that crashes or exhausts a resource. */
export function resourcesFeature(core: Core, cgroups = '/run/cgroup'): ResourcesFeature {
  const { docker, store, gossip, watched, guards, cluster, assembled } = core;
  const { node, logger } = cluster;
  const { watchdog } = guards.lease;
  const measure = createResourceMeter(cgroups);
  const incidents = createIncidents();
  const disk = createDiskUse();
  const findingChanges = createWatched<void>(undefined);
  let sample = NO_SAMPLE;
  let reported = '[]';

  const containers = () => appContainersOf(watched.containers.get(), watched.view.get());
  const dockerDisk = createDockerDiskUse({
    readSpace: () => ifExists(readStoreSpace(DOCKER_CONTAINERS_DIR)),
    readUsage: (signal) => docker.diskUsage({ signal, timeoutMs: 5 * MINUTE_MS }),
    apps: () => containers().map(({ app }) => app),
  });
  const findings = (): AppFinding[] => [
    ...incidents.findings(containers()),
    ...disk.findings(),
    ...dockerDisk.findings(),
  ];

  function limitOf(app: string): number | undefined {
    const record = recordOf(watched.view.get(), app);
    return record && diskLimitOf(record);
  }

  function data(): AppData[] {
    const state = gossip.states().get(node);
    const sizes = state ? publishedFactsOf(state).sizes : [];
    return sizes.map(({ app, dataBytes: bytes }) => ({ app, bytes, limit: limitOf(app) }));
  }

  async function takeSample(): Promise<void> {
    const own = containers();
    // Until the records are read, the list of the previous peer is better than none.
    if (watched.view.get()) watchdog.setApps([...new Set(own.map(({ app }) => projectOf(app)))]);
    sample = await measure(own);
    incidents.noteSample(sample);
    for (const id of watchdog.takeMemoryKills()) incidents.noteMemoryKill(id);
    disk.note(await readStoreSpace(store.root), data());
    const current = JSON.stringify(findings().map(({ app, reason, subject }) => [app, reason, subject]));
    if (current !== reported) findingChanges.set();
    reported = current;
  }

  async function stopOverruns(signal: AbortSignal): Promise<void> {
    const caller = { name: 'covey: disk limit', role: 'peer', isAutomatic: true } as const;
    for (const app of disk.takeOverruns()) {
      logger.warn({ app }, 'Stopping the app, because its data has grown beyond its disk limit');
      const request = { app, services: [], wait: false, planOnly: false, requestId: randomUUID() };
      for await (const { warning } of assembled().calls.Stop(request, { signal, caller }))
        if (warning) logger.warn({ app }, warning);
    }
  }

  const repeat = (failure: string, intervalMs: number, work: (signal: AbortSignal) => Promise<void>) => {
    const onError = ({ message }: Error) => logger.warn(`${failure}: ${message}`);
    return (signal: AbortSignal) => poll(() => work(signal), { intervalMs, onError }, signal);
  };

  return {
    usage: () => usageByApp(sample),
    data,
    isDataWatched: (app) => disk.isShort() || limitOf(app) !== undefined,
    imminentFiller: disk.imminentFiller,
    findingChanges,
    tasks: {
      'resource usage': repeat('Cannot measure the apps', SAMPLE_INTERVAL_MS, takeSample),
      'Docker disk usage': repeat("Cannot measure Docker's disk", SAMPLE_INTERVAL_MS, dockerDisk.measure),
      'disk limits': repeat('Cannot enforce a disk limit', SAMPLE_INTERVAL_MS, stopOverruns),
      'container exits': repeat(
        'Cannot watch the exits of containers',
        RECONNECT_DELAY_MS,
        async (signal) => {
          for await (const exit of docker.watchExits(signal)) incidents.noteExit(exit);
        },
      ),
    },
    periodicChecks: defineChecks('Run `covey top` to see what the apps use.', {
      'app resources': async () => combineAppFindings(findings(), 'no app crashes or exhausts a resource'),
    }),
  };
}
