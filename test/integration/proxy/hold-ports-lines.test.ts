import { createConnection } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { type DnsLookup, serveContainerDns } from '../../../src/proxy/haproxy/dns.ts';
import { type HoldNodes, type Name, startHoldNodes } from './hold-nodes.ts';
import { openWire, type Wire } from './streams.ts';

const TCP = 2222;
/** The port for connections from other nodes, which pass the client's address by PROXY protocol. */
const PEER_PORT = 2223;
const STAYS = { node: 'n1', from: 'n1' } as const;
let cluster: HoldNodes;
const disposals: (() => unknown)[] = [];
afterEach(async () => {
  for (const dispose of disposals.splice(0)) await dispose();
  await cluster.dispose();
});

const startCluster = async (options: Parameters<typeof startHoldNodes>[0]) => {
  cluster = await startHoldNodes({ tcp: TCP, ...options });
  await cluster.serving();
};

const connect = async (node: Name): Promise<Wire> => {
  const wire = await openWire(await cluster.nodes[node].port(TCP));
  disposals.push(wire.close);
  return wire;
};

/** Opens a connection and returns the first data received, or the reason why none arrived. */
const greeting = (port: number): Promise<string> =>
  new Promise((resolve) => {
    const socket = createConnection({ host: '127.0.0.1', port });
    const end = (received: string) => {
      socket.destroy();
      resolve(received);
    };
    socket.setTimeout(20_000, () => end('silence'));
    socket.on('data', (received) => end(String(received)));
    socket.on('error', ({ message }) => end(message));
    socket.on('close', () => end('closed'));
  });

/**
 * Opens connections one after another through each node. The returned function stops and returns
 * how often each node sent each greeting.
 */
async function connectRepeatedly(nodes: readonly Name[]): Promise<() => Promise<Record<string, number>>> {
  const greetingCounts: Record<string, number> = {};
  let isOver = false;
  const loops = nodes.map(async (node) => {
    const port = await cluster.nodes[node].port(TCP);
    while (!isOver) {
      const received = `${node} ${await greeting(port)}`;
      greetingCounts[received] = (greetingCounts[received] ?? 0) + 1;
    }
  });
  return async () => {
    isOver = true;
    await Promise.all(loops);
    return greetingCounts;
  };
}

