import { expect, test } from 'vitest';
import { describeAppState, indexAppFacts } from '../../../web/facts.ts';

type Status = Parameters<typeof indexAppFacts>[0];
type App = Parameters<typeof describeAppState>[0];
const app = { name: 'shop', slave: 'node2', error: '', maintenance: false } as App;
const factsWith = (containers: object[]) =>
  indexAppFacts({
    risks: [],
    nodes: [
      { containers: containers.map((each) => ({ app: 'shop', service: 'web', health: '', ...each })) },
      { containers: [{ app: 'other', down: true }] },
    ].map((node) => ({ reachable: true, ...node })),
  } as unknown as Status);

test.each([
  ['Healthy', 'ok', app, [{}]],
  ['Starting', 'busy', app, [{}, { health: 'starting' }]],
  ['web, db down', 'bad', app, [{ down: true }, { down: true }, { service: 'db', health: 'unhealthy' }]],
  ['Not running', 'bad', app, []],
  ['Maintenance', 'warn', { ...app, maintenance: true }, [{}]],
  ['Not running', 'bad', { ...app, state: 'down', maintenance: true }, [{}]],
  ['Unknown', 'bad', { ...app, state: 'unknown' }, []],
  ['Degraded', 'bad', { ...app, state: 'degraded' }, [{}]],
  ['Invalid record', 'bad', { ...app, error: 'what?' }, [{}]],
])('describes an app as "%s"', (word, tone, record, containers) => {
  expect(describeAppState(record, factsWith(containers))).toEqual({ word, tone });
});

test('the last containers of an unreachable node do not count as running', () => {
  const nodes = [{ reachable: false, containers: [{ app: 'shop', state: 'running' }] }];
  expect(describeAppState(app, indexAppFacts({ nodes, risks: [] } as unknown as Status)).tone).toBe('bad');
});
