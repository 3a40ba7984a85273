import { expect, it } from 'vitest';
import { readApp } from '../../../../../src/cluster/view.ts';
import type { Container } from '../../../../../src/docker/containers.ts';
import { createAppUsageHistory } from '../../../../../src/handlers/metrics/usage/app-usage-history.ts';
import { USAGE_RANGES } from '../../../../../src/handlers/metrics/usage/ranges.ts';
import type { Fact } from '../../../../../src/observed/facts.ts';

const MINUTE = 60_000;
const { signal } = new AbortController();
const container = (id: string, more = {}) =>
  ({ id, project: 'shopmain', state: 'running', oneOff: false, ...more }) as Container;

it("stores an app's peak usage and replica age for each ten minutes", async () => {
  let now = 0;
  const used: Record<string, number> = { web: 0, db: 1_000, task: 9e9, odd: 9e9 };
  const history = createAppUsageHistory(
    {
      node: 'n1',
      engine: {
        usage: async (id) => (id === 'odd' ? undefined : { cpu: used[id] ?? 0, diskBytes: 0, memory: 2e6 }),
      },
      containers: () => [
        ...[container('web'), container('db'), container('odd'), container('task', { oneOff: true })],
        container('other', { project: 'blog' }),
      ],
      view: () => ({
        apps: [readApp('shop_main', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1' }), 1)],
        maintenance: new Set(),
        members: [],
      }),
      volumes: () => [
        { app: 'shop_main', replicatedTo: 'n2', replicatedAt: now - 90_000 } as Fact<'volume'>,
        { app: 'shop_main', replicatedTo: '', replicatedAt: 0 } as Fact<'volume'>,
      ],
    },
    () => now,
  );
  await history.sample(signal);
  now = 5 * MINUTE;
  used.web = 3 * MINUTE;
  used.db = 1_000 + 6 * MINUTE;
  await history.sample(signal);
  now = 10 * MINUTE;
  await history.sample(signal);
  const [own] = history.of({ app: 'shop_main', owner: '' }, USAGE_RANGES.day, now);
  expect(own).toMatchObject({ node: 'n1' });
  expect(own?.cpu.slice(-3)).toEqual([-1, 180, 0]);
  expect(own?.memoryMb.slice(-3)).toEqual([-1, 4, 4]);
  expect(own?.lagS.slice(-2)).toEqual([90, 90]);
  expect(history.of({ app: 'blog', owner: '' }, USAGE_RANGES.day, now)).toEqual([]);
});

it('measures idle apps every five minutes, and active ones in turns of eight containers', async () => {
  let now = 0;
  const names = Array.from({ length: 12 }, (_, index) => `app${index}`);
  const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1' });
  const measured: string[] = [];
  const history = createAppUsageHistory(
    {
      node: 'n1',
      engine: { usage: async (id) => ({ cpu: measured.push(id), diskBytes: 0, memory: 2e6 }) },
      containers: () => names.map((name) => container(name, { project: name })),
      view: () => ({
        apps: names.map((name) => readApp(name, record, 1)),
        maintenance: new Set(),
        members: [],
      }),
      volumes: () => [],
    },
    () => now,
  );
  const sampleUntil = async (end: number) => {
    for (; now < end; now += 20_000) await history.sample(signal);
    return measured.splice(0);
  };
  await sampleUntil(5 * MINUTE);
  expect(await sampleUntil(11 * MINUTE)).toHaveLength(2 * 12);
  for (const name of names) history.markActive(name);
  const active = await sampleUntil(now + 40_000);
  expect([active.length, new Set(active).size]).toEqual([16, 12]);
  await sampleUntil(13 * MINUTE);
  expect(await sampleUntil(15 * MINUTE)).toEqual([]);
  const [use] = history.of({ app: 'app0', owner: '' }, USAGE_RANGES.hour, now - 1);
  expect(use?.memoryMb.slice(-45)).toEqual(Array(45).fill(2));
});
