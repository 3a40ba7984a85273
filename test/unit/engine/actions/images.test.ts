import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import { buildStep } from '../../../../src/engine/actions/images.ts';
import { stepKindOf } from '../../../../src/engine/actions/table.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { planDestroy } from '../../../../src/engine/planner/destroy.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { type App, actionOf, identity, ids, input, record } from '../planner/cases.ts';
import { createFakeNode, type FakeNodeOptions, OTHER_APP_IMAGE, retainedName } from './images-fixture.ts';

const [OLD, BEFORE, WEB, DB] = ['sha256:0', 'sha256:1', 'sha256:2', 'sha256:3'] as const;
const declared = { web: null, db: 'db:7' };
const buildable = { declared, registry: { 'db:7': DB }, built: { web: WEB } };
const bothImages = { web: retainedName(WEB), db: retainedName(DB) };

describe('the build step', () => {
  it('pins the images that it built and pulled, even if another app reuses their names right after', async () => {
    const { build, did: calls, pins, names } = await createFakeNode({ ...buildable, isNameTaken: true });
    expect(await build()).toEqual({
      images: { 'shop-web': WEB, 'db:7': DB },
      services: { web: WEB, db: DB },
      origins: { [WEB]: {}, [DB]: { 'db:7': 'sha256:of-db:7' } },
      architecture: NODE_ARCHITECTURE,
      added: [retainedName(WEB), retainedName(DB)],
    });
    expect(calls).toEqual(['pull db:7', 'build web']);
    expect(pins).toEqual([{ images: bothImages, logLimits: undefined }]);
    expect([names.get(retainedName(WEB)), names.get(retainedName(DB))]).toEqual([WEB, DB]);
    expect(names.get('shop-web')).toBe(OTHER_APP_IMAGE);
  });

  it('reports the digests of base images, including those that were already on the node', async () => {
    const { build } = await createFakeNode({ ...buildable, bases: { 'node:24': 'sha256:n', 'own:1': '' } });
    const bases = { 'node:24': 'sha256:n', 'own:1': 'sha256:of-own:1' };
    expect(await build()).toMatchObject({ origins: { [WEB]: bases } });
  });

  it("pins the addresses of a service's members, except for nodes that Consul no longer lists", async () => {
    const { build, pins } = await createFakeNode(buildable);
    await build({ members: { services: ['db'], nodes: ['n1', 'n2', 'n3'] } });
    const addresses = { n1: '10.0.0.1', n2: '10.0.0.2' };
    expect(pins[0]?.members).toEqual({ services: ['db'], node: 'n1', nodes: ['n1', 'n2', 'n3'], addresses });
  });

  it('reuses images by name, as plans and journals of version 0.1.0 specify them', async () => {
    const { build, did: calls, pins } = await createFakeNode({ ...buildable, nameless: [OLD] });
    const reuse = { 'shop-web': OLD, gone: 'sha256:9' };
    expect(await build({ reuse })).toMatchObject({ services: { web: OLD, db: DB } });
    expect(calls).toEqual(['pull db:7']);
    expect(pins[0]?.images).toEqual({ web: retainedName(OLD), db: retainedName(DB) });
  });

  it('prefers image IDs by service to those by name', async () => {
    const { build, did: calls, pins } = await createFakeNode({ ...buildable, nameless: [OLD, WEB, DB] });
    const result = await build({ reuse: { 'shop-web': OLD, 'db:7': DB }, ids: { web: WEB } });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect(calls).toEqual([]);
    expect(pins[0]?.images).toEqual(bothImages);
  });

  it('copies only the missing images from another node', async () => {
    const {
      build,
      undoBuild,
      did: calls,
      pins,
      names,
    } = await createFakeNode({
      ...buildable,
      nameless: [DB],
      given: [retainedName(WEB)],
    });
    const result = await build({ ids: { web: WEB, db: DB }, giver: 'n1' });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect(calls).toEqual([`take ${retainedName(WEB)} from n1`]);
    expect(pins[0]?.images).toEqual(bothImages);
    await undoBuild(result);
    expect([...names.keys()]).toEqual([]);
  });

  it('rebuilds an image that the other node does not have, and reports this', async () => {
    const { build, did: calls, reported, pins } = await createFakeNode({ ...buildable, nameless: [DB] });
    const result = await build({ ids: { web: OLD, db: DB }, giver: 'n1' });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect(calls).toEqual([`take ${retainedName(OLD)} from n1`, 'build web']);
    expect(reported).toEqual([
      `n1 has no ${retainedName(OLD)}. The images are built or pulled again, and may differ.`,
    ]);
    expect(pins[0]?.images).toEqual(bothImages);
  });

  it.each<[string, FakeNodeOptions, Record<string, string>, string, string[]]>([
    [
      'fails if the other node does not have an image',
      {},
      { web: WEB, db: DB },
      `n1 has no ${retainedName(WEB)}`,
      [`take ${retainedName(WEB)}`],
    ],
    ['fails if the release does not record an image', {}, { db: DB }, 'does not record the image of web', []],
    [
      'pulls an image that is named by its digest',
      { declared: { web: 'a@sha256:1', db: 'db:7' } },
      { db: DB },
      '',
      ['pull a'],
    ],
  ])('with giverOnly, %s', async (_what, more, ids, message, expected) => {
    const registry = { ...buildable.registry, 'a@sha256:1': WEB };
    const {
      build,
      did: calls,
      pins,
    } = await createFakeNode({ ...buildable, registry, nameless: [DB], ...more });
    const built = build({ ids, giver: 'n1', giverOnly: true });
    if (message === '') await expect(built).resolves.toMatchObject({ services: { web: WEB, db: DB } });
    else
      await expect(built).rejects.toMatchObject({
        code: 'not-found',
        message: expect.stringContaining(message),
      });
    expect(calls.map((each) => each.replace(/ from n1|@.*/g, ''))).toEqual(expected);
    expect(pins).toHaveLength(message === '' ? 1 : 0);
  });

  describe('if the other node cannot send a pulled image', () => {
    const step = { ids: { web: WEB, db: DB }, giver: 'n1' };
    const setup = { ...buildable, registry: { 'db:7': BEFORE }, given: [retainedName(WEB)] };

    it.each([true, false])('pulls it by digest and copies the others (giverOnly: %s)', async (giverOnly) => {
      const node = await createFakeNode({ ...setup, digests: { [`db@${DB}`]: 'served' }, owner: 'anna' });
      expect(await node.build({ ...step, giverOnly })).toMatchObject({ services: step.ids });
      expect(node.did.filter((each) => !each.startsWith('take'))).toEqual([`pull db@${DB} as anna`]);
      expect(node.names.get(retainedName(DB))).toBe(DB);
      expect(node.pins[0]?.images).toEqual(bothImages);
      expect(node.reported).toEqual([
        `n1 has no ${retainedName(DB)}. The same image was pulled by its digest.`,
      ]);
    });

    it('fails with giverOnly if the pull fails too, and reports why', async () => {
      const node = await createFakeNode({ ...setup, digests: { [`db@${DB}`]: 'rejected' } });
      await expect(node.build({ ...step, giverOnly: true })).rejects.toMatchObject({ code: 'not-found' });
      expect(node.reported).toEqual([`Cannot pull db@${DB}: toomanyrequests.`]);
    });

    it('pulls it by name if the registry does not have the digest', async () => {
      const node = await createFakeNode(setup);
      expect(await node.build(step)).toMatchObject({ services: { web: WEB, db: BEFORE } });
    });

    it('does not contact the registry in a failover if the node has an image of that name', async () => {
      const node = await createFakeNode({
        ...setup,
        digests: { [`db@${DB}`]: 'served' },
        names: { 'db:7': OLD },
      });
      expect(await node.build({ ...step, missing: true })).toMatchObject({ services: { db: OLD } });
      expect(node.did.filter((each) => each.startsWith('pull'))).toEqual([]);
    });
  });

  it('builds the images itself if the peers have no certificates for a transfer', async () => {
    const {
      build,
      did: calls,
      reported,
      pins,
    } = await createFakeNode({ ...buildable, nameless: [DB], given: null });
    const result = await build({ ids: { web: OLD, db: DB }, giver: 'n1' });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect([calls, reported]).toEqual([['build web'], []]);
    expect(pins[0]?.images).toEqual(bothImages);
  });

  it('builds only the selected services, and also pins the unchanged ones', async () => {
    const { build, did: calls, pins } = await createFakeNode({ ...buildable, nameless: [DB] });
    expect(await build({ services: ['web'], ids: { db: DB } })).toMatchObject({
      services: { web: WEB, db: DB },
    });
    expect(calls).toEqual(['build web']);
    expect(pins[0]?.images).toEqual(bothImages);
    const additional = await createFakeNode(buildable);
    expect(await additional.build({ services: ['web'] })).toMatchObject({ services: { web: WEB } });
    expect(additional.pins[0]?.images).toEqual({ web: retainedName(WEB) });
  });

  it('does not pull an image that is on the node if only missing images are requested', async () => {
    const { build, did: calls } = await createFakeNode({ ...buildable, names: { 'db:7': OLD } });
    expect(await build({ missing: true })).toMatchObject({ services: { db: OLD } });
    expect(calls).toEqual(['build web']);
  });
});

