import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { duplexPair, PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { run } from '../../../src/lib/command.ts';
import { createLink } from '../../../src/volumes/transfer/link.ts';
import { createRateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';
import { digest, hand, MB, pair, proxy, times, useStores } from './transfer-nodes.ts';

useStores();

it('what is compressed on the disk crosses as it is there', async () => {
  const { one, two } = await pair();
  await one.store.create('db');
  await run('btrfs', ['property', 'set', one.store.volumePath('db'), 'compression', 'zstd']);
  await writeFile(path.join(one.store.volumePath('db'), 'log'), 'a line of a log\n'.repeat(MB));
  const { snapshot, bytes } = await hand(one, two);
  expect(bytes).toBeLessThan(4 * MB);
  expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
});

it('a volume that may only go slowly takes less than its size', async () => {
  const { one, two } = await pair();
  await one.store.create('db');
  await writeFile(path.join(one.store.volumePath('db'), 'log'), 'a line of a log\n'.repeat(MB));
  let crossed = 0;
  const port = await proxy(two.port, (total) => {
    crossed = total;
  });
  const { snapshot, bytes } = await hand(one, two, { port, pace: createRateLimiter(8 * MB) });
  expect(bytes).toBeGreaterThan(16 * MB);
  expect(crossed).toBeLessThan(8 * MB);
  expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
});

it('a node that asks for no version of the stream gets the first one', async () => {
  const { one, two } = await pair();
  await one.store.create('db');
  const version = async (asked: { stream?: 1 | 2 }) => {
    const [ours, theirs] = duplexPair();
    const link = createLink(theirs, { other: 'node1', times });
    const sent = hand(one, two, { open: async () => ours });
    const { snapshot, identity } = await link.receive('hello');
    const into = new PassThrough();
    const ended = link.receive('end', into);
    link.send({ kind: 'answer', have: false, parent: null, ...asked });
    await ended;
    link.send({ kind: 'verdict', landed: snapshot, identity });
    await link.receive('settled');
    await Promise.all([sent, link.close()]);
    const stream = await buffer(into.end());
    // Behind "btrfs-stream" and a zero.
    return stream.readUInt32LE(13);
  };
  expect(await version({})).toBe(1);
  expect(await version({ stream: 2 })).toBe(2);
});
