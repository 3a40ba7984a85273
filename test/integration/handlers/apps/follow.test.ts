import { beforeEach, describe, expect, it } from 'vitest';
import { lockKey } from '../../../../src/app/keys.ts';
import type { RollbackRequest__Output } from '../../../../src/generated/covey/v1/RollbackRequest.ts';
import { askToLook } from '../../../../src/handlers/apps/follow.ts';
import { rollback } from '../../../../src/handlers/apps/rollback.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { runSchedule } from '../../../../src/peer/schedule/schedule.ts';
import { kv, useConsul } from '../../../support/one-consul.ts';
import { useStore } from '../../../support/one-store.ts';
import { followedApp, web } from './following.ts';
import { call, name } from './rollback-cluster.ts';

useConsul();
useStore();

let app: Awaited<ReturnType<typeof followedApp>>;
beforeEach(async () => {
  app = await followedApp();
  await app.push('first');
  await app.deploy();
});

const isDeployed = async (commit: string) => expect((await app.record()).commit).toBe(commit);

it('a newer commit is deployed where the app is, and no other', async () => {
  expect(await app.look()).toBeUndefined(); // it does not follow yet
  expect(await app.follow()).toMatchObject({ app: name, branch: 'master', url: '', secret: '' });
  expect(await app.look()).toBe('done');
  await app.push('second');
  const newest = await app.push('third');
  expect(await app.look()).toBe('done');
  expect(await app.record()).toMatchObject({ commit: newest, master: 'n1', slave: 'n2' });
  expect(app.told).toEqual([
    [newest, 'pending', 'Deploying.'],
    [newest, 'success', 'Deployed.'],
  ]);
  expect(await app.look()).toBe('done');
  expect(await app.history()).toEqual(['deploy by alice: done', 'deploy by alice (follow): done']);
  await app.follow({ off: true });
  await app.push('fourth');
  expect(await app.look()).toBeUndefined();
});

it('by the clock the master waits for who works on the app, then deploys the newest of several', async () => {
  const view = createWatched(await app.view());
  const stopping = new AbortController();
  const logger = createLogger({ level: 'silent' });
  const holder = { operation: 'restore', node: 'n3', since: '', requestId: 'r' };
  const lock = await app.app.deps.acquire(lockKey(name), holder, { ...call, wait: false });
  const volumes = createWatched<void>(undefined);
  const running = runSchedule({ kinds: [app.kind], view, volumes, kv, logger }, stopping.signal);
  try {
    await app.follow();
    await app.push('second');
    const newest = await app.push('third');
    for (let at = 0; at < 20; at++) await askToLook(kv, name, call.signal);
    await lock.release();
    await expect.poll(async () => (await app.record()).commit, { timeout: 50_000 }).toBe(newest);
  } finally {
    stopping.abort();
    await running;
  }
  expect(await app.history()).toEqual(['deploy by alice: done', 'deploy by alice (follow): done']);
});

it('a commit that does not come up is undone, told, and left until there is a newer one', async () => {
  const { commit: good = '' } = await app.record();
  await app.follow();
  const bad = await app.push('bad');
  app.app.world.fails = 'start@n1';
  expect(await app.look()).toBe('done');
  await isDeployed(good);
  const why = expect.stringContaining('web exited with 3');
  expect(await app.kept()).toMatchObject({ waiting: { commit: bad, failed: true, why }, passed: [bad] });
  expect(app.told.at(-1)).toEqual([bad, 'failure', why]);
  const tried = await app.history();
  expect(tried.at(-1)).toBe('deploy by alice (follow): failed');
  expect(await app.look()).toBe('done');
  expect(await app.history()).toEqual(tried);
  expect(await app.kept()).toMatchObject({ waiting: { commit: bad, failed: true } });

  app.app.world.fails = '';
  const mended = await app.push('mended');
  expect(await app.look()).toBe('done');
  await isDeployed(mended);
  const now = await app.kept();
  expect([now.waiting, now.passed]).toEqual([undefined, []]);
});

