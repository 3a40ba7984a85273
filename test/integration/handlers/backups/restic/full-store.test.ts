import { readdir, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { aptInstall } from '../../../../../lab/host/apt.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { startSshd } from '../../../../support/sshd.ts';
import { fillUp, mountSmallDisk, repositoryAt, resticFixture, restServer, signal } from './stores.ts';

const MEGABYTE = 1_000_000;

async function onSmallDisk(backend: 'directory' | 'SFTP') {
  let config = '';
  const fixture = await resticFixture({ ssh: async () => `ssh -F ${config}` });
  const disk = join(fixture.root, 'disk');
  await mountSmallDisk(disk, '12M');
  if (backend === 'SFTP') {
    await aptInstall(['openssh-server']);
    const sshd = await startSshd(fixture.root);
    onTestFinished(() => sshd?.stop());
    config = sshd?.config ?? '';
  }
  const repository = repositoryAt(`${backend === 'SFTP' ? 'sftp:root@bench:' : ''}${disk}/repository`);
  await fixture.restic.create(repository, signal);
  const freeBytes = async () => {
    const { bavail, bsize } = await statfs(disk);
    return bavail * bsize;
  };
  return { ...fixture, disk, repository, freeBytes };
}

it.each(['directory', 'SFTP'] as const)(
  'restores from a full store and frees space in it: %s',
  async (kind) => {
    const { restic, repository, disk, backUp, expectRestore, freeBytes } = await onSmallDisk(kind);
    const old = await backUp(repository, 4 * MEGABYTE);
    const newest = await backUp(repository);
    await fillUp(disk);
    await expectRestore(repository, newest);
    await restic.forget(repository, [old.id], signal);
    // Another program takes the block that was freed.
    await fillUp(disk);
    await restic.prune(repository, { limit: 0 }, { signal });
    expect(await freeBytes()).toBeGreaterThan(3 * MEGABYTE);
    expect(await readdir(join(disk, 'repository'))).toContain('covey-reserve');
    await restic.check(repository, signal);
    expect((await restic.list(repository, signal)).map(({ id }) => id)).toEqual([newest.id]);
  },
);

it('frees space in a full store that an earlier version created without a reserve', async () => {
  const { restic, repository, disk, backUp, freeBytes } = await onSmallDisk('directory');
  const old = [await backUp(repository, 4 * MEGABYTE), await backUp(repository)];
  await backUp(repository);
  await rm(join(disk, 'repository/covey-reserve'));
  await fillUp(disk);
  await restic.forget(
    repository,
    old.map(({ id }) => id),
    signal,
  );
  await restic.prune(repository, { limit: 0 }, { signal });
  expect(await freeBytes()).toBeGreaterThan(2 * MEGABYTE);
});

it('restores from a read-only mount, and rejects a backup to it without retrying', async () => {
  const { repository, disk, backUp, expectRestore } = await onSmallDisk('directory');
  const backup = await backUp(repository);
  await runCommand('mount', ['-o', 'remount,ro', disk]);
  await expectRestore(repository, backup);
  await expect(backUp(repository)).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringContaining('read-only file system'),
  });
});

async function behindRestServer() {
  const fixture = await resticFixture();
  const server = await restServer(join(fixture.root, 'repository'));
  const account = { RESTIC_REST_USERNAME: 'anna', RESTIC_REST_PASSWORD: 'very "secret"' };
  const repository = repositoryAt(server.url, account);
  await fixture.restic.create(repository, signal);
  return { ...fixture, server, repository, backup: await fixture.backUp(repository) };
}

it('restores from a REST server that rejects writes, and forgets backups on a full one', async () => {
  const { restic, server, repository, backup, expectRestore } = await behindRestServer();
  for (const status of [403, 500, 507]) {
    server.intercept = async (method) => (method === 'POST' ? status : undefined);
    await expectRestore(repository, backup);
  }
  await restic.forget(repository, [backup.id], signal);
  expect(await restic.list(repository, signal)).toEqual([]);
});

it('reports that an append-only store kept a backup, and uploads no data to it', async () => {
  const { restic, server, repository, backup } = await behindRestServer();
  const written: string[] = [];
  server.intercept = async (method, path) => {
    if (path.startsWith('/locks/')) return undefined;
    if (method === 'POST') written.push(path);
    return method === 'DELETE' ? 403 : undefined;
  };
  await expect(restic.forget(repository, [backup.id], signal)).rejects.toMatchObject({
    code: 'denied',
    message: `The backup store ${repository.url} does not allow deleting backups.`,
  });
  expect(written).toEqual([]);
});

it('restores a sparse file without allocating its holes', async () => {
  const { root, restic, source } = await resticFixture();
  const repository = repositoryAt(join(root, 'repository'));
  await restic.create(repository, signal);
  await runCommand('truncate', ['-s', '32M', join(source.directory, 'data/disk.img')]);
  const { id } = await restic.save(repository, source, { signal });
  await restic.load(repository, { id, include: ['/data'], into: join(root, 'back') }, { signal });
  const { size, blocks } = await stat(join(root, 'back/data/disk.img'));
  expect(size).toBe(32 * 1024 * 1024);
  expect(blocks * 512).toBeLessThan(MEGABYTE);
});

it('stores no device numbers, which differ in each BTRFS snapshot', async () => {
  const { root, restic, source } = await resticFixture();
  const repository = repositoryAt(join(root, 'repository'));
  await restic.create(repository, signal);
  const { id } = await restic.save(repository, source, { signal });
  const env = { RESTIC_REPOSITORY: repository.url, RESTIC_PASSWORD: repository.password };
  const { stdout } = await runCommand('restic', ['cat', 'tree', '--no-cache', id], { env });
  expect(JSON.parse(stdout).nodes).toEqual([expect.not.objectContaining({ device_id: expect.anything() })]);
});
