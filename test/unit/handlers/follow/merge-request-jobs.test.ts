import { expect, it, vi } from 'vitest';
import { type Follow, formatFollow, parseFollow } from '../../../../src/app/follow.ts';
import { identify } from '../../../../src/app/identity.ts';
import type { MergeRequest } from '../../../../src/app/merge-requests.ts';
import { type AppRecord, formatRecord, recordSchema } from '../../../../src/app/record.ts';
import { type ClusterView, readApp } from '../../../../src/cluster/view.ts';
import {
  type MergeRequestJobDeps,
  mergeRequestJobs,
} from '../../../../src/handlers/follow/merge-request-jobs.ts';
import type { CommitStatusReport } from '../../../../src/handlers/follow/status-sender.ts';
import { CoveyError, type ErrorCode, type ErrorReason } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { startSchedule } from '../../../support/schedule.ts';

const repo = 'ssh://git@git.example.com/shop.git';
const shop = recordSchema.parse({
  repo_url: repo,
  branch: 'main',
  master: 'n1',
  slave: 'n2',
  volumes: ['shop_data'],
});
const { name: previewName } = identify(repo, 'cart');
const opened: MergeRequest = { number: 7, branch: 'cart', isOpen: true, commit: 'a', changed: 1 };
const day = 86_400_000;

/** Starts the master of `shop` with one merge request. `fails` maps calls to their error codes. */
function start(
  request: Partial<MergeRequest> = {},
  options: {
    fails?: Record<string, ErrorCode>;
    branches?: string[];
    there?: Partial<AppRecord>;
    message?: string;
    role?: 'viewer';
    reason?: ErrorReason;
  } = {},
) {
  const { fails = {}, branches = ['main', 'cart'], there } = options;
  const kv = fakeKv();
  const calls: string[] = [];
  const statusLines: string[] = [];
  const reports: CommitStatusReport[] = [];
  const storedFollow = () => parseFollow('shop', kv.entries.get('covey/follow/shop')?.value ?? '');
  const follows = createWatched<ReadonlyMap<string, Follow>>(new Map());
  /** Returns the view that Consul's watches would deliver. */
  const view = (): ClusterView => {
    const apps = [...kv.entries.values()].filter(({ key }) => key.startsWith('app/'));
    return {
      apps: apps.map(({ key, value, modifyIndex }) => readApp(key.slice(4), value, modifyIndex)),
      maintenance: new Set(),
      members: [],
    };
  };
  const change = (next: Partial<MergeRequest>) => {
    const requests = storedFollow().requests.map((each) => ({ ...each, ...next }));
    kv.write('covey/follow/shop', formatFollow({ ...storedFollow(), requests }));
  };
  const record = (more: Partial<AppRecord>) =>
    kv.write(`app/${previewName}`, formatRecord({ ...shop, branch: 'cart', ...more }));
  const call = (name: string, details = '') => {
    calls.push(`${name}${details}`);
    const code = fails[name];
    if (code) throw new CoveyError(code, options.message ?? `${name} fails`, { reason: options.reason });
  };
  const cluster: MergeRequestJobDeps['cluster'] = {
    async *Deploy({ branch, master, trial }, { caller }) {
      call('Deploy', ` ${branch} on ${master} by ${caller.name}`);
      yield {};
      const { of = '', until = 0 } = trial ?? {};
      record({ trial: { of, until, label: branch, hosts: {} }, urls: 'http://x, https://cart.shop' });
      yield { outcome: { app: previewName } };
    },
    async Follow({ app }) {
      call('Follow', ` ${app}`);
      return {};
    },
    async *Migrate({ source, target }) {
      call('Migrate', ` ${source?.name} to ${target?.name}`);
      yield {};
      const before = recordSchema.parse(JSON.parse(kv.entries.get(`app/${previewName}`)?.value ?? '{}'));
      record({ ...before, migrated: { id: 'r', source: 'shop', date: '' } });
    },
  };
  kv.write('app/shop', formatRecord(shop));
  const report = 'https://git.example.com/api/v4';
  const all = { by: 'alice', role: 'operator', report, trials: '7d', requests: [{ ...opened, ...request }] };
  kv.write('covey/follow/shop', JSON.stringify(all));
  if (there) record(there);
  follows.set(new Map([['shop', storedFollow()]]));
  const kind = mergeRequestJobs({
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
    authenticateDelegator: ({ name }) => ({ name, user: name, role: options.role ?? 'operator' }),
    sendStatus: async ({ app, tokenOf }, report) => {
      const { commit, state, url = '-' } = report;
      reports.push(report);
      statusLines.push([app, tokenOf, commit, state, url].join(' '));
      return undefined;
    },
    retry: { first: 5, longest: 10 },
  });
  const schedule = startSchedule([kind], view());
  const refresh = () => {
    schedule.change(view());
    follows.set(new Map([['shop', storedFollow()]]));
  };
  return {
    calls,
    statusLines,
    reports,
    change,
    record,
    refresh,
    request: () => storedFollow().requests[0],
    stop: schedule.stop,
  };
}

