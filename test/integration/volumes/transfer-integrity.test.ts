import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { isVolumeUnchangedSince } from '../../../src/volumes/unchanged.ts';
import {
  digest,
  handOver,
  MB,
  type Node,
  startNode,
  startPair,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

const inVolume = ({ store }: Node, ...names: string[]) => path.join(store.volumePath('db'), ...names);

/** Makes a snapshot writable, changes it and makes it read-only again, as a user might. */
async function modifySnapshot(snapshot: string, change: () => Promise<void>): Promise<void> {
  await runCommand('btrfs', ['property', 'set', '-f', '-ts', snapshot, 'ro', 'false']);
  await change();
  await runCommand('btrfs', ['property', 'set', '-ts', snapshot, 'ro', 'true']);
}

it('transfers the content of nested subvolumes, and afterwards only its changes', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  await runCommand('btrfs', ['subvolume', 'create', inVolume(one, 'machines')]);
  await writeRandomFile(one, 'machines/big', 8 * MB);
  const first = await handOver(one, two);
  await writeFile(inVolume(one, 'machines', 'row'), 'new');
  const second = await handOver(one, two);
  expect(second.parent).toBe(first.snapshot);
  expect(second.bytes).toBeLessThan(MB);
  expect(await digest(two.store.snapshotPath(second.snapshot))).toBe(await digest(inVolume(one)));
});

it.each([
  ['written', (file: string) => writeFile(file, 'b')],
  ['removed', (file: string) => rm(file)],
])('does not use a snapshot as the parent if a file in it was later %s', async (_, change) => {
  const { one, two } = await startPair();
  await one.store.create('db');
  await writeFile(inVolume(one, 'row'), 'a');
  const { snapshot } = await handOver(one, two);
  const local = one.store.snapshotPath(snapshot);
  expect(await isVolumeUnchangedSince(one.store, 'db', snapshot)).toBe(true);
  await modifySnapshot(local, () => change(path.join(local, 'row')));
  expect(await isVolumeUnchangedSince(one.store, 'db', snapshot)).toBe(false);
  await change(inVolume(one, 'row'));
  const sent = await handOver(one, two);
  expect(sent.parent).toBeNull();
  expect(await digest(two.store.snapshotPath(sent.snapshot))).toBe(await digest(inVolume(one)));
  expect((await handOver(one, two)).parent).toBe(sent.snapshot);
});

it('does not treat a modified replica as the original snapshot', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  await writeFile(inVolume(one, 'row'), 'a');
  const { snapshot } = await handOver(one, two);
  const replica = two.store.snapshotPath(snapshot);
  await modifySnapshot(replica, () => writeFile(path.join(replica, 'row'), 'b'));
  await expect(handOver(one, two, { snapshot })).rejects.toMatchObject({ code: 'conflict' });
  const sent = await handOver(one, two);
  expect(sent.parent).toBeNull();
  expect(await readFile(path.join(two.store.snapshotPath(sent.snapshot), 'row'), 'utf8')).toBe('a');
});

it('still uses a parent that was made writable without changes and was restored from', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  const { snapshot } = await handOver(one, two);
  await modifySnapshot(one.store.snapshotPath(snapshot), async () => {});
  await one.store.restore('db', snapshot);
  expect((await handOver(one, two)).parent).toBe(snapshot);
});

it('keeps copy-on-write disabled when a volume is sent to another node and back', async () => {
  const { one, two } = await startPair();
  const hasNoCow = async (file: string) =>
    (await runCommand('lsattr', ['-d', file])).stdout.split(' ')[0]?.includes('C');
  await one.store.create('db', { copyOnWrite: false });
  await writeRandomFile(one, 'table', 4 * MB);
  const first = await handOver(one, two);
  await writeFile(inVolume(one, 'later'), 'x');
  expect((await handOver(one, two)).parent).toBe(first.snapshot);
  await two.store.restore('db', null);
  for (const name of ['', 'table', 'later']) expect(await hasNoCow(inVolume(two, name))).toBe(true);
  expect(await digest(inVolume(two))).toBe(await digest(inVolume(one)));
  await writeFile(inVolume(two, 'new'), 'x');
  await handOver(two, one);
  await one.store.restore('db', null);
  for (const name of ['', 'table', 'new']) expect(await hasNoCow(inVolume(one, name))).toBe(true);
});

it('receives volumes although the leftovers of a transfer cannot be removed', async () => {
  const { one, two } = await startPair();
  const leftover = path.join(two.store.root, 'snapshots', '.incoming-odd');
  await mkdir(leftover);
  await writeFile(path.join(leftover, 'file'), 'whose?');
  await two.stop();
  const again = await startNode('node2', two.store.root);
  expect(await readFile(path.join(leftover, 'file'), 'utf8')).toBe('whose?');
  await one.store.create('db');
  const { snapshot } = await handOver(one, again);
  expect((await again.store.newest('db'))?.name).toBe(snapshot);
});
