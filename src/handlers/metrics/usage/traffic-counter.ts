import { siteHosts } from '../../../app/shared-hosts.ts';
import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import type { Container } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { SiteTraffic } from '../../../generated/covey/v1/SiteTraffic.ts';
import { type AccessEntry, parseAccessLine } from '../../../proxy/caddy/access-log.ts';
import { wildcardFor } from '../../../render/wildcards.ts';
import { type OwnedAppName, ownerIn, parseUsageKey, usageKeyOf } from './app-keys.ts';
import { USAGE_RANGES, type UsageRange } from './ranges.ts';
import { createResponseTimeTracker } from './response-times.ts';
import { createSeriesStore, NO_DATA, type SeriesEntries, type SeriesStore } from './series-store.ts';

/**
 * Limits the cost of a poll, whatever the traffic. If the log has more new lines than this, the
 * counts are extrapolated from the lines that were read.
 */
const MAX_LINES_PER_POLL = 1_000;

/** Beyond this limit, the site that has been idle longest is dropped. */
const MAX_SITES = 2_000;

const POLLS_KEY = 'caddy';

type SiteMetric = 'requests' | 'errors' | 'slowMs';

/** The requests to this node's sites. */
interface TrafficCounter {
  sites: SeriesStore<SiteMetric>;
  /** Has a 0 for each bucket in which the log was read. It distinguishes an idle site from a gap. */
  polls: SeriesEntries;
  of(app: OwnedAppName, range: UsageRange, at: number): Required<SiteTraffic>[];
  /** Adds the requests since the previous call to the current buckets. */
  readLog(signal: AbortSignal): Promise<void>;
}

/**
 * Counts requests from the log that Caddy writes anyway, so counting does not slow them down.
 * @param deps.caddy returns Caddy's container, or undefined if there is none at the moment
 */
export function createTrafficCounter(
  deps: {
    caddy: () => Pick<Container, 'id' | 'name'> | undefined;
    engine: Pick<Engine, 'logLines'>;
    view: () => Pick<ClusterView, 'apps'> | undefined;
  },
  now: () => number = Date.now,
): TrafficCounter {
  const { caddy, engine, view } = deps;
  const sites = createSeriesStore<SiteMetric>(['requests', 'errors', 'slowMs'], MAX_SITES, now);
  const polls = createSeriesStore(['idle'], 1, now);
  const responseTimes = createResponseTimeTracker(now);
  /** The position in the log: a Docker timestamp, or initially Unix microseconds. */
  let position: string | number = now() * 1_000;
  let polledAt = now();
  let polledView = view();

  /** Returns undefined if the request may have been for an app that has been destroyed since. */
  function siteKeyOf({ app, host: sent }: AccessEntry): string | undefined {
    const host = siteHostOf(sent);
    const record = recordOf(view(), app);
    const owner = ownerIn(record);
    if (!record || owner !== ownerIn(recordOf(polledView, app) ?? record)) return undefined;
    // A wildcard is one site, or requests for random hosts would displace all other sites.
    const hosts = siteHosts({ record });
    const isCovered = !hosts.includes(host) && hosts.includes(wildcardFor(host));
    return usageKeyOf({ app, owner }, isCovered ? wildcardFor(host) : host);
  }

  /** @param weight the number of requests that each logged one represents */
  function count(key: string, logged: readonly AccessEntry[], weight: number): void {
    const counts = { requests: logged.length, errors: logged.filter(({ status }) => status >= 500).length };
    const durationsMs = logged.flatMap(({ ms, isStream }) => (isStream ? [] : ms));
    sites.update(key, (metric, before, range) =>
      metric === 'slowMs'
        ? responseTimes.add(key, range, durationsMs, weight)
        : Math.max(0, before) + counts[metric] * weight,
    );
  }

  async function readLog(signal: AbortSignal): Promise<void> {
    const container = caddy();
    const [from, before] = [polledAt, position];
    if (container === undefined) return;
    const options = { signal, tail: MAX_LINES_PER_POLL, since: before, follow: false, name: container.name };
    const lines = await Array.fromAsync(engine.logLines(container.id, options));
    // Docker returns the last line of the previous poll again.
    const fresh = lines.filter(({ time }) => typeof before === 'number' || time > before);
    polledAt = now();
    position = fresh.at(-1)?.time ?? before;
    const first = Date.parse(fresh[0]?.time ?? '');
    const isTruncated = lines.length >= MAX_LINES_PER_POLL && first > from;
    const weight = isTruncated ? (polledAt - from) / Math.max(1, polledAt - first) : 1;
    // Docker splits a line that is longer than 16 KB, and the parts are not counted.
    const requests = fresh
      .flatMap(({ line }) => parseAccessLine(line.toString()) ?? [])
      .filter(({ isCheck }) => !isCheck);
    for (const [key, logged] of Map.groupBy(requests, siteKeyOf)) if (key) count(key, logged, weight);
    responseTimes.retain(sites.entries);
    polls.recordPeaks(POLLS_KEY, { idle: 0 });
    polledView = view();
  }

  return {
    sites,
    polls,
    readLog,
    of: (app, range, at) => {
      const idle = polls.series(POLLS_KEY, 'idle', range, at);
      // A long bucket that has just started is not a gap: its first poll is still to come.
      if (range !== USAGE_RANGES.hour && idle.at(-2) === 0) idle.fill(0, -1);
      const series = (key: string, metric: SiteMetric) =>
        sites.series(key, metric, range, at).map((value, index) => Math.max(value, idle[index] ?? NO_DATA));
      const own = sites.keys(range).filter((key) => key.startsWith(usageKeyOf(app)));
      return own.map((key) => ({
        host: parseUsageKey(key).host,
        requests: series(key, 'requests'),
        errors: series(key, 'errors'),
        slowMs: series(key, 'slowMs'),
      }));
    },
  };
}

/** The limit of DNS. A client can send a longer host to a site that accepts any. */
const MAX_HOST_LENGTH = 253;

const siteHostOf = (host: string): string =>
  host.toLowerCase().replace(/:\d+$/, '').slice(0, MAX_HOST_LENGTH);
