import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { clearStep } from '../../../src/engine/actions/clear.ts';
import { surveyStep } from '../../../src/engine/actions/survey.ts';
import type { StepFakes } from '../../support/steps.ts';
import { reopenStore, store, useStore } from '../../support/store-fixture.ts';

useStore();

const VOLUME = 'foo_db';
const file = () => path.join(store.volumePath(VOLUME), 'row');
const markers = async () =>
  (await readdir(path.join(store.root, 'volumes'))).filter((name) => name.startsWith('.'));
const names = async () => (await store.snapshots(VOLUME)).map(({ name }) => name);
const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'foo', fence: 1, operation: 'o' },
};

/** Sets up a node that has received an initial copy and the final state, but has no live volume. */
async function received(): Promise<{ first: string; last: string }> {
  await store.create(VOLUME);
  await writeFile(file(), 'first');
  const first = await store.snapshot(VOLUME);
  await writeFile(file(), 'last');
  const last = await store.snapshot(VOLUME);
  await store.remove(VOLUME);
  return { first, last };
}

describe('a provisional volume', () => {
  it('is listed as live, and is replaced without a safety snapshot even if it was modified', async () => {
    const { first, last } = await received();
    await store.restore(VOLUME, first, { provisional: true });
    expect([await store.list(), await store.provisional()]).toEqual([[VOLUME], [VOLUME]]);
    expect(await readFile(file(), 'utf8')).toBe('first');
    await writeFile(file(), 'of an image');
    expect(await store.restore(VOLUME, last)).toEqual({ from: last, kept: null });
    expect(await readFile(file(), 'utf8')).toBe('last');
    expect([await store.provisional(), await markers(), await names()]).toEqual([[], [], [first, last]]);
    // The volume is no longer provisional, so the next restore saves it.
    expect((await store.restore(VOLUME, first)).kept).toMatch(/@\+before-restore$/);
  });

  it('can be replaced by another provisional volume, and stays provisional after a restart', async () => {
    const { first, last } = await received();
    for (const each of [first, last]) {
      await store.restore(VOLUME, each, { provisional: true });
      await reopenStore();
      expect(await store.provisional()).toEqual([VOLUME]);
    }
    expect(await names()).toEqual([first, last]);
  });

  it('loses its marker when it is removed, and a stale marker does not affect a new volume', async () => {
    const { first } = await received();
    await store.restore(VOLUME, first, { provisional: true });
    const [marker = ''] = await markers();
    const text = await readFile(path.join(store.root, 'volumes', marker), 'utf8');
    await store.remove(VOLUME);
    expect([await store.provisional(), await markers()]).toEqual([[], []]);
    await writeFile(path.join(store.root, 'volumes', marker), text);
    expect(await store.provisional()).toEqual([]);
    await store.create(VOLUME);
    expect(await store.provisional()).toEqual([]);
    await reopenStore();
    expect(await markers()).toEqual([]);
  });
});

/** A node whose Docker has no container of the app and lists the volumes of the store. */
const deps = () =>
  ({
    engine: {
      containers: async () => [],
      volumes: async ({ project }: { project?: string } = {}) => (project ? [] : store.list()),
      removeVolume: async (volume: string) => store.remove(volume),
      removeNetworks: async () => undefined,
    },
    store,
    registration: { registered: async () => [] },
    isShared: () => false,
    cutover: { hold: 30_000, drain: 5_000 },
  }) as unknown as StepFakes;

it('omits a leftover provisional volume from a survey, and clears it without a snapshot', async () => {
  const { first, last } = await received();
  await store.restore(VOLUME, first, { provisional: true });
  await writeFile(file(), 'of an image');
  const app = { name: 'foo', project: 'foo' };
  const surveyAction = { kind: 'survey' as const, ...app, volumes: [VOLUME], replicas: true };
  expect(await surveyStep.run(deps(), surveyAction, options)).toMatchObject({
    volumes: [],
    creates: true,
    replicas: { [VOLUME]: { snapshot: last } },
  });
  const deployRoot = await mkdtemp(path.join(tmpdir(), 'covey-clear-'));
  const clearAction = {
    kind: 'clear' as const,
    ...app,
    folder: '',
    everything: true,
    volumes: [],
    leftTo: 'n1',
  };
  await clearStep.run({ ...deps(), deployRoot }, clearAction, options);
  expect([await store.list(), await names()]).toEqual([[], [first, last]]);
  await rm(deployRoot, { recursive: true });
});
