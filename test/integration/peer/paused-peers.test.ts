import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { tolerateStalls } from '../../../src/lib/stalls.ts';
import { connectToPeer } from '../../../src/rpc/connection.ts';
import { peerMethods } from '../../../src/rpc/proto.ts';
import { startServer } from './support.ts';

/** Starts a TCP proxy that can hold back all traffic for a while. */
async function startPausingProxy(target: number) {
  const sockets: Socket[] = [];
  const server = createServer((client) => {
    const upstream = connect(target, '127.0.0.1');
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      sockets.push(from);
      from.on('data', (bytes) => to.write(bytes));
      from.on('error', () => to.destroy()).on('close', () => to.destroy());
    }
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  async function pause(ms: number): Promise<void> {
    for (const socket of sockets) socket.pause();
    await delay(ms);
    for (const socket of sockets) socket.resume();
  }
  return { port: (server.address() as AddressInfo).port, pause };
}

it('a running step survives 20 s in which neither side responds to pings', async () => {
  const resumed = Promise.withResolvers<void>();
  const peer = await startServer(undefined, {
    Peer: {
      async *RunStep() {
        yield { detail: 'started' };
        await resumed.promise;
        yield { detail: 'finished' };
      },
    },
  });
  onTestFinished(() => peer.stop(0));
  const proxy = await startPausingProxy(peer.port);
  const connection = connectToPeer({ host: '127.0.0.1', port: proxy.port }, { tls: undefined });
  onTestFinished(() => connection.close());
  const events = Array.fromAsync(connection.stream(peerMethods.RunStep, {}), ({ detail }) => detail);
  // The delay is intended: both sides send a ping 20 s after they have connected.
  const pause = delay(19_000).then(() => proxy.pause(20_000));
  const [details] = await Promise.all([events, pause.then(resumed.resolve)]);
  expect(details).toEqual(['started', 'finished']);
}, 60_000);

it('a query waits for a slow peer only in an operation', async () => {
  const peer = await startServer(undefined, { Peer: { Hello: () => delay(1_000, { name: 'slow' }) } });
  onTestFinished(() => peer.stop(0));
  const target = { host: '127.0.0.1', port: peer.port };
  const connection = connectToPeer(target, { tls: undefined, times: { call: 100 } });
  onTestFinished(() => connection.close());
  const query = () => connection.call(peerMethods.Hello, {});
  await expect(query()).rejects.toMatchObject({ code: 'timeout' });
  expect(await tolerateStalls(AbortSignal.timeout(30_000), query)).toMatchObject({ name: 'slow' });
});
