// The figures of `covey top`. The metrics have the same ones for each node.
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { AppResources } from '../../../generated/covey/v1/AppResources.ts';
import type { Fact } from '../../../observed/facts.ts';
import type { ResourcesFeature } from '../../resources/index.ts';
import { ownerIn, parseUsageKey, usageKeyOf } from './app-keys.ts';
import { USAGE_RANGES } from './ranges.ts';
import { type SeriesStore, totalOf } from './series-store.ts';

const FIGURES = [
  'cpuPercent',
  'memoryBytes',
  'processes',
  'diskBytes',
  'snapshots',
  'requests',
  'errors',
] as const;

export type AppFigures = { app: string } & Record<(typeof FIGURES)[number], number>;

interface FigureSources extends Pick<ResourcesFeature, 'usage' | 'data'> {
  node: string;
  view: () => ClusterView | undefined;
  volumes: () => readonly Fact<'volume'>[];
  sites: Pick<SeriesStore<'requests' | 'errors'>, 'keys' | 'series'>;
}

/** Returns the figures of the apps that use this node. It reads only memory. */
export function nodeFiguresOf(
  { node, view, volumes, sites, ...resources }: FigureSources,
  at: number,
): AppFigures[] {
  const usage = resources.usage();
  const data = new Map(resources.data().map(({ app, bytes }) => [app, bytes]));
  const volumesByApp = Map.groupBy(volumes(), ({ app }) => app);
  const siteKeys = Map.groupBy(sites.keys(USAGE_RANGES.hour), (key) => usageKeyOf(parseUsageKey(key)));
  return recordedAppsIn(view() ?? { apps: [] }).flatMap(({ name: app, record }) => {
    const keys = siteKeys.get(usageKeyOf({ app, owner: ownerIn(record) })) ?? [];
    const isMaster = record.master === node;
    if (!isMaster && !usage.has(app) && keys.length === 0) return [];
    const count = (metric: 'requests' | 'errors') =>
      totalOf(keys.flatMap((key) => sites.series(key, metric, USAGE_RANGES.hour, at)));
    const { cpuPercent = 0, memoryBytes = 0, tasks: processes = 0 } = usage.get(app) ?? {};
    const snapshots = isMaster ? totalOf((volumesByApp.get(app) ?? []).map((each) => each.snapshots)) : 0;
    const stored = { diskBytes: data.get(app) ?? 0, snapshots };
    return {
      app,
      cpuPercent,
      memoryBytes,
      processes,
      ...stored,
      requests: count('requests'),
      errors: count('errors'),
    };
  });
}

/** Adds up the figures of all nodes. Every app has a row. */
export function sumFigures(view: Pick<ClusterView, 'apps'>, nodes: readonly AppFigures[]): AppResources[] {
  const byApp = Map.groupBy(nodes, ({ app }) => app);
  return recordedAppsIn(view)
    .map(({ name: app, record: { master } }) => {
      const sums = FIGURES.map((key) => [key, totalOf((byApp.get(app) ?? []).map((each) => each[key]))]);
      return { ...Object.fromEntries(sums), app, master };
    })
    .toSorted((a, b) => (a.app < b.app ? -1 : 1));
}
