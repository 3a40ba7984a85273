import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { createCertificates } from '../peer/support.ts';
import {
  cleanup,
  digest,
  fill,
  hand,
  MB,
  type Node,
  names,
  pair,
  startNode,
  tls,
  useStores,
} from './transfer-nodes.ts';

useStores();

/** Two nodes, of which the first has 16 MB to send. */
async function filled(): Promise<{ one: Node; two: Node }> {
  const nodes = await pair();
  await nodes.one.store.create('db');
  await fill(nodes.one, 'big', 16 * MB);
  return nodes;
}

async function expectSame(one: Node, two: Node, snapshot: string): Promise<void> {
  expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.snapshotPath(snapshot)));
}

/**
 * A way to a port on which each connection's bytes are counted, and what becomes of them. `resets`
 * are the connections that the port did not end, but tore down.
 */
async function way(
  to: number,
  fate: (connection: number, total: number) => 'passes' | 'waits' | 'is cut' = () => 'passes',
): Promise<{ port: number; totals: number[]; resets: number[] }> {
  const totals: number[] = [];
  const resets: number[] = [];
  const open: Socket[] = [];
  const server = createServer((client) => {
    const index = totals.push(0) - 1;
    const upstream = connect(to, '127.0.0.1');
    open.push(client, upstream);
    // Whoever ends it first, the other end is told.
    client.on('error', () => upstream.destroy()).on('close', () => upstream.destroy());
    upstream.on('error', () => resets.push(index)).on('close', () => client.destroy());
    client.on('data', (bytes) => {
      totals[index] = (totals[index] ?? 0) + bytes.length;
      const what = fate(index, totals[index]);
      if (what === 'passes') upstream.write(bytes);
      if (what === 'is cut') client.destroy();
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

it('the data has a connection of its own', async () => {
  const { one, two } = await filled();
  const { port, totals, resets } = await way(two.port);
  const { snapshot } = await hand(one, two, { port });
  await expectSame(one, two, snapshot);
  expect(totals.map((bytes) => bytes > 16 * MB)).toEqual([false, true]);
  // A reset may overtake the last word, or take it back.
  expect(resets).not.toContain(1);
});

/**
 * The timers of the kernel for this machine's connections to a port; `02` looks after idle ones.
 */
async function timers(port: number): Promise<(string | undefined)[]> {
  const end = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const lines = (await readFile('/proc/net/tcp', 'utf8')).split('\n').map((line) => line.trim().split(/\s+/));
  return lines.filter(([, , remote]) => remote?.endsWith(end)).map((fields) => fields[5]?.slice(0, 2));
}

it('the kernel tells the sender that the way is lost while it only waits', async () => {
  const { one, two } = await filled();
  const { port } = await way(two.port);
  const looked = Promise.withResolvers<void>();
  const handed = hand(one, two, { port, pace: () => looked.promise });
  try {
    await expect.poll(() => timers(port), { timeout: 20_000 }).toContain('02');
  } finally {
    looked.resolve();
    await handed;
  }
});

it('an older peer gets and sends it by the one it knows', async () => {
  const { one, two } = await filled();
  const { port, totals } = await way(two.port);
  const first = await hand(one, two, { port, keys: undefined });
  await expectSame(one, two, first.snapshot);
  const older = await startNode('node2', two.store.root, true);
  await fill(one, 'more', MB);
  const second = await hand(one, older);
  expect(second.parent).toBe(first.snapshot);
  await expectSame(one, two, second.snapshot);
  expect(totals).toHaveLength(1);
});

describe('nothing lands', () => {
  it('from who is another one by the certificate of that connection', async () => {
    const { one, two } = await filled();
    await expect(hand(one, two, { keys: tls.operator })).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining(
        'Cannot transfer the data between this node and node1: expected the certificate of node "node1", but received that of "someone" (operator)',
      ),
    });
    const foreign = await createCertificates();
    cleanup.add(() => foreign.remove());
    await expect(hand(one, two, { keys: await foreign.of('node1') })).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('the TLS handshake with node'),
    });
    await expect.poll(() => names(two)).toEqual([]);
  });

  it('if that connection goes silent alone', async () => {
    const { one, two } = await filled();
    const { port } = await way(two.port, (connection, total) =>
      connection === 0 || total < 8 * MB ? 'passes' : 'waits',
    );
    await expect(hand(one, two, { port })).rejects.toMatchObject({
      code: 'timeout',
      message: expect.stringContaining(
        'The data channel of the transfer timed out: node1 sent nothing for 1.5 s',
      ),
    });
    await expect.poll(() => names(two)).toEqual([]);
  });

  it('if that connection is cut before it stands, which is no fault of what was sent', async () => {
    const { one, two } = await filled();
    const { port } = await way(two.port, (connection, total) =>
      connection === 0 || total < 100 ? 'passes' : 'is cut',
    );
    await expect(hand(one, two, { port })).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(
        'The data channel of the transfer failed: the TLS handshake with node',
      ),
    });
    await expect.poll(() => names(two)).toEqual([]);
  });

  it('if that connection alone is cut', async () => {
    const { one, two } = await filled();
    const { port } = await way(two.port, (connection, total) =>
      connection === 0 || total < 8 * MB ? 'passes' : 'is cut',
    );
    await expect(hand(one, two, { port })).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(
        'The data channel of the transfer failed: lost the connection to node',
      ),
    });
    await expect.poll(() => names(two)).toEqual([]);
  });
});
