import { appendFileSync, closeSync, fsyncSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import type { Container } from '../../../src/docker/engine.ts';
import { undoRemarksOf } from '../../../src/engine/actions/volume-undo.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { runCommand } from '../../../src/lib/command.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';
import { pathOutsideStore, store, useStore } from '../../support/store-fixture.ts';

useStore();

const APP = 'shop_master.ddb14';
const DATA = 'shop_data';
const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: APP, fence: 1, operation: 'o' },
};
const row = (volume = DATA) => path.join(store.volumePath(volume), 'row');
const read = (volume?: string) => readFile(row(volume), 'utf8');
const inSnapshot = (name = '') => readFile(path.join(store.snapshotPath(name), 'row'), 'utf8');
const safetySnapshots = async () => (await store.snapshots()).filter(({ kind }) => kind === 'aside');

/** Returns a node with a real store. `others` are containers that do not belong to the app. */
function node(others: Partial<Container>[] = []) {
  const all = others.map(
    (container) => ({ state: 'running', mounts: [], ...container }) as unknown as Container,
  );
  const engine = {
    // Docker's volume filter finds mounts by volume name, but not bind mounts of its path.
    containers: async ({ project, volume }: { project?: string; volume?: string } = {}) =>
      project !== undefined
        ? []
        : all.filter(({ mounts }) => volume === undefined || mounts.some((mount) => mount.volume)),
    volumes: async () => store.list(),
    removeVolume: async (volume: string) => void (await store.remove(volume)),
  };
  const mounts = { allow: () => undefined, revoke: () => undefined };
  const actions = actionsWith({ engine, store, mounts, dockerConfig: '' } as unknown as StepFakes);
  return { all, actions };
}

const mounted = (name: string, { volume = true, writable = true, inside = '' } = {}): Partial<Container> => ({
  name,
  mounts: [{ volume, writable, source: path.join(store.volumePath(DATA), inside) }],
});

const snapshot: Action = { kind: 'snapshot', volumes: [DATA], project: 'shop' };

beforeEach(async () => {
  await store.create(DATA);
  await writeFile(row(), 'before');
});

describe('the undo of a redeploy', () => {
  it('saves the newer data in a safety snapshot, and reports how to restore it', async () => {
    const { actions } = node();
    const result = await actions.run(snapshot, options);
    await writeFile(row(), 'before, order 4711');
    const remarks = undoRemarksOf(await actions.undo(snapshot, result, options));
    expect(undoRemarksOf(await actions.undo(snapshot, result, options))).toEqual([]);
    expect(await read()).toBe('before');
    const [saved, ...more] = await safetySnapshots();
    expect([saved?.mark, await inSnapshot(saved?.name), more]).toEqual(['undone', 'before, order 4711', []]);
    expect(remarks).toEqual([
      `restored the earlier data, and saved volume ${DATA} before the undo. To get that data back, run \`covey snapshot restore ${APP} --snapshot ${saved?.name}\``,
    ]);
  });

  it('suggests one command that restores all changed volumes', async () => {
    const { actions } = node();
    const volumes = [DATA, 'shop_files'];
    await store.create('shop_files');
    const result = await actions.run({ ...snapshot, volumes }, options);
    for (const volume of volumes) await writeFile(row(volume), 'order 4711');
    const remarks = undoRemarksOf(await actions.undo({ ...snapshot, volumes }, result, options));
    const flags = (await safetySnapshots()).map(({ name }) => `--snapshot ${name}`).sort();
    expect(remarks).toEqual([
      expect.stringContaining(`\`covey snapshot restore ${APP} ${flags.join(' ')}\``),
    ]);
  });

  it('does not replace a volume that is unchanged since the snapshot', async () => {
    const { all, actions } = node();
    const result = await actions.run(snapshot, options);
    all.push(...node([mounted('importer')]).all);
    expect(undoRemarksOf(await actions.undo(snapshot, result, options))).toEqual([]);
    expect([await read(), await safetySnapshots()]).toEqual(['before', []]);
  });

  it.each([
    ['the volume', {}],
    ["the volume's directory", { volume: false }],
    ['a subdirectory of the volume', { volume: false, inside: 'uploads' }],
  ])(
    'waits for a container that mounts %s and writes to it, and loses none of its writes',
    async (_, how) => {
      const { all, actions } = node([mounted('importer', how)]);
      const result = await actions.run(snapshot, options);
      const inside = pathOutsideStore('container');
      mkdirSync(inside, { recursive: true });
      await runCommand('mount', ['--bind', store.volumePath(DATA), inside]);
      const log = openSync(path.join(inside, 'row'), 'a');
      try {
        writeSync(log, ', a row');
        await expect(actions.undo(snapshot, result, options)).rejects.toMatchObject({
          code: 'refused',
          message: expect.stringContaining(`${DATA} is in use outside the app, by importer. `),
        });
        writeSync(log, ', another');
        fsyncSync(log);
        appendFileSync(path.join(inside, 'row'), ', a third');
      } finally {
        closeSync(log);
        await runCommand('umount', [inside]);
      }
      expect(await read()).toBe('before, a row, another, a third');
      all.length = 0;
      await actions.undo(snapshot, result, options);
      expect([await read(), await inSnapshot((await safetySnapshots())[0]?.name)]).toEqual([
        'before',
        'before, a row, another, a third',
      ]);
    },
  );

  it('does not wait for a read-only container, and reports its name', async () => {
    const { actions } = node([mounted('backup', { writable: false })]);
    const result = await actions.run(snapshot, options);
    await writeFile(row(), 'after');
    expect(undoRemarksOf(await actions.undo(snapshot, result, options))).toContainEqual(
      expect.stringMatching(
        /^still has the replaced data of volume .* mounted in backup\. Run `docker restart backup`$/,
      ),
    );
    expect(await read()).toBe('before');
  });
});

