import { expect, it } from 'vitest';
import { parseBackupState } from '../../../../../src/handlers/backups/backup-state.ts';
import { backupProblems } from '../../../../../src/handlers/backups/problems.ts';
import { recordUpkeep } from '../../../../../src/handlers/backups/store/upkeep-state.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const DAY_MS = 86_400_000;

function kvWithStore() {
  const kv = fakeKv();
  const store = { url: '/backups', cluster: 'c', secret: 's', every: 'off', keep: 'off', limit: 0 };
  kv.write('covey/backup-store', JSON.stringify({ ...store, changed: 1, by: 'anna' }));
  return kv;
}

const problemsIn = (kv: ReturnType<typeof fakeKv>, afterMs = 0) =>
  backupProblems(parseBackupState([...kv.entries.values()]), [], Date.now() + afterMs).map(
    ({ message }) => message,
  );

it('reports a failed repository check until a check succeeds', async () => {
  const kv = kvWithStore();
  kv.write('covey/backup-upkeep/check', 'not JSON');
  expect(problemsIn(kv)).toEqual([]);
  await recordUpkeep(kv, 'check', { error: 'a pack is missing' });
  expect(problemsIn(kv)).toEqual(['The check of the backup repository failed: a pack is missing.']);
  await recordUpkeep(kv, 'check', { at: Date.now(), node: 'n1' });
  expect(problemsIn(kv)).toEqual([]);
});

it('reports a failing prune three days after its first failure', async () => {
  const kv = kvWithStore();
  await recordUpkeep(kv, 'prune', { error: 'first error' });
  await recordUpkeep(kv, 'prune', { error: 'second error' });
  expect(problemsIn(kv, 2 * DAY_MS)).toEqual([]);
  expect(problemsIn(kv, 3 * DAY_MS)).toEqual(['Old backups cannot be removed: second error.']);
});

it('reports nothing about a store that is no longer configured', async () => {
  const kv = kvWithStore();
  await recordUpkeep(kv, 'check', { error: 'a pack is missing' });
  kv.entries.delete('covey/backup-store');
  expect(problemsIn(kv)).toEqual([]);
});