it('a commit that somebody deploys by hand after it has failed is no problem any more', async () => {
  await app.follow();
  const commit = await app.push('second');
  app.app.world.fails = 'start@n1';
  await app.look();
  app.app.world.fails = '';
  await app.deploy();
  await app.look();
  await isDeployed(commit);
  expect((await app.kept()).waiting).toBeUndefined();
});

it('a commit that somebody has deployed in vain is not tried by itself', async () => {
  await app.follow();
  const commit = await app.push('second');
  app.app.world.fails = 'start@n1';
  await expect(app.deploy()).rejects.toThrow('web exited with 3');
  const tried = await app.history();
  await app.look();
  expect(await app.history()).toEqual(tried);
  expect((await app.kept()).waiting).toMatchObject({ commit, failed: true });
});

it('a history that can not be read is in the way of no deploy', async () => {
  await app.follow();
  const commit = await app.push('second');
  await kv.put(`covey/history/${name}`, 'x');
  await app.look();
  await isDeployed(commit);
});

it('who goes back to an earlier release has it until there is a new commit', async () => {
  await app.follow();
  const { commit: first = '' } = await app.record();
  const second = await app.push('second');
  await app.look();
  await isDeployed(second);
  const request = { app: name, to: '', from: '', requestId: '', codeOnly: false, dataOnly: false };
  const back = { ...request, wait: false, planOnly: false } as RollbackRequest__Output;
  await Array.fromAsync(rollback(app.app.deps)(back, call));
  await isDeployed(first);
  await app.look();
  await isDeployed(first);
  expect((await app.kept()).waiting).toEqual({
    commit: second,
    failed: false,
    why: 'the app was rolled back from this commit',
  });
  const third = await app.push('third');
  await app.look();
  await isDeployed(third);
});

/** From an hour ago to the next one. */
const now = [-1, 1]
  .map((hours) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16))
  .join('-');

describe('an app is left alone', () => {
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
  ])('as long as $why', async ({ why, begin, end }) => {
    await app.follow();
    const { commit: first = '' } = await app.record();
    const second = await app.push('second');
    await begin();
    await app.look();
    await isDeployed(first);
    expect((await app.kept()).waiting).toEqual({ commit: second, failed: false, why });
    await end();
    await app.look();
    await isDeployed(second);
    expect((await app.kept()).waiting).toBeUndefined();
  });
});

it('git that does not answer is told once it has not for a while, and not when it does again', async () => {
  await app.follow();
  await app.git('branch', '-m', 'master', 'main');
  for (const isTold of [false, false, true]) {
    await expect(app.look()).rejects.toMatchObject({ code: 'not-found' });
    expect((await app.kept()).waiting?.failed ?? false).toBe(isTold);
  }
  await app.git('branch', '-m', 'main', 'master');
  await app.look();
  expect((await app.kept()).waiting).toBeUndefined();
});

it('what a tenant has followed is judged by the rights that he has by then', async () => {
  const first = await app.record();
  await kv.put(`app/${name}`, JSON.stringify({ ...first, owner: 'anna' }));
  await app.follow({}, { name: 'anna (token 1)', user: 'anna', role: 'tenant' });
  const commit = await app.push('second');
  const limits = { repositories: ['git.example.com/other/*'] };
  app.users.anna = JSON.stringify({ role: 'tenant', limits, blocked: true });
  await app.look();
  expect((await app.kept()).waiting).toEqual({ commit, failed: true, why: 'anna is blocked.' });
  app.users.anna = JSON.stringify({ role: 'tenant', limits });
  await app.look();
  const why = expect.stringContaining('anna may not deploy from');
  expect((await app.kept()).waiting).toEqual({ commit, failed: true, why });
  await isDeployed(first.commit ?? '');
});
