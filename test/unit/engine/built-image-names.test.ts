import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { pruneStep } from '../../../src/engine/actions/images.ts';
import { createFakeNode, OTHER_APP_IMAGE, retainedName } from './actions/images-fixture.ts';

const [OLD, WEB, DB] = ['sha256:0', 'sha256:1', 'sha256:2'] as const;
const declared = { web: null, db: 'db:7' };
const builtApp = { declared, registry: { 'db:7': DB }, built: { web: WEB } };

/** A container that version 0.1.0 started. Its release directory does not pin the image. */
async function unpinnedContainer() {
  const workingDir = await mkdtemp(join(tmpdir(), 'covey-unsealed-'));
  onTestFinished(() => rm(workingDir, { recursive: true }));
  return { image: 'shop-web', imageId: OLD, workingDir };
}

describe('the default tag that Compose gives a built image', () => {
  it('is removed after the build, while the image names from the compose file stay', async () => {
    const { build, names } = await createFakeNode(builtApp);
    await build();
    expect([...names.keys()].toSorted()).toEqual([retainedName(WEB), retainedName(DB), 'db:7'].toSorted());
  });

  it('is removed from a slave that copies its images, if version 0.1.0 left it there', async () => {
    const { build, names, here } = await createFakeNode({
      declared,
      given: [retainedName(WEB), retainedName(DB)],
      names: { 'shop-web': OLD },
    });
    await build({ ids: { web: WEB, db: DB }, giver: 'n1' });
    expect([names.has('shop-web'), here.has(OLD)]).toEqual([false, false]);
  });

  it('stays while containers of version 0.1.0 may have to be recreated from it', async () => {
    const { build, run, names } = await createFakeNode({
      ...builtApp,
      containers: [await unpinnedContainer()],
      nameless: [OLD],
    });
    const result = await build();
    expect(names.has('shop-web')).toBe(true);
    const fillContext = {
      results: new Map([['build@n1', result]]),
      waited: undefined,
      heldFor: undefined,
      landsFor: undefined,
    };
    const filled = pruneStep.fill?.(
      { kind: 'prune', project: 'shop', keep: [], from: ['build@n1'] },
      fillContext,
    );
    if (filled) await run(filled);
    expect([...names.keys()].toSorted()).toEqual(
      [retainedName(OLD), retainedName(WEB), retainedName(DB), 'db:7'].toSorted(),
    );
  });

  it('is removed with its image by the undo of a failed build', async () => {
    const { build, undoBuild, names, here } = await createFakeNode({ ...builtApp, buildFails: 'no space' });
    await expect(build()).rejects.toThrow('no space');
    expect(here.has(WEB)).toBe(true);
    for (const _ of [1, 2]) await undoBuild(undefined);
    expect([[...names.keys()], here.has(WEB)]).toEqual([['db:7'], false]);
  });

  it('is removed from a node that no longer has a role, even for services that are run manually', async () => {
    const names = { 'shop-tool': WEB, 'shop-other': OTHER_APP_IMAGE, [retainedName(DB)]: DB, 'db:7': DB };
    const all = await createFakeNode({ names });
    await all.run({ kind: 'prune', project: 'shop', keep: [] });
    expect([...all.names.keys()]).toEqual(['shop-tool', 'shop-other', 'db:7']);
    await all.run({ kind: 'prune', project: 'shop', keep: [], everything: true });
    expect([...all.names.keys()]).toEqual(['shop-other', 'db:7']);
  });
});

it('the retain step of version 0.1.0 returns the images of the containers that are not excluded', async () => {
  const containers = [
    { id: 'a', image: 'shop-web', imageId: WEB },
    { id: 'b', image: 'db:7', imageId: DB },
  ];
  const { run } = await createFakeNode({ containers });
  expect(await run({ kind: 'retain', project: 'shop', images: {}, except: ['b'] })).toEqual({
    images: { 'shop-web': WEB },
  });
});

it('prune untags the images that no release needs, except those in use', async () => {
  const ids = ['0', '1', '2', '3'].map((id) => `sha256:${id}`);
  const { run, reported, names, here } = await createFakeNode({
    names: {
      ...Object.fromEntries(ids.map((id) => [retainedName(id), id])),
      [`${retainedName('x')}-y`]: OLD,
      other: DB,
    },
    containers: [{ imageId: WEB }],
  });
  await run({ kind: 'prune', project: 'shop', keep: ['sha256:2'] });
  expect([...names.keys()]).toEqual([retainedName(WEB), retainedName(DB), 'other']);
  expect([...here]).toEqual([WEB, DB]);
  expect(reported).toEqual(
    [retainedName(OLD), retainedName('sha256:3'), `${retainedName('x')}-y`].map((name) => `removed ${name}`),
  );
});
