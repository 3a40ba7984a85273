import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { createPeerChannels } from '../../../src/rpc/channels.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { peerMethods } from '../../../src/rpc/proto.ts';
import { createCleanup, createStallingProxy, startServer } from './support.ts';

const times = { connect: 300, greeting: 300, keepalive: 100, keepaliveTimeout: 200 };
/**
 * The duration of a slow handler, which spans several keepalive pings after the connection is
 * closed.
 */
const SEVERAL_PINGS_MS = 6 * times.keepalive;

const cleanup = createCleanup();
afterEach(() => cleanup.run());

/** Returns a node's connection pool and its connection to node1, which goes through a proxy. */
async function createPool(handlers: Partial<RpcHandlers['Peer']>) {
  const server = await startServer(undefined, { Peer: handlers });
  cleanup.add(() => server.stop(0));
  const proxy = await createStallingProxy(server.port);
  cleanup.add(proxy.close);
  const channels = createPeerChannels({ tls: undefined, times });
  cleanup.add(() => channels.close());
  const connection = channels.to({ name: 'node1', address: '127.0.0.1', port: proxy.port });
  const waitUntilClosed = () => vi.waitFor(() => expect(proxy.open()).toBe(0), { timeout: 2_000 });
  return { channels, connection, proxy, isClosed: waitUntilClosed };
}

describe('closing a connection that is in use', () => {
  test('lets a running call finish and then closes the socket', async () => {
    const started = Promise.withResolvers<void>();
    const {
      channels,
      connection,
      isClosed: waitUntilClosed,
    } = await createPool({
      Leave: async () => {
        started.resolve();
        await pause(SEVERAL_PINGS_MS);
        return { node: 'node1' };
      },
    });
    const response = connection.call(peerMethods.Leave, {});
    await started.promise;
    channels.retainOnly([]);
    expect(await response).toEqual({ node: 'node1', remainingSnapshots: [] });
    await waitUntilClosed();
  });

  test('lets a stream finish if its channel was discarded because another call timed out', async () => {
    const { connection, channels, proxy } = await createPool({
      Hello: (_request, { signal }) => pause(60_000, {}, { signal }),
      async *RunStep() {
        yield { detail: 'begun' };
        await pause(SEVERAL_PINGS_MS);
        yield { detail: 'done' };
      },
    });
    const stream = connection.stream(peerMethods.RunStep, {});
    expect((await stream.next()).value).toMatchObject({ detail: 'begun' });
    const hello = connection.call(peerMethods.Hello, {}, { deadline: 50 });
    await expect(hello).rejects.toMatchObject({ code: 'timeout' });
    expect((await stream.next()).value).toMatchObject({ detail: 'done' });
    expect((await stream.next()).done).toBe(true);
    channels.close();
    await vi.waitFor(() => expect(proxy.open()).toBe(0), { timeout: 2_000 });
  });

  test('fails a running call quickly if the peer stops responding', async () => {
    const started = Promise.withResolvers<void>();
    const {
      channels,
      connection,
      proxy,
      isClosed: waitUntilClosed,
    } = await createPool({
      Leave: async (_request, { signal }) => {
        started.resolve();
        return await pause(60_000, {}, { signal });
      },
    });
    const response = connection.call(peerMethods.Leave, {});
    await started.promise;
    channels.retainOnly([]);
    proxy.stall();
    await expect(response).rejects.toMatchObject({ code: 'unavailable' });
    await waitUntilClosed();
  });
});
