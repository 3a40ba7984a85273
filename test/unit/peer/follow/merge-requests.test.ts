import { expect, it, vi } from 'vitest';
import { type Follow, formatFollow, parseFollow } from '../../../../src/app/follow.ts';
import { identify } from '../../../../src/app/identity.ts';
import type { MergeRequest } from '../../../../src/app/merge-requests.ts';
import { type AppRecord, formatRecord, recordSchema } from '../../../../src/app/record.ts';
import { readApp, type View } from '../../../../src/cluster/view.ts';
import { CoveyError, type ErrorCode, type ErrorReason } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { type MergeRequestDeps, mergeRequests } from '../../../../src/peer/follow/merge-requests.ts';
import type { Report } from '../../../../src/peer/follow/reports.ts';
import { plainKv } from '../../../support/plain-kv.ts';
import { startSchedule } from '../../../support/schedule.ts';

const repo = 'ssh://git@git.example.com/shop.git';
const shop = recordSchema.parse({
  repo_url: repo,
  branch: 'main',
  master: 'n1',
  slave: 'n2',
  volumes: ['shop_data'],
});
const { name: copy } = identify(repo, 'cart');
const opened: MergeRequest = { number: 7, branch: 'cart', isOpen: true, commit: 'a', changed: 1 };
const day = 86_400_000;

/** The master of `shop` with a merge request; `fails` says which call does, and how. */
function start(
  request: Partial<MergeRequest> = {},
  about: {
    fails?: Record<string, ErrorCode>;
    branches?: string[];
    there?: Partial<AppRecord>;
    message?: string;
    reason?: ErrorReason;
  } = {},
) {
  const { fails = {}, branches = ['main', 'cart'], there } = about;
  const kv = plainKv();
  const calls: string[] = [];
  const told: string[] = [];
  const reports: Report[] = [];
  const kept = () => parseFollow('shop', kv.entries.get('covey/follow/shop')?.value ?? '');
  const follows = createWatched<ReadonlyMap<string, Follow>>(new Map());
  /** As Consul's watches tell of them. */
  const view = (): View => {
    const apps = [...kv.entries.values()].filter(({ key }) => key.startsWith('app/'));
    return {
      apps: apps.map(({ key, value, modifyIndex }) => readApp(key.slice(4), value, modifyIndex)),
      maintenance: new Set(),
      members: [],
    };
  };
  const change = (next: Partial<MergeRequest>) => {
    const requests = kept().requests.map((each) => ({ ...each, ...next }));
    kv.write('covey/follow/shop', formatFollow({ ...kept(), requests }));
  };
  const record = (more: Partial<AppRecord>) =>
    kv.write(`app/${copy}`, formatRecord({ ...shop, branch: 'cart', ...more }));
  const call = (name: string, what = '') => {
    calls.push(`${name}${what}`);
    const code = fails[name];
    if (code) throw new CoveyError(code, about.message ?? `${name} fails`, { reason: about.reason });
  };
  const cluster: MergeRequestDeps['cluster'] = {
    async *Deploy({ branch, master, trial }, { caller }) {
      call('Deploy', ` ${branch} on ${master} by ${caller.name}`);
      yield {};
      const { of = '', until = 0 } = trial ?? {};
      record({ trial: { of, until, label: branch, hosts: {} }, urls: 'http://x, https://cart.shop' });
      yield { outcome: { app: copy } };
    },
    async Follow({ app }) {
      call('Follow', ` ${app}`);
      return {};
    },
    async *Migrate({ source, target }) {
      call('Migrate', ` ${source?.name} to ${target?.name}`);
      yield {};
      const before = recordSchema.parse(JSON.parse(kv.entries.get(`app/${copy}`)?.value ?? '{}'));
      record({ ...before, migrated: { id: 'r', source: 'shop', date: '' } });
    },
  };
  kv.write('app/shop', formatRecord(shop));
  const report = 'https://git.example.com/api/v4';
  const all = { by: 'alice', role: 'operator', report, trials: '7d', requests: [{ ...opened, ...request }] };
  kv.write('covey/follow/shop', JSON.stringify(all));
  if (there) record(there);
  follows.set(new Map([['shop', kept()]]));
  const kind = mergeRequests({
    node: 'n1',
    kv,
    follows,
    cluster,
    logger: createLogger({ level: 'silent' }),
    git: {
      resolve: async (_, branch) => {
        if (branches.includes(branch)) return 'newest';
        throw new CoveyError('not-found', `no ${branch}`);
      },
    },
    recognise: (shown) => {
      if ('token' in shown) throw new Error('it has none');
      return { ...shown.certificate, role: 'operator', user: shown.certificate.name };
    },
    tellServer: async ({ app, tokenOf }, report) => {
      const { commit, state, url = '-' } = report;
      reports.push(report);
      told.push([app, tokenOf, commit, state, url].join(' '));
      return undefined;
    },
    retry: { first: 5, longest: 10 },
  });
  const schedule = startSchedule([kind], view());
  const heard = () => {
    schedule.change(view());
    follows.set(new Map([['shop', kept()]]));
  };
  return {
    calls,
    told,
    reports,
    change,
    record,
    heard,
    request: () => kept().requests[0],
    stop: schedule.stop,
  };
}

