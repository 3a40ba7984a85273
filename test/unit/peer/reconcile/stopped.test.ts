import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import { decideReconciliation, type ReconcileSituation } from '../../../../src/peer/reconcile/decide.ts';
import { app, container, runPasses, view } from './loop-fixture.ts';

const ct = { web: 'shop-web-1', worker: 'shop-worker-1' };
const whole = { by: 'alice', at: 1 };
const workerOnly = { ...whole, services: ['worker'] };
const balanced = { nodes: ['n2', 'n1'], services: ['web'], hosts: [] };
const shop = (master: string, fields: Partial<AppRecord>) =>
  app('shop', master, { commit: 'c', ct, ...fields });
const of = (service: string, state: string, more = {}) =>
  container(service, 'shop', { service, state, ...more });

const base: ReconcileSituation = {
  node: 'n1',
  deployRoot: '/deploy',
  app: shop('n1', { stopped: whole }),
  isCurrent: true,
  isBoot: false,
  isDestroyed: false,
  isDue: true,
  bootedAt: 0,
  containers: [],
  volumes: [],
  releaseDirs: [],
  isOut: false,
  hasRelease: true,
  isForbidden: false,
  inBackOff: new Set(),
};
const partial = { app: shop('n1', { stopped: workerOnly }) };
const additional = { app: shop('n2', { stopped: whole, balanced }) };

describe('a recorded stop', () => {
  it.each<[string, Partial<ReconcileSituation>, string]>([
    ['keeps the app from starting at boot', { containers: [of('web', 'exited')] }, 'settled'],
    ['stops a container that runs anyway', { containers: [of('web', 'running')] }, 'stop'],
    [
      'leaves a container alone while `covey start` holds the lock',
      { containers: [of('web', 'running')], preconditions: { isLocked: true, isToBeUndone: false } },
      'wait',
    ],
    ['leaves a one-off container alone', { containers: [of('web', 'running', { oneOff: true })] }, 'settled'],
    [
      'of one service lets the others start at boot',
      { ...partial, containers: [of('web', 'exited'), of('worker', 'exited')] },
      'start',
    ],
    [
      'of one service is settled once the others run',
      { ...partial, containers: [of('web', 'running'), of('worker', 'exited', { exitCode: 143 })] },
      'settled',
    ],
    [
      'stops the service on an additional node',
      { ...additional, containers: [of('web', 'running')] },
      'stop',
    ],
    [
      'keeps an additional node from starting the service',
      { ...additional, isOut: true, containers: [of('web', 'exited')] },
      'settled',
    ],
    [
      'still lets an additional node fetch a release that it has missed',
      { ...additional, containers: [of('web', 'exited', { workingDir: '/deploy/shop-old' })] },
      'follow',
    ],
  ])('%s', (_, overrides, verdict) => {
    expect(decideReconciliation({ ...base, ...overrides })).toMatchObject({ verdict });
  });
});

it('an additional node that has missed the start follows the record', async () => {
  const followed: string[] = [];
  await runPasses([view(additional.app), view(shop('n2', { balanced }))], {
    engine: { containers: async () => [of('web', 'exited')] },
    follow: async (name: string) => void followed.push(name),
  });
  expect(followed).toEqual(['shop']);
});

it.each([
  [7, ['id of web']],
  [8, []],
])('with revision 7 in the view and %i in Consul, the loop stops %j', async (revision, expected) => {
  const stopped = new Set<string>();
  const value = JSON.stringify({ repo_url: 'u', branch: 'b', master: 'n1', revision });
  await runPasses([view(shop('n1', { stopped: whole, revision: 7 }))], {
    kv: { get: async () => ({ value }) },
    engine: {
      containers: async () => [of('web', stopped.size > 0 ? 'exited' : 'running')],
      stopContainer: async (id: string) => void stopped.add(id),
    },
  });
  expect([...stopped]).toEqual(expected);
});
