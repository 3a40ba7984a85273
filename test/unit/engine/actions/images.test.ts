import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { SEALED_FILE } from '../../../../src/docker/compose/sealed.ts';
import { build } from '../../../../src/engine/actions/images.ts';
import { kindOf } from '../../../../src/engine/actions/table.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { planDestroy } from '../../../../src/engine/planner/destroy.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { type App, actionOf, identity, ids, input, record } from '../planner/cases.ts';
import { kept, type Node, node, OF_ANOTHER } from './images-node.ts';

const [OLD, BEFORE, WEB, DB] = ['sha256:0', 'sha256:1', 'sha256:2', 'sha256:3'] as const;
const declared = { web: null, db: 'db:7' };
const made = { declared, registry: { 'db:7': DB }, built: { web: WEB } };
const both = { web: kept(WEB), db: kept(DB) };

describe('a release is sealed with the images', () => {
  it('that are built and pulled for it, whoever is called so a moment later', async () => {
    const { build, did, seals, names } = await node({ ...made, isNameTaken: true });
    expect(await build()).toEqual({
      images: { 'shop-web': WEB, 'db:7': DB },
      services: { web: WEB, db: DB },
      origins: { [WEB]: {}, [DB]: { 'db:7': 'sha256:of-db:7' } },
      architecture: NODE_ARCHITECTURE,
      added: [kept(WEB), kept(DB)],
    });
    expect(did).toEqual(['pull db:7', 'build web']);
    expect(seals).toEqual([{ images: both, logBounds: undefined }]);
    expect([names.get(kept(WEB)), names.get(kept(DB))]).toEqual([WEB, DB]);
    expect(names.get('shop-web')).toBe(OF_ANOTHER);
  });

  it('of which it tells what they came from, also where the build took that from here', async () => {
    const { build } = await node({ ...made, bases: { 'node:24': 'sha256:n', 'own:1': '' } });
    const bases = { 'node:24': 'sha256:n', 'own:1': 'sha256:of-own:1' };
    expect(await build()).toMatchObject({ origins: { [WEB]: bases } });
  });

  it('and says where the members of its services are, but for nodes that are forgotten', async () => {
    const { build, seals } = await node(made);
    await build({ members: { services: ['db'], nodes: ['n1', 'n2', 'n3'] } });
    const addresses = { n1: '10.0.0.1', n2: '10.0.0.2' };
    expect(seals[0]?.members).toEqual({ services: ['db'], node: 'n1', nodes: ['n1', 'n2', 'n3'], addresses });
  });

  it('that it is to have by their names, as plans and journals of version 0.1.0 say', async () => {
    const { build, did, seals } = await node({ ...made, nameless: [OLD] });
    const reuse = { 'shop-web': OLD, gone: 'sha256:9' };
    expect(await build({ reuse })).toMatchObject({ services: { web: OLD, db: DB } });
    expect(did).toEqual(['pull db:7']);
    expect(seals[0]?.images).toEqual({ web: kept(OLD), db: kept(DB) });
  });

  it('that it is to have by service, which goes before the name', async () => {
    const { build, did, seals } = await node({ ...made, nameless: [OLD, WEB, DB] });
    const result = await build({ reuse: { 'shop-web': OLD, 'db:7': DB }, ids: { web: WEB } });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect(did).toEqual([]);
    expect(seals[0]?.images).toEqual(both);
  });

  it('that another node has, of which only those are taken that are not here', async () => {
    const { build, undoBuild, did, seals, names } = await node({
      ...made,
      nameless: [DB],
      given: [kept(WEB)],
    });
    const result = await build({ ids: { web: WEB, db: DB }, giver: 'n1' });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect(did).toEqual([`take ${kept(WEB)} from n1`]);
    expect(seals[0]?.images).toEqual(both);
    await undoBuild(result);
    expect([...names.keys()]).toEqual([]);
  });

  it('that are made anew where the other node lacks one, and that is said', async () => {
    const { build, did, said, seals } = await node({ ...made, nameless: [DB] });
    const result = await build({ ids: { web: OLD, db: DB }, giver: 'n1' });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect(did).toEqual([`take ${kept(OLD)} from n1`, 'build web']);
    expect(said).toEqual([`n1 has no ${kept(OLD)}. The images are built or pulled again, and may differ.`]);
    expect(seals[0]?.images).toEqual(both);
  });

  it.each<[string, Node, Record<string, string>, string, string[]]>([
    ['the other node lacks one', {}, { web: WEB, db: DB }, `n1 has no ${kept(WEB)}`, [`take ${kept(WEB)}`]],
    ['it is not known which one it had', {}, { db: DB }, 'does not record the image of web', []],
    [
      'it is a matter of a digest',
      { declared: { web: 'a@sha256:1', db: 'db:7' } },
      { db: DB },
      '',
      ['pull a'],
    ],
  ])('that are the very same, or none, where %s', async (_what, more, ids, message, expected) => {
    const registry = { ...made.registry, 'a@sha256:1': WEB };
    const { build, did, seals } = await node({ ...made, registry, nameless: [DB], ...more });
    const built = build({ ids, giver: 'n1', giverOnly: true });
    if (message === '') await expect(built).resolves.toMatchObject({ services: { web: WEB, db: DB } });
    else
      await expect(built).rejects.toMatchObject({
        code: 'not-found',
        message: expect.stringContaining(message),
      });
    expect(did.map((each) => each.replace(/ from n1|@.*/g, ''))).toEqual(expected);
    expect(seals).toHaveLength(message === '' ? 1 : 0);
  });

  it('that each node makes itself where without certificates none gives them', async () => {
    const { build, did, said, seals } = await node({ ...made, nameless: [DB], given: null });
    const result = await build({ ids: { web: OLD, db: DB }, giver: 'n1' });
    expect(result).toMatchObject({ services: { web: WEB, db: DB } });
    expect([did, said]).toEqual([['build web'], []]);
    expect(seals[0]?.images).toEqual(both);
  });

  it('of the services alone that a node has, and of what stays as it is', async () => {
    const { build, did, seals } = await node({ ...made, nameless: [DB] });
    expect(await build({ services: ['web'], ids: { db: DB } })).toMatchObject({
      services: { web: WEB, db: DB },
    });
    expect(did).toEqual(['build web']);
    expect(seals[0]?.images).toEqual(both);
    const further = await node(made);
    expect(await further.build({ services: ['web'] })).toMatchObject({ services: { web: WEB } });
    expect(further.seals[0]?.images).toEqual({ web: kept(WEB) });
  });

  it('that are here, where it must not wait for a registry', async () => {
    const { build, did } = await node({ ...made, names: { 'db:7': OLD } });
    expect(await build({ missing: true })).toMatchObject({ services: { db: OLD } });
    expect(did).toEqual(['build web']);
  });
});