describe('custom HAProxy lines of a port with held connections', () => {
  it('send the client’s address to the container exactly once with `send-proxy`', async () => {
    await startCluster({
      frontend: { bind: [`*:${TCP}`, `*:${PEER_PORT} accept-proxy`] },
      backend: () => ({ peer_port: PEER_PORT, server_option: 'send-proxy' }),
    });
    const { host } = cluster.apps.n1;
    const expectedOutput = new RegExp(
      `^ready second\\nsecond: PROXY TCP4 ${host} \\S+ \\d+ ${TCP}\\r\\nhi\\n$`,
    );
    await cluster.hold(STAYS, 'held');
    await cluster.apps.n1.stop();
    const wires = [await connect('n1'), await connect('n3')];
    const responses = wires.map((wire) => wire.exchange('hi\n', 'hi\n'));
    await cluster.apps.n1.start('second');
    await cluster.hold(STAYS, 'open', undefined, 'n1');
    for (const received of await Promise.all(responses))
      expect(received.replace('second: hi', 'hi')).toMatch(expectedOutput);
  }, 120_000);

  it('apply once to a held HTTP request, and their server options do not affect the hold', async () => {
    const options = [
      'default-server check inter 200ms fall 1',
      'timeout connect 100ms',
      'retries 1',
      'use-server n1 if { path_beg /x }',
      'http-request add-header x-forwarded-for %[src]-once if { path_beg /x }',
    ];
    await startCluster({
      frontend: { mode: 'http' },
      backend: ({ sitePort }) => ({ port: sitePort, options }),
    });
    const request = async (node: Name) =>
      fetch(`http://127.0.0.1:${await cluster.nodes[node].port(TCP)}/x`).then(async (response) => ({
        status: response.status,
        ...((await response.json()) as { by: string; client: string }),
      }));
    await cluster.hold(STAYS, 'held');
    await cluster.apps.n1.stop();
    const responses = [request('n1'), request('n3')];
    await cluster.another();
    await cluster.apps.n1.start('second');
    await cluster.hold(STAYS, 'open', undefined, 'n1');
    const [direct, passed] = await Promise.all(responses);
    expect(direct).toEqual(
      expect.objectContaining({ status: 200, by: 'second', client: `${cluster.apps.n1.host}-once` }),
    );
    expect(passed).toMatchObject({ status: 200, by: 'second' });
  }, 120_000);

  it.each([
    ['on the same master', STAYS],
    ['during a move', { node: 'n2', from: 'n1' }],
  ] as const)(
    'reject no connection while HAProxy resolves the container’s name, %s',
    async (_, hold) => {
      const resolveToApp = (): ReturnType<DnsLookup> => [cluster.apps.n1.host];
      let lookup = resolveToApp;
      const names = await serveContainerDns({ host: '0.0.0.0', port: 0 }, (name) =>
        name === 'held-web-1' ? lookup() : 'none',
      );
      disposals.push(names.close);
      await startCluster({ ct: 'held-web-1', names: names.port });
      const { node, from } = hold;
      for (const state of node === from ? (['held'] as const) : (['preparing', 'held'] as const))
        await cluster.hold(hold, state);
      await cluster.apps[from].stop();
      if (node !== from) await cluster.apps[node].stop();
      lookup = () => 'none';
      const greetingCounts = await connectRepeatedly(['n1', 'n2', 'n3']);
      await cluster.apps[node].start('second');
      lookup = resolveToApp;
      await cluster.hold(hold, 'open', undefined, node);
      await cluster.another();
      await cluster.end();
      const all = await greetingCounts();
      console.log(all);
      expect(Object.keys(all).sort()).toEqual(['n1', 'n2', 'n3'].map((each) => `${each} ready second\n`));
    },
    120_000,
  );

  it('release held connections only after HAProxy has resolved the container’s name', async () => {
    const resolveToApp = (): ReturnType<DnsLookup> => [cluster.apps.n1.host];
    let lookup = resolveToApp;
    const names = await serveContainerDns({ host: '0.0.0.0', port: 0 }, (name) =>
      name === 'held-web-1' ? lookup() : 'none',
    );
    disposals.push(names.close);
    await startCluster({ ct: 'held-web-1', names: names.port });
    await cluster.hold(STAYS, 'held');
    await cluster.apps.n1.stop();
    const wires = await Promise.all((['n1', 'n3'] as const).map(connect));
    const responses = wires.map((wire) => wire.exchange('hi\n', 'second: hi\n'));
    await cluster.apps.n1.start('second');
    // The first DNS query fails, so HAProxy must retry.
    lookup = () => {
      lookup = resolveToApp;
      return 'unknown';
    };
    await cluster.hold(STAYS, 'open', undefined, 'n1');
    await Promise.all(responses);
    expect(lookup).toBe(resolveToApp);
  }, 120_000);

  it('accept a new connection on the new master before HAProxy has resolved the container’s name', async () => {
    let addresses: ReturnType<DnsLookup> = 'unknown';
    const names = await serveContainerDns({ host: '0.0.0.0', port: 0 }, () => addresses);
    disposals.push(names.close);
    await startCluster({ ct: 'held-web-1', names: names.port });
    const move = { node: 'n2', from: 'n1' } as const;
    for (const state of ['preparing', 'held'] as const) await cluster.hold(move, state);
    await cluster.apps.n2.stop();
    await cluster.apps.n2.start('second');
    await cluster.hold(move, 'open', undefined, 'n2');
    const wire = await connect('n2');
    const response = wire.exchange('hi\n', 'second: hi\n');
    addresses = [cluster.apps.n2.host];
    expect(await response).toContain('second: hi\n');
  }, 120_000);
});
