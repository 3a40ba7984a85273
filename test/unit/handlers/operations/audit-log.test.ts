import { expect, test } from 'vitest';
import { AUDIT_KEY } from '../../../../src/app/keys.ts';
import { withAuditLog } from '../../../../src/handlers/operations/audit-log.ts';
import { historyHandler } from '../../../../src/handlers/operations/history.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const as = (role: string) =>
  ({ signal: new AbortController().signal, caller: { name: 'anna', role } }) as never;

function auditedCluster() {
  const kv = fakeKv();
  const warnings: string[] = [];
  const succeed = async () => 'reply';
  const handlers = withAuditLog(
    {
      SetConfig: succeed,
      SetSecret: succeed,
      BaseDomain: succeed,
      Follow: succeed,
      ScheduleFailoverTest: succeed,
      RemoveUser: () => Promise.reject(new Error('No such user.')),
    } as never,
    { kv, node: 'n1', logger: { warn: (_: object, text: string) => warnings.push(text) } } as never,
  );
  const list = async (role: string, withAudit = true) =>
    (await historyHandler({ kv })({ app: '', limit: 1_000, withAudit }, as(role))).operations;
  return { kv, handlers, list, warnings };
}

const secret = {
  app: '',
  repo: 'https://u:hunter2@git.example.com/a',
  name: 'key',
  value: Buffer.from('hunter2'),
} as never;

test('records the user and the objects of a change, without values, for admins who request them', async () => {
  const { kv, handlers, list } = auditedCluster();
  await handlers.SetConfig({ block: [], set: { 'git.key': 'hunter2' }, unset: [] }, as('admin'));
  expect(await list('admin')).toMatchObject([
    { app: '', operation: 'config set', output: 'git.key', by: 'anna', outcome: 'done' },
  ]);
  await handlers.SetSecret(secret, as('operator'));
  expect(await list('admin')).toHaveLength(2);
  expect(kv.entries.get(AUDIT_KEY)?.value).not.toContain('hunter2');
  expect([await list('admin', false), await list('operator'), await list('tenant')]).toEqual([[], [], []]);
});

test("records the settings that are changed without an operation in the app's history", async () => {
  const { kv, handlers, list } = auditedCluster();
  await kv.put(
    'app/shop',
    JSON.stringify({ repo_url: 'https://git.example.com/shop', branch: 'main', master: 'n1' }),
  );
  await handlers.ScheduleFailoverTest({ app: 'shop', every: '1w' }, as('operator'));
  const follow = { app: 'shop', notBetween: '08:00-18:00', report: 'https://u:hunter2@git.example.com' };
  await handlers.Follow(follow as never, as('operator'));
  expect(
    (await list('operator')).map(({ app, operation, output }) => [app, operation, output]).toSorted(),
  ).toEqual([
    ['shop', 'failover test', 'shop, every 1w'],
    ['shop', 'follow on', 'shop, not between 08:00-18:00, reports'],
  ]);
});

test('records no read, no rejected call and no call of a tenant', async () => {
  const { handlers, list } = auditedCluster();
  await handlers.BaseDomain({ set: '', remove: false }, as('admin'));
  await handlers.SetSecret(secret, as('tenant'));
  await expect(handlers.RemoveUser({ name: 'x' }, as('admin'))).rejects.toThrow('No such user.');
  expect(await list('admin')).toEqual([]);
});

test('drops the oldest entries beyond 128 KiB', async () => {
  const { kv, handlers } = auditedCluster();
  for (let count = 0; count < 350; count += 1)
    await handlers.SetConfig({ block: [], set: {}, unset: [`<${count}>`.padEnd(900, '-')] }, as('admin'));
  const { value = '' } = kv.entries.get(AUDIT_KEY) ?? {};
  expect([Math.ceil(value.length / 1024), value.includes('<0>'), value.includes('<349>')]).toEqual([
    128,
    false,
    true,
  ]);
});

test('a change succeeds with a logged warning if it cannot be recorded', async () => {
  const { kv, handlers, warnings } = auditedCluster();
  kv.transaction = () => Promise.reject(new Error('No leader.'));
  expect(await handlers.SetSecret(secret, as('admin'))).toBe('reply');
  expect(warnings).toEqual([expect.stringContaining('No leader.')]);
});
