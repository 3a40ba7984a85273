import { expect, it } from 'vitest';
import { extraStopSeconds, type Stoppable, stopOrder } from '../../../src/docker/stop-order.ts';

/**
 * Parses `web-1 > db cache` as container `web-1` of service `web`, which depends on `db` and
 * `cache`. `run:web-9` is a one-off container.
 */
function containers(...lines: string[]): Stoppable[] {
  return lines.map((line) => {
    const [id = '', needs = ''] = line.split(' > ');
    const service = id.replace('run:', '').replace(/-\d+$/, '');
    return {
      id,
      service,
      dependsOn: needs.split(' ').filter((each) => each !== ''),
      oneOff: id.startsWith('run:'),
    };
  });
}

it.each<[string, string[], Record<string, string[]>]>([
  ['no containers', [], {}],
  ['independent containers', ['a-1', 'b-1'], { 'a-1': [], 'b-1': [] }],
  ['one dependency', ['db-1', 'web-1 > db'], { 'db-1': ['web-1'], 'web-1': [] }],
  [
    'a chain and an independent container',
    ['app-1 > db', 'db-1', 'mail-1', 'web-1 > app'],
    { 'app-1': ['web-1'], 'db-1': ['app-1'], 'mail-1': [], 'web-1': [] },
  ],
  [
    'several containers per service',
    ['db-1', 'db-2', 'web-1 > db', 'web-2 > db'],
    { 'db-1': ['web-1', 'web-2'], 'db-2': ['web-1', 'web-2'], 'web-1': [], 'web-2': [] },
  ],
  ['a dependency that no longer exists', ['db-1', 'web-1 > cache db'], { 'db-1': ['web-1'], 'web-1': [] }],
  ['a service that depends on itself', ['web-1 > web'], { 'web-1': [] }],
  [
    'a cycle with one dependent and one dependency',
    ['a-1 > b', 'b-1 > c', 'c-1 > a db', 'db-1', 'web-1 > a'],
    { 'a-1': ['web-1'], 'b-1': [], 'c-1': [], 'db-1': ['c-1'], 'web-1': [] },
  ],
  [
    'a one-off container, which has no dependents and may use its own service',
    ['db-1', 'run:web-9 > db', 'web-1 > db', 'other-1 > web'],
    { 'db-1': ['run:web-9', 'web-1'], 'run:web-9': [], 'web-1': ['run:web-9', 'other-1'], 'other-1': [] },
  ],
])('stops dependents first: %s', (_, lines, expected) => {
  expect(Object.fromEntries(stopOrder(containers(...lines)))).toEqual(expected);
});

it.each<[string, string[], Record<string, number>, number]>([
  ['no containers', [], {}, 0],
  ['grace periods up to the default', ['db-1', 'web-1 > db'], { 'db-1': 10, 'web-1': 3 }, 0],
  ['one longer grace period', ['db-1', 'web-1 > db'], { 'db-1': 40, 'web-1': 10 }, 30],
  ['two longer grace periods in sequence', ['db-1', 'web-1 > db'], { 'db-1': 40, 'web-1': 25 }, 45],
  ['two longer grace periods in parallel', ['db-1', 'web-1'], { 'db-1': 40, 'web-1': 25 }, 30],
])('computes the extra time that a stop may take: %s', (_, lines, graces, seconds) => {
  expect(
    extraStopSeconds(
      containers(...lines).map((container) => ({
        ...container,
        stopGraceSeconds: graces[container.id] ?? 0,
      })),
    ),
  ).toBe(seconds);
});
