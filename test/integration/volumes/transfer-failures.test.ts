import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import path from 'node:path';
import { duplexPair } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { diskUsageOf } from '../../../src/handlers/tenants/disk-quota.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { openPeerStream, volumeProtocol } from '../../../src/rpc/streams.ts';
import { createSubvolume, showSubvolume } from '../../../src/volumes/btrfs.ts';
import { readStoreSpace, reserveBytesOf } from '../../../src/volumes/free-space.ts';
import { startBtrfsSend } from '../../../src/volumes/transfer/btrfs-process.ts';
import { createTransferLink, type TransferLink } from '../../../src/volumes/transfer/link.ts';
import type { TransferHello } from '../../../src/volumes/transfer/messages.ts';
import { makeBtrfs } from '../../support/btrfs.ts';
import {
  cleanup,
  digest,
  handOver,
  MB,
  type Node,
  snapshotNames,
  startNode,
  startPair,
  startProxy,
  times,
  tls,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

describe('a failed transfer leaves nothing behind, and the next one succeeds', () => {
  /** Checks that a failed transfer left nothing behind, and that the next transfer succeeds. */
  async function expectCleanRetry({ one, two }: { one: Node; two: Node }, snapshot: string): Promise<void> {
    await expect.poll(() => readdir(path.join(two.store.root, 'snapshots'))).toEqual([]);
    expect((await showSubvolume(one.store.snapshotPath(snapshot))).readonly).toBe(true);
    expect([one.pins.isPinned(snapshot), two.pins.isPinned(snapshot)]).toEqual([false, false]);
    expect(await handOver(one, two, { snapshot })).toMatchObject({ snapshot, parent: null });
    expect(await snapshotNames(two)).toEqual([snapshot]);
    expect(await digest(two.store.snapshotPath(snapshot))).toBe(
      await digest(one.store.snapshotPath(snapshot)),
    );
  }

  async function pairWithData(): Promise<{ one: Node; two: Node; snapshot: string }> {
    const nodes = await startPair();
    await nodes.one.store.create('db');
    await writeRandomFile(nodes.one, 'big', 32 * MB);
    return { ...nodes, snapshot: await nodes.one.store.snapshot('db') };
  }

  it('when the connection is cut', async () => {
    const { one, two, snapshot } = await pairWithData();
    const port = await startProxy(two.port, (total, cut) => total > 12 * MB && cut());
    await expect(handOver(one, two, { snapshot, port })).rejects.toMatchObject({ code: 'unavailable' });
    await expectCleanRetry({ one, two }, snapshot);
  });

  it('when the connection stalls', async () => {
    const { one, two, snapshot } = await pairWithData();
    const sockets: Socket[] = [];
    let total = 0;
    // After 12 MB, this proxy accepts all data but forwards none.
    const server = createServer((client) => {
      const upstream = connect(two.port, '127.0.0.1');
      sockets.push(
        client.on('error', () => undefined),
        upstream.on('error', () => undefined),
      );
      client.on('data', (bytes) => {
        total += bytes.length;
        if (total < 12 * MB) upstream.write(bytes);
      });
      upstream.on('data', (bytes) => total < 12 * MB && client.write(bytes));
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    cleanup.add(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    const { port } = server.address() as AddressInfo;
    await expect(handOver(one, two, { snapshot, port })).rejects.toMatchObject({
      code: 'timeout',
      message: expect.stringContaining('node2 sent nothing for'),
    });
    await expectCleanRetry({ one, two }, snapshot);
  });

  it('when the caller aborts', async () => {
    const { one, two, snapshot } = await pairWithData();
    const controller = new AbortController();
    const port = await startProxy(two.port, (total) => total > 12 * MB && controller.abort());
    await expect(handOver(one, two, { snapshot, port, signal: controller.signal })).rejects.toMatchObject({
      code: 'cancelled',
    });
    await expectCleanRetry({ one, two }, snapshot);
  });

  it('when the receiver stops', async () => {
    const { one, two, snapshot } = await pairWithData();
    let stopping: Promise<void> | undefined;
    const port = await startProxy(two.port, (total) => {
      if (total > 12 * MB) stopping ??= two.stop();
    });
    await expect(handOver(one, two, { snapshot, port })).rejects.toMatchObject({
      code: 'unavailable',
      message: 'node2: The peer is stopping.',
    });
    await stopping;
    const again = await startNode('node2', two.store.root);
    await expectCleanRetry({ one, two: again }, snapshot);
  });

  it("when the receiver's disk is full", async () => {
    const { one, snapshot } = await pairWithData();
    const small = await makeBtrfs('256M');
    try {
      await runCommand('fallocate', ['-l', '150M', path.join(small.path, 'ballast')]);
      const two = await startNode('node2', small.path);
      // The receiver reports the error only after its cleanup, so the sender must wait longer than
      // `linger`.
      const brief = { ...times, linger: 1 };
      await expect(handOver(one, two, { snapshot, times: brief })).rejects.toMatchObject({
        code: 'refused',
        message: expect.stringMatching(/^node2: The volume store is full/),
      });
      expect(await snapshotNames(two)).toEqual([]);
      await rm(path.join(small.path, 'ballast'));
      await expectCleanRetry({ one, two }, snapshot);
      await cleanup.run();
    } finally {
      await small.dispose();
    }
  });

  it("when the data would take the receiver's last free space", async () => {
    const { one, snapshot, bytes } = await pairWithData().then(async (pair) => ({
      ...pair,
      bytes: await diskUsageOf([pair.one.store.volumePath('db')], AbortSignal.timeout(30_000)),
    }));
    const small = await makeBtrfs('2G');
    try {
      const space = await readStoreSpace(small.path);
      const ballast = Math.floor(space.free - bytes - reserveBytesOf(space) / 2);
      await runCommand('fallocate', ['-l', `${ballast}`, path.join(small.path, 'ballast')]);
      const two = await startNode('node2', small.path);
      await expect(handOver(one, two, { snapshot })).rejects.toMatchObject({
        code: 'refused',
        message: expect.stringContaining('stay free for the apps on this node'),
      });
      expect(await snapshotNames(two)).toEqual([]);
      await rm(path.join(small.path, 'ballast'));
      await runCommand('sync', ['--file-system', small.path]);
      await expectCleanRetry({ one, two }, snapshot);
      await cleanup.run();
    } finally {
      await small.dispose();
    }
  });

  it('when the sender loses the parent snapshot during the negotiation', async () => {
    const { one, two, snapshot } = await pairWithData();
    await handOver(one, two, { snapshot });
    const next = await one.store.snapshot('db');
    const all = await one.store.snapshots('db');
    await one.store.removeSnapshot(snapshot);
    const stale = { ...one, store: { ...one.store, snapshots: async () => all } };
    expect(await handOver(stale, two, { snapshot: next })).toMatchObject({ parent: null });
    expect(await snapshotNames(two)).toEqual([snapshot, next]);
  });

  it('when the receiving peer crashed and cleans up at its next start', async () => {
    const { one, two, snapshot } = await pairWithData();
    const leftover = path.join(two.store.root, 'snapshots', '.incoming-of-a-former-life');
    await mkdir(leftover);
    await createSubvolume(path.join(leftover, snapshot));
    expect(await two.store.snapshots()).toEqual([]);
    await two.stop();
    await expectCleanRetry({ one, two: await startNode('node2', two.store.root) }, snapshot);
  });

  type OutgoingMessage = Parameters<TransferLink['send']>[0];

  /** A fake receiver that responds to `hello` with the given messages. */
  const fakeReceiver = (messages: (hello: TransferHello) => OutgoingMessage[]) => async () => {
    const [ours, theirs] = duplexPair();
    const link = createTransferLink(theirs, { other: 'node1', times });
    void link.receive('hello').then((hello) => {
      for (const message of messages(hello)) link.send(message);
    });
    return ours;
  };

  it.each<[string, (hello: TransferHello) => OutgoingMessage[], object]>([
    [
      'requests a parent that was not offered',
      () => [{ kind: 'answer', have: false, parent: 'db@old' }],
      {
        code: 'invalid',
        message:
          'node2 requested an incremental transfer from snapshot db@old, which this node did not offer.',
      },
    ],
    [
      'confirms a different snapshot',
      ({ identity }) => [
        { kind: 'answer', have: true, parent: null },
        { kind: 'verdict', landed: 'db@other', identity },
      ],
      {
        code: 'failed',
        message: expect.stringMatching(/^node2 confirmed snapshot db@other \(\S+\) instead of db@/),
      },
    ],
  ])('when the receiver %s', async (_, messages, error) => {
    const { one, two, snapshot } = await pairWithData();
    await expect(handOver(one, two, { snapshot, open: fakeReceiver(messages) })).rejects.toMatchObject(error);
    await expectCleanRetry({ one, two }, snapshot);
  });

  /** A fake sender that sends `hello` and the given data. Returns the receiver's verdict. */
  async function sendManually(
    two: Node,
    hello: Partial<TransferHello>,
    data?: (link: TransferLink) => Promise<number>,
  ): Promise<unknown> {
    const target = { host: '127.0.0.1', port: two.port, name: 'node2' };
    const link = createTransferLink(
      await openPeerStream(target, { tls: tls.node1, protocol: volumeProtocol }),
      {
        other: 'node2',
        times,
      },
    );
    const common = { app: 'shop', fence: 7, operation: 'op-1', volume: 'db', parents: [] };
    link.send({ kind: 'hello', version: 1, ...common, snapshot: SNAPSHOT, identity: randomUUID(), ...hello });
    try {
      await link.receive('answer');
      link.send({ kind: 'end', bytes: (await data?.(link)) ?? 0 });
      return await link.receive('verdict');
    } finally {
      await link.close();
    }
  }
  const SNAPSHOT = 'db@2020-01-01T00:00:00.000000';

  it('when the stream does not match what the sender announced', async () => {
    const { one, two, snapshot } = await pairWithData();
    const streams = (count: number) => async (link: TransferLink) => {
      let bytes = 0;
      for (let i = 0; i < count; i++) {
        const again = i === 0 ? snapshot : await one.store.snapshot('db');
        const child = await startBtrfsSend(one.store.snapshotPath(again), null, 1, link.signal);
        await link.sendAll(child.stream, (chunkBytes) => {
          bytes += chunkBytes;
        });
        await child.done;
      }
      return bytes;
    };
    await expect(sendManually(two, { snapshot: 'web@2020-01-01T00:00:00.000000' })).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining('web@2020-01-01T00:00:00.000000 does not belong to volume db'),
    });
    await expect(sendManually(two, {}, async () => 5)).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('Part of the stream was lost: 5 bytes were sent, but 0 were received'),
    });
    await expect(sendManually(two, {}, streams(1))).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringMatching(
        /The data received for snapshot db@2020\S+ has the UUID \S+, but the sender announced the UUID \S+/,
      ),
    });
    await expect(sendManually(two, {}, streams(2))).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringMatching(
        /The stream for snapshot db@2020\S+ contained 2 snapshots instead of one/,
      ),
    });
    await expectCleanRetry({ one, two }, snapshot);
  });
});