it('fails before pinning if an image is neither on the node nor pulled', async () => {
  const { build, pins } = await createFakeNode({ ...buildable, registry: {} });
  await expect(build()).rejects.toMatchObject({
    code: 'not-found',
    message: 'Image db:7 of service db is not on this node, and its `pull_policy` prevents a pull.',
    hint: expect.stringContaining('pull_policy'),
  });
  expect(pins).toEqual([]);
});

it('leaves a release that is pinned to the same images unchanged, and pins it again for other images', async () => {
  const { build, did: calls, pins, folder, ...rest } = await createFakeNode(buildable);
  const { services } = (await build()) as { services: Record<string, string> };
  calls.length = 0;
  // The app may be running from this directory.
  const file = join(folder, PINNED_FILE);
  await writeFile(file, `${await readFile(file, 'utf8')}\n`);
  const before = await readFile(file, 'utf8');
  expect(await build({ ids: services })).toMatchObject({ services, added: [] });
  expect([calls, pins.length, await readFile(file, 'utf8')]).toEqual([[], 1, before]);

  rest.names.set('older', OLD);
  rest.here.add(OLD);
  await build({ ids: { ...services, web: OLD } });
  expect(pins[1]?.images).toEqual({ web: retainedName(OLD), db: retainedName(DB) });
});