describe('data that a release wrote to a new volume', () => {
  const directory = '/deploy/shop';
  const volumeFields = { volumes: ['new'], present: [], from: '' };
  it.each<[string, Action]>([
    ['start', { kind: 'start', folder: directory, project: 'shop', newVolumes: ['new'] }],
    [
      'script',
      { kind: 'script', folder: directory, project: 'shop', script: 'x', args: [], newVolumes: ['new'] },
    ],
    ['adopt', { kind: 'adopt', ...volumeFields, snapshots: {}, project: 'shop' }],
    ['restore', { kind: 'restore', ...volumeFields, snapshots: { new: 'new@x' }, kept: {}, project: 'shop' }],
  ])('is saved when the %s step is undone', async (_, action) => {
    const { all, actions } = node();
    await store.create('new');
    await writeFile(row('new'), 'mail');
    const users = node([
      { name: 'importer', mounts: [{ volume: true, writable: true, source: row('new') }] },
    ]);
    all.push(...users.all);
    await expect(actions.undo(action, undefined, options)).rejects.toThrow(
      'new is in use outside the app, by importer',
    );
    expect(await read('new')).toBe('mail');
    all.length = 0;
    const remarks = undoRemarksOf(await actions.undo(action, undefined, options));
    expect(await store.exists('new')).toBe(false);
    const [saved] = await safetySnapshots();
    expect(await inSnapshot(saved?.name)).toBe('mail');
    expect(remarks).toEqual([expect.stringContaining(`as snapshot ${saved?.name}`)]);
  });

  it('is saved, and the volume is reverted, if the volume had appeared after the plan was made', async () => {
    const { actions } = node();
    const sent = await store.snapshot(DATA);
    await store.create('other');
    await writeFile(row('other'), 'somebody’s');
    await store.snapshot('other');
    const action: Action = {
      kind: 'adopt',
      volumes: [DATA],
      present: [],
      from: '',
      snapshots: { [DATA]: sent },
      project: 'shop',
    };
    await writeFile(row(), 'came meanwhile');
    const result = await actions.run(action, options);
    await writeFile(row(), 'of the release');
    await actions.undo(action, result, options);
    expect(await read()).toBe('came meanwhile');
    expect(await Promise.all((await safetySnapshots()).map(({ name }) => inSnapshot(name)))).toContain(
      'of the release',
    );
  });
});
