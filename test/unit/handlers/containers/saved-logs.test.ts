import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { PastOperation } from '../../../../src/app/history.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import { attributeContainer } from '../../../../src/handlers/containers/previous/attribution.ts';
import { lineageOf } from '../../../../src/handlers/containers/previous/previous-logs.ts';
import {
  mergeSavedLogs,
  SAVED_LOG_LIMITS,
  type SavedLog,
} from '../../../../src/handlers/containers/previous/saved-log.ts';
import { openSavedLogStore } from '../../../../src/handlers/containers/previous/store.ts';

const DAY_MS = 24 * 60 * 60_000;

function containerWith(id: string, count: number) {
  const lineOf = (_: unknown, index: number) => ({
    time: '',
    stream: 'stdout' as const,
    text: `${index}`.padEnd(1_000),
  });
  return { id, name: id, service: 'web', lines: Array.from({ length: count }, lineOf) };
}

const logOf = (savedAt: number, changes: Partial<SavedLog> = {}): SavedLog => ({
  release: `r${savedAt}`,
  operation: `o${savedAt}`,
  failed: false,
  owner: '',
  savedAt,
  containers: [containerWith(`c${savedAt}`, 1)],
  ...changes,
});

describe('attributeContainer', () => {
  const record = { deploy_id: 'b' };
  const deploy = { id: 'c', record, launch: { dir: '/deploy/shop-c', at: 100 } };
  const restart = { id: 'c', record, launch: { dir: '/deploy/shop-b', at: 100 } };
  const recovery = { id: 'x', record, launch: { dir: '/deploy/shop-c' } };
  const committed = { id: 'c', record: { deploy_id: 'c', previous_deploy_id: 'b' } };
  const good = (release: string) => ({ release, failed: false });
  const failed = (release: string) => ({ release, failed: true });

  test.each([
    ['a container kept from an older release', 'a', 50, deploy, false, good('b')],
    ['the same container, started by a failed deploy', 'a', 150, deploy, true, failed('c')],
    ['an old container that an undo removes', 'b', 50, deploy, true, good('b')],
    ['a container of the release that is being deployed', 'c', 150, deploy, false, undefined],
    ['a container that never started', 'c', 0, deploy, true, undefined],
    ['a container of a failed restart', 'b', 150, restart, true, failed('b')],
    ['a container that a failed restart did not touch', 'b', 50, restart, true, good('b')],
    ['a failed container after a restart of the peer', 'c', 150, recovery, true, failed('c')],
    ['a container removed after the commit', 'a', 50, committed, false, good('b')],
    ['a container removed outside an operation', 'a', 50, undefined, false, good('a')],
  ])('finds the release of %s', (_, created, startedAt, operation, undoes, expected) => {
    const container = { workingDir: `/deploy/shop-${created}`, startedAt: new Date(startedAt) };
    expect(attributeContainer(container, operation, undoes)).toEqual(expected);
  });
});

describe('lineageOf', () => {
  const record = recordSchema.parse({ repo_url: 'r', branch: 'b', master: 'n1', deploy_id: 'now' });
  const entry = (id: string, operation: string, outcome = 'done') =>
    ({ id, operation, outcome, ...(operation === 'deploy' && { to: { master: 'n2' } }) }) as PastOperation;
  const destroyed = [entry('old', 'deploy'), entry('end', 'destroy')];

  test.each([
    ['a destroyed app', undefined, destroyed, ['old', 'end']],
    ['a new app with the same name', record, destroyed, ['now']],
    [
      'a failed first deploy under that name',
      undefined,
      [...destroyed, entry('x', 'deploy', 'failed')],
      ['x'],
    ],
    ['a new app with a name that a rename made free', record, [entry('x', 'rename')], ['now']],
  ])('lists only the IDs of %s', (_, current, history, ids) => {
    expect([...lineageOf('shop', current, [], history).commits.keys()]).toEqual(ids);
  });
});

test.each([2, 30])('the logs of %i containers keep their last lines within the limits', (count) => {
  const large = Array.from({ length: count }, (_, index) => containerWith(`c${index}`, 400));
  const earlier = logOf(1, { containers: [containerWith('small', 3)] });
  const [small, ...others] = mergeSavedLogs(earlier, logOf(1, { containers: large })).containers;
  const sizes = others.map(({ lines }) => JSON.stringify(lines).length);
  expect(small?.lines).toHaveLength(3);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(SAVED_LOG_LIMITS.containerBytes);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThanOrEqual(SAVED_LOG_LIMITS.logBytes);
  for (const { lines } of others) expect(lines.at(-1)?.text.trim()).toBe('399');
});

describe('the store of saved logs', () => {
  async function openStore() {
    const parent = await mkdtemp(join(tmpdir(), 'covey-saved-logs-'));
    onTestFinished(() => rm(parent, { recursive: true }));
    const root = join(parent, 'logs');
    const store = openSavedLogStore(root);
    const times = async (app: string) => (await store.list(app)).map(({ savedAt }) => savedAt).sort();
    return { root, store, times };
  }

  test('retains three good and two failed logs, which only their owner can read', async () => {
    const { root, store, times } = await openStore();
    for (let at = 1; at <= 8; at++) await store.add('shop', logOf(at, { failed: at <= 4 }), new Set());
    expect(await times('shop')).toEqual([3, 4, 6, 7, 8]);
    const [file = ''] = await readdir(join(root, 'shop'));
    expect((await stat(root)).mode & 0o777).toBe(0o700);
    expect((await stat(join(root, 'shop', file))).mode & 0o777).toBe(0o600);
  });

  test('drops a log whose containers were not removed after all', async () => {
    const { store, times } = await openStore();
    await store.add('shop', logOf(1), new Set(['c1']));
    await store.add('shop', logOf(2), new Set(['c1', 'c2']));
    expect(await times('shop')).toEqual([2]);
  });

  test('deletes the logs of a destroyed app after 7 days, and all others after 30', async () => {
    const { root, store } = await openStore();
    for (const app of ['shop', 'gone']) await store.add(app, logOf(1), new Set());
    const appsAfter = async (days: number) => {
      await store.sweep((app) => app === 'shop', Date.now() + days * DAY_MS);
      return (await readdir(root)).sort();
    };
    expect(await appsAfter(6)).toEqual(['gone', 'shop']);
    expect(await appsAfter(8)).toEqual(['shop']);
    expect(await appsAfter(31)).toEqual([]);
  });
});
