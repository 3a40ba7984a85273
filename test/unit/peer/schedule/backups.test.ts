import { expect, it, vi } from 'vitest';
import type { KnownBackups, LastBackups } from '../../../../src/backups/last.ts';
import { readApp, type View } from '../../../../src/cluster/view.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { backups, clusterBackups } from '../../../../src/peer/schedule/backups.ts';
import { startSchedule } from '../../../support/schedule.ts';

const DAY = 86_400_000;
const { signal } = new AbortController();
const app = (name: string, master: string, backup?: object) =>
  readApp(name, JSON.stringify({ repo_url: 'r', branch: 'b', master, backup }), 1);
const view: View = {
  apps: [app('shop', 'node1'), app('blog', 'node1'), app('wiki', 'node2')],
  maintenance: new Set(),
  members: [],
};

const none: KnownBackups = { every: 0, prove: 0, since: 0, last: new Map(), proofs: new Map() };

function start(known: KnownBackups | undefined, fails = '') {
  const made: string[] = [];
  const backUp = async (app: string) => {
    made.push(app);
    if (app === fails) throw new CoveyError('unavailable', 'the store is away');
    return { at: Date.now() };
  };
  const retry = { first: 10, longest: 20 };
  const schedule = startSchedule([backups({ node: 'node1', known: () => known, backUp, retry })], view);
  return { ...schedule, made };
}

it('backs up the apps that run here, the one first that has waited longest', async () => {
  const last = new Map([['shop', { good: { at: Date.now() - 2 * DAY, node: 'node2' } }]]);
  const { made } = start({ ...none, every: DAY, last });
  await vi.waitFor(() => expect(made).toEqual(['blog', 'shop']));
});

it('leaves those alone whose backup is new, and tries again what has failed', async () => {
  const last = new Map([['shop', { good: { at: Date.now(), node: 'node2' } }]]);
  const { made, said } = start({ ...none, every: DAY, last }, 'blog');
  await vi.waitFor(() => expect(made.length).toBeGreaterThan(2));
  expect(new Set(made)).toEqual(new Set(['blog']));
  expect(said.join()).toContain('Cannot back up the app: the store is away');
});

it.each([[undefined], [none]])('makes none without a schedule: %j', (known) => {
  expect(backups({ node: 'node1', known: () => known, backUp: async () => ({ at: 1 }) }).jobs(view)).toEqual(
    [],
  );
});

it('goes by what an app says of itself, where there are backups by the clock', () => {
  const apps = [app('often', 'node1', { every: '6h' }), app('never', 'node1', { every: 'off' })];
  const at = Date.now() - DAY / 2;
  const last = new Map(apps.map(({ name }) => [name, { good: { at, node: 'node2' } }]));
  const due = (every: number) =>
    backups({
      node: 'node1',
      known: () => ({ ...none, every, since: 1, last }),
      backUp: async () => ({ at }),
    }).jobs({
      ...view,
      apps,
    });
  expect(due(DAY)).toMatchObject([{ key: 'often', due: at + DAY / 4 }]);
  expect(due(0)).toEqual([]);
});

it('begins only in the hours that are set, and goes by them when they come', () => {
  const now = Date.parse('2026-03-01T12:00:00Z');
  vi.useFakeTimers({ now, toFake: ['Date'] });
  try {
    const hours = { from: '22:00', to: '06:00', zone: 'UTC' };
    const known = {
      ...none,
      every: DAY,
      since: 1,
      hours,
      last: new Map([['shop', { good: { at: now, node: 'n' } }]]),
    };
    const kind = backups({ node: 'node1', known: () => known, backUp: async () => ({ at: 1 }) });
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

it("Consul's data goes where it has changed, and once a day, from one node", async () => {
  const members = async () =>
    ['node2', 'node1', 'node0'].map((name) => ({
      name,
      address: '',
      server: true,
      state: name === 'node0' ? ('failed' as const) : ('alive' as const),
    }));
  const outcome = async (good: LastBackups['good'], node = 'node1') => {
    let made = 0;
    const known = () => ({ ...none, every: DAY, since: 1, last: new Map([['covey', { good }]]) });
    const backUp = async () => {
      made += 1;
    };
    const kind = clusterBackups({ node, known, members, digest: async () => 'now', backUp });
    const [job, ...others] = await kind.jobs(view);
    expect(others).toEqual([]);
    await job?.run(signal);
    return made;
  };
  const at = Date.now() - DAY / 2;
  expect(await outcome({ at, node: 'node1', digest: 'now' })).toBe(0);
  expect(await outcome({ at, node: 'node1', digest: 'before' })).toBe(1);
  expect(await outcome({ at: at - DAY, node: 'node1', digest: 'now' })).toBe(1);
  expect(await outcome(undefined)).toBe(1);
  expect(await outcome(undefined, 'node2')).toBe(0);
});