it('retains the running images before the new release reuses their names', async () => {
  const { build, here, names } = await createFakeNode({ ...buildable, names: { 'shop-web': OLD } });
  await build({ images: { 'shop-web': OLD, lost: 'sha256:9' } });
  expect(names.get('shop-web')).not.toBe(OLD);
  expect([names.get(retainedName(OLD)), here.has(OLD)]).toEqual([OLD, true]);
});

it('retains both images if two services run different images with the same name', async () => {
  const containers = [OLD, WEB].map((imageId) => ({ image: 'shop-web', imageId }));
  const { build, names } = await createFakeNode({ ...buildable, nameless: [OLD, WEB], containers });
  await build({ images: { 'shop-web': WEB } });
  expect([names.get(retainedName(OLD)), names.get(retainedName(WEB))]).toEqual([OLD, WEB]);
});

it('the undo removes only the tags that the build added', async () => {
  const { build, undoBuild, names } = await createFakeNode({
    ...buildable,
    names: { [retainedName(DB)]: DB, 'shop-web': OLD },
  });
  const fields = { images: { 'shop-web': OLD } };
  const result = await build(fields);
  expect(result).toMatchObject({ added: [retainedName(OLD), retainedName(WEB)] });
  // Undo without a result, and then twice, as may happen to any step.
  for (const each of [undefined, result, result]) await undoBuild(each, fields);
  expect([retainedName(OLD), retainedName(WEB), retainedName(DB)].map((name) => names.has(name))).toEqual([
    false,
    false,
    true,
  ]);
});

