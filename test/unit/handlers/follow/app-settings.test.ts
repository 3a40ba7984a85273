import { expect, test } from 'vitest';
import { parseFollow } from '../../../../src/app/follow.ts';
import { type ClusterView, readApp } from '../../../../src/cluster/view.ts';
import type { FollowRequest__Output as FollowRequest } from '../../../../src/generated/covey/v1/FollowRequest.ts';
import { branchPollJobs } from '../../../../src/handlers/follow/branch-poll-jobs.ts';
import { followHandler } from '../../../../src/handlers/follow/follow.ts';
import { mergeRequestJobs } from '../../../../src/handlers/follow/merge-request-jobs.ts';
import { previewRemovalJobs } from '../../../../src/handlers/follow/previews/preview-removal-jobs.ts';
import type { JobKind } from '../../../../src/handlers/job.ts';
import { appsHandler } from '../../../../src/handlers/status/apps.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';

const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;
const REPO = 'https://git.example.com/shop';
const ADDRESS = 'covey://apps/shop';
const git = { kind: 'git', repo: REPO, branch: 'main' };
const upload = { kind: 'upload', commit: 'a'.repeat(40) };
const recordWith = (source: object, more: object = {}) =>
  JSON.stringify({ repo_url: ADDRESS, branch: 'covey-up', master: 'n1', settings: { source }, ...more });

/** Runs the jobs of one kind for the followed app `shop`, and returns their calls. */
async function runJobs(create: (deps: never) => JobKind, record: string) {
  const requests = [{ number: 7, branch: 'cart', isOpen: true, commit: 'a', changed: 1 }];
  const follow = JSON.stringify({ by: 'alice', role: 'operator', asked: 1, trials: '7d', requests });
  const kv = fakeKv();
  kv.write('app/shop', record);
  kv.write('covey/follow/shop', follow);
  const calls: string[] = [];
  async function* deploy({ repo, branch }: { repo: string; branch: string }) {
    calls.push(`deploy ${repo} ${branch}`);
    yield {};
  }
  const kind = create({
    node: 'n1',
    kv,
    logger: createLogger({ level: 'silent' }),
    follows: { get: () => new Map([['shop', parseFollow('shop', follow)]]) },
    git: {
      resolve: async (repo: string, branch: string) => {
        calls.push(`resolve ${repo} ${branch}`);
        return 'b'.repeat(40);
      },
    },
    engine: { containers: async () => [{ service: 'web', state: 'running' }] },
    sendStatus: async () => undefined,
    authenticateDelegator: () => call.caller,
    deploy,
    cluster: { Deploy: deploy, Follow: async () => ({}) },
  } as never);
  const view: ClusterView = { apps: [readApp('shop', record, 1)], maintenance: new Set(), members: [] };
  for (const job of kind.jobs(view)) await job.run(signal);
  return calls;
}

test("a poll reads the app's git source, and deploys the app by its address", async () => {
  expect(await runJobs(branchPollJobs, recordWith(git))).toEqual([
    `resolve ${REPO} main`,
    `deploy ${ADDRESS} covey-up`,
  ]);
});

test("a merge request is read from the app's git source, and previewed under the app's address", async () => {
  expect(await runJobs(mergeRequestJobs, recordWith(git))).toEqual([
    `resolve ${REPO} cart`,
    `deploy ${ADDRESS} cart`,
  ]);
});

test("a preview's branch is looked up in its git source", async () => {
  const previewSettings = { of: 'shop', label: 'cart', hosts: {}, until: 0 };
  const preview = recordWith({ ...git, branch: 'cart' }, { branch: 'cart', trial: previewSettings });
  expect(await runJobs(previewRemovalJobs, preview)).toEqual([`resolve ${REPO} cart`]);
});

test.each([branchPollJobs, mergeRequestJobs])(
  'an uploaded app is never deployed automatically (%#)',
  async (create) => {
    expect(await runJobs(create, recordWith(upload))).toEqual([]);
  },
);

test('Follow names the branch of a git source, and can only be turned off for an upload', async () => {
  const follow = (source: object, off = false) => {
    const kv = fakeKv();
    kv.write('app/shop', recordWith(source));
    const request = { app: 'shop', off, notBetween: '', zone: '', trials: '', report: '' };
    return followHandler(fakeContext({ kv }))(request as FollowRequest, call);
  };
  expect(await follow(git)).toMatchObject({ branch: 'main' });
  await expect(follow(upload)).rejects.toThrow('no branch to follow');
  expect(await follow(upload, true)).toMatchObject({ app: 'shop' });
});

test.each([
  [git, `${REPO} main`],
  [upload, 'upload'],
])('Apps describes the source %j', async (source, text) => {
  const memory = fakeMemory({ records: { shop: recordWith(source) } });
  const { apps } = await appsHandler(fakeContext({ memory }))({}, call);
  expect(apps).toMatchObject([{ repo: ADDRESS, source: text }]);
});
