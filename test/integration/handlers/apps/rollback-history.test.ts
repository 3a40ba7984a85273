import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { store } from '../../../support/store-fixture.ts';
import { app, redeploy, rollBack, servedState, useReleases } from './rollback-app.ts';
import { name } from './rollback-cluster.ts';

useReleases();

const planOf = async (request: Parameters<typeof rollBack>[0]) =>
  (await rollBack(request)).find(({ plan }) => plan)?.plan;

const savedWrites = async () => {
  const saved = (await store.snapshots(app.full('db'))).filter(({ mark }) => mark === 'before-rollback');
  return Promise.all(saved.map(({ subvolume }) => readFile(path.join(subvolume.path, 'row'), 'utf8')));
};

describe.each([
  ['code and data', {}, ['a', 'a', 'a']],
  ['only the data', { dataOnly: true }, ['b', 'b', 'a']],
])('a rollback of %s', (_, request, state) => {
  it('fetches a snapshot that only another node has, before it stops the app', async () => {
    app.world.lacks = app.full('db');
    const steps = (await planOf(request))?.steps?.map(({ id }) => id) ?? [];
    expect(steps).toContain('send-source@n2');
    expect(steps.indexOf('send-source@n2')).toBeLessThan(steps.indexOf('stop@n1'));
    expect(await servedState()).toEqual(state);
  });

  it('saves the discarded writes as a safety snapshot', async () => {
    await rollBack(request);
    expect(await savedWrites()).toEqual(['b']);
  });
});

it('creates no safety snapshot in a rollback that keeps the data', async () => {
  await rollBack({ codeOnly: true });
  expect(await savedWrites()).toEqual([]);
});

it('suggests --code-only only if the commit stays the same and data would be lost', async () => {
  const fixOf = async (request = {}) =>
    (await planOf({ ...request, planOnly: true }))?.warningDetails?.find(
      ({ reason }) => reason === 'release-rolled-back',
    )?.fix;
  expect(await fixOf()).toBeUndefined();
  await redeploy('b', 'third');
  expect(await fixOf()).toContain(`\`covey rollback ${name} --to second --code-only\``);
  expect(await fixOf({ codeOnly: true })).toBeUndefined();
});
