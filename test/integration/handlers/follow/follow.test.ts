import { beforeEach, describe, expect, it } from 'vitest';
import type { Binding } from '../../../../src/access/binding.ts';
import { lockKey } from '../../../../src/app/keys.ts';
import type { RollbackRequest__Output } from '../../../../src/generated/covey/v1/RollbackRequest.ts';
import { rollbackHandler } from '../../../../src/handlers/apps/rollback.ts';
import { requestBranchCheck } from '../../../../src/handlers/follow/follow.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { runScheduler } from '../../../../src/peer/scheduler.ts';
import { kv, useConsul } from '../../../support/consul-fixture.ts';
import { useStore } from '../../../support/store-fixture.ts';
import { call, name } from '../apps/rollback-cluster.ts';
import { followedApp, web } from './followed-app.ts';

useConsul();
useStore();

let app: Awaited<ReturnType<typeof followedApp>>;
beforeEach(async () => {
  app = await followedApp();
  await app.push('first');
  await app.deploy();
});

const expectDeployed = async (commit: string) => expect((await app.record()).commit).toBe(commit);

it("deploys only the newest commit, on the app's current nodes, until automatic deploys are disabled", async () => {
  expect(await app.poll()).toBeUndefined(); // automatic deploys are still off
  expect(await app.follow()).toMatchObject({ app: name, branch: 'master', url: '', secret: '' });
  expect(await app.poll()).toBe('done');
  await app.push('second');
  const newest = await app.push('third');
  expect(await app.poll()).toBe('done');
  expect(await app.record()).toMatchObject({ commit: newest, master: 'n1', slave: 'n2' });
  expect(app.statuses).toEqual([
    [newest, 'pending', 'Deploying.'],
    [newest, 'success', 'Deployed.'],
  ]);
  expect(await app.poll()).toBe('done');
  expect(await app.history()).toEqual(['deploy by alice: done', 'deploy by alice (follow): done']);
  await app.follow({ off: true });
  await app.push('fourth');
  expect(await app.poll()).toBeUndefined();
});

it("the scheduled job waits for the app's lock, and then deploys the newest of several commits", async () => {
  const view = createWatched(await app.view());
  const stopping = new AbortController();
  const logger = createLogger({ level: 'silent' });
  const holder = { operation: 'restore', node: 'n3', since: '', requestId: 'r' };
  const lock = await app.app.deps.acquire(lockKey(name), holder, { ...call, wait: false });
  const volumes = createWatched<void>(undefined);
  const running = runScheduler({ kinds: [app.kind], view, volumes, kv, logger }, stopping.signal);
  try {
    await app.follow();
    await app.push('second');
    const newest = await app.push('third');
    for (let at = 0; at < 20; at++) await requestBranchCheck(kv, name, call.signal);
    await lock.release();
    await expect.poll(async () => (await app.record()).commit, { timeout: 50_000 }).toBe(newest);
  } finally {
    stopping.abort();
    await running;
  }
  expect(await app.history()).toEqual(['deploy by alice: done', 'deploy by alice (follow): done']);
});

it('a commit that fails to start is undone, reported and skipped until there is a newer one', async () => {
  const { commit: good = '' } = await app.record();
  await app.follow();
  const bad = await app.push('bad');
  app.app.world.fails = 'start@n1';
  expect(await app.poll()).toBe('done');
  await expectDeployed(good);
  const why = expect.stringContaining('web exited with 3');
  expect(await app.kept()).toMatchObject({ waiting: { commit: bad, failed: true, why }, passed: [bad] });
  expect(app.statuses.at(-1)).toEqual([bad, 'failure', why]);
  const history = await app.history();
  expect(history.at(-1)).toBe('deploy by alice (follow): failed');
  expect(await app.poll()).toBe('done');
  expect(await app.history()).toEqual(history);
  expect(await app.kept()).toMatchObject({ waiting: { commit: bad, failed: true } });

  app.app.world.fails = '';
  const fixed = await app.push('mended');
  expect(await app.poll()).toBe('done');
  await expectDeployed(fixed);
  const now = await app.kept();
  expect([now.waiting, now.passed]).toEqual([undefined, []]);
});

it('clears the failure of a commit once it is deployed manually', async () => {
  await app.follow();
  const commit = await app.push('second');
  app.app.world.fails = 'start@n1';
  await app.poll();
  app.app.world.fails = '';
  await app.deploy();
  await app.poll();
  await expectDeployed(commit);
  expect((await app.kept()).waiting).toBeUndefined();
});

it('does not automatically retry a commit whose manual deploy has failed', async () => {
  await app.follow();
  const commit = await app.push('second');
  app.app.world.fails = 'start@n1';
  await expect(app.deploy()).rejects.toThrow('web exited with 3');
  const history = await app.history();
  await app.poll();
  expect(await app.history()).toEqual(history);
  expect((await app.kept()).waiting).toMatchObject({ commit, failed: true });
});

