// The undo of a partial deploy on a real store. A service exits if its volume has the row `broken`.

import { readFile, writeFile } from 'node:fs/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { startStep, stopStep } from '../../../src/engine/actions/containers.ts';
import { snapshotStep } from '../../../src/engine/actions/snapshots.ts';
import { selectExpiredLabeledSnapshots } from '../../../src/volumes/labeled-retention.ts';
import { pathOutsideStore, store, useStore } from '../../support/store-fixture.ts';
import { container } from '../../unit/peer/reconcile/loop-fixture.ts';

useStore();

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'shop', fence: 1, operation: 'o' },
};
const SERVICES = ['kept', 'replaced'];
const HELD = { reachable: ['kept'], buffering: [], spared: [] };
let snapshots: Record<string, string>;

const write = (volume: string, text: string) => writeFile(`${store.volumePath(volume)}/row`, text);
const read = (volume: string) => readFile(`${store.volumePath(volume)}/row`, 'utf8');
const rows = () => Promise.all(SERVICES.map(read));

beforeEach(async () => {
  for (const volume of SERVICES) {
    await store.create(volume);
    await write(volume, 'before');
  }
  snapshots = await store.snapshotSet(SERVICES);
  await write('kept', 'confirmed');
  await write('replaced', 'broken');
});

/** @param others containers of other projects */
async function undo(keptData: object | undefined, others: object[] = []) {
  const folder = pathOutsideStore('release');
  const own = SERVICES.map((id) =>
    container(`shop-${id}-1`, 'shop', {
      id,
      service: id,
      workingDir: folder,
      state: id === 'kept' ? 'running' : 'exited',
      startedAt: new Date(0),
      mounts: [{ name: id, volume: true, writable: true, source: store.volumePath(id) }],
    }),
  );
  const stopped: string[] = [];
  /** Each start, with the row that the service found. */
  const started: string[] = [];
  const update = (id: string, state: object) => Object.assign(own[SERVICES.indexOf(id)], state);
  const engine = {
    containers: async ({ project, volume }) =>
      volume ? [] : structuredClone([...own, ...(project ? [] : others)]),
    stoppingContainers: async () => [],
    logs: async () => '',
    stopContainer: async (id: string) => stopped.push(update(id, { state: 'exited' }).id),
    async startContainer(id: string) {
      const row = await read(id);
      started.push(`${id}: ${row}`);
      update(id, row === 'broken' ? { exitCode: 1 } : { state: 'running', exitCode: 0 });
    },
  };
  const compose = { up: async () => undefined, withSecrets: (_dir, _project, work) => work() };
  const deps = { engine, compose, store, health: { timeout: 10_000, steady: 0 } };
  const partial = {
    services: ['replaced'],
    restarts: SERVICES,
    next: '/next',
    data: { snapshots, keptData },
  };
  const action = { kind: 'stop', folder, project: 'shop', images: {}, running: true, partial };
  const remarks = (await stopStep.undo(deps, action, undefined, options)).join('\n');
  return { remarks, stopped, started, states: own.map(({ state }) => state) };
}

it('restores all volumes together, and names the snapshots with the later writes', async () => {
  const { remarks, states } = await undo(HELD);
  expect([await rows(), states]).toEqual([
    ['before', 'before'],
    ['running', 'running'],
  ]);
  const [saved = ''] = /kept@\S+@\+discarded/.exec(remarks) ?? [];
  expect(await readFile(`${store.snapshotPath(saved)}/row`, 'utf8')).toBe('confirmed');
});

it('starts no kept worker on snapshots that do not help, because its writes would be discarded', async () => {
  snapshots = await store.snapshotSet(SERVICES);
  await write('kept', 'newest');
  const { remarks, started } = await undo(HELD);
  expect(started.filter((line) => line.startsWith('kept'))).toEqual(['kept: newest']);
  expect(await rows()).toEqual(['newest', 'broken']);
  expect(remarks).toMatch(/writes of that attempt as kept@\S+@\+discarded/);
});

it('leaves the services that work alone if no requests are held', async () => {
  const { stopped } = await undo(undefined);
  expect([await rows(), stopped]).toEqual([['confirmed', 'before'], ['replaced']]);
});

it('finishes a restore that was interrupted between two volumes', async () => {
  await store.restore('replaced', snapshots.replaced, { keep: false });
  expect((await undo(HELD)).remarks).toContain('interrupted');
  expect(await rows()).toEqual(['before', 'before']);
});

it('discards no later write if it is repeated', async () => {
  await undo(HELD);
  await write('kept', 'later');
  await undo(HELD);
  expect(await rows()).toEqual(['later', 'before']);
});

it('restores nothing while a container of another project writes to a volume', async () => {
  const mounts = [{ writable: true, source: store.volumePath('kept') }];
  const { remarks, stopped } = await undo(HELD, [container('importer', 'other', { mounts })]);
  expect([await rows(), stopped]).toEqual([['confirmed', 'broken'], []]);
  expect(remarks).toContain('could not make the previous release work');
});

it('retains the snapshots that it names for two weeks', async () => {
  await write('replaced', 'migrated');
  const name = `${snapshots.kept}@+before-deploy`;
  expect((await undo(HELD)).remarks).toContain(name);
  const all = await store.snapshots('kept');
  const expiredAfter = (days: number) => selectExpiredLabeledSnapshots(all, Date.now() + days * 86_400_000);
  expect([expiredAfter(13), expiredAfter(15)]).toEqual([[], [name]]);
});

describe('if no service has kept running', () => {
  /** Undoes the `start` and `snapshot` steps, after the new release's container has reached `state`. */
  async function undoStart(state: string, writes: object) {
    const folder = pathOutsideStore('next');
    let all = [container('shop-worker-1', 'shop', { service: 'worker', workingDir: folder, state })];
    const engine = {
      containers: async ({ volume }) => (volume ? [] : all),
      stopContainer: async () => undefined,
      removeContainer: async () => {
        all = [];
      },
      volumes: async () => [],
    };
    const deps = { engine, store };
    const start = {
      folder,
      project: 'shop',
      newVolumes: [],
      writes: { published: [], discarded: [], ...writes },
    };
    // An undo may be repeated once the containers are gone.
    for (const _ of [1, 2]) await startStep.undo(deps, start, undefined, options);
    const snapshot = { project: 'shop', keepsConfirmedWrites: 'snapshots' in writes };
    await snapshotStep.undo(deps, snapshot, { snapshots }, options);
    return (await store.snapshots('kept')).flatMap(({ mark }) => mark ?? []);
  }

  it('keeps the data if a new service has started', async () => {
    expect(await undoStart('exited', { snapshots })).toEqual(['before-deploy']);
    expect(await rows()).toEqual(['confirmed', 'broken']);
  });

  it('restores the data if no new service has started', async () => {
    expect(await undoStart('created', { snapshots })).toEqual(['undone']);
    expect(await rows()).toEqual(['before', 'before']);
  });

  it('marks the writes of a started service that it has to discard', async () => {
    expect(await undoStart('exited', { discarded: SERVICES })).toEqual(['discarded']);
    expect(await rows()).toEqual(['before', 'before']);
  });
});
