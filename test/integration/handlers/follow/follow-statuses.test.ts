import { beforeEach, expect, it } from 'vitest';
import { changeFollow } from '../../../../src/handlers/follow/follow.ts';
import { kv, useConsul } from '../../../support/consul-fixture.ts';
import { useStore } from '../../../support/store-fixture.ts';
import { call, name } from '../apps/rollback-cluster.ts';
import { followedApp } from './followed-app.ts';

useConsul();
useStore();

let app: Awaited<ReturnType<typeof followedApp>>;
beforeEach(async () => {
  app = await followedApp();
  await app.push('first');
  await app.deploy();
  await app.follow();
  const report = 'https://git.example.com/api/v4';
  await changeFollow(kv, name, call.signal, (follow) => follow && { ...follow, report });
});

const statesOf = (commit: string) =>
  app.statuses.filter(([each]) => each === commit).map(([, state]) => state);

it('a final status that the git server could not accept is sent again at the next poll', async () => {
  const commit = await app.push('second');
  app.server.failure = { message: 'it answers 503', isTransient: true };
  await app.poll();
  expect((await app.kept()).reportError).toBe('it answers 503');
  app.server.failure = undefined;
  await app.poll();
  await app.poll();
  expect(statesOf(commit)).toEqual(['pending', 'success', 'success']);
  expect((await app.kept()).reportError).toBeUndefined();
});

it('a status that the git server rejects is not sent again, and the reason is stored', async () => {
  const commit = await app.push('second');
  app.server.failure = { message: 'it answers 403', isTransient: false };
  await app.poll();
  await app.poll();
  expect(statesOf(commit)).toEqual(['pending', 'success']);
  expect((await app.kept()).reportError).toBe('it answers 403');
});

/** Leaves a new commit pending, like a peer that stops during the deploy. */
async function interruptedDeploy(): Promise<string> {
  const commit = await app.push('interrupted');
  const stopping = new AbortController();
  app.server.onStatus = () => stopping.abort();
  const [job] = await app.kind.jobs(await app.view());
  await expect(job?.run(stopping.signal)).rejects.toThrow();
  expect(statesOf(commit)).toEqual(['pending']);
  return commit;
}

it('a pending commit is canceled when a newer one is deployed', async () => {
  const superseded = await interruptedDeploy();
  const newer = await app.push('newer');
  await app.poll();
  await app.poll();
  expect(statesOf(superseded)).toEqual(['pending', 'canceled']);
  expect(statesOf(newer)).toEqual(['pending', 'success']);
});

it('a pending commit succeeds when an operator deploys it', async () => {
  const commit = await interruptedDeploy();
  await app.deploy();
  await app.poll();
  expect(statesOf(commit)).toEqual(['pending', 'success']);
});
