import { chown, lstat, mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { UPLOAD_MANIFEST_FILE } from '../../../src/app/settings/upload-manifest.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { createMountAccess } from '../../../src/docker/mount-access.ts';
import type { CopyAction } from '../../../src/engine/actions/copy-mounts.ts';
import { assertProjectUnused } from '../../../src/engine/actions/unmanaged.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { actionsWith, type StepFakes } from '../../support/steps.ts';
import { store, useStore } from '../../support/store-fixture.ts';
import { compose, dir, project, service, useCompose, write } from '../docker/compose-fixture.ts';

useStore();
useCompose();

const engine = createDockerEngine();
const signal = new AbortController().signal;
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
const actions = () =>
  actionsWith({ compose, engine, store, mountAccess: createMountAccess() } as unknown as StepFakes);
const volume = (short = 'data') => ({ name: `${project}_${short}`, copyOnWrite: true, nested: [] });
const inVolume = (file: string, short?: string) => path.join(store.volumePath(volume(short).name), file);

async function ownerAndMode(file: string): Promise<string> {
  const { uid, gid, mode } = await lstat(file);
  return `${uid}:${gid} ${(mode & 0o7777).toString(8)}`;
}

describe('the seed step', () => {
  const seed = ({ nested = [] as string[], isTenant = false } = {}): Action => ({
    kind: 'seed',
    folder: dir,
    volumes: [{ ...volume(), seed: 'data', nested }],
    isTenant,
  });
  const writeManifest = (entries: object[]) =>
    write(UPLOAD_MANIFEST_FILE, JSON.stringify({ version: 1, entries }));
  const owner = { uid: 999, gid: 998 };

  it('fills a volume once, with the owners, modes, times and empty directories of the upload', async () => {
    await write('data/row', 'seeded');
    await write('data/uploads/photo', 'has its own volume');
    await writeManifest([
      { path: 'data', kind: 'directory', mode: 0o700, ...owner },
      { path: 'data/pg_wal/status', kind: 'directory', mode: 0o2750, ...owner },
      { path: 'data/row', kind: 'file', mode: 0o600, ...owner, modified: 86_400_000 },
    ]);
    const action = seed({ nested: ['uploads'] });
    await actions().run(action, options);
    const modes = await Promise.all(['', 'pg_wal/status', 'row'].map((file) => ownerAndMode(inVolume(file))));
    expect(modes).toEqual(['999:998 700', '999:998 2750', '999:998 600']);
    expect([(await lstat(inVolume('row'))).mtimeMs, await readdir(inVolume('uploads'))]).toEqual([
      86_400_000,
      [],
    ]);

    await writeFile(inVolume('row'), 'written');
    await actions().run(action, options);
    expect(await readFile(inVolume('row'), 'utf8')).toBe('written');
    await actions().undo(action, undefined, options);
    expect(await store.list()).toEqual([]);
  });

  it("follows no link that the manifest names, and drops setuid from a tenant's files", async () => {
    await write('outside/file', '');
    await write('data/tool', '');
    await symlink(path.join(dir, 'outside'), path.join(dir, 'data/link'));
    const before = await ownerAndMode(path.join(dir, 'outside/file'));
    await writeManifest([
      { path: 'data/link/file', kind: 'file', mode: 0o777, ...owner },
      { path: 'data/link/new', kind: 'directory', mode: 0o777 },
      { path: 'data/tool', kind: 'file', mode: 0o6755, ...owner },
    ]);
    await actions().run(seed({ isTenant: true }), options);
    expect(await readdir(path.join(dir, 'outside'))).toEqual(['file']);
    expect(await ownerAndMode(path.join(dir, 'outside/file'))).toBe(before);
    expect(await ownerAndMode(inVolume('tool'))).toBe('999:998 755');
  });

  it('fills a volume from a single database, which keeps its log and lets its owner create journals', async () => {
    await write('db/app.db', 'pages');
    await write('db/app.db-wal', 'frames');
    await writeManifest([{ path: 'db/app.db', kind: 'file', mode: 0o660, ...owner }]);
    const file = { format: 'sqlite', isLinked: false, isMounted: true } as const;
    const volumes = [{ ...volume(), seed: 'db/app.db', file }];
    await actions().run({ kind: 'seed', folder: dir, volumes, isTenant: false }, options);
    const modes = await Promise.all(['', 'app.db', 'app.db-shm'].map((name) => ownerAndMode(inVolume(name))));
    expect(modes).toEqual(['999:998 775', '999:998 660', '999:998 660']);
    expect(await readFile(inVolume('app.db-wal'), 'utf8')).toBe('frames');
  });

  it('leaves no volume if the directory is a link that leaves the source', async () => {
    await symlink(store.root, path.join(dir, 'data'));
    await expect(actions().run(seed(), options)).rejects.toMatchObject({ code: 'invalid' });
    expect(await store.list()).toEqual([]);
  });

  it.each([
    ['a user', 'USER node', ['1000:50 755', '1000:50 644', '1000:50 600']],
    ['root, which may switch to any user', '', ['0:0 777', '0:0 666', '0:0 600']],
  ])('makes data without owners writable for an image that starts as %s', async (_, user, expected) => {
    await write('image/passwd', 'node:x:1000:50::/:/bin/sh\nroot:x:0:0::/:/bin/sh\n');
    await write('image/Dockerfile', `FROM ${TINY_IMAGE}\nCOPY passwd /etc/passwd\n${user}\n`);
    const image = `${project}-user`;
    await runCommand('docker', ['build', '--tag', image, path.join(dir, 'image')]);
    onTestFinished(async () => void (await runCommand('docker', ['image', 'rm', image])));
    await write('compose.yml', `services: {web: {image: ${image}, volumes: [data:/d]}}\nvolumes: {data: {}}`);
    await compose.pin(dir, project, { images: {}, logLimits: undefined });
    for (const name of ['row', 'key']) await write(`data/${name}`, '');
    await writeManifest([
      { path: 'data', kind: 'directory', mode: 0o755, modified: 1 },
      { path: 'data/row', kind: 'file', mode: 0o644, modified: 1 },
      { path: 'data/key', kind: 'file', mode: 0o600, modified: 1 },
    ]);
    await actions().run(seed(), options);
    expect(await Promise.all(['', 'row', 'key'].map((file) => ownerAndMode(inVolume(file))))).toEqual(
      expected,
    );
  });

  it("gives a directory from git to the service's user, without its .gitkeep", async () => {
    await write('data/.gitkeep', '');
    await write(
      'compose.yml',
      service('    user: "1000:50"\n    volumes: [data:/data]\nvolumes: {data: {}}\n'),
    );
    await compose.pin(dir, project, { images: {}, logLimits: undefined });
    await actions().run(seed(), options);
    expect([await ownerAndMode(inVolume('')), await readdir(inVolume(''))]).toEqual(['1000:50 755', []]);
  });
});

it("the copy step gives root's files from a release to the service's user, but not those of a host path", async () => {
  for (const name of ['old/state.json', 'old/exports/a', 'old/exports/b']) await write(name, 'from git');
  await chown(path.join(dir, 'old/exports/b'), 33, 34);
  const mounts = 'volumes: [data:/a, file:/b, host:/c]\nvolumes: {data: {}, file: {}, host: {}}';
  await write('compose.yml', service(`    user: "1000:50"\n    ${mounts}\n`));
  await compose.pin(dir, project, { images: {}, logLimits: undefined });
  const image = TINY_IMAGE;
  const from = { type: 'bind', source: path.join(dir, 'old'), subpath: 'exports' } as const;
  const name = `${project}-old`;
  await runCommand('docker', ['create', '--name', name, '--volume', `${from.source}:/app`, image, 'none']);
  onTestFinished(async () => void (await runCommand('docker', ['rm', name])));
  const file = { format: 'other', isLinked: true, isMounted: false } as const;
  const inContainer = { name, path: '/app/state.json' };
  const volumes = [
    { ...volume(), image, from, seed: 'exports' },
    { ...volume('file'), image, from, seed: 'state.json', file, inContainer },
    { ...volume('host'), image, from },
  ];
  await actions().run(
    { kind: 'copy', folder: dir, project, isTenant: false, volumes, anonymous: [] },
    options,
  );
  const files = [inVolume(''), inVolume('a'), inVolume('', 'file'), inVolume('state.json', 'file')];
  const owners = await Promise.all(
    [...files, inVolume('b'), inVolume('a', 'host')].map((each) => lstat(each)),
  );
  expect(owners.map(({ uid }) => uid)).toEqual([1000, 1000, 1000, 1000, 33, 0]);
});

it('the copy step fills volumes from mounts, and its undo returns the anonymous volume to the app', async () => {
  const web = (volumes: string) =>
    service(
      `    command: ["/bin/sleep", "600"]\n    stop_grace_period: 0s\n    network_mode: none\n    volumes: [${volumes}]\n`,
    );
  const next = path.join(dir, 'next');
  const host = path.join(dir, 'a, "b"');
  await write('compose.yml', web('/srv/box'));
  await write('next/compose.yml', `${web('box:/srv/box')}volumes: {box: {}}\n`);
  await write('next/fresh/row', 'seeded');
  await mkdir(path.join(host, 'media'), { recursive: true, mode: 0o750 });
  await chown(path.join(host, 'media'), 33, 34);
  await compose.up(dir, project, { signal });
  const [original] = await engine.containers({ project, signal });
  const { name = '', source = '' } = original?.mounts[0] ?? {};
  onTestFinished(async () => {
    for (const { id } of await engine.containers({ project }))
      await runCommand('docker', ['rm', '--force', id]);
    for (const each of [name, `${project}_box`]) await engine.removeVolume(each);
  });
  await writeFile(path.join(source, 'row'), '4711', { mode: 0o600 });
  await chown(path.join(source, 'row'), 999, 998);
  const unused = assertProjectUnused(
    { engine, store, deployRoot: '/deploy' },
    { name: 'shop', project },
    signal,
  );
  await expect(unused).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(`${project}-web-1`),
  });

  const image = TINY_IMAGE;
  const copy: CopyAction = {
    kind: 'copy',
    folder: next,
    project,
    isTenant: false,
    volumes: [
      { ...volume(), image, from: { type: 'volume', source: name, subpath: '' } },
      { ...volume('media'), image, from: { type: 'bind', source: host, subpath: 'media' } },
      { ...volume('fresh'), image, seed: 'fresh', from: { type: 'bind', source: host, subpath: 'fresh' } },
    ],
    anonymous: [
      { name: `${project}-web-1`, service: 'web', number: 1, image, volumes: [{ name, target: '/srv/box' }] },
    ],
  };
  const stop: Action = { kind: 'stop', folder: dir, project, images: {}, running: true };
  const start: Action = {
    kind: 'start',
    folder: next,
    project,
    newVolumes: [`${project}_box`],
    inherits: true,
  };
  for (const step of [stop, copy, start]) await actions().run(step, options);
  expect([await readFile(inVolume('row'), 'utf8'), await ownerAndMode(inVolume('row'))]).toEqual([
    '4711',
    '999:998 600',
  ]);
  expect(await ownerAndMode(inVolume('', 'media'))).toBe('33:34 750');
  expect(await readFile(inVolume('row', 'fresh'), 'utf8')).toBe('seeded');

  for (const step of [start, copy, stop]) await actions().undo(step, undefined, options);
  expect(await engine.containers({ project, signal })).toMatchObject([
    { name: `${project}-web-1`, state: 'running', mounts: [{ name, target: '/srv/box' }] },
  ]);
  expect([await readFile(path.join(source, 'row'), 'utf8'), await store.list()]).toEqual(['4711', []]);
});
