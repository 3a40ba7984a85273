import { z } from 'zod';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { LogLine } from '../../docker/log-lines.ts';
import type { SiteTraffic } from '../../generated/covey/v1/SiteTraffic.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';

/** In milliseconds: what one number is of, and between two looks. */
const [SPAN, PAUSE] = [10 * 60_000, 20_000];
/** A day. */
const SPANS = 144;

/**
 * Lines of Caddy's log that a look reads at most. What a look costs is bounded by it, however much
 * is asked; with more lines than that, those that were read stand for all.
 */
const LINES = 1_000;

/** Sites that are remembered at most, each with 3 KB; then the one that was quiet longest goes. */
const MOST = 2_000;

/** Numbers of a span: which one it is of, and those that `SiteTraffic` has. */
const FIELDS = 4;

/** Times are counted by their length, four steps for twice as long: up to an hour. */
const STEPS = 88;
const stepOf = (ms: number) => Math.min(STEPS - 1, Math.round(4 * Math.log2(1 + ms)));
const lengthOf = (step: number) => Math.round(2 ** (step / 4) - 1);

interface Site {
  app: string;
  host: string;
  /** `FIELDS` numbers for each span, in a ring. */
  numbers: Float32Array;
  /** How many requests of the newest span took so long. */
  times: Float32Array;
  newest: number;
}

/** A request as Caddy's access log has it. */
const asked = z.object({
  logger: z.string().startsWith('http.log.access.'),
  request: z.object({ host: z.string() }),
  duration: z.number(),
  status: z.number(),
  resp_headers: z.object({ 'Content-Type': z.array(z.string()).optional() }).optional(),
});

/** What the sites of this node were asked in the last 24 hours. */
export interface Traffic {
  /** When the last span began, in unix milliseconds, and the sites of an app. */
  of(app: string): { since: number; sites: Required<SiteTraffic>[] };
  /** Reads Caddy's log now and then, until the signal. */
  run(signal: AbortSignal): Promise<void>;
}

/**
 * Counts requests by the log that Caddy writes anyway, so that none gets slower by it.
 * @param caddy its container; undefined: there is none now
 */
export function createTraffic(
  deps: {
    caddy: () => Pick<Container, 'id' | 'name'> | undefined;
    engine: Pick<Engine, 'logLines'>;
    logger: Logger;
  },
  now: () => number = Date.now,
): Traffic & { look(signal: AbortSignal): Promise<void> } {
  const { caddy, engine, logger } = deps;
  const sites = new Map<string, Site>();
  /** The last spans in which this peer has counted. */
  const counted = new Set<number>();
  const spanNow = () => Math.floor(now() / SPAN);
  /** Up to where the log is read: a time of Docker's, or microseconds. */
  let read: string | number = now() * 1_000;
  let lookedAt = now();

  function siteOf(app: string, host: string): Site {
    const key = `${app} ${host}`;
    const found = sites.get(key);
    if (found) return found;
    if (sites.size >= MOST) {
      const [quietest] = [...sites].reduce((a, b) => (b[1].newest < a[1].newest ? b : a));
      sites.delete(quietest);
    }
    const numbers = new Float32Array(SPANS * FIELDS);
    const site = { app, host, numbers, times: new Float32Array(STEPS), newest: 0 };
    sites.set(key, site);
    return site;
  }

  /** @param weight how many requests this one stands for */
  function count(line: LogLine, weight: number): void {
    const request = requestIn(line);
    if (request === undefined) return;
    const { app, host, ms, isError } = request;
    const site = siteOf(app, host);
    const span = spanNow();
    if (site.newest !== span) site.times.fill(0);
    site.newest = span;
    const at = (span % SPANS) * FIELDS;
    if (site.numbers[at] !== span) site.numbers.set([span, 0, 0, 0], at);
    const [, requests = 0, errors = 0] = site.numbers.subarray(at, at + FIELDS);
    if (ms !== undefined) {
      const step = stepOf(ms);
      site.times[step] = (site.times[step] ?? 0) + weight;
    }
    site.numbers.set([requests + weight, errors + (isError ? weight : 0)], at + 1);
  }

  async function look(signal: AbortSignal): Promise<void> {
    const container = caddy();
    const [from, before] = [lookedAt, read];
    if (container === undefined) return;
    const options = { signal, tail: LINES, since: before, follow: false, name: container.name };
    const lines = await Array.fromAsync(engine.logLines(container.id, options));
    // Docker gives the last line that was read once more.
    const fresh = lines.filter(({ time }) => typeof before === 'number' || time > before);
    lookedAt = now();
    read = fresh.at(-1)?.time ?? before;
    const first = Date.parse(fresh[0]?.time ?? '');
    const isPart = lines.length >= LINES && first > from;
    const weight = isPart ? (lookedAt - from) / Math.max(1, lookedAt - first) : 1;
    for (const line of fresh) count(line, weight);
    const span = spanNow();
    counted.add(span);
    for (const each of counted) if (each <= span - SPANS) counted.delete(each);
    for (const [key, { newest }] of sites) if (newest <= span - SPANS) sites.delete(key);
    for (const site of sites.values())
      if (site.newest === span) site.numbers[(span % SPANS) * FIELDS + 3] = slowIn(site.times);
  }

  return {
    look,
    of: (app) => {
      const last = spanNow();
      const all = Array.from({ length: SPANS }, (_, index) => last - SPANS + 1 + index);
      const line = ({ numbers }: Site, field: number) =>
        all.map((span) => {
          const at = (span % SPANS) * FIELDS;
          if (numbers[at] === span) return Math.round(numbers[at + field] ?? 0);
          // Of a span that has just begun the first look is still to come.
          return counted.has(span) || (span === last && counted.has(span - 1)) ? 0 : -1;
        });
      const own = [...sites.values()].filter((site) => site.app === app);
      return {
        since: last * SPAN,
        sites: own.map((site) => ({
          host: site.host,
          requests: line(site, 1),
          errors: line(site, 2),
          slowMs: line(site, 3),
        })),
      };
    },
    run: async (signal) => {
      await sleep(PAUSE, signal);
      await poll(
        () => look(signal),
        {
          intervalMs: PAUSE,
          onError: ({ message }) => logger.warn(`Cannot count the requests to sites: ${message}`),
        },
        signal,
      );
    },
  };
}

/** A line of the access log of an app; undefined for all else that Caddy writes. */
function requestIn({
  line,
}: LogLine): { app: string; host: string; ms: number | undefined; isError: boolean } | undefined {
  const text = line.toString('utf8');
  if (!text.includes('"http.log.access.')) return undefined;
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined; // a line that Docker has cut: its head alone is longer than 16 KB
  }
  const { data } = asked.safeParse(parsed);
  if (data === undefined) return undefined;
  const { logger, request, duration, status, resp_headers: headers } = data;
  // An app's further logs have a slash behind its name.
  const [app = ''] = logger.slice('http.log.access.'.length).split('/');
  // These last as long as the visitor likes.
  const isStream = status === 101 || headers?.['Content-Type']?.[0]?.startsWith('text/event-stream');
  return {
    app,
    host: request.host.toLowerCase().replace(/:\d+$/, ''),
    ms: isStream ? undefined : duration * 1_000,
    isError: status >= 500,
  };
}

/** How long the slowest took of the quickest 95 of 100, in milliseconds. */
function slowIn(times: Float32Array): number {
  const all = times.reduce((sum, each) => sum + each, 0);
  let sum = 0;
  const step = times.findIndex((each) => {
    sum += each;
    return sum >= all * 0.95;
  });
  return all === 0 ? 0 : lengthOf(step);
}
