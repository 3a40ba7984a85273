import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import type { PastUse } from '../../../generated/covey/v1/PastUse.ts';
import type { Fact } from '../../../observed/facts.ts';
import type { ResourcesFeature } from '../../resources/index.ts';
import { type OwnedAppName, ownerIn, usageKeyOf } from './app-keys.ts';
import type { UsageRange } from './ranges.ts';
import { createSeriesStore, NO_DATA, type SeriesEntries } from './series-store.ts';

const MAX_APPS = 1_000;

/** The resource usage of this node's apps, and the age of their replicas. */
interface AppUsageHistory {
  store: SeriesEntries;
  /** The metrics of a store are part of the history file's format, so this later one has its own. */
  disks: SeriesEntries;
  of(app: OwnedAppName, range: UsageRange, at: number): Required<PastUse>[];
  sample(): void;
}

export function createAppUsageHistory(
  deps: Pick<ResourcesFeature, 'usage' | 'data'> & {
    node: string;
    view: () => ClusterView | undefined;
    volumes: () => readonly Fact<'volume'>[];
  },
  now: () => number = Date.now,
): AppUsageHistory {
  const { node, view, volumes } = deps;
  const store = createSeriesStore(['cpu', 'memoryMb', 'lagS'], MAX_APPS, now);
  const disks = createSeriesStore(['diskMb'], MAX_APPS, now);
  const keyOf = (app: string) => usageKeyOf({ app, owner: ownerIn(recordOf(view(), app)) });
  const exists = (app: string) => recordOf(view(), app) !== undefined;

  function sample(): void {
    const volumesByApp = Map.groupBy(volumes(), ({ app }) => app);
    for (const [app, { cpuPercent, memoryBytes }] of deps.usage()) {
      const lagS = replicaLagSeconds(volumesByApp.get(app) ?? [], now());
      // CPU usage is stored in hundredths, because most apps use less than one percent.
      const cpu = cpuPercent === undefined ? NO_DATA : cpuPercent * 100;
      if (exists(app)) store.recordPeaks(keyOf(app), { cpu, memoryMb: memoryBytes / 1e6, lagS });
    }
    for (const { app, bytes } of deps.data())
      if (exists(app)) disks.recordPeaks(keyOf(app), { diskMb: bytes / 1e6 });
  }

  return {
    store,
    disks,
    sample,
    of: (app, range, at) => {
      const key = usageKeyOf(app);
      const diskMb = disks.keys(range).includes(key) ? disks.series(key, 'diskMb', range, at) : [];
      if (diskMb.length === 0 && !store.keys(range).includes(key)) return [];
      const cpuHundredths = store.series(key, 'cpu', range, at);
      const cpu = cpuHundredths.map((each) => (each === NO_DATA ? each : Math.round(each / 100)));
      const memoryMb = store.series(key, 'memoryMb', range, at);
      return [{ node, cpu, cpuHundredths, memoryMb, diskMb, lagS: store.series(key, 'lagS', range, at) }];
    },
  };
}

function replicaLagSeconds(volumes: readonly Fact<'volume'>[], now: number): number {
  const replicated = volumes.filter(({ replicatedTo, replicatedAt }) => replicatedTo && replicatedAt > 0);
  return Math.max(NO_DATA, ...replicated.map(({ replicatedAt }) => Math.max(0, now - replicatedAt) / 1_000));
}
