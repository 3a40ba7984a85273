import { beforeEach, describe, expect, it } from 'vitest';
import { createLocks } from '../../../../src/consul/lock.ts';
import type { MigrateRequest__Output } from '../../../../src/generated/covey/v1/MigrateRequest.ts';
import { consul, kv, useConsul } from '../../../support/consul-fixture.ts';
import { disk, useDisk } from '../../../support/disk-fixture.ts';
import { cluster, data, MAINTENANCE, name, PROD, QUALIF, row, stage } from './migrate-cluster.ts';

useConsul();
useDisk();
let staged: Awaited<ReturnType<typeof stage>>;
let count = 0;
beforeEach(async () => {
  staged = await stage(kv, disk.path, `stage${++count}`);
});

const createCluster = (options?: Parameters<typeof cluster>[3]) => cluster(consul, kv, staged, options);

/** Asserts that the data of both apps is unchanged and that the target is not in maintenance. */
async function expectUntouched(): Promise<void> {
  expect(await row(staged.of('n1'), data.prod)).toBe('prod');
  expect(await row(staged.of('n2'), data.qualif)).toBe('qualif');
  expect(await kv.get(MAINTENANCE)).toBeUndefined();
}

describe('a migration is rejected', () => {
  const emptyRef = name('');

  it.each<[string, Partial<MigrateRequest__Output>, object]>([
    ['without a source', { source: emptyRef }, { code: 'invalid', message: 'No source app was specified.' }],
    ['without a target', { target: null }, { code: 'invalid', message: 'No target app was specified.' }],
    [
      'if the source is the target',
      { target: { ...emptyRef, branch: 'prod' } },
      { code: 'invalid', message: `${PROD} is both the source and the target.` },
    ],
    [
      'from an unknown app',
      { source: name('none') },
      { code: 'not-found', message: 'There is no app none.' },
    ],
    ['to an unknown app', { target: { ...emptyRef, branch: 'x' } }, { code: 'not-found' }],
  ])('%s', async (_, request, error) => {
    await expect(createCluster().migrate(request)).rejects.toMatchObject(error);
    await expectUntouched();
  });

  it.each([
    ['n1', PROD],
    ['n2', QUALIF],
  ])('while %s, the master of %s, is dead', async (node, app) => {
    await expect(createCluster({ dead: [node] }).migrate()).rejects.toMatchObject({
      code: 'refused',
      message: `${node}, the master of ${app}, is down or unreachable.`,
    });
  });

  it('if the source has lost its volume or has no volume in common with the target', async () => {
    await staged.of('n1').remove(data.prod);
    await expect(createCluster().migrate()).rejects.toMatchObject({
      code: 'refused',
      message: `The master n1 has lost volume ${data.prod}.`,
    });
    const reversed = { source: name(QUALIF), target: name(PROD) };
    await kv.put(`app/other_x.1`, JSON.stringify({ repo_url: 'https://h/other', branch: 'x', master: 'n4' }));
    await expect(createCluster().migrate({ ...reversed, source: name('other_x.1') })).rejects.toMatchObject({
      code: 'refused',
      message: `other_x.1 has no volume that can be copied to ${PROD}.`,
    });
    await kv.remove('app/other_x.1');
  });

  it('while another operation holds the lock of either app', async () => {
    for (const app of [PROD, QUALIF]) {
      const holder = { node: 'n9', operation: 'deploy', requestId: 'r', since: 'then' };
      const { signal } = new AbortController();
      const lock = await createLocks(consul.client).acquire(`lock/app/${app}`, holder, {
        wait: false,
        signal,
      });
      await expect(createCluster().migrate()).rejects.toMatchObject({ code: 'locked' });
      await lock.release();
    }
    await expectUntouched();
  });
});
