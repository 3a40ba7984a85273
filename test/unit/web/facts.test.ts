import { expect, test } from 'vitest';
import {
  computeCpuPercent,
  describeAppState,
  describeReplica,
  indexAppFacts,
  toRequestRates,
} from '../../../web/facts.ts';

type Status = Parameters<typeof indexAppFacts>[0];
type App = Parameters<typeof describeAppState>[0];
const app = { name: 'shop', slave: 'node2', error: '', maintenance: false } as App;
const factsWith = (containers: object[], volumes: object[] = []) =>
  indexAppFacts({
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
])('describes an app as "%s"', (word, isWrong, record, containers) => {
  expect(describeAppState(record, factsWith(containers))).toEqual({ word, isWrong });
});

test('the last containers of an unreachable node do not count as running', () => {
  const nodes = [{ reachable: false, containers: [{ app: 'shop', state: 'running' }], volumes: [] }];
  expect(describeAppState(app, indexAppFacts({ nodes } as unknown as Status)).isWrong).toBe(true);
});

test('the age of a replica is that of its oldest volume on the slave, ignoring other nodes', () => {
  const ages = (...minutes: (number | undefined)[]) =>
    minutes.map((minute) => ({
      app: 'shop',
      replicatedTo: 'node2',
      replicatedAt: minute === undefined ? 0 : Date.now() - minute * 60_000,
    }));
  const elsewhere = { app: 'shop', replicatedTo: 'node3', replicatedAt: 1 };
  expect(describeReplica(app, factsWith([], [...ages(2, 5, 3), elsewhere]))).toBe('replicated 5 minutes ago');
  expect(describeReplica(app, factsWith([], ages(2, undefined)))).toBe('no replica yet');
  expect(describeReplica(app, factsWith([], [elsewhere]))).toBe('ready for failover');
});

test('computes CPU usage between two samples, and omits new and restarted services', () => {
  const sample = (service: string, cpuMs: number, at: number) => ({
    node: 'n1',
    service,
    cpuMs,
    at,
    memoryBytes: 1,
  });
  const before = [sample('web', 1_000, 10_000), sample('db', 9_000, 10_000)];
  const after = [sample('web', 4_000, 25_000), sample('db', 20, 25_000), sample('new', 500, 25_000)];
  expect([...computeCpuPercent(before, after)]).toEqual([['n1 web', 20]]);
  expect([...computeCpuPercent(after, after)]).toEqual([]);
});

test('computes the rate of the current interval over its elapsed time, but at least one minute', () => {
  const rates = (elapsedMs: number) => toRequestRates([-1, 1_200, 600], 1e12, 1e12 + elapsedMs);
  expect(rates(300_000)).toEqual([-1, 2, 2]);
  expect(rates(1_000)).toEqual([-1, 2, 10]);
  expect(rates(9_000_000)).toEqual([-1, 2, 1]);
});
