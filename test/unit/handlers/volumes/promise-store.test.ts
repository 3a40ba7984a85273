import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { lacksPromise } from '../../../../src/cluster/durable-promise.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import {
  type CoordinatedOperation,
  createCoordinator,
} from '../../../../src/engine/operations/coordinate.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { createPromiseStore } from '../../../../src/handlers/volumes/rounds/promise-store.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const goal = { replica: true, failover: true, durable: { strict: false, paths: [], except: [] } };
const recordText = (fields = {}) =>
  JSON.stringify({
    repo_url: 'r',
    branch: 'b',
    master: 'n1',
    slave: 'n2',
    volumes: ['db'],
    protection_goal: goal,
    ...fields,
  });
const appWith = (fields = {}) => ({ name: 'shop', record: parseRecord('shop', recordText(fields)) });

const steps = [
  { kind: 'fence', holder: 'n1', incarnation: 'x', counter: 1, notBefore: 0 },
  { kind: 'adopt', volumes: ['db'], snapshots: {}, from: '', present: [] },
].map((action) => ({ id: action.kind, node: 'n2', title: action.kind, afterCommit: false, action }));
const plan = { app: 'shop', operation: 'deploy', steps, warnings: [] } as unknown as Plan;
const FAILOVER_JOURNAL = JSON.stringify({
  ...newJournalEntry({ requestId: 'r', coordinator: 'n2', plan }),
  begun: ['fence'],
});

async function setUp() {
  const kv = fakeKv();
  kv.write('app/shop', recordText());
  const promises = createPromiseStore('n1', kv);
  await promises.give('shop', 'n2', signal);
  return { kv, promises, isLacking: (fields = {}) => lacksPromise(kv, appWith(fields), signal) };
}

it('a promise holds only for the nodes that it names, and until it is withdrawn', async () => {
  const { promises, isLacking } = await setUp();
  expect([await isLacking(), await isLacking({ slave: 'n3' }), await isLacking({ master: 'n3' })]).toEqual([
    false,
    true,
    true,
  ]);
  await promises.withdraw('shop', signal);
  expect([await isLacking(), await isLacking({ protection_goal: null })]).toEqual([true, false]);
});

it.each([
  ['the app has another master', 'app/shop', recordText({ master: 'n2' })],
  ['a failover has started', 'covey/journal/shop', FAILOVER_JOURNAL],
])('the master cannot withdraw its promise once %s, even during the attempt', async (_, key, value) => {
  const { kv, promises, isLacking } = await setUp();
  const transaction: typeof kv.transaction = (ops) => {
    kv.write(key, value);
    return kv.transaction(ops);
  };
  await expect(
    createPromiseStore('n1', { ...kv, transaction }).withdraw('shop', signal),
  ).rejects.toMatchObject({ code: 'conflict' });
  await expect(promises.withdraw('shop', signal)).rejects.toMatchObject({ code: 'refused' });
  expect(await isLacking()).toBe(false);
});

it('the step `fence` stops a failover whose promise was withdrawn after its start', async () => {
  const { kv, promises } = await setUp();
  await promises.withdraw('shop', signal);
  const context = {
    app: 'shop',
    lock: { guard: {}, signal },
    existing: appWith(),
  } as unknown as CoordinatedOperation;
  const { performer } = createCoordinator(
    fakeContext({ kv, faults: { reach: async () => undefined } }),
    context,
  );
  const [fence] = plan.steps;
  const running = fence && performer.run(fence, { signal, report: () => undefined, results: new Map() });
  await expect(running).rejects.toThrow(/may lack some that were confirmed/);
});
