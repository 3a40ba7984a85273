import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { prune } from '../../../src/engine/actions/images.ts';
import { kept, node, OF_ANOTHER } from './actions/images-node.ts';

const [OLD, WEB, DB] = ['sha256:0', 'sha256:1', 'sha256:2'] as const;
const declared = { web: null, db: 'db:7' };
const made = { declared, registry: { 'db:7': DB }, built: { web: WEB } };

/**
 * A container of a release that version 0.1.0 started: nothing in its folder says by which image.
 */
async function unsealed() {
  const workingDir = await mkdtemp(join(tmpdir(), 'covey-unsealed-'));
  onTestFinished(() => rm(workingDir, { recursive: true }));
  return { image: 'shop-web', imageId: OLD, workingDir };
}

describe('what compose calls its builds by itself', () => {
  it('goes with the build, and what the repository calls its images stays', async () => {
    const { build, names } = await node(made);
    await build();
    expect([...names.keys()].toSorted()).toEqual([kept(WEB), kept(DB), 'db:7'].toSorted());
  });

  it('goes from a slave that takes its images, where version 0.1.0 has left it', async () => {
    const { build, names, here } = await node({
      declared,
      given: [kept(WEB), kept(DB)],
      names: { 'shop-web': OLD },
    });
    await build({ ids: { web: WEB, db: DB }, giver: 'n1' });
    expect([names.has('shop-web'), here.has(OLD)]).toEqual([false, false]);
  });

  it('stays as long as containers of version 0.1.0 may have to be made by it', async () => {
    const { build, run, names } = await node({ ...made, containers: [await unsealed()], nameless: [OLD] });
    const result = await build();
    expect(names.has('shop-web')).toBe(true);
    const about = {
      results: new Map([['build@n1', result]]),
      waited: undefined,
      heldFor: undefined,
      landsFor: undefined,
    };
    const filled = prune.fill?.({ kind: 'prune', project: 'shop', keep: [], from: ['build@n1'] }, about);
    if (filled) await run(filled);
    expect([...names.keys()].toSorted()).toEqual([kept(OLD), kept(WEB), kept(DB), 'db:7'].toSorted());
  });

  it('goes with the undo of a build that failed, and of that nothing is left', async () => {
    const { build, undoBuild, names, here } = await node({ ...made, buildFails: 'no space' });
    await expect(build()).rejects.toThrow('no space');
    expect(here.has(WEB)).toBe(true);
    for (const _ of [1, 2]) await undoBuild(undefined);
    expect([[...names.keys()], here.has(WEB)]).toEqual([['db:7'], false]);
  });

  it('goes from a node that has no part in the app any more, also of services that are run by hand', async () => {
    const names = { 'shop-tool': WEB, 'shop-other': OF_ANOTHER, [kept(DB)]: DB, 'db:7': DB };
    const all = await node({ names });
    await all.run({ kind: 'prune', project: 'shop', keep: [] });
    expect([...all.names.keys()]).toEqual(['shop-tool', 'shop-other', 'db:7']);
    await all.run({ kind: 'prune', project: 'shop', keep: [], everything: true });
    expect([...all.names.keys()]).toEqual(['shop-other', 'db:7']);
  });
});

it('a peer of version 0.1.0 is told the images of the containers that count', async () => {
  const containers = [
    { id: 'a', image: 'shop-web', imageId: WEB },
    { id: 'b', image: 'db:7', imageId: DB },
  ];
  const { run } = await node({ containers });
  expect(await run({ kind: 'retain', project: 'shop', images: {}, except: ['b'] })).toEqual({
    images: { 'shop-web': WEB },
  });
});

it('images that no release needs lose the name that keeps them, those in use excepted', async () => {
  const ids = ['0', '1', '2', '3'].map((id) => `sha256:${id}`);
  const { run, said, names, here } = await node({
    names: { ...Object.fromEntries(ids.map((id) => [kept(id), id])), [`${kept('x')}-y`]: OLD, other: DB },
    containers: [{ imageId: WEB }],
  });
  await run({ kind: 'prune', project: 'shop', keep: ['sha256:2'] });
  expect([...names.keys()]).toEqual([kept(WEB), kept(DB), 'other']);
  expect([...here]).toEqual([WEB, DB]);
  expect(said).toEqual([kept(OLD), kept('sha256:3'), `${kept('x')}-y`].map((name) => `removed ${name}`));
});
