import { z } from 'zod';
import { SITE_CHECK_USER_AGENT } from '../../app/definition/checks.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { LogLine } from '../../docker/log-lines.ts';
import type { SiteTraffic } from '../../generated/covey/v1/SiteTraffic.ts';
import { readJson } from '../../lib/json.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import { wildcardFor } from '../../render/wildcards.ts';
import { BUCKET_COUNT, BUCKET_MS } from './peak-history.ts';

/** The time between two reads of the log. */
const POLL_INTERVAL_MS = 20_000;

/**
 * Limits the cost of a poll, whatever the traffic. If the log has more new lines than this, the
 * counts are extrapolated from the lines that were read.
 */
const MAX_LINES_PER_POLL = 1_000;

/** Each site needs 3 KB. Beyond this limit, the site that has been idle longest is dropped. */
const MAX_SITES = 2_000;

/** A bucket stores its own number and the three series of `SiteTraffic`. */
const FIELDS_PER_BUCKET = 4;

/** Durations go into a logarithmic histogram with four steps per doubling, up to an hour. */
const HISTOGRAM_STEPS = 88;
const stepOf = (ms: number) => Math.min(HISTOGRAM_STEPS - 1, Math.round(4 * Math.log2(1 + ms)));
const durationOf = (step: number) => Math.round(2 ** (step / 4) - 1);

interface Site {
  app: string;
  host: string;
  /** A ring buffer with `FIELDS_PER_BUCKET` numbers for each bucket. */
  numbers: Float32Array;
  /** The histogram of request durations in the newest bucket. */
  times: Float32Array;
  newest: number;
}

/** A request in Caddy's access log. */
const accessLogSchema = z.object({
  logger: z.string().startsWith('http.log.access.'),
  request: z.object({ host: z.string() }),
  duration: z.number(),
  status: z.number(),
  resp_headers: z.object({ 'Content-Type': z.array(z.string()).optional() }).optional(),
});

