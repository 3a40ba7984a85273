import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { connect as connectTls } from 'node:tls';
import { describe, expect, test } from 'vitest';
import { connectToPeer } from '../../../src/rpc/connection.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { clusterMethods, healthMethods, peerMethods } from '../../../src/rpc/proto.ts';
import {
  alice,
  apps,
  cleanup,
  client,
  hello,
  keys,
  node1,
  node2,
  start,
  useCertificates,
} from './server-clients.ts';
import { createCertificates, handlersWith, startServer } from './support.ts';

useCertificates();

describe('authentication', () => {
  test('lets a peer call both services and passes its name to the handler', async () => {
    const { port } = await start({ Peer: { Hello: hello }, Cluster: { Apps: apps } });
    const connection = client(port, node2);
    expect(await connection.call(peerMethods.Hello, {})).toMatchObject({
      name: 'node2',
      version: 'peer',
    });
    expect((await connection.call(clusterMethods.Apps, {})).apps).toMatchObject([
      { name: 'node2', generation: 0 },
    ]);
  });

  test('lets an operator call the Cluster service, but not the Peer service', async () => {
    const { port } = await start({ Peer: { Hello: hello }, Cluster: { Apps: apps } });
    const connection = client(port, alice);
    expect((await connection.call(clusterMethods.Apps, {})).apps).toMatchObject([{ name: 'alice' }]);
    await expect(connection.call(peerMethods.Hello, {})).rejects.toMatchObject({
      code: 'denied',
      message: 'alice (operator) may not call /covey.v1.Peer/Hello.',
      hint: expect.stringContaining('role peer'),
    });
    const steps = connection.stream(peerMethods.RunStep, {});
    await expect(steps.next()).rejects.toMatchObject({ code: 'denied' });
  });

  test("rejects a client without a certificate from this cluster's CA", async () => {
    const { port } = await start({ Cluster: { Apps: apps } });
    const otherCluster = await createCertificates();
    cleanup.add(otherCluster.remove);
    const foreignTls = await otherCluster.of('node2');
    for (const tls of [foreignTls, { ...foreignTls, ca: node1.ca }, undefined]) {
      await expect(client(port, tls).call(clusterMethods.Apps, {})).rejects.toMatchObject({
        code: 'unavailable',
      });
    }
    const bare = connectTls({ port, host: '127.0.0.1', ca: node1.ca, ALPNProtocols: ['h2'] });
    bare.resume();
    await expect(once(bare, 'close')).rejects.toThrow(/certificate required/i);
  });

  test("rejects a server that presents an operator's or another node's certificate", async () => {
    const impostor = await startServer(alice, { Cluster: { Apps: apps } });
    cleanup.add(() => impostor.stop(0));
    await expect(client(impostor.port, node2).call(clusterMethods.Apps, {})).rejects.toThrow(
      /unsuitable certificate purpose|is not a node certificate/,
    );
    const { port } = await start({ Cluster: { Apps: apps } });
    await expect(client(port, node2, 'node3').call(clusterMethods.Apps, {})).rejects.toThrow(
      /is for the node "node1", not "node3"/,
    );
    expect(await client(port, node2, 'node1').call(clusterMethods.Apps, {})).toBeDefined();
  });
});

describe('the health service', () => {
  test('reports the serving status of each service to an operator', async () => {
    const server = await start({});
    const connection = client(server.port, alice);
    const check = async (service: string) => (await connection.call(healthMethods.Check, { service })).status;
    for (const service of ['', 'covey.v1.Cluster', 'covey.v1.Peer'])
      expect(await check(service)).toBe('SERVING');
    server.setServing(false);
    expect(await check('')).toBe('NOT_SERVING');
    await expect(check('nope')).rejects.toMatchObject({ code: 'not-found' });
  });
});

