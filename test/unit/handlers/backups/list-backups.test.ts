import { expect, it } from 'vitest';
import { backupsHandler } from '../../../../src/handlers/backups/list-backups.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;
const backup = (app: string, day: number) => ({
  app,
  id: `${app}${day}`,
  node: 'n1',
  bytes: 1,
  volumes: [],
  at: Date.UTC(2026, 2, day, 9),
});
const all = [backup('shop', 1), backup('blog', 2), backup('shop', 3), backup('blog', 4)];
const list = async (app: string) => all.filter((each) => app === '' || each.app === app);

const idsAt = async (app: string, at: string) => {
  const reply = await backupsHandler({ backups: { list }, backupState: () => undefined, kv: fakeKv() })(
    { app, at },
    call,
  );
  return (reply.backups ?? []).map(({ id }) => id);
};

it.each([
  ['', '', ['blog4', 'shop3']],
  ['', '2026-03-03', ['blog2', 'shop3']],
  ['', '2026-03-01T09:00:00Z', ['shop1']],
  ['', '2026-02-01', []],
  ['shop', '', ['shop1', 'shop3']],
  ['shop', '2026-03-02', ['shop1']],
])('lists the matching backups for app %j and time %j', async (app, at, ids) => {
  expect(await idsAt(app, at)).toEqual(ids);
});

it('rejects an invalid time', async () => {
  await expect(idsAt('', 'lately')).rejects.toThrow('"lately" is not a valid time');
});