const made = ['Deploy cart on n2 by alice (try)', `Follow ${copy}`, `Migrate shop to ${copy}`];

it('is tried out once, as covey preview does, for as long as is said', async () => {
  const { calls, told, heard, request } = start();
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  heard();
  expect(calls).toEqual(made);
  const left = (request()?.until ?? 0) - Date.now();
  expect([left > 6.9 * day, left <= 7 * day, request()?.why]).toEqual([true, true, undefined]);
  const about = `${copy} shop newest`;
  expect(told).toEqual([`${about} pending -`, `${about} success https://cart.shop`]);
});

it('what is pushed to it later is left to the copy, and one that is gone is made anew', async () => {
  const { calls, heard, request, change, record } = start({ seen: 'old' }, { there: {} });
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  expect(calls).toEqual([]);
  record({ branch: 'none' });
  change({ commit: 'b' });
  heard();
  await vi.waitFor(() => expect(request()?.seen).toBe('b'));
  expect(calls).toEqual(made);
});

it('goes on where a node has died before the data came, and lets people’s data be', async () => {
  const trial = { of: 'shop', label: 'cart', hosts: {}, until: Date.now() + day };
  const begun = start({ until: trial.until }, { there: { trial } });
  await vi.waitFor(() => expect(begun.request()?.seen).toBe('a'));
  expect(begun.calls).toEqual(made);
  expect(begun.request()?.until).toBe(trial.until);
  for (const there of [{ trial }, { trial: { ...trial, until: 0 } }]) {
    const migrated = { id: 'r', source: 'shop', date: '' };
    const own = start({ until: trial.until }, { there: { ...there, migrated } });
    await vi.waitFor(() => expect(own.request()?.seen).toBe('a'));
    expect(own.calls).toEqual([]);
  }
});

it('does nothing for a branch that git does not have', async () => {
  const { calls, told, request } = start({}, { branches: ['main'] });
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  expect([calls, told, request()?.why]).toEqual([[], [], undefined]);
});

it('what fails is told, and waits for another commit, or for people', async () => {
  const fails: Record<string, ErrorCode> = { Deploy: 'failed' };
  const { calls, told, heard, request, change, record } = start({}, { fails });
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'a', why: 'Deploy fails' }));
  expect([request()?.until, told.at(-1)]).toEqual([undefined, `${copy} shop newest failure -`]);
  heard();
  record({});
  heard();
  await vi.waitFor(() => expect(request()?.why).toBeUndefined());
  expect(calls).toHaveLength(1);
  record({ branch: 'none' });
  delete fails.Deploy;
  change({ commit: 'b' });
  heard();
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'b' }));
  expect(calls.slice(1)).toEqual(made);
});

it('what may pass by itself is tried some times', async () => {
  const { calls, request } = start({}, { fails: { Deploy: 'unavailable' } });
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  expect(calls).toHaveLength(7);
  expect(request()?.why).toBe('Deploy fails');
});

it('a copy without data is there, and says how to bring it until somebody has', async () => {
  const { heard, request, record } = start({}, { fails: { Migrate: 'refused' } });
  const why = `Preview ${copy} is running, but copying the data of shop failed: Migrate fails`;
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'a', why }));
  expect(request()?.until).toBeGreaterThan(Date.now());
  record({ migrated: { id: 'r', source: 'shop', date: '' } });
  heard();
  await vi.waitFor(() => expect(request()?.why).toBeUndefined());
});

it('a preview that has no secrets yet does not fail the pipeline of its branch', async () => {
  const message = 'The secret db is missing.';
  const { reports, request } = start({}, { fails: { Deploy: 'refused' }, message, reason: 'missing-secret' });
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'a', why: message }));
  expect(reports.at(-1)).toMatchObject({
    state: 'success',
    text: expect.stringContaining('Skipped'),
    ref: 'cart',
  });
});

it("a failed preview's status is a failure, without the output of its containers", async () => {
  const summary = 'migrate exited with 1.';
  const message = `${summary}\n    password horse: shop asks for the secret db, and there is none`;
  const { reports, request } = start({}, { fails: { Deploy: 'failed' }, message });
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'a', why: message }));
  expect(reports.at(-1)).toMatchObject({ state: 'failure', text: summary });
});
