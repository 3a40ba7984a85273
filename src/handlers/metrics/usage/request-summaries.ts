import type { ClusterContext } from '../../../cluster/context.ts';
import { recordOf } from '../../../cluster/view.ts';
import type { AppRequests } from '../../../generated/covey/v1/AppRequests.ts';
import type { NodeAppRequests__Output as NodeAppRequests } from '../../../generated/covey/v1/NodeAppRequests.ts';
import { HOUR_MS } from '../../../lib/durations.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { ownerIn, parseUsageKey, usageKeyOf } from './app-keys.ts';
import { type AppFigures, sumFigures } from './app-resources.ts';
import { queryLiveNodes } from './live-nodes.ts';
import { USAGE_RANGES, type UsageRange } from './ranges.ts';
import { type SeriesStore, totalOf } from './series-store.ts';

const MAX_POINTS = 24;

const isWithinLastHour = (day: readonly number[]) => day.length * USAGE_RANGES.day.intervalMs <= HOUR_MS;

/** Reports the requests that this node has served and the resources in use, by app. It reads only memory. */
export function nodeUsageHandler(
  sites: Pick<SeriesStore<'requests'>, 'keys' | 'series'>,
  figures: () => AppFigures[],
): RpcHandlers['Peer']['Usage'] {
  return async ({ at }) => {
    const byApp = Map.groupBy(sites.keys(USAGE_RANGES.day), (key) => usageKeyOf(parseUsageKey(key)));
    const apps = [...byApp].map(([appKey, keys]) => {
      const { app, owner } = parseUsageKey(appKey);
      const requestsIn = (range: UsageRange) =>
        addCounts(keys.map((key) => sites.series(key, 'requests', range, at)));
      const day = requestsIn(USAGE_RANGES.day);
      return { app, owner, day, hour: isWithinLastHour(day) ? requestsIn(USAGE_RANGES.hour) : [] };
    });
    return { apps, resources: figures() };
  };
}

/** Summarizes the requests to all apps, with one call to each live node. */
export function usageHandler(
  deps: Pick<ClusterContext, 'memory' | 'peer' | 'timeouts'>,
  now: () => number = Date.now,
): RpcHandlers['Cluster']['Usage'] {
  return async (_, { signal }) => {
    const request = { at: now() };
    const { replies, problems } = await queryLiveNodes(
      deps,
      (node, options) => deps.peer(node).Usage(request, options),
      signal,
    );
    const view = deps.memory.view();
    const current = replies
      .flatMap(({ apps }) => apps)
      .filter(({ app, owner }) => {
        const record = recordOf(view, app);
        return record && ownerIn(record) === owner;
      });
    const apps = [...Map.groupBy(current, ({ app }) => app)]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([app, nodes]) => ({ app, ...summarize(nodes) }));
    return {
      apps,
      problems,
      resources: sumFigures(
        view,
        replies.flatMap(({ resources }) => resources),
      ),
    };
  };
}

function summarize(nodes: readonly NodeAppRequests[]): Omit<AppRequests, 'app'> {
  const day = addCounts(nodes.map((node) => node.day));
  const range = isWithinLastHour(day) ? 'hour' : 'day';
  const counts = addCounts(nodes.map((node) => node[range]));
  // The current bucket is incomplete, and would look like a drop in traffic.
  const complete = counts.length > 1 ? counts.slice(0, -1) : counts;
  const size = Math.max(1, Math.ceil(complete.length / MAX_POINTS));
  const series: number[] = [];
  for (let end = complete.length; end > 0; end -= size)
    series.unshift(totalOf(complete.slice(Math.max(0, end - size), end)));
  return { total: totalOf(day), series, intervalMs: size * USAGE_RANGES[range].intervalMs };
}

/** Adds series that end with the same bucket. The result starts with the first request. */
function addCounts(all: readonly (readonly number[])[]): number[] {
  const length = Math.max(0, ...all.map((counts) => counts.length));
  const sums = Array.from({ length }, (_, index) =>
    totalOf(all.map((counts) => counts.at(index - length) ?? 0)),
  );
  const first = sums.findIndex((count) => count > 0);
  return first < 0 ? [] : sums.slice(first);
}