/** The requests to this node's sites in the last 24 hours. */
export interface TrafficCounter {
  /** Returns the start of the current bucket, in Unix milliseconds, and the app's sites. */
  of(app: string): { since: number; sites: Required<SiteTraffic>[] };
  /** Reads Caddy's log periodically, until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

/**
 * Counts requests from the log that Caddy writes anyway, so counting does not slow them down.
 * @param deps.caddy returns Caddy's container, or undefined if there is none at the moment
 */
export function createTrafficCounter(
  deps: {
    caddy: () => Pick<Container, 'id' | 'name'> | undefined;
    engine: Pick<Engine, 'logLines'>;
    logger: Logger;
    /** Returns the hosts and wildcards of an app's sites. */
    hostsOf?: (app: string) => readonly string[];
  },
  now: () => number = Date.now,
): TrafficCounter & { readLog(signal: AbortSignal): Promise<void> } {
  const { caddy, engine, logger, hostsOf = (): readonly string[] => [] } = deps;
  const sites = new Map<string, Site>();
  /** The buckets of the last day in which this peer has read the log. */
  const counted = new Set<number>();
  const currentBucket = () => Math.floor(now() / BUCKET_MS);
  /** The position in the log: a Docker timestamp, or initially Unix microseconds. */
  let position: string | number = now() * 1_000;
  let polledAt = now();

  function siteOf(app: string, host: string): Site {
    const key = `${app} ${host}`;
    const found = sites.get(key);
    if (found) return found;
    if (sites.size >= MAX_SITES) {
      const [quietest] = [...sites].reduce((a, b) => (b[1].newest < a[1].newest ? b : a));
      sites.delete(quietest);
    }
    const numbers = new Float32Array(BUCKET_COUNT * FIELDS_PER_BUCKET);
    const site = { app, host, numbers, times: new Float32Array(HISTOGRAM_STEPS), newest: 0 };
    sites.set(key, site);
    return site;
  }

  /** @param weight the number of requests that this line represents */
  function count(line: LogLine, weight: number): void {
    const request = parseAccessLine(line);
    if (request === undefined) return;
    const { app, host, ms, isError } = request;
    // A wildcard is one site, or requests for random hosts would displace all other sites.
    const hosts = hostsOf(app);
    const isCovered = !hosts.includes(host) && hosts.includes(wildcardFor(host));
    const site = siteOf(app, isCovered ? wildcardFor(host) : host);
    const bucket = currentBucket();
    if (site.newest !== bucket) site.times.fill(0);
    site.newest = bucket;
    const offset = (bucket % BUCKET_COUNT) * FIELDS_PER_BUCKET;
    if (site.numbers[offset] !== bucket) site.numbers.set([bucket, 0, 0, 0], offset);
    const [, requests = 0, errors = 0] = site.numbers.subarray(offset, offset + FIELDS_PER_BUCKET);
    if (ms !== undefined) {
      const step = stepOf(ms);
      site.times[step] = (site.times[step] ?? 0) + weight;
    }
    site.numbers.set([requests + weight, errors + (isError ? weight : 0)], offset + 1);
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
    for (const line of fresh) count(line, weight);
    const bucket = currentBucket();
    counted.add(bucket);
    for (const each of counted) if (each <= bucket - BUCKET_COUNT) counted.delete(each);
    for (const [key, { newest }] of sites) if (newest <= bucket - BUCKET_COUNT) sites.delete(key);
    for (const site of sites.values())
      if (site.newest === bucket)
        site.numbers[(bucket % BUCKET_COUNT) * FIELDS_PER_BUCKET + 3] = percentile95(site.times);
  }

  return {
    readLog,
    of: (app) => {
      const last = currentBucket();
      const all = Array.from({ length: BUCKET_COUNT }, (_, index) => last - BUCKET_COUNT + 1 + index);
      const line = ({ numbers }: Site, field: number) =>
        all.map((bucket) => {
          const offset = (bucket % BUCKET_COUNT) * FIELDS_PER_BUCKET;
          if (numbers[offset] === bucket) return Math.round(numbers[offset + field] ?? 0);
          // A bucket that has just started is not a gap: its first poll is still to come.
          return counted.has(bucket) || (bucket === last && counted.has(bucket - 1)) ? 0 : -1;
        });
      const own = [...sites.values()].filter((site) => site.app === app);
      return {
        since: last * BUCKET_MS,
        sites: own.map((site) => ({
          host: site.host,
          requests: line(site, 1),
          errors: line(site, 2),
          slowMs: line(site, 3),
        })),
      };
    },
    run: async (signal) => {
      await sleep(POLL_INTERVAL_MS, signal);
      await poll(
        () => readLog(signal),
        {
          intervalMs: POLL_INTERVAL_MS,
          onError: ({ message }) => logger.warn(`Cannot count the requests to sites: ${message}`),
        },
        signal,
      );
    },
  };
}

/** Parses a line of an app's access log. Returns undefined for any other output of Caddy. */
function parseAccessLine({
  line,
}: LogLine): { app: string; host: string; ms: number | undefined; isError: boolean } | undefined {
  const text = line.toString('utf8');
  if (!text.includes('"http.log.access.')) return undefined;
  if (text.includes(`"User-Agent":["${SITE_CHECK_USER_AGENT}"]`)) return undefined;
  // Docker splits a line that is longer than 16 KB, and the parts are not valid JSON.
  const data = readJson(text, accessLogSchema);
  if (data === undefined) return undefined;
  const { logger, request, duration, status, resp_headers: headers } = data;
  // An app's additional logs are named `APP/NAME`.
  const [app = ''] = logger.slice('http.log.access.'.length).split('/');
  // A stream lasts as long as the client wants, so its duration is not a response time.
  const isStream = status === 101 || headers?.['Content-Type']?.[0]?.startsWith('text/event-stream');
  return {
    app,
    host: request.host.toLowerCase().replace(/:\d+$/, ''),
    ms: isStream ? undefined : duration * 1_000,
    isError: status >= 500,
  };
}

/** Returns the 95th percentile of a histogram, in milliseconds. */
function percentile95(times: Float32Array): number {
  const all = times.reduce((sum, each) => sum + each, 0);
  let sum = 0;
  const step = times.findIndex((each) => {
    sum += each;
    return sum >= all * 0.95;
  });
  return all === 0 ? 0 : durationOf(step);
}
