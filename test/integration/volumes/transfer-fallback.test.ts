import { expect, it } from 'vitest';
import { createParentFallback } from '../../../src/volumes/transfer/parent-fallback.ts';
import {
  digest,
  handOver,
  loseFile,
  MB,
  renameFile,
  snapshotNames,
  startPair,
  startProxy,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

/** Replicates three snapshots, of which the last `damaged` lose a file that the next increment renames. */
async function pairWithDamagedReplicas(damaged: number) {
  const { one, two } = await startPair();
  await one.store.create('db');
  const replicas: string[] = [];
  for (const file of ['log', 'a', 'b']) {
    await writeRandomFile(one, file, 2 * MB);
    replicas.push((await handOver(one, two)).snapshot);
  }
  for (const name of replicas.slice(-damaged)) await loseFile(two, name, 'log');
  await renameFile(one, 'log');
  const snapshot = await one.store.snapshot('db');
  const messages: string[] = [];
  const options = { snapshot, fallback: createParentFallback(), onFallback: (text) => messages.push(text) };
  async function expectArrived(): Promise<void> {
    expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
    expect(await snapshotNames(two)).toEqual([...replicas, snapshot]);
  }
  return { one, two, replicas, options, messages, expectArrived };
}

it('an increment that fails twice is sent from another parent', async () => {
  const { one, two, replicas, options, messages, expectArrived } = await pairWithDamagedReplicas(1);
  expect((await handOver(one, two, options)).parent).toBe(replicas[1]);
  expect(messages).toEqual([expect.stringMatching(`from snapshot ${replicas[1]}.*btrfs receive`)]);
  await expectArrived();
});

it.each([
  ['a replication', false],
  ['a transfer of history', true],
])('%s sends a full copy if another parent fails too, and then increments again', async (_, background) => {
  const { one, two, options, messages, expectArrived } = await pairWithDamagedReplicas(3);
  expect((await handOver(one, two, { ...options, background })).parent).toBeNull();
  expect(messages.at(-1)).toContain('full copy');
  await expectArrived();
  expect((await handOver(one, two, { fallback: options.fallback })).parent).toBe(options.snapshot);
});

it('an interrupted full copy leaves the replicas in place, and resumes from its parts', async () => {
  const { one, two, replicas, options, messages, expectArrived } = await pairWithDamagedReplicas(3);
  let start: number | undefined;
  const port = await startProxy(two.port, (total, cut) => {
    if (messages.at(-1)?.includes('full copy')) start ??= total;
    if (start !== undefined && total - start > 5 * MB) cut();
  });
  await expect(handOver(one, two, { ...options, port, leastPart: MB })).rejects.toMatchObject({
    code: 'unavailable',
  });
  expect((await two.store.snapshots()).map(({ name }) => name)).toEqual(replicas);
  expect((await handOver(one, two, { ...options, leastPart: MB })).bytes).toBeLessThan(5 * MB);
  await expectArrived();
});

it('a transfer for which clients wait leaves the full copy to the next one', async () => {
  const { one, two, replicas, options, expectArrived } = await pairWithDamagedReplicas(3);
  await expect(handOver(one, two, { ...options, isUrgent: true })).rejects.toThrow('full copy');
  expect(await snapshotNames(two)).toEqual(replicas);
  expect((await handOver(one, two, options)).parent).toBeNull();
  await expectArrived();
});

it('lost connections do not change the parent', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  const parent = (await handOver(one, two)).snapshot;
  await writeRandomFile(one, 'table', 2 * MB);
  const options = { snapshot: await one.store.snapshot('db'), fallback: createParentFallback() };
  for (let attempt = 0; attempt < 3; attempt++) {
    const port = await startProxy(two.port, (total, cut) => total > MB && cut());
    await expect(handOver(one, two, { ...options, port })).rejects.toMatchObject({ code: 'unavailable' });
  }
  expect((await handOver(one, two, options)).parent).toBe(parent);
});
