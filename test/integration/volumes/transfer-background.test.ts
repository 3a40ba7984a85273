import { expect, it } from 'vitest';
import { digest, handOver, MB, startPair, useStores, writeRandomFile } from './transfer-nodes.ts';

useStores();

/** Returns two nodes, of which the second has only the last of the first one's three snapshots. */
async function pairWithHistory() {
  const { one, two } = await startPair();
  await one.store.create('db');
  await writeRandomFile(one, 'base', 16 * MB);
  const snapshotAfterWrite = async (file: string) => {
    await writeRandomFile(one, file, 2 * MB);
    return one.store.snapshot('db');
  };
  const [first, second] = [await snapshotAfterWrite('a'), await snapshotAfterWrite('a')];
  await writeRandomFile(one, 'a', 2 * MB);
  return { one, two, first, second, replica: (await handOver(one, two)).snapshot };
}

const inBackground = { passing: true, background: true };

it('sends earlier snapshots as increments, and changes neither the replica nor the next parent', async () => {
  const { one, two, first, second, replica } = await pairWithHistory();
  for (const [snapshot, parent] of [
    [second, replica],
    [first, second],
  ] as const) {
    const sent = await handOver(one, two, { ...inBackground, snapshot });
    expect(sent.parent).toBe(parent);
    expect(sent.bytes).toBeLessThan(3 * MB);
    expect(await digest(two.store.snapshotPath(snapshot))).toBe(
      await digest(one.store.snapshotPath(snapshot)),
    );
  }
  expect([(await two.store.newest('db'))?.name, two.pins.common('db', 'node1')]).toEqual([
    replica,
    [replica],
  ]);
  expect((await handOver(one, two)).parent).toBe(replica);
});

it('replicates while a background transfer of the same volume is stalled', async () => {
  const { one, two, first } = await pairWithHistory();
  const [started, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const pace = () => {
    started.resolve();
    return resumed.promise.then(() => false);
  };
  const stalled = handOver(one, two, { ...inBackground, snapshot: first, pace });
  await started.promise;
  const { snapshot } = await handOver(one, two);
  resumed.resolve();
  await stalled;
  expect((await two.store.newest('db'))?.name).toBe(snapshot);
});