it.each<[string, FakeNodeOptions['logLimits'], boolean]>([
  ['json-file', { maxSize: '1m', maxFile: 2 }, true],
  ['local', { maxSize: '1m', maxFile: 2 }, false],
  ['json-file', undefined, false],
])(
  'with the logging driver %s and the log limits %j, pins the limits: %s',
  async (driver, logLimits, hasLimits) => {
    const { build, pins } = await createFakeNode({ ...buildable, driver, logLimits });
    await build();
    expect(pins.map((pin) => pin.logLimits)).toEqual([hasLimits ? logLimits : undefined]);
  },
);

it('pins an app for the tenant in the step, or otherwise for the tenant in the record', async () => {
  for (const [recorded, owner] of [
    ['alice', undefined],
    [undefined, 'alice'],
    [undefined, undefined],
  ]) {
    const { build, pins } = await createFakeNode({
      ...buildable,
      ...(recorded && { owner: recorded }),
    });
    await build(owner ? { owner } : {});
    const tenant = recorded || owner ? { name: 'alice', runtime: 'runsc' } : undefined;
    expect(pins.map((pin) => pin.tenant)).toEqual([tenant]);
  }
});

it('a Docker without a build policy builds only for operators, but still pulls for tenants', async () => {
  const { build, did: calls } = await createFakeNode({ ...buildable, version: '20.10.24+dfsg1' });
  await expect(build({ owner: 'alice' })).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('Docker 20.10.24+dfsg1'),
  });
  expect(calls).toEqual([]);
  await build();
  expect(calls).toEqual(['pull db:7', 'build web']);
  const pulled = await createFakeNode({ ...buildable, declared: { db: 'db:7' }, version: '20.10.24+dfsg1' });
  await pulled.build({ owner: 'alice' });
  expect(pulled.did).toEqual(['pull db:7']);
});

it("pins a release again for its tenant if an older peer pinned it as an operator's", async () => {
  const { build, pins } = await createFakeNode(buildable);
  // Pin it as an older version would, which ignores the owner.
  const { services } = (await build()) as { services: Record<string, string> };
  for (let i = 0; i < 2; i++) await build({ ids: services, owner: 'alice' });
  expect(pins.map(({ tenant }) => tenant?.name)).toEqual([undefined, 'alice']);
});

describe('the image IDs of a build step', () => {
  const action = { kind: 'build', folder: '', project: 'shop', images: {}, reuse: {} } as const;
  const given = (result: unknown) => ({
    results: new Map([['build@n1', result]]),
    waited: undefined,
    heldFor: undefined,
    landsFor: undefined,
  });

  it("are filled in from the master's result, except those that are already set", () => {
    const result = { images: {}, services: { web: WEB, db: DB }, added: [] };
    const filled = buildStep.fill?.({ ...action, from: 'build@n1', ids: { db: OLD } }, given(result));
    expect(filled?.ids).toEqual({ web: WEB, db: OLD });
  });

  it('stay unset if a master of version 0.1.0 returned no result', () => {
    expect(buildStep.fill?.({ ...action, from: 'build@n1' }, given(undefined))?.ids).toBeUndefined();
  });
});

/** Returns a past release that ran on `master`. */
const past = (id: string, image: string, master = 'n1') => ({
  record: record({ master }, id),
  images: { node: master, ids: { 'shop-web': image } },
  ended: null,
});
const deploy = (before: App, after: App, releases = [past('a', OLD), past('b', BEFORE)]) =>
  planDeploy({ ...input({ before, after }), releases });

