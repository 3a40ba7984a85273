import { link, mkdir, readlink, stat, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { readBtrfsAllocation } from '../../../src/volumes/filesystem-health.ts';
import { digest, disks, handOver, MB, startPair, useStores, writeRandomFile } from './transfer-nodes.ts';

useStores();
beforeAll(() => aptInstall(['attr']), 600_000);

/** The largest value of `user.a` that nodes of 16 KiB can store. ext4 accepts 4,040 bytes. */
const LARGEST_ATTRIBUTE = 'x'.repeat(16_222);
const LONGEST_LINK_TARGET = 'y'.repeat(4_095);
/** With long names in one directory, these links do not fit into one node. */
const HARD_LINKS = 500;

async function writeLimits(directory: string): Promise<void> {
  const file = path.join(directory, 'file');
  await mkdir(directory);
  await writeFile(file, 'rows');
  await runCommand('setfattr', ['--name=user.a', `--value=${LARGEST_ATTRIBUTE}`, file]);
  await symlink(LONGEST_LINK_TARGET, path.join(directory, 'symlink'));
  for (let number = 1; number < HARD_LINKS; number++)
    await link(file, path.join(directory, `${number}`.padEnd(255, '-')));
}

async function expectLimits(directory: string): Promise<void> {
  const file = path.join(directory, 'file');
  const { stdout } = await runCommand('getfattr', ['--name=user.a', '--only-values', file]);
  expect(stdout).toBe(LARGEST_ATTRIBUTE);
  expect(await readlink(path.join(directory, 'symlink'))).toBe(LONGEST_LINK_TARGET);
  expect((await stat(file)).nlink).toBe(HARD_LINKS);
}

it.each([
  ['two copies of metadata to one', 'one', 'two'],
  ['one copy of metadata to two', 'two', 'one'],
] as const)(
  'replicates the largest attribute, the longest symlink and many hard links from %s, and back after a failover',
  async (_direction, masterKey, slaveKey) => {
    const { [masterKey]: master, [slaveKey]: slave } = await startPair();
    await master.store.create('db');
    await writeRandomFile(master, 'table', 8 * MB);
    await writeLimits(path.join(master.store.volumePath('db'), 'before'));
    const full = await handOver(master, slave);

    await slave.store.restore('db', full.snapshot);
    await expectLimits(path.join(slave.store.volumePath('db'), 'before'));
    await writeLimits(path.join(slave.store.volumePath('db'), 'after'));
    const increment = await handOver(slave, master);

    const replica = master.store.snapshotPath(increment.snapshot);
    expect(increment.bytes).toBeLessThan(MB);
    for (const each of ['before', 'after']) await expectLimits(path.join(replica, each));
    expect(await digest(replica)).toBe(await digest(slave.store.volumePath('db')));
  },
);

it('counts unallocated space once for one copy of the metadata, and half for two', async () => {
  const { signal } = new AbortController();
  const allocations = await Promise.all(disks.map((disk) => readBtrfsAllocation(disk.path, signal)));
  const [double, single] = allocations.map(({ metadataFree, unallocated }) => metadataFree / unallocated);
  expect(double).toBeLessThan(0.7);
  expect(single).toBeGreaterThan(0.95);
});
