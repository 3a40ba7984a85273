import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { clearStep } from '../../../src/engine/actions/clear.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { StepFakes } from '../../support/steps.ts';
import { store, useStore } from '../../support/store-fixture.ts';

useStore();

const VOLUME = 'shop_data';
const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'shop', fence: 1, operation: 'o' },
};
const write = (text: string) => writeFile(path.join(store.volumePath(VOLUME), 'row'), text);
const names = async () => (await store.snapshots(VOLUME)).map(({ name }) => name);
const marks = async () => (await store.snapshots(VOLUME)).map(({ mark }) => mark);

/**
 * Sets up a node that was down during a failover and must now clear the app. Docker does not remove
 * a volume that a container refers to, even a stopped one.
 * @param listsContainer whether Docker lists that container for the volume, or only rejects the
 * removal
 */
async function setUpNode({ listsContainer = true, shared = [] as string[] } = {}) {
  const deployRoot = await mkdtemp(path.join(tmpdir(), 'covey-left-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const state = { isNamed: true };
  const deps = {
    engine: {
      containers: async ({ volume }: { volume?: string } = {}) =>
        listsContainer && state.isNamed && volume === VOLUME ? [{ name: 'backup', state: 'exited' }] : [],
      volumes: async ({ project }: { project?: string } = {}) => (project ? [] : [VOLUME]),
      removeVolume: async () => {
        if (state.isNamed) throw new CoveyError('conflict', 'volume is in use - [backup]');
      },
      removeNetworks: async () => undefined,
    },
    store,
    registration: { registered: async () => [] },
    isShared: (name: string) => shared.includes(name),
    deployRoot,
  } as unknown as StepFakes;
  const leave = (leftTo: string, fields: { isFinal?: boolean; moved?: string[] } = {}) =>
    clearStep.run(
      deps,
      {
        kind: 'clear',
        name: 'shop',
        project: 'shop',
        folder: '',
        everything: true,
        volumes: [VOLUME],
        leftTo,
        past: [],
        ...fields,
      },
      options,
    );
  return { state, leave };
}

it.each([true, false])(
  'saves a volume that is in use only once, however often clearing is retried (container listed: %s)',
  async (listsContainer) => {
    await store.create(VOLUME);
    await write('nobody else has it');
    const { state, leave } = await setUpNode({ listsContainer });
    for (let attempt = 0; attempt < 4; attempt++)
      await expect(leave('n2')).rejects.toMatchObject({
        code: 'conflict',
        message: expect.stringContaining('backup'),
      });
    expect(await marks()).toEqual(['diverged']);
    state.isNamed = false;
    await leave('n2');
    expect(await marks()).toEqual(['diverged']);
    expect(await store.exists(VOLUME)).toBe(false);
  },
);

it('creates no snapshot per retry for new writes, and saves them when the volume is removed', async () => {
  await store.create(VOLUME);
  const { state, leave } = await setUpNode();
  for (const text of ['one', 'two', 'three']) {
    await write(text);
    await expect(leave('n2')).rejects.toMatchObject({ code: 'conflict' });
  }
  expect(await marks()).toEqual(['diverged']);
  state.isNamed = false;
  await leave('n2');
  expect(await marks()).toEqual(['diverged', 'diverged']);
});

it('accumulates no snapshots on the old master of a move while a container blocks clearing', async () => {
  await store.create(VOLUME);
  await write('sent');
  const { leave } = await setUpNode();
  for (const text of ['one', 'two', 'three']) {
    await write(text);
    await expect(leave('', { moved: [VOLUME] })).rejects.toMatchObject({ code: 'conflict' });
  }
  expect(await marks()).toEqual(['before-deploy']);
});

describe('on the old master of a move, which has already received a replica from the new master', () => {
  /** Returns the name of the replica. */
  async function moveAndReplicate(): Promise<string> {
    await store.create(VOLUME);
    await write('before the move');
    await store.snapshot(VOLUME);
    await store.create('elsewhere');
    await writeFile(path.join(store.volumePath('elsewhere'), 'row'), 'after the move');
    const sources = new Map([[VOLUME, store.volumePath('elsewhere')]]);
    return (await store.snapshotSetFrom(sources, { isForReplication: true }))[VOLUME] ?? '';
  }

  async function clear(): Promise<void> {
    const { state, leave } = await setUpNode();
    state.isNamed = false;
    await leave('', { moved: [VOLUME] });
    expect(await store.exists(VOLUME)).toBe(false);
  }

  it('a failover would start from that replica', async () => {
    const replica = await moveAndReplicate();
    await clear();
    expect((await store.newest(VOLUME))?.name).toBe(replica);
    expect(await marks()).toEqual([null, null]);
  });

  it('a write to the old volume is saved, and does not replace the replica', async () => {
    const replica = await moveAndReplicate();
    await write('by hand');
    await clear();
    expect((await store.newest(VOLUME))?.name).toBe(replica);
    const saved = (await store.snapshots(VOLUME)).find(({ mark }) => mark === 'before-deploy');
    expect(await readFile(path.join(saved?.subvolume.path ?? '', 'row'), 'utf8')).toBe('by hand');
  });
});

it('saves the writes since the last replication, although the other node has the newest snapshot', async () => {
  await store.create(VOLUME);
  await write('replicated');
  const replicated = await store.snapshot(VOLUME);
  const { leave } = await setUpNode({ shared: [replicated] });
  await expect(leave('n2')).rejects.toMatchObject({ code: 'conflict' });
  expect(await names()).toEqual([replicated]);
  await write('since');
  for (let attempt = 0; attempt < 2; attempt++)
    await expect(leave('n2')).rejects.toMatchObject({ code: 'conflict' });
  expect(await marks()).toEqual([null, 'diverged']);
});

it.each([
  { hasData: true, expected: [null, 'removed'] },
  { hasData: false, expected: [null] },
])(
  'a destroy leaves a safety snapshot only if the volume has data: $hasData',
  async ({ hasData, expected }) => {
    await store.create(VOLUME);
    if (hasData) await write('an order');
    const { state, leave } = await setUpNode();
    state.isNamed = false;
    await leave('', { isFinal: true });
    expect(await marks()).toEqual(expected);
  },
);
