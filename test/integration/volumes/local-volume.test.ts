import { randomUUID } from 'node:crypto';
import { chown, mkdir, mkdtemp, readFile, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { clearStep } from '../../../src/engine/actions/clear.ts';
import { runCommand } from '../../../src/lib/command.ts';
import type { StepFakes } from '../../support/steps.ts';
import { store, useStore } from '../../support/store-fixture.ts';
import { warningTexts } from '../../support/warnings.ts';

useStore();

const engine = createDockerEngine();
const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'shop', fence: 1, operation: 'o' },
};

/** Sets up an app with one volume that uses Docker's local driver and these options. */
async function appWith(...volumeOptions: string[]) {
  const project = `local${randomUUID().slice(0, 8)}`;
  const volume = `${project}_db`;
  await runCommand('docker', [
    'volume',
    'create',
    '--label',
    `com.docker.compose.project=${project}`,
    ...volumeOptions,
    volume,
  ]);
  onTestFinished(() => engine.removeVolume(volume));
  const deployRoot = await mkdtemp(path.join(tmpdir(), 'covey-local-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const directory = (
    await runCommand('docker', ['volume', 'inspect', '--format', '{{.Mountpoint}}', volume])
  ).stdout.trim();
  const deps = { engine, store, registration: { registered: async () => [] }, deployRoot };
  return {
    volume,
    mountpoint: directory,
    leave: async ({ copies = true } = {}) => {
      const all = { kind: 'clear', name: 'shop', project, folder: '', everything: true } as const;
      const result = await clearStep.run(
        deps as unknown as StepFakes,
        { ...all, volumes: [], leftTo: '', copies },
        options,
      );
      return {
        warnings: warningTexts(clearStep.warnings?.(result, 'n1')),
        stays: (await engine.volumes({ project })).includes(volume),
        kept: (await store.snapshots(volume)).map(({ name }) => name),
      };
    },
  };
}

it('saves a local volume that does not move with the app as a snapshot, preserving file owners', async () => {
  const { volume, mountpoint, leave } = await appWith();
  await mkdir(path.join(mountpoint, '.base'), { mode: 0o700 });
  await writeFile(path.join(mountpoint, '.base', 'row'), 'the only copy');
  await chown(path.join(mountpoint, '.base'), 999, 999);
  const { warnings, stays, kept } = await leave();
  expect({ stays, kept }).toEqual({ stays: false, kept: [expect.stringMatching(/@\+removed$/)] });
  expect(warnings).toEqual([
    `n1: Volume ${volume} did not move with the app. Its data is saved in snapshot ${kept[0]}.`,
  ]);
  const base = path.join(store.snapshotPath(`${kept[0]}`), '.base');
  expect(await readFile(path.join(base, 'row'), 'utf8')).toBe('the only copy');
  expect(await stat(base)).toMatchObject({ uid: 999, mode: 0o40700 });
  expect(await store.list()).toEqual([]);
});

it.each<[string, string[], boolean, boolean]>([
  ['it is empty', [], false, true],
  ['its label disables the snapshot', ['--label', 'covey.snapshot=off'], true, true],
  ['it is a bind mount', ['--opt', 'type=none', '--opt', 'o=bind', '--opt', 'device=/srv'], true, true],
  ['the app is destroyed', [], true, false],
])('removes a local volume without a snapshot if %s', async (_, volumeOptions, isWritten, copies) => {
  const { mountpoint, leave } = await appWith(...volumeOptions);
  if (isWritten) await writeFile(path.join(mountpoint, 'row'), 'text');
  expect(await leave({ copies })).toEqual({ warnings: [], stays: false, kept: [] });
});

it('does not remove a local volume whose copy would use more than half of the free space', async () => {
  const { mountpoint, leave } = await appWith();
  const { bavail, bsize } = await statfs(store.root);
  await runCommand('fallocate', [
    '--length',
    `${Math.ceil(0.6 * bavail * bsize)}`,
    path.join(mountpoint, 'large'),
  ]);
  expect(await leave()).toEqual({
    warnings: [
      expect.stringMatching(
        /stays because it cannot be saved as a snapshot: A copy of .* would use more than half of the free space in the volume store/,
      ),
    ],
    stays: true,
    kept: [],
  });
});
