import { chown, mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Engine } from '../../../../src/docker/engine.ts';
import { surveyResult } from '../../../../src/engine/actions/survey.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../../support/docker-tools.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';
import { store, useStore } from '../../../support/store-fixture.ts';
import { engine, label, project, useProject } from '../../docker/project-fixture.ts';

useStore();
useProject();

const signal = AbortSignal.timeout(300_000);
const options = { signal, report: () => undefined, mandate: { app: 'foo', fence: 1, operation: 'o' } };
let volume: string;
let directory: string;

beforeEach(async () => {
  volume = `${project}_data`;
  await runCommand('docker', ['create', ...label(), '--volume', `${volume}:/data`, TINY_IMAGE, 'sh']);
  directory = (await engine.localVolume(volume))?.mountpoint ?? '';
  await writeFile(join(directory, 'rows'), 'barley');
});
afterEach(async () => {
  for (const { id } of await engine.containers({ volume })) await engine.removeContainer(id);
  await engine.removeVolume(volume);
});

const actions = (overrides: Partial<Engine> = {}) =>
  actionsWith({
    engine: { ...engine, ...overrides },
    store,
    driver: 'ours',
    cutover: { hold: 0 },
  } as StepFakes);
const step = (more: object = {}): Action => ({
  kind: 'import',
  project,
  volumes: [{ name: volume, copyOnWrite: true }],
  label: 'from-local-1',
  ...more,
});
const stored = () => readFile(join(store.volumePath(volume), 'rows'), 'utf8');
const crash = () => Promise.reject(new Error('crash'));
/** Simulates a crash while Docker deletes the local volume's files. */
const crashInRemoval = async () => {
  await writeFile(join(directory, 'rows'), '');
  return crash();
};

it('replaces the local volume with a store volume that has the same data and owner, idempotently', async () => {
  const survey = { kind: 'survey', name: 'foo', project, volumes: [volume], replicas: false } as Action;
  expect(surveyResult.parse(await actions().run(survey, options)).outsideStore).toEqual({
    [volume]: { driver: 'local', isPlain: true },
  });
  await chown(directory, 999, 999);
  await actions().run(step({ checkOnly: true }), options);
  expect([await store.list(), await store.snapshots()]).toEqual([[], []]);

  for (const _ of [1, 2]) await actions().run(step(), options);
  expect(await stored()).toBe('barley');
  expect((await stat(store.volumePath(volume))).uid).toBe(999);
  expect(await engine.localVolume(volume)).toBeUndefined();
  expect(await store.snapshots()).toMatchObject([{ mark: 'from-local-1' }]);
});

it('leaves the local volume in use if it is undone before the copy is in place', async () => {
  await expect(actions({ removeContainer: crash }).run(step(), options)).rejects.toThrow('crash');
  expect(await actions().undo(step(), undefined, options)).toEqual([]);
  expect(await readFile(join(directory, 'rows'), 'utf8')).toBe('barley');
  expect(await store.list()).toEqual([]);
});

it.each(['run', 'undo'])('keeps the complete copy on %s after a crash during the removal', async (next) => {
  await expect(actions({ removeVolume: crashInRemoval }).run(step(), options)).rejects.toThrow('crash');
  await (next === 'run' ? actions().run(step(), options) : actions().undo(step(), undefined, options));
  expect([await stored(), await engine.localVolume(volume)]).toEqual(['barley', undefined]);
});

it('keeps both copies on undo if the app was started on the local volume after a crash', async () => {
  await expect(actions({ removeVolume: crash }).run(step(), options)).rejects.toThrow('crash');
  await runCommand('docker', ['create', ...label(), '--volume', `${volume}:/data`, TINY_IMAGE, 'sh']);
  await writeFile(join(directory, 'rows'), 'barley, rye');
  expect(await actions().undo(step(), undefined, options)).toEqual([
    expect.stringContaining('@+from-local-1'),
  ]);
  expect([await readFile(join(directory, 'rows'), 'utf8'), await stored()]).toEqual([
    'barley, rye',
    'barley',
  ]);
});

it("copies again instead of trusting an earlier plan's copy, and keeps that one", async () => {
  await expect(actions({ removeVolume: crash }).run(step(), options)).rejects.toThrow('crash');
  await writeFile(join(directory, 'rows'), 'barley, rye');
  await actions().run(step({ label: 'from-local-2' }), options);
  expect(await stored()).toBe('barley, rye');
  expect((await store.snapshots()).map(({ mark }) => mark)).toContain('before-restore');
});

it('turns copy-on-write off for the copied files if the volume disables it', async () => {
  await actions().run(step({ volumes: [{ name: volume, copyOnWrite: false }] }), options);
  const { stdout } = await runCommand('lsattr', [join(store.volumePath(volume), 'rows')]);
  expect(stdout.split(' ')[0]).toContain('C');
});

it('fails the check if a container of another project mounts the volume', async () => {
  await runCommand('docker', [
    'create',
    '--name',
    `${project}-other`,
    '--volume',
    `${volume}:/x`,
    TINY_IMAGE,
    'sh',
  ]);
  await expect(actions().run(step({ checkOnly: true }), options)).rejects.toThrow(`${project}-other`);
});

it('fails the check if the copy would omit a mount inside the volume', async () => {
  const inner = join(directory, 'inner');
  await mkdir(inner);
  await runCommand('mount', ['-t', 'tmpfs', 'tmpfs', inner]);
  try {
    await expect(actions().run(step({ checkOnly: true }), options)).rejects.toThrow('contains a mount');
  } finally {
    await runCommand('umount', [inner]);
  }
});

it.each([
  ["the volume's data directory", () => directory],
  ["the parent of the volume's data directory", () => dirname(directory)],
])('fails the check if %s is a mount point, which Docker cannot remove', async (_, mountPoint) => {
  await runCommand('mount', ['--bind', mountPoint(), mountPoint()]);
  try {
    await expect(actions().run(step({ checkOnly: true }), options)).rejects.toThrow('is a mount point');
  } finally {
    await runCommand('umount', [mountPoint()]);
  }
});

it('passes the check while the app creates and deletes files', async () => {
  const script = 'while :; do mkdir -p $(seq -f %g/inner 100); rm -r $(seq 100); done';
  const writer = execa('sh', ['-c', script], { cwd: directory, reject: false });
  try {
    for (let round = 0; round < 15; round += 1)
      await expect(actions().run(step({ checkOnly: true }), options)).resolves.toBeUndefined();
  } finally {
    writer.kill();
    await writer;
  }
});

it('with snapshotOnly, saves and removes the local volume without creating a live one', async () => {
  const action = step({ label: 'removed', snapshotOnly: true });
  for (const _ of [1, 2]) await actions().run(action, options);
  const [snapshot] = await store.snapshots();
  expect(await readFile(join(snapshot?.subvolume.path ?? '', 'rows'), 'utf8')).toBe('barley');
  expect([await store.list(), await engine.localVolume(volume)]).toEqual([[], undefined]);
  expect(await actions().undo(action, undefined, options)).toEqual([]);
});
