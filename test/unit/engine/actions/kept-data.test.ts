import { expect, it } from 'vitest';
import { prepareKeptData } from '../../../../src/engine/actions/partial/kept-data.ts';
import { isConfinedToApp, readTransactionCounters } from '../../../../src/engine/actions/partial/stores.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const DATABASE = {
  name: 'shop-db-1',
  service: 'db',
  state: 'running',
  image: 'postgres:17',
  runsDatabaseServer: true,
  mounts: [],
};

it.each([
  ['a database server', {}, []],
  ['a database server in an image of its own', { image: 'shop-db', program: 'postgres' }, []],
  ['a task that has finished', { image: 'shop', state: 'exited' }, []],
  ['a job with the image of a database', { runsDatabaseServer: undefined }, ['db']],
  ['an unknown image whose start script looks like that of a database', { image: 'queue' }, ['db']],
  ['a worker between two runs', { image: 'shop', state: 'restarting' }, ['db']],
  ['a one-off container', { oneOff: true, name: 'shop-db-run-1' }, ['shop-db-run-1']],
])('the possible writers next to %s', async (_, facts, writers) => {
  const engine = { containers: async () => [{ ...DATABASE, ...facts }] };
  const kept = { project: 'shop', services: ['db'], isHeld: true };
  expect((await prepareKeptData(engine, kept, new AbortController().signal)).reachable).toEqual(writers);
});

it.each([
  [true, { networks: { default: null }, volumes: [{ type: 'bind', source: '/deploy/shop/init' }] }],
  [true, { volumes: [{ type: 'bind', source: '/etc/localtime', read_only: true }] }],
  [false, { volumes: [{ type: 'bind', source: '/run/postgresql' }] }],
  [false, { networks: { default: null, shared: null } }],
  [false, { networks: { lan: null } }],
  [false, { network_mode: 'bridge' }],
  [false, { ports: [{ target: 5432 }] }],
])('it is %s that only its app can reach a service with %j', (expected, db) => {
  const networks = { default: {}, shared: { external: true }, lan: { driver: 'macvlan' } };
  expect(isConfinedToApp({ dir: '/deploy/shop', model: { services: { db }, networks } }, 'db')).toBe(
    expected,
  );
});

it('a failed query gives no transaction counter, but a cancelled step fails', async () => {
  const engine = { exec: () => Promise.reject(new CoveyError('unavailable', 'Docker did not respond.')) };
  expect(await readTransactionCounters(engine, [DATABASE], new AbortController().signal)).toEqual({});
  const cancelled = AbortSignal.abort(new Error('cancelled'));
  await expect(readTransactionCounters(engine, [DATABASE], cancelled)).rejects.toThrow('cancelled');
});
