import { expect, it } from 'vitest';
import { createCrashLoopFinder } from '../../../../src/engine/actions/crash-loops.ts';

const container = (service, fields = {}) => ({
  id: service,
  name: service,
  service,
  imageId: service,
  state: 'running',
  health: 'none',
  restarts: 0,
  dependsOn: [],
  startedAt: new Date(),
  ...fields,
});

/** Returns after how many exits `web` is reported. `others` returns the other containers and who is pending. */
function exitsUntilReported(others, kept = []) {
  const find = createCrashLoopFinder(kept);
  for (let restarts = 1; restarts <= 20; restarts++) {
    const { containers, pending = [] } = others(restarts);
    const web = container('web', { state: 'restarting', restarts });
    if (find([web, ...containers], ['web', ...pending])?.name === 'web') return restarts;
  }
  return undefined;
}

it.each([
  ['a kept database', container('db'), ['db']],
  ['a healthy database', container('db', { health: 'healthy' }), []],
  ['a finished migration', container('migrate', { state: 'exited' }), []],
  ['a worker with the same image', container('worker', { imageId: 'web' }), []],
])('reports the second exit next to %s', (_title, other, kept) => {
  expect(exitsUntilReported(() => ({ containers: [other] }), kept)).toBe(2);
});

it('allows five restarts next to a new service that may not be ready yet', () => {
  expect(exitsUntilReported(() => ({ containers: [container('search')] }))).toBe(6);
});

it('does not count exits while another service is starting', () => {
  const database = (exits) =>
    exits <= 10
      ? { containers: [container('db', { health: 'starting' })], pending: ['db'] }
      : { containers: [container('db', { health: 'healthy' })] };
  expect(exitsUntilReported(database)).toBe(12);
});

it('reports one of two services that both keep exiting', () => {
  const both = (restarts) => ({
    containers: [container('api', { state: 'restarting', restarts })],
    pending: ['api'],
  });
  expect(exitsUntilReported(both)).toBe(6);
});

it('ignores the restarts that a container had long before', () => {
  const steady = container('db', { restarts: 40, startedAt: new Date(0) });
  expect(createCrashLoopFinder([])([steady], [])).toBeUndefined();
});