it('an unreadable history does not block an automatic deploy', async () => {
  await app.follow();
  const commit = await app.push('second');
  await kv.put(`covey/history/${name}`, 'x');
  await app.poll();
  await expectDeployed(commit);
});

it('a rollback stays in place until there is a new commit', async () => {
  await app.follow();
  const { commit: first = '' } = await app.record();
  const second = await app.push('second');
  await app.poll();
  await expectDeployed(second);
  const request = { app: name, to: '', from: '', requestId: '', codeOnly: false, dataOnly: false };
  const rollbackRequest = { ...request, wait: false, planOnly: false } as RollbackRequest__Output;
  await Array.fromAsync(rollbackHandler(app.app.deps)(rollbackRequest, call));
  await expectDeployed(first);
  await app.poll();
  await expectDeployed(first);
  expect((await app.kept()).waiting).toEqual({
    commit: second,
    failed: false,
    why: 'the app was rolled back from this commit',
  });
  const third = await app.push('third');
  await app.poll();
  await expectDeployed(third);
});

/** A time range from one hour ago to one hour from now. */
const now = [-1, 1]
  .map((hours) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16))
  .join('-');

describe('an automatic deploy', () => {
  it.each([
    {
      why: 'the app is in maintenance',
      begin: () => kv.put(`maintenance/${name}`, ''),
      end: () => kv.remove(`maintenance/${name}`),
    },
    {
      why: 'the app is stopped',
      begin: () => app.containers.splice(0, 1, { ...web, state: 'exited' }),
      end: () => app.containers.splice(0, 1, web),
    },
    {
      why: `automatic deploys are blocked during ${now} UTC`,
      begin: () => app.follow({ notBetween: now }),
      end: () => app.follow({ notBetween: 'none' }),
    },
  ])('waits as long as $why', async ({ why, begin, end }) => {
    await app.follow();
    const { commit: first = '' } = await app.record();
    const second = await app.push('second');
    await begin();
    await app.poll();
    await expectDeployed(first);
    expect((await app.kept()).waiting).toEqual({ commit: second, failed: false, why });
    await end();
    await app.poll();
    await expectDeployed(second);
    expect((await app.kept()).waiting).toBeUndefined();
  });
});

it('reports a failing branch check after three attempts, and clears it on success', async () => {
  await app.follow();
  await app.git('branch', '-m', 'master', 'main');
  for (const isReported of [false, false, true]) {
    await expect(app.poll()).rejects.toMatchObject({ code: 'not-found' });
    expect((await app.kept()).waiting?.failed ?? false).toBe(isReported);
  }
  await app.git('branch', '-m', 'main', 'master');
  await app.poll();
  expect((await app.kept()).waiting).toBeUndefined();
});

it("an automatic deploy for a tenant uses the tenant's current permissions", async () => {
  const first = await app.record();
  await kv.put(`app/${name}`, JSON.stringify({ ...first, owner: 'anna' }));
  await app.follow({}, { name: 'anna (token 1)', user: 'anna', role: 'tenant' });
  const commit = await app.push('second');
  const limits = { repositories: ['git.example.com/other/*'] };
  app.users.anna = JSON.stringify({ role: 'tenant', limits, blocked: true });
  await app.poll();
  expect((await app.kept()).waiting).toEqual({ commit, failed: true, why: 'anna is blocked.' });
  app.users.anna = JSON.stringify({ role: 'tenant', limits });
  await app.poll();
  const why = expect.stringContaining('anna may not deploy from');
  expect((await app.kept()).waiting).toEqual({ commit, failed: true, why });
  await expectDeployed(first.commit ?? '');
});

it.each<[string, Binding, string]>([
  ['is gone', {}, 'their groups granted none'],
  ['is lowered', { groupRole: 'viewer', groups: ['guests'] }, 'zoe has the role viewer'],
])('deploys stop while the role from groups %s, and then resume', async (_, signIn, why) => {
  const account = { issuer: 'https://id.example.com', subject: '1' };
  const { commit: first = '' } = await app.record();
  const caller = { name: 'zoe (token 1)', user: 'zoe', role: 'operator', fromGroups: true };
  expect((await app.follow({}, caller)).warningDetails).toMatchObject([{ reason: 'follow-needs-sign-in' }]);
  const commit = await app.push('second');
  app.bindings.set('zoe', { ...account, ...signIn });
  await app.poll();
  await expectDeployed(first);
  expect((await app.kept()).waiting).toEqual({ commit, failed: true, why: expect.stringContaining(why) });
  app.bindings.set('zoe', { ...account, groupRole: 'operator', groups: ['devs'] });
  await app.poll();
  await expectDeployed(commit);
  expect((await app.record()).deployed_by).toEqual({ name: 'zoe', role: 'operator', from_groups: true });
});
