import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { retainedImageName } from '../../../src/docker/images/image-name.ts';
import { createMountAccess } from '../../../src/docker/mount-access.ts';
import { renameFinishStep, renamePrepareStep } from '../../../src/engine/actions/rename-node.ts';
import { type RenameVolumesAction, renameVolumesStep } from '../../../src/engine/actions/rename-volumes.ts';
import { createPushedRepositories } from '../../../src/git/pushed-repositories.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import type { StepFakes } from '../../support/steps.ts';
import { store, useStore } from '../../support/store-fixture.ts';
import { compose, dir, project, service, useCompose, write } from '../docker/compose-fixture.ts';

useCompose();
useStore();

const engine = createDockerEngine();
const signal = new AbortController().signal;
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };

/** Returns the steps' dependencies, with the fixture's directory as the deploy root. */
const stepDeps = () =>
  ({
    engine,
    compose,
    store,
    mountAccess: createMountAccess(),
    pushed: createPushedRepositories(dir),
    registration: { registered: async () => [] },
    deployRoot: dir,
  }) as unknown as StepFakes;

const copyAction = (to: string, fields: Partial<RenameVolumesAction>): RenameVolumesAction => ({
  kind: 'rename-volumes',
  from: project,
  to,
  stored: [],
  snapshots: {},
  snapshotStep: '',
  local: {},
  image: TINY_IMAGE,
  placeholders: [],
  fixedNames: [],
  original: { folder: path.join(dir, 'old') },
  ...fields,
});

const finish = (to: string, copied: string[], pushed: Record<string, string> = {}) =>
  renameFinishStep.run(
    stepDeps(),
    { kind: 'rename-finish', from: project, to, pushed, copied, spared: [] },
    options,
  );

/** Creates a replicated volume with one row, and copies it to the new name. */
async function copyStoredVolume(to: string) {
  const volume = `${project}_db`;
  await store.create(volume);
  await writeFile(path.join(store.volumePath(volume), 'row'), 'before');
  const snapshot = await store.snapshot(volume);
  const action = copyAction(to, { stored: [volume], snapshots: { [volume]: snapshot } });
  await renameVolumesStep.run(stepDeps(), action, options);
  return { volume, action, row: path.join(store.volumePath(`${to}_db`), 'row') };
}

it('moves the snapshots with their identities, the archives, the pushed commits and the image tags', async () => {
  const to = `${project}new`;
  const id = (await engine.imageId(TINY_IMAGE)) ?? '';
  await engine.tagImage(id, retainedImageName(project, id));
  onTestFinished(async () => void (await engine.untagImage(retainedImageName(to, id))));
  for (const each of [`.past/${project}-id1/.git`, `.pushed/${project}/ours`, `.pushed/${to}/stale`])
    await mkdir(path.join(dir, each), { recursive: true });
  const pushed = { [project]: to };
  await renamePrepareStep.run(stepDeps(), { kind: 'rename-prepare', from: project, to, pushed }, options);
  const { volume, row } = await copyStoredVolume(to);
  const before = await store.snapshots();

  for (const _attempt of [1, 2]) await finish(to, [volume], pushed);

  expect(await store.list()).toEqual([`${to}_db`]);
  expect(await readFile(row, 'utf8')).toBe('before');
  expect((await store.snapshots()).map(({ name, subvolume }) => [name, subvolume.uuid])).toEqual(
    before.map(({ name, subvolume }) => [name.replace(project, to), subvolume.uuid]),
  );
  expect(await readdir(path.join(dir, '.past'))).toEqual([`${to}-id1`]);
  expect(await readdir(path.join(dir, '.pushed'), { recursive: true })).toEqual([to, `${to}/ours`]);
  expect(await engine.imageId(retainedImageName(to, id))).toBe(id);
  expect(await engine.imageId(retainedImageName(project, id))).toBeUndefined();
});

it('an undo leaves the original unchanged, and saves later writes under the old name', async () => {
  const { volume, action, row } = await copyStoredVolume(`${project}new`);
  await writeFile(row, 'after');

  const remarks = await renameVolumesStep.undo?.(stepDeps(), action, undefined, options);

  expect(await store.list()).toEqual([volume]);
  expect(await readFile(path.join(store.volumePath(volume), 'row'), 'utf8')).toBe('before');
  const snapshots = await store.snapshots();
  expect(snapshots.map((each) => [each.volume, each.mark])).toEqual([
    [volume, null],
    [volume, 'undone'],
  ]);
  const saved = snapshots[1]?.name ?? '';
  expect(remarks).toEqual([expect.stringContaining(saved)]);
  expect(await readFile(path.join(store.snapshotPath(saved), 'row'), 'utf8')).toBe('after');
});

it('the new containers get the local and anonymous volumes, their owners and a fixed container name', async () => {
  const [to, name] = [`${project}new`, `fixed-${project}`];
  const settings = `    command: ["/bin/sleep", "600"]
    stop_grace_period: 0s
    network_mode: none
    container_name: ${name}
    volumes: ["cache:/cache", /box]
volumes:
  cache:
`;
  await write('old/compose.yml', service(settings));
  await write('new/compose.yml', service(settings));
  const [oldDir, newDir] = [path.join(dir, 'old'), path.join(dir, 'new')];
  onTestFinished(async () => {
    for (const each of [project, to]) {
      const containers = await engine.containers({ project: each });
      for (const { id } of containers) await runCommand('docker', ['rm', '--force', id]);
      for (const { name: volume } of containers.flatMap(({ mounts }) => mounts))
        if (volume) await engine.removeVolume(volume);
    }
  });
  await compose.up(oldDir, project, { signal });
  const inApp = async (script: string) => (await engine.exec(name, ['sh', '-c', script])).stdout.trim();
  await inApp('echo one > /cache/row; echo two > /box/row');
  const [old] = await engine.containers({ project });
  const anonymous = old?.mounts.find(({ target }) => target === '/box')?.name ?? '';
  const directory = (await engine.localVolume(`${project}_cache`))?.mountpoint ?? '';
  await runCommand('chown', ['--recursive', '999:998', directory]);
  await runCommand('chmod', ['700', directory]);
  await engine.stopContainer(old?.id ?? '');
  const copy = [...anonymous].reverse().join('');
  const local = { [`${project}_cache`]: `${to}_cache`, [anonymous]: copy };
  const placeholders = [
    { service: 'web', number: 1, image: TINY_IMAGE, volumes: [{ name: copy, target: '/box' }] },
  ];
  const fixedNames = [{ id: old?.id ?? '', name }];

  await renameVolumesStep.run(stepDeps(), copyAction(to, { local, placeholders, fixedNames }), options);
  await compose.up(newDir, to, { signal });
  await finish(to, Object.keys(local));

  expect(await inApp('cat /cache/row /box/row')).toBe('one\ntwo');
  const copied = (await engine.localVolume(`${to}_cache`))?.mountpoint ?? '';
  const { stdout } = await runCommand('stat', ['--format', '%u:%g %a', copied, `${copied}/row`]);
  expect(stdout.trim()).toBe('999:998 700\n999:998 644');
  expect(await engine.volumes({ project: to })).toEqual([`${to}_cache`]);
  expect(await engine.containers({ project })).toEqual([]);
  expect((await engine.volumes()).filter((volume) => volume in local)).toEqual([]);
});
