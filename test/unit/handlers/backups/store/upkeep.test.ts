import { expect, it, vi } from 'vitest';
import { backupUpkeepJobs } from '../../../../../src/handlers/backups/backup-jobs.ts';
import type { BackupState, LastBackups } from '../../../../../src/handlers/backups/backup-state.ts';
import { createUpkeep, upkeepDue } from '../../../../../src/handlers/backups/store/upkeep.ts';
import type { UpkeepTask } from '../../../../../src/handlers/backups/store/upkeep-state.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createWatched } from '../../../../../src/lib/watched.ts';
import { startSchedule } from '../../../../support/schedule.ts';

const HOUR_MS = 3_600_000;
const NOW = Date.parse('2026-03-01T00:00:00Z');
const NEVER = Number.POSITIVE_INFINITY;

const hoursAgo = (hours: number) => NOW - hours * HOUR_MS;
const good = (hours: number) => ({ good: { at: hoursAgo(hours), node: 'n1' } });
const failed = (tries: number) => ({ failed: { tries, since: NOW, at: NOW, error: 'an error' } });
const shop = (last: LastBackups) => ({ last: new Map([['shop', last]]) });
const BASE: BackupState = { every: 0, prove: 0, since: hoursAgo(999), proofs: new Map(), ...shop(good(1)) };

it.each<[UpkeepTask, string, Partial<BackupState>, number]>([
  ['check', 'without a store: never', { since: 0 }, NEVER],
  ['check', 'before the first backup: never', { last: new Map() }, NEVER],
  ['check', 'after the first backup: at once', {}, 0],
  ['check', 'after a success: in a week', { upkeep: { check: good(0) } }, 168],
  ['check', 'after a success dated next year: at once', { upkeep: { check: good(-9000) } }, 0],
  ['check', 'after one failure: in an hour', { upkeep: { check: failed(1) } }, 1],
  ['check', 'after many failures: in a day', { upkeep: { check: failed(9) } }, 24],
  ['prune', 'after a backup: a day after the last prune', { upkeep: { prune: good(4) } }, 20],
  ['prune', 'without a backup since the last prune: never', { upkeep: { prune: good(0.5) } }, NEVER],
  ['prune', 'in a new store: after a day', { since: NOW }, 24],
  ['prune', 'with an interrupted upload: after 14 days', shop({ ...good(1), uploadStarted: NOW }), 336],
  ['prune', 'after a retention change: at once', { keepChanged: NOW, ...shop({ uploadStarted: NOW }) }, 0],
])('schedules a %s %s', (task, _, state, hours) => {
  expect(Math.max(0, upkeepDue(task, { ...BASE, ...state }, NOW) - NOW) / HOUR_MS).toBe(hours);
});

it('runs a task when a change in Consul makes it due', async () => {
  const state = createWatched<BackupState | undefined>({ ...BASE, last: new Map() });
  const started: string[] = [];
  const run = async (task: UpkeepTask) => {
    started.push(task);
    return false;
  };
  startSchedule([backupUpkeepJobs({ node: 'n1', members: async () => [], backupState: state, run })], {
    apps: [],
    maintenance: new Set(),
    members: [],
  });
  state.set({ ...BASE, last: new Map(), keepChanged: NOW });
  await vi.waitFor(() => expect(started).toEqual(['prune']));
});

it('runs a task that becomes due again, although the last attempt used outdated state', async () => {
  const state = createWatched<BackupState | undefined>(BASE);
  // The check has finished, but the watch has not delivered its result: Consul says "not due".
  const run = vi.fn(async (_: UpkeepTask) => false);
  const checks = () => run.mock.calls.filter(([task]) => task === 'check').length;
  startSchedule([backupUpkeepJobs({ node: 'n1', members: async () => [], backupState: state, run })], {
    apps: [],
    maintenance: new Set(),
    members: [],
  });
  await vi.waitFor(() => expect(checks()).toBe(1));
  state.set({ ...BASE, upkeep: { check: { good: { at: Date.now(), node: 'n1' } } } });
  state.set({ ...BASE });
  await vi.waitFor(() => expect(checks()).toBe(2));
});

it.each([
  ['n1', 'alive', 'done'],
  ['n2', 'alive', 'soon'],
  ['n2', 'failed', 'done'],
] as const)('prefers n1, which sent the newest backup: on %s, with n1 %s', async (node, state, outcome) => {
  const { jobs } = backupUpkeepJobs({
    node,
    members: async () => [{ name: 'n1', state }],
    backupState: createWatched<BackupState | undefined>(BASE),
    run: async () => true,
  });
  const [check] = await jobs({ apps: [], maintenance: new Set(), members: [] });
  expect(await check?.run(new AbortController().signal)).toBe(outcome);
});

it('does nothing while another node holds the upkeep lock', async () => {
  const upkeep = createUpkeep({ node: 'n2' } as Parameters<typeof createUpkeep>[0]);
  const acquire = () => Promise.reject(new CoveyError('locked', 'held by n1'));
  expect(await upkeep('check', acquire, new AbortController().signal)).toBe(false);
});
