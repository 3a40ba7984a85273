import { expect, test } from 'vitest';
import { cpuOf, factsOf, ratesOf, replicaOf, stateOf } from '../../../web/facts.ts';

type Status = Parameters<typeof factsOf>[0];
type App = Parameters<typeof stateOf>[0];
const app = { name: 'shop', slave: 'node2', error: '', maintenance: false } as App;
const told = (containers: object[], volumes: object[] = []) =>
  factsOf({
    nodes: [
      { containers: containers.map((each) => ({ app: 'shop', service: 'web', health: '', ...each })) },
      { containers: [{ app: 'other', down: true }], volumes: [] },
    ].map((node) => ({ volumes, reachable: true, ...node })),
  } as unknown as Status);

test.each([
  ['running', false, app, [{}]],
  ['starting', false, app, [{}, { health: 'starting' }]],
  ['web, db down', true, app, [{ down: true }, { down: true }, { service: 'db', health: 'unhealthy' }]],
  ['not running', true, app, []],
  ['in maintenance', false, { ...app, maintenance: true }, [{}]],
  ['not running', true, { ...app, state: 'down', maintenance: true }, [{}]],
  ['unknown', true, { ...app, state: 'unknown' }, []],
  ['degraded', true, { ...app, state: 'degraded' }, [{}]],
  ['invalid record', true, { ...app, error: 'what?' }, [{}]],
])('an app %s', (word, isWrong, of, containers) => {
  expect(stateOf(of, told(containers))).toEqual({ word, isWrong });
});

test('the last containers of an unreachable node do not count as running', () => {
  const nodes = [{ reachable: false, containers: [{ app: 'shop', state: 'running' }], volumes: [] }];
  expect(stateOf(app, factsOf({ nodes } as unknown as Status)).isWrong).toBe(true);
});

test('a replica is as old as its oldest volume, and another node has no part in it', () => {
  const ages = (...minutes: (number | undefined)[]) =>
    minutes.map((minute) => ({
      app: 'shop',
      replicatedTo: 'node2',
      replicatedAt: minute === undefined ? 0 : Date.now() - minute * 60_000,
    }));
  const elsewhere = { app: 'shop', replicatedTo: 'node3', replicatedAt: 1 };
  expect(replicaOf(app, told([], [...ages(2, 5, 3), elsewhere]))).toBe('replicated 5 minutes ago');
  expect(replicaOf(app, told([], ages(2, undefined)))).toBe('no replica yet');
  expect(replicaOf(app, told([], [elsewhere]))).toBe('ready for failover');
});

test('what a service takes of a processor shows between two looks, unless it was started anew', () => {
  const use = (service: string, cpuMs: number, at: number) => ({
    node: 'n1',
    service,
    cpuMs,
    at,
    memoryBytes: 1,
  });
  const before = [use('web', 1_000, 10_000), use('db', 9_000, 10_000)];
  const after = [use('web', 4_000, 25_000), use('db', 20, 25_000), use('new', 500, 25_000)];
  expect([...cpuOf(before, after)]).toEqual([['n1 web', 20]]);
  expect([...cpuOf(after, after)]).toEqual([]);
});

test('the rate of a time that goes on is of what has passed of it, a minute at least', () => {
  const rates = (passed: number) => ratesOf([-1, 1_200, 600], 1e12, 1e12 + passed);
  expect(rates(300_000)).toEqual([-1, 2, 2]);
  expect(rates(1_000)).toEqual([-1, 2, 10]);
  expect(rates(9_000_000)).toEqual([-1, 2, 1]);
});
