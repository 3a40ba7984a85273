import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { clear } from '../../../src/engine/actions/clear.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { store, useStore } from '../../support/one-store.ts';
import type { StepFakes } from '../../support/steps.ts';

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
 * A node that was away while another took the app over, and is to leave it. Docker removes no
 * volume that a container names, be it stopped.
 * @param tells whether Docker lists that container for the volume; else it only refuses
 */
async function node({ tells = true, shared = [] as string[] } = {}) {
  const deployRoot = await mkdtemp(path.join(tmpdir(), 'covey-left-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const state = { isNamed: true };
  const deps = {
    engine: {
      containers: async ({ volume }: { volume?: string } = {}) =>
        tells && state.isNamed && volume === VOLUME ? [{ name: 'backup', state: 'exited' }] : [],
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
  const leave = (leftTo: string) =>
    clear.run(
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
      },
      options,
    );
  return { state, leave };
}

it.each([true, false])(
  'data that a container holds on to is put aside once, however often the node tries to leave it (%s)',
  async (tells) => {
    await store.create(VOLUME);
    await write('nobody else has it');
    const { state, leave } = await node({ tells });
    for (let tries = 0; tries < 4; tries++)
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

it('what is written meanwhile costs no snapshot at each try, and is kept when the volume goes', async () => {
  await store.create(VOLUME);
  const { state, leave } = await node();
  for (const text of ['one', 'two', 'three']) {
    await write(text);
    await expect(leave('n2')).rejects.toMatchObject({ code: 'conflict' });
  }
  expect(await marks()).toEqual(['diverged']);
  state.isNamed = false;
  await leave('n2');
  expect(await marks()).toEqual(['diverged', 'diverged']);
});

it('the old master of a move that a container keeps from clearing has no pile either', async () => {
  await store.create(VOLUME);
  await write('sent');
  const { leave } = await node();
  for (const text of ['one', 'two', 'three']) {
    await write(text);
    await expect(leave('')).rejects.toMatchObject({ code: 'conflict' });
  }
  expect(await marks()).toEqual([null]);
});

it('what was written after the last replication is put aside, though the newest snapshot is on the other node', async () => {
  await store.create(VOLUME);
  await write('replicated');
  const replicated = await store.snapshot(VOLUME);
  const { leave } = await node({ shared: [replicated] });
  await expect(leave('n2')).rejects.toMatchObject({ code: 'conflict' });
  expect(await names()).toEqual([replicated]);
  await write('since');
  for (let tries = 0; tries < 2; tries++)
    await expect(leave('n2')).rejects.toMatchObject({ code: 'conflict' });
  expect(await marks()).toEqual([null, 'diverged']);
});