it('an image that is nowhere fails the release before it is sealed', async () => {
  const { build, seals } = await node({ ...made, registry: {} });
  await expect(build()).rejects.toMatchObject({
    code: 'not-found',
    message: 'Image db:7 of service db is not on this node, and its `pull_policy` prevents a pull.',
    hint: expect.stringContaining('pull_policy'),
  });
  expect(seals).toEqual([]);
});

it('a folder that is sealed with the same images is left as it is, and sealed anew with others', async () => {
  const { build, did, seals, folder, ...rest } = await node(made);
  const { services } = (await build()) as { services: Record<string, string> };
  did.length = 0;
  // The app may run from there.
  const file = join(folder, SEALED_FILE);
  await writeFile(file, `${await readFile(file, 'utf8')}\n`);
  const before = await readFile(file, 'utf8');
  expect(await build({ ids: services })).toMatchObject({ services, added: [] });
  expect([did, seals.length, await readFile(file, 'utf8')]).toEqual([[], 1, before]);

  rest.names.set('older', OLD);
  rest.here.add(OLD);
  await build({ ids: { ...services, web: OLD } });
  expect(seals[1]?.images).toEqual({ web: kept(OLD), db: kept(DB) });
});

it('the images of what runs have a name that keeps them before the release takes theirs', async () => {
  const { build, here, names } = await node({ ...made, names: { 'shop-web': OLD } });
  await build({ images: { 'shop-web': OLD, lost: 'sha256:9' } });
  expect(names.get('shop-web')).not.toBe(OLD);
  expect([names.get(kept(OLD)), here.has(OLD)]).toEqual([OLD, true]);
});

