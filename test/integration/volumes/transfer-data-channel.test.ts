import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { createCertificates } from '../peer/support.ts';
import {
  cleanup,
  digest,
  handOver,
  MB,
  type Node,
  snapshotNames,
  startNode,
  startPair,
  tls,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

/** Starts two nodes. The first has a volume with 16 MB of data. */
async function startPairWithData(): Promise<{ one: Node; two: Node }> {
  const nodes = await startPair();
  await nodes.one.store.create('db');
  await writeRandomFile(nodes.one, 'big', 16 * MB);
  return nodes;
}

async function expectSame(one: Node, two: Node, snapshot: string): Promise<void> {
  expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.snapshotPath(snapshot)));
}

/**
 * Starts a proxy to a port. It counts the bytes of each connection, and `decide` forwards them,
 * drops them or cuts the connection. `resets` lists the connections that the server reset instead
 * of closing.
 */
async function startCountingProxy(
  to: number,
  decide: (connection: number, total: number) => 'passes' | 'waits' | 'is cut' = () => 'passes',
): Promise<{ port: number; totals: number[]; resets: number[] }> {
  const totals: number[] = [];
  const resets: number[] = [];
  const open: Socket[] = [];
  const server = createServer((client) => {
    const index = totals.push(0) - 1;
    const upstream = connect(to, '127.0.0.1');
    open.push(client, upstream);
    // Closing either side also closes the other.
    client.on('error', () => upstream.destroy()).on('close', () => upstream.destroy());
    upstream.on('error', () => resets.push(index)).on('close', () => client.destroy());
    client.on('data', (bytes) => {
      totals[index] = (totals[index] ?? 0) + bytes.length;
      const decision = decide(index, totals[index]);
      if (decision === 'passes') upstream.write(bytes);
      if (decision === 'is cut') client.destroy();
    });
    upstream.on('data', (bytes) => client.write(bytes));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanup.add(() => {
    server.close();
    for (const socket of open) socket.destroy();
  });
  return { port: (server.address() as AddressInfo).port, totals, resets };
}

it('sends the data over a separate connection, which closes without a reset', async () => {
  const { one, two } = await startPairWithData();
  const { port, totals, resets } = await startCountingProxy(two.port);
  const { snapshot } = await handOver(one, two, { port });
  await expectSame(one, two, snapshot);
  expect(totals.map((bytes) => bytes > 16 * MB)).toEqual([false, true]);
  // A reset could discard the last bytes before they are read.
  expect(resets).not.toContain(1);
});

/** Returns the kernel timers of the local connections to a port. `02` is the keepalive timer. */
async function timers(port: number): Promise<(string | undefined)[]> {
  const portSuffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const lines = (await readFile('/proc/net/tcp', 'utf8')).split('\n').map((line) => line.trim().split(/\s+/));
  return lines.filter(([, , remote]) => remote?.endsWith(portSuffix)).map((fields) => fields[5]?.slice(0, 2));
}

it("enables TCP keepalive on the sender's data channel", async () => {
  const { one, two } = await startPairWithData();
  const { port } = await startCountingProxy(two.port);
  const checked = Promise.withResolvers<void>();
  const transfer = handOver(one, two, { port, pace: () => checked.promise });
  try {
    await expect.poll(() => timers(port), { timeout: 20_000 }).toContain('02');
  } finally {
    checked.resolve();
    await transfer;
  }
});

it('sends the data over the main connection if either peer has no data channel', async () => {
  const { one, two } = await startPairWithData();
  const { port, totals } = await startCountingProxy(two.port);
  const first = await handOver(one, two, { port, keys: undefined });
  await expectSame(one, two, first.snapshot);
  const older = await startNode('node2', two.store.root, true);
  await writeRandomFile(one, 'more', MB);
  const second = await handOver(one, older);
  expect(second.parent).toBe(first.snapshot);
  await expectSame(one, two, second.snapshot);
  expect(totals).toHaveLength(1);
});

describe('a failed data channel', () => {
  it("stores no snapshot if the channel's certificate belongs to another identity or CA", async () => {
    const { one, two } = await startPairWithData();
    await expect(handOver(one, two, { keys: tls.operator })).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining(
        'Cannot transfer the data between this node and node1: expected the certificate of node "node1", but received that of "someone" (operator)',
      ),
    });
    const foreign = await createCertificates();
    cleanup.add(() => foreign.remove());
    await expect(handOver(one, two, { keys: await foreign.of('node1') })).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('the TLS handshake with node'),
    });
    await expect.poll(() => snapshotNames(two)).toEqual([]);
  });

  it('times out and stores no snapshot if only the data channel stalls', async () => {
    const { one, two } = await startPairWithData();
    const { port } = await startCountingProxy(two.port, (connection, total) =>
      connection === 0 || total < 8 * MB ? 'passes' : 'waits',
    );
    await expect(handOver(one, two, { port })).rejects.toMatchObject({
      code: 'timeout',
      message: expect.stringContaining(
        'The data channel of the transfer timed out: node1 sent nothing for 1.5 s',
      ),
    });
    await expect.poll(() => snapshotNames(two)).toEqual([]);
  });

  it('fails with unavailable and stores no snapshot if the channel is cut during the handshake', async () => {
    const { one, two } = await startPairWithData();
    const { port } = await startCountingProxy(two.port, (connection, total) =>
      connection === 0 || total < 100 ? 'passes' : 'is cut',
    );
    await expect(handOver(one, two, { port })).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(
        'The data channel of the transfer failed: the TLS handshake with node',
      ),
    });
    await expect.poll(() => snapshotNames(two)).toEqual([]);
  });

  it('fails with unavailable and stores no snapshot if only the data channel is cut', async () => {
    const { one, two } = await startPairWithData();
    const { port } = await startCountingProxy(two.port, (connection, total) =>
      connection === 0 || total < 8 * MB ? 'passes' : 'is cut',
    );
    await expect(handOver(one, two, { port })).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(
        'The data channel of the transfer failed: lost the connection to node',
      ),
    });
    await expect.poll(() => snapshotNames(two)).toEqual([]);
  });
});
