import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { run } from '../../../src/lib/command.ts';
import { isUnchangedSince } from '../../../src/volumes/unchanged.ts';
import { digest, fill, hand, MB, type Node, pair, startNode, useStores } from './transfer-nodes.ts';

useStores();

const inVolume = ({ store }: Node, ...names: string[]) => path.join(store.volumePath('db'), ...names);

/** As somebody does it who looks for something in a snapshot, and changes it by the way. */
async function thaw(snapshot: string, change: () => Promise<void>): Promise<void> {
  await run('btrfs', ['property', 'set', '-f', '-ts', snapshot, 'ro', 'false']);
  await change();
  await run('btrfs', ['property', 'set', '-ts', snapshot, 'ro', 'true']);
}

it('what subvolumes in a volume hold comes along, and then costs no more than what changed', async () => {
  const { one, two } = await pair();
  await one.store.create('db');
  await run('btrfs', ['subvolume', 'create', inVolume(one, 'machines')]);
  await fill(one, 'machines/big', 8 * MB);
  const first = await hand(one, two);
  await writeFile(inVolume(one, 'machines', 'row'), 'new');
  const second = await hand(one, two);
  expect(second.parent).toBe(first.snapshot);
  expect(second.bytes).toBeLessThan(MB);
  expect(await digest(two.store.snapshotPath(second.snapshot))).toBe(await digest(inVolume(one)));
});

it.each([
  ['written', (file: string) => writeFile(file, 'b')],
  ['removed', (file: string) => rm(file)],
])('an increment starts from no snapshot in which a file was %s since', async (_, change) => {
  const { one, two } = await pair();
  await one.store.create('db');
  await writeFile(inVolume(one, 'row'), 'a');
  const { snapshot } = await hand(one, two);
  const mine = one.store.snapshotPath(snapshot);
  expect(await isUnchangedSince(one.store, 'db', snapshot)).toBe(true);
  await thaw(mine, () => change(path.join(mine, 'row')));
  expect(await isUnchangedSince(one.store, 'db', snapshot)).toBe(false);
  await change(inVolume(one, 'row'));
  const sent = await hand(one, two);
  expect(sent.parent).toBeNull();
  expect(await digest(two.store.snapshotPath(sent.snapshot))).toBe(await digest(inVolume(one)));
  expect((await hand(one, two)).parent).toBe(sent.snapshot);
});

it('a replica that was changed since is not taken for what it was', async () => {
  const { one, two } = await pair();
  await one.store.create('db');
  await writeFile(inVolume(one, 'row'), 'a');
  const { snapshot } = await hand(one, two);
  const its = two.store.snapshotPath(snapshot);
  await thaw(its, () => writeFile(path.join(its, 'row'), 'b'));
  await expect(hand(one, two, { snapshot })).rejects.toMatchObject({ code: 'conflict' });
  const sent = await hand(one, two);
  expect(sent.parent).toBeNull();
  expect(await readFile(path.join(two.store.snapshotPath(sent.snapshot), 'row'), 'utf8')).toBe('a');
});

it('a snapshot that was thawed and not changed, or restored from, is as good as before', async () => {
  const { one, two } = await pair();
  await one.store.create('db');
  const { snapshot } = await hand(one, two);
  await thaw(one.store.snapshotPath(snapshot), async () => {});
  await one.store.restore('db', snapshot);
  expect((await hand(one, two)).parent).toBe(snapshot);
});

it('a volume without copy on write stays so on the other node, and on its way back', async () => {
  const { one, two } = await pair();
  const isNotCopied = async (file: string) =>
    (await run('lsattr', ['-d', file])).stdout.split(' ')[0]?.includes('C');
  await one.store.create('db', { copyOnWrite: false });
  await fill(one, 'table', 4 * MB);
  const first = await hand(one, two);
  await writeFile(inVolume(one, 'later'), 'x');
  expect((await hand(one, two)).parent).toBe(first.snapshot);
  await two.store.restore('db', null);
  for (const name of ['', 'table', 'later']) expect(await isNotCopied(inVolume(two, name))).toBe(true);
  expect(await digest(inVolume(two))).toBe(await digest(inVolume(one)));
  await writeFile(inVolume(two, 'new'), 'x');
  await hand(two, one);
  await one.store.restore('db', null);
  for (const name of ['', 'table', 'new']) expect(await isNotCopied(inVolume(one, name))).toBe(true);
});

it('a node takes volumes though it cannot remove what a transfer has left', async () => {
  const { one, two } = await pair();
  const left = path.join(two.store.root, 'snapshots', '.incoming-odd');
  await mkdir(left);
  await writeFile(path.join(left, 'file'), 'whose?');
  await two.stop();
  const again = await startNode('node2', two.store.root);
  expect(await readFile(path.join(left, 'file'), 'utf8')).toBe('whose?');
  await one.store.create('db');
  const { snapshot } = await hand(one, again);
  expect((await again.store.newest('db'))?.name).toBe(snapshot);
});
