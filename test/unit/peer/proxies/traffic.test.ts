import { pino } from 'pino';
import { expect, test } from 'vitest';
import type { LogLine } from '../../../../src/docker/log-lines.ts';
import { createTraffic } from '../../../../src/peer/proxies/traffic.ts';

const MINUTE = 60_000;
const APP = 'shop_main.11111';
const { signal } = new AbortController();

interface Written {
  host?: string;
  status?: number;
  /** In seconds. */
  duration?: number;
  logger?: string;
  type?: string;
}

/** A peer whose Caddy writes what it is told to, at the time that it is. */
function counting() {
  const now = { time: 1_000 * MINUTE };
  const log: { time: string; text: string }[] = [];
  const timeOf = (ms: number) => new Date(ms).toISOString().replace('Z', '000000Z');
  const write = (text: string) => void log.push({ time: timeOf(now.time), text });
  const asked: number[] = [];
  const traffic = createTraffic(
    {
      caddy: () => ({ id: 'caddy', name: 'covey-caddy' }),
      engine: {
        // As Docker does it: `since` is among them, and the last ones of those come.
        async *logLines(_, { since, tail }) {
          const from = typeof since === 'number' ? timeOf(since / 1_000) : String(since);
          const found = log.filter(({ time }) => time >= from).slice(-tail);
          asked.push(found.length);
          for (const { time, text } of found)
            yield { stream: 'stderr', time, line: Buffer.from(text), partial: false } satisfies LogLine;
        },
      },
      logger: pino({ level: 'silent' }),
    },
    () => now.time,
  );
  return {
    now,
    traffic,
    write,
    asked,
    visit: ({ host = 'shop.example.com', status = 200, duration = 0.01, logger = APP, type }: Written = {}) =>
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
      traffic.of(APP).sites.map(({ host, requests, errors, slowMs }) => ({
        host,
        requests: requests.slice(-count),
        errors: errors.slice(-count),
        slowMs: slowMs.slice(-count),
      })),
  };
}

test('requests and errors are counted by site, once each, and of other apps none', async () => {
  const { now, traffic, visit, write, last } = counting();
  visit();
  visit({ status: 502, host: 'Shop.example.com:8080' });
  visit({ host: 'www.example.com', logger: `${APP}/audit` });
  visit({ logger: 'blog_main.22222' });
  write('{"logger":"http.log.access.shop_main.11111","request":{"hea');
  write('{"logger":"tls","msg":"\\"http.log.access."}');
  await traffic.look(signal);
  now.time += 1;
  await traffic.look(signal);
  expect(last()).toMatchObject([
    { host: 'shop.example.com', requests: [2], errors: [1] },
    { host: 'www.example.com', requests: [1], errors: [0] },
  ]);
  now.time += 10 * MINUTE;
  expect(last(2)[0]?.requests).toEqual([2, 0]); // that nobody has looked yet is no gap
  visit();
  await traffic.look(signal);
  expect(last(3)[0]).toMatchObject({ requests: [-1, 2, 1], errors: [-1, 1, 0] });
  expect(traffic.of(APP).since).toBe(1_010 * MINUTE);
});

test('the slowest five of a hundred do not count for how long it takes, nor do streams', async () => {
  const { traffic, visit, last } = counting();
  for (let i = 0; i < 96; i += 1) visit({ duration: 0.1 });
  for (let i = 0; i < 4; i += 1) visit({ duration: 30 });
  for (let i = 0; i < 50; i += 1) visit({ duration: 3_000, status: 101 });
  for (let i = 0; i < 50; i += 1) visit({ duration: 3_000, type: 'text/event-stream; charset=utf-8' });
  await traffic.look(signal);
  const [site] = last();
  expect(site?.requests).toEqual([200]);
  expect(site?.slowMs[0]).toBeGreaterThan(85);
  expect(site?.slowMs[0]).toBeLessThan(115);
});

test('of a busy node a thousand lines are read at once, and stand for all', async () => {
  const { now, traffic, visit, asked, last } = counting();
  for (let i = 0; i < 20_000; i += 1) {
    visit();
    now.time += 1;
  }
  await traffic.look(signal);
  expect(asked).toEqual([1_000]);
  expect(last()[0]?.requests[0]).toBeGreaterThan(19_000);
  expect(last()[0]?.requests[0]).toBeLessThan(21_000);
});

test('a site is forgotten after a quiet day, and before that for 2,000 busier ones', async () => {
  const { now, traffic, visit, last } = counting();
  visit({ host: 'old.example.com' });
  await traffic.look(signal);
  now.time += 10 * MINUTE;
  for (let i = 0; i < 1_999; i += 1) {
    visit({ host: `s${i}.example.com` });
    if (i % 500 === 0) await traffic.look(signal);
    now.time += 1;
  }
  await traffic.look(signal);
  expect(last()).toHaveLength(2_000);
  visit({ host: 'new.example.com' });
  await traffic.look(signal);
  const hosts = last().map(({ host }) => host);
  expect(hosts).toHaveLength(2_000);
  expect(hosts).toContain('new.example.com');
  expect(hosts).not.toContain('old.example.com');
  now.time += 25 * 60 * MINUTE;
  await traffic.look(signal);
  expect(last()).toEqual([]);
});
