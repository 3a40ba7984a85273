import { chown, link, mkdir, stat, symlink } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { runCommand } from '../../../../../src/lib/command.ts';
import { readFiles, writeFiles } from '../../../../support/file-trees.ts';
import { useStore } from '../../../../support/store-fixture.ts';
import { cleanup, startContainer, useNodes } from '../../containers/app-nodes.ts';
import { startCopyCluster } from './copy-nodes.ts';

useStore();
useNodes();

test("a stopped container's own files are copied through Docker, and replaced only with force", async () => {
  const { local, upload, download, warnings, staged } = await startCopyCluster();
  await startContainer('node2', 'web', 'echo www:x:33:34::/: > /etc/passwd', ['--network', 'none']);
  await writeFiles(`${local}/theme`, { a: 'old', [`é ${'x'.repeat(200)}`]: 'long' });
  await mkdir(`${local}/theme/empty`);
  await link(`${local}/theme/a`, `${local}/theme/hard`);
  await symlink('a', `${local}/theme/soft`);

  expect(await upload('theme', '/', { chown: 'www' })).toMatchObject({ path: '/theme', volume: '' });
  expect(warnings).toEqual([expect.stringContaining('no snapshot protects it')]);
  await download('/theme', 'back', { archive: true });
  expect(await readFiles(`${local}/back`)).toEqual(await readFiles(`${local}/theme`));
  expect(await stat(`${local}/back/a`)).toMatchObject({ uid: 33, gid: 34, nlink: 2 });

  await writeFiles(local, { 'next/a': 'new', 'next/b': 'added' });
  await expect(upload('next/.', '/theme')).rejects.toThrow('would replace 1 existing file');
  expect(await upload('next/.', '/theme', { force: true })).toMatchObject({ replaced: 1, snapshot: '' });
  await download('/', 'all', { archive: true });
  expect(await readFiles(`${local}/all/theme`)).toMatchObject({ a: 'new', b: 'added', hard: 'old' });
  expect(await stat(`${local}/all/theme/b`)).toMatchObject({ uid: 33, gid: 34 });
  expect(await staged()).toEqual([]);
});

test('a full bind mount retains the old file, and files below a tmpfs stay hidden', async () => {
  const { local, upload, download } = await startCopyCluster();
  await mkdir(`${local}/small`);
  await runCommand('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', `${local}/small`]);
  cleanup.add(() => runCommand('umount', ['--lazy', `${local}/small`]));
  await writeFiles(local, { 'small/a': 'good', 'small/.git/config': 'hidden', a: 'x'.repeat(200_000) });
  await chown(`${local}/small/a`, 33, 33);
  const flags = ['--network', 'none', '--volume', `${local}/small:/app`, '--tmpfs', '/app/.git'];
  await startContainer('node2', 'web', 'exec sleep 600', flags);

  await expect(upload('a', '/app', { force: true })).rejects.toThrow('no space left on device');
  expect(await stat(`${local}/small/a`)).toMatchObject({ uid: 33 });
  await download('/app', 'back');
  expect(await readFiles(`${local}/back`)).toEqual({ a: 'good', '.git': '/' });
});

test("a data file is downloaded through covey's link", async () => {
  const { local, download } = await startCopyCluster();
  await writeFiles(local, { 'volume/app.db': 'rows', 'release/main.py': '' });
  await symlink('/.covey/app-db/app.db', `${local}/release/app.db`);
  const mounts = ['release:/app', 'volume/app.db:/.covey/app-db/app.db', 'volume/app.db:/srv/app.db'];
  const flags = ['--network', 'none', ...mounts.flatMap((mount) => ['--volume', `${local}/${mount}`])];
  await startContainer('node2', 'web', 'exec sleep 600', flags);

  await mkdir(`${local}/back`);
  await download('/app/app.db', 'back');
  expect(await readFiles(`${local}/back`)).toEqual({ 'app.db': 'rows' });
});
