import { mkdtemp, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { ensureVolumePrograms } from '../../support/btrfs.ts';
import { cliPath } from '../../support/built-package.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';

const MIB = 1024 ** 2;
let directory: string;
let sshd: Sshd | undefined;
const shell = async (script: string) => (await runCommand('sh', ['-ec', script], { cwd: directory })).stdout;

beforeAll(async () => {
  await ensureVolumePrograms();
  directory = await mkdtemp(join(tmpdir(), 'covey-grow-'));
  sshd =
    (await startSshd(directory)) ?? (await aptInstall(['openssh-server']).then(() => startSshd(directory)));
  await writeFile(join(directory, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${sshd?.config} "$@"\n`, {
    mode: 0o755,
  });
  await shell('mkdir disk store');
});
afterAll(async () => {
  await sshd?.stop();
  await rm(directory, { recursive: true });
});
// Each test has its own disk, because a loop device can hold the previous test's file after the unmount.
beforeEach(async () => {
  await shell(`
    truncate -s 2G disk.img; mkfs.ext4 -q -m 0 disk.img; mount -o loop disk.img disk
    truncate -s 512M disk/image; mkfs.btrfs -q disk/image; fallocate -l 512M disk/image
    mount -o loop,nodiscard disk/image store; head -c 1M /dev/urandom | tee rows > store/rows`);
});
afterEach(() => shell('umount store; umount --lazy disk; rm disk.img'));

const grow = (...args: string[]) =>
  execa(
    process.execPath,
    [cliPath, 'cluster', 'grow', 'bench', '--store', join(directory, 'store'), ...args],
    {
      env: { PATH: `${directory}:/usr/bin:/bin`, HOME: directory },
      extendEnv: false,
      reject: false,
    },
  );

async function sizesInMib(): Promise<{ file: number; store: number }> {
  const { blocks, bsize } = await statfs(join(directory, 'store'));
  return { file: (await stat(join(directory, 'disk/image'))).size / MIB, store: (blocks * bsize) / MIB };
}

test('grows and allocates a mounted store, preserves its data, and changes nothing when repeated', async () => {
  expect(await grow('--size', '1G')).toMatchObject({
    exitCode: 0,
    stdout: 'The volume store on bench grew from 512 MiB to 1 GiB.',
  });
  expect(JSON.parse((await grow('--size', '1G', '--json')).stdout)).toMatchObject({
    before: 1024 * MIB,
    after: 1024 * MIB,
  });
  expect((await stat(join(directory, 'disk/image'))).blocks * 512).toBeGreaterThanOrEqual(1024 * MIB);
  await shell('umount store; mount -o loop disk/image store; cmp rows store/rows');
  expect(await sizesInMib()).toEqual({ file: 1024, store: 1024 });
});

test.each([
  ['during the allocation', 'fallocate -l 700M disk/image'],
  ['after the allocation', 'fallocate -l 1G disk/image'],
  ['before the resize', 'fallocate -l 1G disk/image; losetup -c "$(findmnt -n -o SOURCE "$PWD/store")"'],
])('completes a run that was interrupted %s', async (_, partialRun) => {
  await shell(partialRun);
  expect((await grow('--size', '1G')).exitCode).toBe(0);
  expect(await sizesInMib()).toEqual({ file: 1024, store: 1024 });
});

test.each([
  ['300M', 'cannot shrink'],
  ['1700M', 'must stay free'],
  ['+1G', 'total size'],
  ['900', 'total size'],
])('rejects the size %s and changes nothing', async (size, message) => {
  expect(await grow('--size', size)).toMatchObject({
    failed: true,
    stderr: expect.stringContaining(message),
  });
  expect(await sizesInMib()).toEqual({ file: 512, store: 512 });
});

test('rejects a directory that is not on BTRFS, and a store whose file was deleted', async () => {
  expect((await grow('--store', join(directory, 'disk'))).stderr).toContain('No volume store is mounted');
  await shell('rm disk/image');
  expect((await grow('--size', '1G')).stderr).toContain("Cannot find the store's file");
});

test('grows a store to the size of its enlarged partition', async () => {
  const loop = await shell('umount store; losetup --find --show --partscan disk/image');
  try {
    await shell(`addpart ${loop} 1 2048 ${256 * 2048}; mkfs.btrfs -qf ${loop}p1; mount ${loop}p1 store`);
    expect((await grow('--size', '1G')).stderr).toContain('is on a device');
    expect((await grow()).stdout).toContain(`Enlarge ${loop}p1 first`);
    await shell(`resizepart ${loop} 1 ${500 * 2048}`);
    expect((await grow()).exitCode).toBe(0);
    expect(await sizesInMib()).toEqual({ file: 512, store: 500 });
  } finally {
    await shell(`losetup --detach ${loop}`); // Takes effect when the store is unmounted.
  }
});