describe('stopping the server', () => {
  test('lets running calls finish and rejects new ones', async () => {
    const gate = Promise.withResolvers<void>();
    const started = Promise.withResolvers<void>();
    const server = await startServer(node1, {
      Cluster: {
        Apps: async () => {
          started.resolve();
          await gate.promise;
          return { apps: [{ name: 'done' }] };
        },
      },
    });
    const running = client(server.port, alice).call(clusterMethods.Apps, {});
    await started.promise;
    const stopped = server.stop(5_000);
    await expect(client(server.port, alice).call(clusterMethods.Apps, {})).rejects.toMatchObject({
      code: 'unavailable',
    });
    expect(await Promise.race([stopped, 'still waiting'])).toBe('still waiting');
    gate.resolve();
    expect((await running).apps).toMatchObject([{ name: 'done' }]);
    await stopped;
  });

  test('aborts calls that exceed the grace period and returns the reason to the client', async () => {
    const started = Promise.withResolvers<void>();
    const server = await startServer(node1, {
      Cluster: {
        Apps: async (_, { signal }) => {
          started.resolve();
          await new Promise((resolve) => signal.addEventListener('abort', resolve));
          throw signal.reason;
        },
      },
    });
    const running = client(server.port, alice).call(clusterMethods.Apps, {});
    await Promise.all([
      expect(running).rejects.toMatchObject({ code: 'unavailable', message: 'The peer is stopping.' }),
      started.promise.then(() => server.stop(50)),
    ]);
  });
});

describe('a server without TLS', () => {
  test('listens only on loopback and treats every caller as a peer', async () => {
    const config = { listen: { host: '0.0.0.0', port: 0 }, insecure: false };
    const server = await startServer(undefined, { Peer: { Hello: hello } }, { config });
    cleanup.add(() => server.stop(0));
    expect(await client(server.port, undefined).call(peerMethods.Hello, {})).toMatchObject({
      version: 'peer',
    });
    const outside = Object.values(networkInterfaces())
      .flat()
      .find((entry) => entry !== undefined && !entry.internal && entry.family === 'IPv4');
    if (outside !== undefined) {
      const connection = connectToPeer({ host: outside.address, port: server.port }, { tls: undefined });
      await expect(connection.call(peerMethods.Hello, {})).rejects.toMatchObject({ code: 'unavailable' });
      connection.close();
    }
  });

  test('listens on all interfaces if `insecure` is set', async () => {
    const config = { listen: { host: '0.0.0.0', port: 0 }, insecure: true };
    const server = await startServer(undefined, { Peer: { Hello: hello } }, { config });
    cleanup.add(() => server.stop(0));
    for (const entry of Object.values(networkInterfaces()).flat()) {
      if (entry?.family !== 'IPv4') continue;
      const connection = connectToPeer({ host: entry.address, port: server.port }, { tls: undefined });
      expect(await connection.call(peerMethods.Hello, {})).toMatchObject({ version: 'peer' });
      connection.close();
    }
  });
});

test("passes a connection with another ALPN protocol to its handler, with the caller's identity", async () => {
  const { port } = await start(
    { Peer: { Hello: hello } },
    {
      protocols: {
        'test-echo': (socket, caller) => {
          socket.write(`${caller.name} `);
          socket.pipe(socket);
        },
      },
    },
  );
  const open = (protocol: string) =>
    connectTls({ port, host: '127.0.0.1', ...keys(node2), ALPNProtocols: [protocol], servername: 'node1' });
  const socket = open('test-echo');
  socket.end('bytes');
  expect((await socket.setEncoding('utf8').toArray()).join('')).toBe('node2 bytes');
  await expect(once(open('nope').resume(), 'close')).rejects.toThrow(/no application protocol/i);
  expect(await client(port, node2).call(peerMethods.Hello, {})).toMatchObject({ name: 'node2' });
});

test('fails with an error that names the port if the port is in use', async () => {
  const { port } = await start({});
  const config = { listen: { host: '127.0.0.1', port }, insecure: false };
  await expect(startServer(node1, {}, { config })).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining(`Cannot listen on 127.0.0.1, port ${port}: `),
  });
});

test('fails to start if a method has no handler', async () => {
  const { Cluster, Peer } = handlersWith({});
  const { Hello: _, ...incomplete } = Peer;
  const handlers = { Cluster, Peer: incomplete } as RpcHandlers;
  await expect(start({}, { handlers })).rejects.toMatchObject({
    code: 'internal',
    message: 'No handler is registered for /covey.v1.Peer/Hello.',
  });
});
