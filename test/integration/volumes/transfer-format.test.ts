import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { duplexPair, PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { createTransferLink } from '../../../src/volumes/transfer/link.ts';
import { createRateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';
import { digest, handOver, MB, startPair, startProxy, times, useStores } from './transfer-nodes.ts';

useStores();

it('sends data that is compressed on disk without decompressing it', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  await runCommand('btrfs', ['property', 'set', one.store.volumePath('db'), 'compression', 'zstd']);
  await writeFile(path.join(one.store.volumePath('db'), 'log'), 'a line of a log\n'.repeat(MB));
  const { snapshot, bytes } = await handOver(one, two);
  expect(bytes).toBeLessThan(4 * MB);
  expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
});

it('compresses a volume if the rate limit is the bottleneck', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  await writeFile(path.join(one.store.volumePath('db'), 'log'), 'a line of a log\n'.repeat(MB));
  let wireBytes = 0;
  const port = await startProxy(two.port, (total) => {
    wireBytes = total;
  });
  const { snapshot, bytes } = await handOver(one, two, { port, pace: createRateLimiter(2 * MB) });
  expect(bytes).toBeGreaterThan(16 * MB);
  expect(wireBytes).toBeLessThan(8 * MB);
  expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
});

it('sends stream version 1 unless the receiver requests version 2', async () => {
  const { one, two } = await startPair();
  await one.store.create('db');
  const version = async (requested: { stream?: 1 | 2 }) => {
    const [ours, theirs] = duplexPair();
    const link = createTransferLink(theirs, { other: 'node1', times });
    const sent = handOver(one, two, { open: async () => ours });
    const { snapshot, identity } = await link.receive('hello');
    const into = new PassThrough();
    const ended = link.receive('end', into);
    link.send({ kind: 'answer', have: false, parent: null, ...requested });
    await ended;
    link.send({ kind: 'verdict', landed: snapshot, identity });
    await link.receive('settled');
    await Promise.all([sent, link.close()]);
    const stream = await buffer(into.end());
    // The version follows "btrfs-stream" and a zero byte.
    return stream.readUInt32LE(13);
  };
  expect(await version({})).toBe(1);
  expect(await version({ stream: 2 })).toBe(2);
});
