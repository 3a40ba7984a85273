import { expect, it } from 'vitest';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { useConsul } from '../../../support/consul-fixture.ts';
import { useStore } from '../../../support/store-fixture.ts';
import { followedApp } from '../follow/followed-app.ts';
import { call, REPO } from './rollback-cluster.ts';

useConsul();
useStore();

it.each([
  ['a move to a newer commit names --same-commit', { master: 'n3', isPushed: true, sameCommit: false }, true],
  [
    'a move without a newer commit does not name --same-commit',
    { master: 'n3', isPushed: false, sameCommit: false },
    false,
  ],
  [
    'a move with --same-commit does not name that flag',
    { master: 'n3', isPushed: true, sameCommit: true },
    false,
  ],
  [
    'a deploy on the same master does not name --same-commit',
    { master: 'n1', isPushed: true, sameCommit: false },
    false,
  ],
])('the error of %s', async (_, { master, isPushed, sameCommit }, isNamed) => {
  const followed = await followedApp();
  await followed.push('first');
  await followed.deploy();
  if (isPushed) await followed.push('broken');
  followed.app.world.fails = `start@${master}`;
  const request = { repo: REPO, branch: 'master', master, slave: 'n2', requestId: '', trial: null };
  const flags = { update: false, wait: false, planOnly: false, fromReplica: false, newestImages: false };
  const progress = deployHandler(followed.app.deps)({ ...request, ...flags, sameCommit }, call);
  const error = await Array.fromAsync(progress).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'failed', message: expect.stringContaining('web exited with 3') });
  expect(`${error.hint}`.includes('add `--same-commit`')).toBe(isNamed);
});