it('services that run with different images of one name keep both', async () => {
  const containers = [OLD, WEB].map((imageId) => ({ image: 'shop-web', imageId }));
  const { build, names } = await node({ ...made, nameless: [OLD, WEB], containers });
  await build({ images: { 'shop-web': WEB } });
  expect([names.get(kept(OLD)), names.get(kept(WEB))]).toEqual([OLD, WEB]);
});

it('the undo takes away the names that came with the release, and no other', async () => {
  const { build, undoBuild, names } = await node({
    ...made,
    names: { [kept(DB)]: DB, 'shop-web': OLD },
  });
  const about = { images: { 'shop-web': OLD } };
  const result = await build(about);
  expect(result).toMatchObject({ added: [kept(OLD), kept(WEB)] });
  // twice, as any step may be, and where nothing is known of what was done
  for (const each of [undefined, result, result]) await undoBuild(each, about);
  expect([kept(OLD), kept(WEB), kept(DB)].map((name) => names.has(name))).toEqual([false, false, true]);
});

it.each<[string, Node['logBounds'], boolean]>([
  ['json-file', { maxSize: '1m', maxFile: 2 }, true],
  ['local', { maxSize: '1m', maxFile: 2 }, false],
  ['json-file', undefined, false],
])(
  'where Docker logs by %s, with the bounds %j of the settings: %s',
  async (driver, logBounds, isBounded) => {
    const { build, seals } = await node({ ...made, driver, logBounds });
    await build();
    expect(seals.map((seal) => seal.logBounds)).toEqual([isBounded ? logBounds : undefined]);
  },
);

it('an app is sealed as that of its tenant, whom the step names, or else the record', async () => {
  for (const [recorded, owner] of [
    ['alice', undefined],
    [undefined, 'alice'],
    [undefined, undefined],
  ]) {
    const { build, seals } = await node({ ...made, ...(recorded && { owner: recorded }) });
    await build(owner ? { owner } : {});
    const tenant = recorded || owner ? { name: 'alice', runtime: 'runsc' } : undefined;
    expect(seals.map((seal) => seal.tenant)).toEqual([tenant]);
  }
});

it('a Docker that lets builds ask what only the node reaches builds for operators alone', async () => {
  const { build, did } = await node({ ...made, version: '20.10.24+dfsg1' });
  await expect(build({ owner: 'alice' })).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('Docker 20.10.24+dfsg1'),
  });
  expect(did).toEqual([]);
  await build();
  expect(did).toEqual(['pull db:7', 'build web']);
  const pulled = await node({ ...made, declared: { db: 'db:7' }, version: '20.10.24+dfsg1' });
  await pulled.build({ owner: 'alice' });
  expect(pulled.did).toEqual(['pull db:7']);
});

it("a folder that a peer sealed as an operators' app is sealed anew as the tenant's", async () => {
  const { build, seals } = await node(made);
  // By an older version, which does not read whose it is.
  const { services } = (await build()) as { services: Record<string, string> };
  for (let i = 0; i < 2; i++) await build({ ids: services, owner: 'alice' });
  expect(seals.map(({ tenant }) => tenant?.name)).toEqual([undefined, 'alice']);
});

