import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { type Compose, createCompose } from '../../../../src/docker/compose/compose.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../../support/docker-tools.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';
import { store, useStore } from '../../../support/store-fixture.ts';

useStore();

const engine = createDockerEngine();
const signal = AbortSignal.timeout(300_000);
const options = { signal, report: () => undefined, mandate: { app: 'foo', fence: 1, operation: 'o' } };
let compose: Compose;
let directory: string;
let project: string;

beforeAll(async () => {
  compose = createCompose(await dockerTools());
}, 300_000);
beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'covey-create-'));
  project = `coveytest${randomBytes(3).toString('hex')}`;
});
afterEach(async () => {
  await compose.down(directory, project, { removeVolumes: true });
  await runCommand('docker', ['image', 'rm', '--force', `${project}-web`]);
  await rm(directory, { recursive: true });
}, 120_000);

/**
 * Builds a release with two services. The image of `web` has files at its volumes' mount points.
 * The store's volumes are bind-mounted through the `local` driver, because Docker Engine never
 * forgets a plugin driver such as covey's.
 */
async function buildRelease(): Promise<void> {
  const volume = (name: string) =>
    `  ${name}:\n    driver_opts: {type: none, o: bind, device: ${store.volumePath(`${project}_${name}`)}}\n`;
  const file = `services:
  db:
    image: ${TINY_IMAGE}
    command: ['sleep', '600']
    init: true
  web:
    build: .
    command: ['sleep', '600']
    init: true
    depends_on: [db]
    volumes: ['data:/data', 'empty:/empty', 'cache:/cache']
volumes:
${volume('data')}${volume('empty')}  cache:
`;
  await writeFile(path.join(directory, 'compose.yml'), file);
  await writeFile(path.join(directory, 'seed'), 'of the image');
  const copies = ['data', 'empty', 'cache'].map((name) => `COPY seed /${name}/seed\n`).join('');
  await writeFile(path.join(directory, 'Dockerfile'), `FROM ${TINY_IMAGE}\n${copies}`);
  await compose.build(directory, project, { signal });
}

/**
 * Creates the snapshots that two sends would deliver for both volumes. `data` is written before
 * each send, and `empty` only before the second.
 */
async function receiveSnapshots() {
  const first: Record<string, string> = {};
  const last: Record<string, string> = {};
  for (const [name, rows] of [
    ['data', ['first', 'last']],
    ['empty', [null, 'last']],
  ] as const) {
    const volume = `${project}_${name}`;
    await store.create(volume);
    for (const [index, text] of rows.entries()) {
      if (text !== null) await writeFile(path.join(store.volumePath(volume), 'row'), text);
      (index === 0 ? first : last)[volume] = await store.snapshot(volume);
    }
    await store.remove(volume);
  }
  return { first, last, volumes: Object.keys(first) };
}

async function prepareMove() {
  await buildRelease();
  const { first, last, volumes } = await receiveSnapshots();
  const allowed: string[] = [];
  const mounts = { allow: () => void allowed.push('allow'), revoke: () => void allowed.push('revoke') };
  const actions = actionsWith({
    compose,
    engine,
    store,
    mounts,
    dockerConfig: '',
  } as unknown as StepFakes);
  const location = { folder: directory, project };
  const newVolumes = [`${project}_cache`];
  const snapshots = { snapshots: first, from: '' };
  const create: Action = { kind: 'create', ...location, volumes, ...snapshots, newVolumes, scripted: false };
  const adopt: Action = { kind: 'adopt', project, volumes, snapshots: last, from: '', present: [] };
  const start: Action = { kind: 'start', ...location, newVolumes };
  return { actions, create, adopt, start, allowed, volumes };
}

const containers = async () =>
  (await engine.containers({ project, signal })).map(({ id, service, state }) => ({ id, service, state }));
const read = (name: string, file: string) =>
  readFile(path.join(store.volumePath(`${project}_${name}`), file), 'utf8');
const snapshotKinds = async () => (await store.snapshots()).map(({ kind }) => kind);
const dockerVolumes = () => engine.volumes({ project, signal });

it('starts the containers that were created in advance, on the data that arrived later', async () => {
  const { actions, create, adopt, start, allowed, volumes } = await prepareMove();
  await actions.run(create, options);
  expect(allowed).toEqual(['allow', 'revoke']);
  const created = await containers();
  expect(created.map(({ service, state }) => [service, state])).toEqual([
    ['db', 'created'],
    ['web', 'created'],
  ]);
  expect(await store.provisional()).toEqual(volumes);
  // Docker has filled the empty volume from the image.
  expect([await read('data', 'row'), await read('empty', 'seed')]).toEqual(['first', 'of the image']);

  expect(await actions.run(adopt, options)).toEqual({ kept: {} });
  await actions.run(start, options);
  expect(await containers()).toEqual(created.map((each) => ({ ...each, state: 'running' })));
  expect(await store.provisional()).toEqual([]);
  const { id = '' } = created.find(({ service }) => service === 'web') ?? {};
  const seen = await engine.exec(id, ['cat', '/data/row', '/empty/row', '/cache/seed'], { signal });
  expect(seen.stdout).toBe('lastlastof the image');
  await expect(read('empty', 'seed')).rejects.toMatchObject({ code: 'ENOENT' });
  expect(await snapshotKinds()).toEqual(['plain', 'plain', 'plain', 'plain']);
}, 120_000);

it.each([
  ['create', ['create']],
  ['adopt', ['create', 'adopt']],
  ['start', ['create', 'adopt', 'start']],
])(
  'an undo after the %s step leaves only the received snapshots',
  async (_, stepNames) => {
    const { actions, ...steps } = await prepareMove();
    const chain = stepNames.map((kind) => steps[kind as 'create' | 'adopt' | 'start']);
    for (const each of chain) await actions.run(each, options);
    for (let i = 0; i < 2; i++) {
      for (const each of chain.toReversed()) await actions.undo(each, undefined, options);
      expect([await containers(), await dockerVolumes(), await store.list()]).toEqual([[], [], []]);
    }
    expect(await snapshotKinds()).toEqual(['plain', 'plain', 'plain', 'plain']);
  },
  120_000,
);
