import { describe, expect, it } from 'vitest';
import { RELEASES_PREFIX } from '../../../../src/app/keys.ts';
import type { RollbackRequest__Output } from '../../../../src/generated/covey/v1/RollbackRequest.ts';
import { destroyHandler } from '../../../../src/handlers/apps/destroy.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { app, journal, redeploy, releasesOf, rollBack, servedState, useReleases } from './rollback-app.ts';
import { call, name, REPO } from './rollback-cluster.ts';

useReleases();

describe('a rollback is rejected and changes nothing', () => {
  const refusals: [string, () => unknown, Partial<RollbackRequest__Output>, object][] = [
    ['the release does not exist', () => 0, { to: 'zzz' }, { code: 'not-found' }],
    ['the plan was shown for another release', () => 0, { from: 'first' }, { code: 'conflict' }],
    [
      'no live node has a snapshot',
      () => Object.assign(app.world, { lacks: app.full('db'), lacksOn: ['n1', 'n2', 'n3'] }),
      {},
      {
        code: 'refused',
        message: expect.stringMatching(/^No live node has snapshot .*_db@/),
      },
    ],
    [
      'the list of releases is unreadable',
      () => kv.put(`${RELEASES_PREFIX}${name}`, '{'),
      {},
      { code: 'invalid', message: expect.stringContaining('Cannot parse the list of releases') },
    ],
  ];
  it.each(refusals)('if %s', async (_, setUp, request, error) => {
    await setUp();
    await expect(rollBack(request)).rejects.toMatchObject(error);
    expect([await servedState(), await journal()]).toEqual([['b', 'b', 'b'], undefined]);
  });

  it('for the data of a release that has no snapshot of any current volume', async () => {
    const [first, ...rest] = await releasesOf();
    const without = { ...first, ended: { at: 1, snapshots: {} } };
    await kv.put(`${RELEASES_PREFIX}${name}`, JSON.stringify({ releases: [without, ...rest] }));
    await expect(rollBack({ dataOnly: true })).rejects.toMatchObject({
      message: `Release first has no snapshot of any current volume of ${name}.`,
    });
  });
});

it('a deploy replaces an unreadable list of releases, and a destroy removes the list and the images', async () => {
  await kv.put(`${RELEASES_PREFIX}${name}`, '{');
  const progress = await redeploy('a', 'third');
  expect(progress.map(({ warningDetail }) => warningDetail?.reason)).toContain('releases-unreadable');
  expect((await releasesOf()).map(({ record }) => record.deploy_id)).toEqual(['second', 'third']);
  const request = { repo: REPO, branch: 'master', wait: false, planOnly: false, requestId: '', lost: false };
  app.world.running = '';
  await Array.fromAsync(destroyHandler(app.deps)(request, call));
  expect(await kv.get(`${RELEASES_PREFIX}${name}`)).toBeUndefined();
  expect(app.world.images.size).toBe(0);
});
