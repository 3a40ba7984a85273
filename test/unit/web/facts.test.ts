import { expect, test } from 'vitest';
import { describeAppState, indexAppFacts } from '../../../web/facts.ts';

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
