import { projectOf } from '../../../app/identity.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { appNotFoundError } from '../../../cluster/records.ts';
import { recordOf } from '../../../cluster/view.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { HeldCertificate } from '../../../generated/covey/v1/HeldCertificate.ts';
import type { ServiceUse } from '../../../generated/covey/v1/ServiceUse.ts';
import type { SiteTraffic__Output as SiteSeries } from '../../../generated/covey/v1/SiteTraffic.ts';
import type { TrafficReply } from '../../../generated/covey/v1/TrafficReply.ts';
import type { TrafficRequest__Output as TrafficRequest } from '../../../generated/covey/v1/TrafficRequest.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { ownerIn } from './app-keys.ts';
import { queryLiveNodes } from './live-nodes.ts';
import { parseUsageRange } from './ranges.ts';
import { NO_DATA, totalOf } from './series-store.ts';

type SiteCertificate = Required<HeldCertificate>;

/** Returns an app's request counts and past resource usage on this node. */
export type AppHistoryReader = (
  request: TrafficRequest,
) => Pick<TrafficReply, 'since' | 'intervalMs' | 'sites' | 'past'>;

/**
 * Reports an app's traffic on this node. The containers' current usage is measured for each call.
 */
export function nodeTrafficHandler(deps: {
  node: string;
  engine: Pick<Engine, 'containers' | 'usage'>;
  history: AppHistoryReader;
  /** Returns the certificates that this node's Caddy has for an app's sites. */
  held: (app: string) => Promise<SiteCertificate[]>;
}): RpcHandlers['Peer']['Traffic'] {
  const { node, engine, history, held } = deps;
  return async (request, { signal }) => {
    const { app } = request;
    const containers = await engine.containers({ project: projectOf(app), signal });
    const running = containers.filter(({ state, oneOff }) => state === 'running' && !oneOff);
    const measured = await Promise.all(
      running.map(async ({ id, service }) => ({ service, used: await engine.usage(id, { signal }) })),
    );
    const at = Date.now();
    const services = [...Map.groupBy(measured, ({ service }) => service)].flatMap(([service, all]) => {
      const usages = all.flatMap(({ used }) => used ?? []);
      const sum = (key: 'cpu' | 'memory') => Math.round(usages.reduce((total, each) => total + each[key], 0));
      // A service is omitted if Docker cannot measure one of its containers, because the sum would
      // be too low.
      return usages.length < all.length
        ? []
        : [{ node, service, cpuMs: sum('cpu'), memoryBytes: sum('memory'), at }];
    });
    return { ...history(request), services, certificates: await held(app) };
  };
}

/**
 * Merges the traffic of all live nodes, because a node that the app has left still has the counts
 * for the requests that it served.
 */
export function trafficHandler(
  deps: Pick<ClusterContext, 'memory' | 'peer' | 'timeouts'>,
): RpcHandlers['Cluster']['Traffic'] {
  return async ({ app, range }, { signal }) => {
    const { intervalMs } = parseUsageRange(range);
    const view = deps.memory.view();
    if (!view.apps.some(({ name }) => name === app)) throw appNotFoundError(app);
    const request = { app, range, owner: ownerIn(recordOf(view, app)) };
    const query = (node: string, options: { signal: AbortSignal }) =>
      deps.peer(node).Traffic(request, options);
    const { replies: all, problems } = await queryLiveNodes(deps, query, signal);
    const since = Math.max(0, ...all.map((each) => each.since));
    const shifted = <Line extends object>(each: { since: number }, lines: readonly Line[]) =>
      lines.map((line) => shiftSeries(line, (since - each.since) / intervalMs));
    const sites = all.flatMap((each) => shifted(each, each.sites));
    return {
      since,
      ...(range && { intervalMs }),
      sites: [...Map.groupBy(sites, ({ host }) => host).values()]
        .map((same) => same.reduce(mergeSiteSeries))
        .toSorted((a, b) => totalOf(b.requests) - totalOf(a.requests)),
      services: all.flatMap(({ services }): ServiceUse[] => services).toSorted(byNode),
      problems: [...problems, ...all.flatMap((each) => each.problems)].toSorted(),
      certificates: latestCertificates(all.flatMap(({ certificates }) => certificates)),
      past: all.flatMap((each) => shifted(each, each.past)).toSorted((a, b) => (a.node < b.node ? -1 : 1)),
    };
  };
}

/**
 * Returns the certificate that expires last for each host. Previous masters may have older ones.
 */
const latestCertificates = (all: readonly SiteCertificate[]): SiteCertificate[] =>
  [...Map.groupBy(all, ({ host }) => host).values()]
    .map((same) => same.reduce((one, other) => (other.until > one.until ? other : one)))
    .toSorted((a, b) => (a.host < b.host ? -1 : 1));

const byNode = (a: ServiceUse, b: ServiceUse) =>
  `${a.node} ${a.service}` < `${b.node} ${b.service}` ? -1 : 1;

/**
 * Aligns the series of `line` with those of a node that is `by` intervals ahead. The missing values
 * at the end are -1.
 */
function shiftSeries<Line extends object>(line: Line, by: number): Line {
  const moved = (value: unknown) =>
    Array.isArray(value) ? value.map((_, index) => value[index + by] ?? NO_DATA) : value;
  return Object.fromEntries(Object.entries(line).map(([key, value]) => [key, moved(value)])) as Line;
}

function mergeSiteSeries(a: SiteSeries, b: SiteSeries): SiteSeries {
  const combine = (key: 'requests' | 'errors' | 'slowMs', join: (one: number, other: number) => number) =>
    a[key].map((one, at) => {
      const other = b[key][at] ?? NO_DATA;
      return one < 0 || other < 0 ? Math.max(one, other) : join(one, other);
    });
  const add = (one: number, other: number) => one + other;
  return {
    host: a.host,
    requests: combine('requests', add),
    errors: combine('errors', add),
    slowMs: combine('slowMs', Math.max),
  };
}
