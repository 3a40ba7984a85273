import { createHash, randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { type PastOperation, shortenChanges, withOperation } from '../../../src/app/history.ts';
import { writeHistory } from '../../../src/engine/operations/log.ts';
import { createRefusalLog } from '../../../src/handlers/operations/audit-log.ts';
import { historyHandler } from '../../../src/handlers/operations/history.ts';
import { DAY_MS } from '../../../src/lib/durations.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { fakeKv } from '../../support/fake-kv.ts';

const START = Date.UTC(2026, 0, 1);
const logger = createLogger({ level: 'silent' });

function createHistory() {
  const kv = fakeKv();
  const add = (ended: number, fields: Partial<PastOperation> = {}) => {
    const nodes = { master: 'node1', slave: 'node2' };
    const commit = createHash('sha1').update(`${ended}`).digest('hex');
    const made = {
      id: randomUUID(),
      operation: 'deploy',
      by: 'anna',
      coordinator: 'node1',
      from: nodes,
      to: nodes,
      commit,
    };
    const entry = {
      ...made,
      begun: ended - 1_000 - Math.round(Math.random() * 9_000),
      ended,
      outcome: 'done',
      pending: false,
      ...fields,
    };
    return writeHistory({ kv, logger, app: 'shop' }, (all) => withOperation(all, entry));
  };
  const list = async (filter: object = {}) => {
    const request = { app: 'shop', limit: 1_000, withAudit: true, by: '', since: '', until: '', ...filter };
    const call = { signal: new AbortController().signal, caller: { name: 'root', role: 'admin' } };
    return (await historyHandler({ kv })(request, call)).operations;
  };
  const sizes = () => [...kv.entries.values()].map(({ value }) => value.length);
  return { kv, add, list, sizes };
}

test('retains a year of entries, and filters them by person and time', async () => {
  const { add, list, sizes } = createHistory();
  for (let day = 0; day < 500; day += 1)
    await add(START + day * DAY_MS, { by: day % 2 ? 'bob (token 12ab)' : 'bobby' });
  const all = await list();
  expect(all.at(-1).ended - all[0].ended).toBeGreaterThan(365 * DAY_MS);
  expect(all.map(({ ended }) => ended)).toEqual(all.map((_, at) => all[0].ended + at * DAY_MS));
  expect(sizes()).toHaveLength(14);
  const june = await list({ app: '', by: 'bob', since: '2026-06-01', until: '2026-06-30' });
  expect(june.map(({ by }) => by)).toEqual(Array(15).fill('bob (token 12ab)'));
  expect(await list({ limit: 30 })).toEqual(all.slice(-30));
});

test('a month holds 700 deploys, and a flood of other entries displaces none of them', async () => {
  const { add, list, sizes } = createHistory();
  for (let count = 0; count < 700; count += 1) await add(START + count * 60_000);
  for (let count = 0; count < 150; count += 1)
    await add(START + DAY_MS + count, { operation: 'exec', light: true });
  expect((await list()).filter(({ operation }) => operation === 'deploy')).toHaveLength(700);
  expect(Math.max(...sizes())).toBeLessThanOrEqual(64 * 1024);
}, 60_000);

test('a long list of differences is cut, and says how many are missing', () => {
  const added = Array.from({ length: 400 }, (_, at) => `VARIABLE_WITH_A_LONG_NAME_${at}`);
  const [change] = shortenChanges([{ key: 'variables', added, removed: [], changed: [] }]);
  expect(change?.added.slice(49)).toEqual([added[49], '(350 more)']);
});

test("a refused call is listed once, and never in the history of another owner's app", async () => {
  const { kv, list } = createHistory();
  kv.write(
    'app/shop',
    JSON.stringify({ repo_url: 'covey://apps/shop', branch: 'covey-up', master: 'node1' }),
  );
  const record = createRefusalLog({ kv, node: 'node1', logger });
  const error = new CoveyError('denied', 'Not allowed.');
  for (const role of ['viewer', 'viewer', 'tenant'])
    await record('Exec', { start: { app: 'shop' } }, { name: role, role }, error);
  expect(await list()).toMatchObject([{ operation: 'refused Exec', by: 'viewer', errorCode: 'denied' }]);
  expect(await list({ app: '', by: 'tenant' })).toMatchObject([{ app: '', output: 'shop' }]);
  for (let count = 0; count < 50; count += 1)
    await record('Stop', { app: `a${count}` }, { name: 'eve', role: 'viewer' }, error);
  expect(await list({ app: '', by: 'eve' })).toHaveLength(20);
});
