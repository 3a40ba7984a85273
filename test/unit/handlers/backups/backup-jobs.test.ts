import { expect, it, vi } from 'vitest';
import { type ClusterView, readApp } from '../../../../src/cluster/view.ts';
import { backupJobs, clusterBackupJobs } from '../../../../src/handlers/backups/backup-jobs.ts';
import type { BackupState, LastBackups } from '../../../../src/handlers/backups/backup-state.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { startSchedule } from '../../../support/schedule.ts';

const DAY = 86_400_000;
const { signal } = new AbortController();
const app = (name: string, master: string, backup?: object) =>
  readApp(name, JSON.stringify({ repo_url: 'r', branch: 'b', master, backup }), 1);
const view: ClusterView = {
  apps: [app('shop', 'node1'), app('blog', 'node1'), app('wiki', 'node2')],
  maintenance: new Set(),
  members: [],
};

const none: BackupState = { every: 0, prove: 0, since: 0, last: new Map(), proofs: new Map() };

function start(backupState: BackupState | undefined, fails = '') {
  const backedUp: string[] = [];
  const backUp = async (app: string) => {
    backedUp.push(app);
    if (app === fails) throw new CoveyError('unavailable', 'the store is away');
    return { at: Date.now() };
  };
  const retry = { first: 10, longest: 20 };
  const schedule = startSchedule(
    [backupJobs({ node: 'node1', backupState: () => backupState, backUp, retry })],
    view,
  );
  return { ...schedule, backedUp };
}

it("backs up this master's apps, starting with the one that has waited longest", async () => {
  const last = new Map([['shop', { good: { at: Date.now() - 2 * DAY, node: 'node2' } }]]);
  const { backedUp } = start({ ...none, every: DAY, last });
  await vi.waitFor(() => expect(backedUp).toEqual(['blog', 'shop']));
});

it('skips an app with a recent backup, and retries a failed backup', async () => {
  const last = new Map([['shop', { good: { at: Date.now(), node: 'node2' } }]]);
  const { backedUp, logLines } = start({ ...none, every: DAY, last }, 'blog');
  await vi.waitFor(() => expect(backedUp.length).toBeGreaterThan(2));
  expect(new Set(backedUp)).toEqual(new Set(['blog']));
  expect(logLines.join()).toContain('Cannot back up the app: the store is away');
});

it('backs up a new app at once, although this node has just backed up a destroyed app of its name', async () => {
  const state = { ...none, every: DAY };
  const kind = backupJobs({
    node: 'node1',
    backupState: () => state,
    backUp: async () => ({ at: Date.now() }),
  });
  const jobFor = async (createdAt: number) => {
    const record = { repo_url: 'r', branch: 'b', master: 'node1', created_at: createdAt };
    return (await kind.jobs({ ...view, apps: [readApp('shop', JSON.stringify(record), 1)] }))[0];
  };
  await (await jobFor(1))?.run(signal);
  expect((await jobFor(1))?.due).toBeGreaterThan(Date.now());
  expect((await jobFor(2))?.due).toBeLessThanOrEqual(Date.now());
});

it.each([[undefined], [none]])('has no jobs without a backup schedule: %j', (backupState) => {
  expect(
    backupJobs({ node: 'node1', backupState: () => backupState, backUp: async () => ({ at: 1 }) }).jobs(view),
  ).toEqual([]);
});

it("uses an app's own interval, but only if the cluster has a backup schedule", () => {
  const apps = [app('often', 'node1', { every: '6h' }), app('never', 'node1', { every: 'off' })];
  const at = Date.now() - DAY / 2;
  const last = new Map(apps.map(({ name }) => [name, { good: { at, node: 'node2' } }]));
  const due = (every: number) =>
    backupJobs({
      node: 'node1',
      backupState: () => ({ ...none, every, since: 1, last }),
      backUp: async () => ({ at }),
    }).jobs({
      ...view,
      apps,
    });
  expect(due(DAY)).toMatchObject([{ key: 'often', due: at + DAY / 4 }]);
  expect(due(0)).toEqual([]);
});

it('postpones a backup to the configured hours, and starts it once they begin', () => {
  const now = Date.parse('2026-03-01T12:00:00Z');
  vi.useFakeTimers({ now, toFake: ['Date'] });
  try {
    const hours = { from: '22:00', to: '06:00', zone: 'UTC' };
    const backupState = {
      ...none,
      every: DAY,
      since: 1,
      hours,
      last: new Map([['shop', { good: { at: now, node: 'n' } }]]),
    };
    const kind = backupJobs({
      node: 'node1',
      backupState: () => backupState,
      backUp: async () => ({ at: 1 }),
    });
    const tonight = Date.parse('2026-03-01T22:00:00Z');
    expect(kind.jobs(view)).toMatchObject([
      { key: 'shop', due: tonight + DAY },
      { key: 'blog', due: tonight },
    ]);
    vi.setSystemTime(tonight + 1);
    expect(kind.jobs(view)).toMatchObject([{ key: 'shop' }, { key: 'blog', due: DAY }]);
  } finally {
    vi.useRealTimers();
  }
});

it("backs up Consul's data from one node, after a change or once a day", async () => {
  const members = async () =>
    ['node2', 'node1', 'node0'].map((name) => ({
      name,
      address: '',
      server: true,
      state: name === 'node0' ? ('failed' as const) : ('alive' as const),
    }));
  const outcome = async (good: LastBackups['good'], node = 'node1') => {
    let backupCount = 0;
    const backupState = () => ({ ...none, every: DAY, since: 1, last: new Map([['covey', { good }]]) });
    const backUp = async () => {
      backupCount += 1;
    };
    const kind = clusterBackupJobs({ node, backupState, members, digest: async () => 'now', backUp });
    const [job, ...others] = await kind.jobs(view);
    expect(others).toEqual([]);
    await job?.run(signal);
    return backupCount;
  };
  const at = Date.now() - DAY / 2;
  expect(await outcome({ at, node: 'node1', digest: 'now' })).toBe(0);
  expect(await outcome({ at, node: 'node1', digest: 'before' })).toBe(1);
  expect(await outcome({ at: at - DAY, node: 'node1', digest: 'now' })).toBe(1);
  expect(await outcome(undefined)).toBe(1);
  expect(await outcome(undefined, 'node2')).toBe(0);
});
