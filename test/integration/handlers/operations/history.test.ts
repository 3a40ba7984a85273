import { describe, expect, it } from 'vitest';
import { type PastOperation, withOperation } from '../../../../src/app/history.ts';
import { APP_PREFIX, OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import { createLocks } from '../../../../src/consul/lock.ts';
import { removeOldHistories, updateHistory } from '../../../../src/engine/operations/log.ts';
import { historyHandler } from '../../../../src/handlers/operations/history.ts';
import { maintenanceHandler } from '../../../../src/handlers/routes/maintenance.ts';
import { consul, kv } from '../../../support/consul-fixture.ts';
import { fakeContext } from '../../../support/context.ts';
import {
  APP,
  finishedDeploy,
  logger,
  moved,
  readHistory,
  signal,
  storeAppOnN1,
  useHistory,
} from './history-fixture.ts';

useHistory();

describe('the stored history', () => {
  const note = (id: string, overrides: object = {}) =>
    updateHistory({ kv, logger, app: APP, ...overrides }, (before) =>
      withOperation(before, finishedDeploy(id)),
    );

  it('loses no entry if several are written concurrently', async () => {
    expect(await Promise.all(['a', 'b', 'c'].map((id) => note(id)))).toContain(true);
    expect((await readHistory()).map(({ id }) => id).sort()).toEqual([...'abc']);
  });

  it('is not written by a coordinator that has lost the lock', async () => {
    const lock = await createLocks(consul.client).acquire(
      `lock/app/${APP}`,
      { node: 'n1', operation: 'deploy', requestId: 'r', since: '' },
      { wait: false, signal },
    );
    await note('a', { guard: lock.guard });
    await kv.remove(`lock/app/${APP}`);
    await note('b', { guard: lock.guard });
    await lock.release();
    expect((await readHistory()).map(({ id }) => id)).toEqual(['a']);
  });

  it('is retained for existing apps and for the 50 most recent destroyed apps', async () => {
    await kv.put(`${APP_PREFIX}old`, '{}');
    for (const app of ['old', ...Array.from({ length: 52 }, (_, index) => `gone${index}`)])
      await updateHistory({ kv, logger, app }, () => [finishedDeploy(app)]);
    expect(await note('a')).toBe(true);
    await removeOldHistories({ kv, logger });
    const remaining = (await kv.list(OPERATIONS_PREFIX)).map(({ key }) =>
      key.slice(OPERATIONS_PREFIX.length),
    );
    const forgotten = ['gone0', 'gone1', 'gone2'];
    expect(remaining).toHaveLength(51);
    expect(remaining).toEqual(expect.arrayContaining(['old', APP, 'gone3', 'gone51']));
    expect(remaining.filter((app) => forgotten.includes(app))).toEqual([]);
  });

  it('records turning maintenance on and off, but not a call that changes nothing', async () => {
    await storeAppOnN1();
    const set = maintenanceHandler(fakeContext({ kv, logger, node: 'n1' }));
    const call = { signal, caller: { name: 'bob', role: 'operator' } } as const;
    for (const on of [false, true, true, false]) await set({ app: APP, on }, call);
    expect(await readHistory()).toMatchObject([
      { operation: 'maintenance on', by: 'bob', coordinator: 'n1', outcome: 'done' },
      { operation: 'maintenance off', by: 'bob', coordinator: 'n1', outcome: 'done' },
    ]);
  });
});
describe('the History call', () => {
  const callHistory = (app: string, limit = 0) =>
    historyHandler({ kv })({ app, limit }, { signal, caller: { name: 'bob', role: 'operator' } });
  const store = (app: string, ...operations: PastOperation[]) =>
    updateHistory({ kv, logger, app }, () => operations);

  it("returns one app's operations or the newest of all apps, and reports an unreadable history", async () => {
    const error = { code: 'failed', message: 'no' };
    await store(
      APP,
      finishedDeploy('a', 1, { ...moved, generation: 7 }),
      finishedDeploy('c', 3, { outcome: 'failed', error }),
    );
    await store('gone', finishedDeploy('b', 2));
    await kv.put(`${OPERATIONS_PREFIX}bad`, '{');
    const one = await callHistory(APP);
    expect(one.operations).toMatchObject([
      {
        app: APP,
        id: 'a',
        fromMaster: 'n1',
        fromSlave: '',
        toMaster: 'n2',
        toSlave: 'n1',
        commit: 'c-n2',
        generation: 7,
        errorCode: '',
      },
      { app: APP, id: 'c', outcome: 'failed', errorCode: 'failed', errorMessage: 'no', toMaster: '' },
    ]);
    const all = await callHistory('', 2);
    expect(all.operations?.map(({ id }) => id)).toEqual(['b', 'c']);
    expect(all.details).toMatchObject([{ reason: 'history-unknown', app: 'bad' }]);
    expect(all.problems).toEqual([
      expect.stringContaining('Cannot parse the history in the Consul key covey/history/bad.'),
    ]);
    await expect(callHistory('bad')).rejects.toMatchObject({ code: 'invalid' });
  });

  it('returns nothing for an app without operations, and rejects an unknown app or an invalid limit', async () => {
    await storeAppOnN1();
    expect(await callHistory(APP)).toEqual({ operations: [], problems: [], details: [] });
    await expect(callHistory('nope')).rejects.toMatchObject({
      code: 'not-found',
      message: 'There is no app nope, and no history under that name.',
    });
    await expect(callHistory('', 1_001)).rejects.toMatchObject({
      code: 'invalid',
      message: '1001 is not a valid limit for the number of operations.',
    });
  });
});