describe('a slave retains the images that it may have to start', () => {
  it.each([
    ['if it copied them from the master', [retainedName(WEB), retainedName(DB)], WEB],
    ['if it built them itself because the master does not have them', [], 'sha256:9'],
  ])('%s', async (_, given, web) => {
    const placement = { master: 'n1', slave: 'n2' };
    const { steps } = deploy(placement, placement);
    const declared = { web: null, db: 'db:7' };
    const buildable = { built: { web: 'sha256:9' }, registry: { 'db:7': DB } };
    const slave = await createFakeNode({
      declared,
      ...buildable,
      given,
      names: { [retainedName(OLD)]: OLD, [retainedName('x')]: 'x' },
    });
    const services = { web: WEB, db: DB };
    const results = new Map<string, unknown>([['build@n1', { images: {}, services, added: [] }]]);
    const ready = steps.filter(({ id }) => id.endsWith('-ready@n2'));
    expect(ready.map(({ action }) => action.kind)).toEqual(['build', 'prune']);
    for (const { id, action } of ready) {
      const kind = stepKindOf(action);
      const fields = { results, waited: undefined, heldFor: undefined, landsFor: undefined };
      const filled = kind.by === 'node' && kind.fill ? kind.fill(action, fields) : action;
      if (filled?.kind === 'build')
        results.set(id, await slave.build({ ...filled, folder: slave.folder, project: 'shop' }));
      if (filled?.kind === 'prune') await slave.run({ ...filled, project: 'shop' });
    }
    const names = [...slave.names.keys()].filter((name) => name.startsWith('covey-kept/'));
    expect(names.toSorted()).toEqual([retainedName(OLD), retainedName(DB), retainedName(web)].toSorted());
  });
});

it("retains each service's image if several services use the same image name", () => {
  const before = past('a', OLD);
  const images = { ...before.images, services: { web: OLD, worker: WEB } };
  const running = [
    { id: 'c', service: 'web', name: 'w', image: 'shop-web', imageId: DB, spare: false, lasting: false },
  ];
  const given = input({ before: { master: 'n1', slave: 'n2' }, after: { master: 'n1', slave: 'n2' } });
  const plan = planDeploy({
    ...given,
    survey: { ...given.survey, containers: running },
    releases: [{ ...before, images }, past('b', BEFORE)],
  });
  for (const id of ['prune@n1', 'prune-ready@n2'] as const)
    expect(actionOf(plan, id as 'prune@n1')?.keep).toEqual([OLD, WEB, BEFORE, DB]);
});

describe('a node that no longer has a role in an app', () => {
  it('prunes the images that it had as the slave', () => {
    const plan = deploy({ master: 'n1', slave: 'n2' }, { master: 'n1', slave: 'n3' });
    expect(ids(plan).indexOf('prune@n2')).toBeGreaterThan(ids(plan).indexOf('commit@n4'));
    expect(actionOf(plan, 'prune@n2')).toMatchObject({ keep: [], everything: true });
    expect(actionOf(plan, 'prune@n1')?.everything).toBeUndefined();
    expect(actionOf(plan, 'prune@n1')?.keep).toEqual([OLD, BEFORE]);
  });

  it('retains the images of releases that ran on it, which a rollback would copy', () => {
    const releases = [past('a', OLD, 'n2'), past('b', BEFORE)];
    const plan = deploy({ master: 'n1', slave: 'n2' }, { master: 'n1' }, releases);
    expect(actionOf(plan, 'prune@n2')?.keep).toEqual([OLD]);
  });

  it('prunes all images if the app is destroyed, as does every live node', () => {
    const plan = planDestroy({
      coordinator: 'n4',
      root: '/deploy',
      project: identity.project,
      live: ['n1', 'n2', 'n3', 'n4'],
      existing: { name: identity.name, record: record({ master: 'n1', slave: 'n2' }, 'b'), index: 5 },
      survey: null,
    });
    expect(ids(plan).slice(-4)).toEqual(['prune@n1', 'prune@n2', 'prune@n3', 'prune@n4']);
    expect(actionOf(plan, 'prune@n3')).toMatchObject({ keep: [], everything: true });
  });
});