const expectedCalls = [
  'Deploy cart on n2 by alice (try)',
  `Follow ${previewName}`,
  `Migrate shop to ${previewName}`,
];

it('deploys one preview for a merge request, with the configured lifetime', async () => {
  const { calls, statusLines, refresh, request } = start();
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  refresh();
  expect(calls).toEqual(expectedCalls);
  const left = (request()?.until ?? 0) - Date.now();
  expect([left > 6.9 * day, left <= 7 * day, request()?.why]).toEqual([true, true, undefined]);
  const options = `${previewName} shop newest`;
  expect(statusLines).toEqual([`${options} pending -`, `${options} success https://cart.shop`]);
});

it('leaves later pushes to an existing preview, and recreates a missing one', async () => {
  const { calls, refresh, request, change, record } = start({ seen: 'old' }, { there: {} });
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  expect(calls).toEqual([]);
  record({ branch: 'none' });
  change({ commit: 'b' });
  refresh();
  await vi.waitFor(() => expect(request()?.seen).toBe('b'));
  expect(calls).toEqual(expectedCalls);
});

it('resumes a preview that was interrupted before the data copy, and never overwrites copied data', async () => {
  const preview = { of: 'shop', label: 'cart', hosts: {}, until: Date.now() + day };
  const resumed = start({ until: preview.until }, { there: { trial: preview } });
  await vi.waitFor(() => expect(resumed.request()?.seen).toBe('a'));
  expect(resumed.calls).toEqual(expectedCalls);
  expect(resumed.request()?.until).toBe(preview.until);
  for (const there of [{ trial: preview }, { trial: { ...preview, until: 0 } }]) {
    const migrated = { id: 'r', source: 'shop', date: '' };
    const own = start({ until: preview.until }, { there: { ...there, migrated } });
    await vi.waitFor(() => expect(own.request()?.seen).toBe('a'));
    expect(own.calls).toEqual([]);
  }
});

it('does nothing if the branch does not exist', async () => {
  const { calls, statusLines, request } = start({}, { branches: ['main'] });
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  expect([calls, statusLines, request()?.why]).toEqual([[], [], undefined]);
});

it('reports a failure, and waits for a new commit or a manual fix', async () => {
  const fails: Record<string, ErrorCode> = { Deploy: 'failed' };
  const { calls, statusLines, refresh, request, change, record } = start({}, { fails });
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'a', why: 'Deploy fails' }));
  expect([request()?.until, statusLines.at(-1)]).toEqual([undefined, `${previewName} shop newest failure -`]);
  refresh();
  record({});
  refresh();
  await vi.waitFor(() => expect(request()?.why).toBeUndefined());
  expect(calls).toHaveLength(1);
  record({ branch: 'none' });
  delete fails.Deploy;
  change({ commit: 'b' });
  refresh();
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'b' }));
  expect(calls.slice(1)).toEqual(expectedCalls);
});

it('retries a transient failure a limited number of times', async () => {
  const { calls, request } = start({}, { fails: { Deploy: 'unavailable' } });
  await vi.waitFor(() => expect(request()?.seen).toBe('a'));
  expect(calls).toHaveLength(7);
  expect(request()?.why).toBe('Deploy fails');
});

it('keeps a preview whose data copy failed, and reports the error until a user copies the data', async () => {
  const { refresh, request, record } = start({}, { fails: { Migrate: 'refused' } });
  const why = `Preview ${previewName} is running, but copying the data of shop failed: Migrate fails`;
  await vi.waitFor(() => expect(request()).toMatchObject({ seen: 'a', why }));
  expect(request()?.until).toBeGreaterThan(Date.now());
  record({ migrated: { id: 'r', source: 'shop', date: '' } });
  refresh();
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

it('creates no preview if the user who enabled previews may no longer deploy', async () => {
  const started = start({}, { role: 'viewer' });
  await vi.waitFor(() => expect(started.request()?.why).toContain('alice has the role viewer'));
  expect(started.calls).toEqual([]);
});
