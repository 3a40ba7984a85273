import { expect, test } from 'vitest';
import { readApp } from '../../../../../src/cluster/view.ts';
import type { LogLine } from '../../../../../src/docker/log-lines.ts';
import { USAGE_RANGES } from '../../../../../src/handlers/metrics/usage/ranges.ts';
import { createTrafficCounter } from '../../../../../src/handlers/metrics/usage/traffic-counter.ts';

const MINUTE = 60_000;
const APP = 'shop_main.11111';
const viewOwnedBy = (owner?: string) => ({
  apps: [readApp(APP, JSON.stringify({ repo_url: 'r', branch: 'main', master: 'n1', owner }), 1)],
});
const { signal } = new AbortController();

interface LoggedRequest {
  host?: string;
  status?: number;
  /** In seconds. */
  duration?: number;
  logger?: string;
  type?: string;
}

/** Creates a counter with a fake Caddy log, whose lines are dated by `now.time`. */
function setUp() {
  const now = { time: 1_000 * MINUTE, view: viewOwnedBy() };
  const log: { time: string; text: string }[] = [];
  const timeOf = (ms: number) => new Date(ms).toISOString().replace('Z', '000000Z');
  const write = (text: string) => void log.push({ time: timeOf(now.time), text });
  const linesRead: number[] = [];
  const traffic = createTrafficCounter(
    {
      caddy: () => ({ id: 'caddy', name: 'covey-caddy' }),
      engine: {
        // Like Docker, this includes lines at `since`, and returns only the last `tail` lines.
        async *logLines(_, { since, tail }) {
          const from = typeof since === 'number' ? timeOf(since / 1_000) : String(since);
          const found = log.filter(({ time }) => time >= from).slice(-tail);
          linesRead.push(found.length);
          for (const { time, text } of found)
            yield { stream: 'stderr', time, line: Buffer.from(text), partial: false } satisfies LogLine;
        },
      },
      view: () => now.view,
    },
    () => now.time,
  );
  return {
    now,
    traffic,
    write,
    linesRead,
    logRequest: ({
      host = 'shop.example.com',
      status = 200,
      duration = 0.01,
      logger = APP,
      type,
    }: LoggedRequest = {}) =>
      write(
        JSON.stringify({
          logger: `http.log.access.${logger}`,
          request: { host, headers: { Cookie: ['"status":500'] } },
          duration,
          status,
          resp_headers: type ? { 'Content-Type': [type] } : {},
        }),
      ),
    last: (count = 1) =>
      traffic
        .of({ app: APP, owner: '' }, USAGE_RANGES.day, now.time)
        .map(({ host, requests, errors, slowMs }) => ({
          host,
          requests: requests.slice(-count),
          errors: errors.slice(-count),
          slowMs: slowMs.slice(-count),
        })),
  };
}

test('counts each request and error once, by app and site', async () => {
  const { now, traffic, logRequest, write, last } = setUp();
  logRequest();
  logRequest({ status: 502, host: 'Shop.example.com:8080' });
  logRequest({ host: 'www.example.com', logger: `${APP}/audit` });
  logRequest({ logger: 'blog_main.22222' });
  write('{"logger":"http.log.access.shop_main.11111","request":{"hea');
  write('{"logger":"tls","msg":"\\"http.log.access."}');
  await traffic.readLog(signal);
  now.time += 1;
  await traffic.readLog(signal);
  expect(last()).toMatchObject([
    { host: 'shop.example.com', requests: [2], errors: [1] },
    { host: 'www.example.com', requests: [1], errors: [0] },
  ]);
  now.time += 10 * MINUTE;
  expect(last(2)[0]?.requests).toEqual([2, 0]); // A bucket that has not been polled yet is not a gap.
  logRequest();
  await traffic.readLog(signal);
  expect(last(3)[0]).toMatchObject({ requests: [-1, 2, 1], errors: [-1, 1, 0] });
});

test('reports the 95th percentile of durations, excluding streams', async () => {
  const { traffic, logRequest, last } = setUp();
  for (let i = 0; i < 96; i += 1) logRequest({ duration: 0.1 });
  for (let i = 0; i < 4; i += 1) logRequest({ duration: 30 });
  for (let i = 0; i < 50; i += 1) logRequest({ duration: 3_000, status: 101 });
  for (let i = 0; i < 50; i += 1) logRequest({ duration: 3_000, type: 'text/event-stream; charset=utf-8' });
  await traffic.readLog(signal);
  const [site] = last();
  expect(site?.requests).toEqual([200]);
  expect(site?.slowMs[0]).toBeGreaterThan(85);
  expect(site?.slowMs[0]).toBeLessThan(115);
});

test('reads at most 1,000 lines per poll and extrapolates the count', async () => {
  const { now, traffic, logRequest, linesRead, last } = setUp();
  for (let i = 0; i < 20_000; i += 1) {
    logRequest();
    now.time += 1;
  }
  await traffic.readLog(signal);
  expect(linesRead).toEqual([1_000]);
  expect(last()[0]?.requests[0]).toBeGreaterThan(19_000);
  expect(last()[0]?.requests[0]).toBeLessThan(21_000);
});

test('omits a site from the day after an idle day, and drops the idlest to stay within 2,000 sites', async () => {
  const { now, traffic, logRequest, last } = setUp();
  logRequest({ host: 'old.example.com' });
  await traffic.readLog(signal);
  now.time += 10 * MINUTE;
  for (let i = 0; i < 1_999; i += 1) {
    logRequest({ host: `s${i}.example.com` });
    if (i % 500 === 0) await traffic.readLog(signal);
    now.time += 1;
  }
  await traffic.readLog(signal);
  expect(last()).toHaveLength(2_000);
  logRequest({ host: 'new.example.com' });
  await traffic.readLog(signal);
  const hosts = last().map(({ host }) => host);
  expect(hosts).toHaveLength(2_000);
  expect(hosts).toContain('new.example.com');
  expect(hosts).not.toContain('old.example.com');
  now.time += 25 * 60 * MINUTE;
  await traffic.readLog(signal);
  expect(last()).toEqual([]);
});

test("does not count a destroyed app's last requests for the next owner of its name", async () => {
  const { now, traffic, logRequest } = setUp();
  logRequest();
  now.view = viewOwnedBy('agency');
  await traffic.readLog(signal);
  expect(traffic.sites.entries.size).toBe(0);
});