describe('what a node is to have', () => {
  const action = { kind: 'build', folder: '', project: 'shop', images: {}, reuse: {} } as const;
  const given = (result: unknown) => ({
    results: new Map([['build@n1', result]]),
    waited: undefined,
    heldFor: undefined,
    landsFor: undefined,
  });

  it('is filled in from what the master has made, but for what is known already', () => {
    const result = { images: {}, services: { web: WEB, db: DB }, added: [] };
    const filled = build.fill?.({ ...action, from: 'build@n1', ids: { db: OLD } }, given(result));
    expect(filled?.ids).toEqual({ web: WEB, db: OLD });
  });

  it('is not known where the master is of version 0.1.0, which tells nothing', () => {
    expect(build.fill?.({ ...action, from: 'build@n1' }, given(undefined))?.ids).toBeUndefined();
  });
});

/** A release that ran on `master`. */
const past = (id: string, image: string, master = 'n1') => ({
  record: record({ master }, id),
  images: { node: master, ids: { 'shop-web': image } },
  ended: null,
});
const deploy = (before: App, after: App, releases = [past('a', OLD), past('b', BEFORE)]) =>
  planDeploy({ ...input({ before, after }), releases });

describe('a slave keeps the images that it may start', () => {
  it.each([
    ['that it took from the master', [kept(WEB), kept(DB)], WEB],
    ['that it made itself, since the master lacks them', [], 'sha256:9'],
  ])('%s', async (_, given, web) => {
    const places = { master: 'n1', slave: 'n2' };
    const { steps } = deploy(places, places);
    const declared = { web: null, db: 'db:7' };
    const made = { built: { web: 'sha256:9' }, registry: { 'db:7': DB } };
    const slave = await node({ declared, ...made, given, names: { [kept(OLD)]: OLD, [kept('x')]: 'x' } });
    const services = { web: WEB, db: DB };
    const results = new Map<string, unknown>([['build@n1', { images: {}, services, added: [] }]]);
    const ready = steps.filter(({ id }) => id.endsWith('-ready@n2'));
    expect(ready.map(({ action }) => action.kind)).toEqual(['build', 'prune']);
    for (const { id, action } of ready) {
      const kind = kindOf(action);
      const about = { results, waited: undefined, heldFor: undefined, landsFor: undefined };
      const filled = kind.by === 'node' && kind.fill ? kind.fill(action, about) : action;
      if (filled?.kind === 'build')
        results.set(id, await slave.build({ ...filled, folder: slave.folder, project: 'shop' }));
      if (filled?.kind === 'prune') await slave.run({ ...filled, project: 'shop' });
    }
    const names = [...slave.names.keys()].filter((name) => name.startsWith('covey-kept/'));
    expect(names.toSorted()).toEqual([kept(OLD), kept(DB), kept(web)].toSorted());
  });
});

it('images of one name are kept for each service that has another one', () => {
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

describe('a node that has no part in an app any more', () => {
  it('lets go of the images that it had as its slave', () => {
    const plan = deploy({ master: 'n1', slave: 'n2' }, { master: 'n1', slave: 'n3' });
    expect(ids(plan).indexOf('prune@n2')).toBeGreaterThan(ids(plan).indexOf('commit@n4'));
    expect(actionOf(plan, 'prune@n2')).toMatchObject({ keep: [], everything: true });
    expect(actionOf(plan, 'prune@n1')?.everything).toBeUndefined();
    expect(actionOf(plan, 'prune@n1')?.keep).toEqual([OLD, BEFORE]);
  });

  it('keeps those of releases that ran there, which a rollback takes from it', () => {
    const releases = [past('a', OLD, 'n2'), past('b', BEFORE)];
    const plan = deploy({ master: 'n1', slave: 'n2' }, { master: 'n1' }, releases);
    expect(actionOf(plan, 'prune@n2')?.keep).toEqual([OLD]);
  });

  it('lets go of them all where the app is destroyed, as every live node does: it may have been away before', () => {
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
