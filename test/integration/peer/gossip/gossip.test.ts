import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { NodeGossip } from '../../../../src/cluster/node-gossip.ts';
import type { ConsulMembers, Member } from '../../../../src/consul/members.ts';
import { gossipHandler } from '../../../../src/handlers/nodes/feature.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createNodeGossip } from '../../../../src/peer/gossip/gossip.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import { peerMethods } from '../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { createCertificates, createCleanup, logger, startServer } from '../support.ts';

const NAMES = ['node1', 'node2', 'node3'];
const tls = new Map<string, TlsMaterial>();
let certificates: Awaited<ReturnType<typeof createCertificates>>;
beforeAll(async () => {
  certificates = await createCertificates();
  for (const name of NAMES) tls.set(name, await certificates.of(name));
});
afterAll(() => certificates.remove());

const cleanup = createCleanup();
afterEach(() => cleanup.run());

/** Each node has its own loopback address, so that all can use the same port, as real nodes do. */
const addressOf = (name: string) => `127.0.0.${NAMES.indexOf(name) + 1}`;

/** Returns a fake of Consul's member list. It reports an error while the list is empty. */
function createConsul() {
  let members: Member[] = [];
  let changed = Promise.withResolvers<void>();
  const watch: ConsulMembers['watch'] = async function* (signal, { onError, onRecover } = {}) {
    const aborted = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    while (!signal.aborted) {
      const next = changed.promise;
      if (members.length > 0) {
        onRecover?.();
        yield members;
      } else onError?.(new Error('no answer') as never);
      await Promise.race([next, aborted]);
    }
  };
  return {
    watch,
    set: (states: Record<string, Member['state']>) => {
      members = Object.entries(states).map(([name, state]) => ({
        name,
        state,
        address: addressOf(name),
        server: true,
      }));
      changed.resolve();
      changed = Promise.withResolvers();
    },
  };
}

type Consul = ReturnType<typeof createConsul>;

async function startNode(name: string, consul: Consul, port: number, round?: number) {
  const channels = createPeerChannels({ tls: tls.get(name) });
  let receive: NodeGossip['handleRequest'] | undefined;
  const server = await startServer(
    tls.get(name),
    {
      Peer: {
        Gossip: gossipHandler({
          handleRequest: (request) => (receive as NodeGossip['handleRequest'])(request),
        }),
      },
    },
    { config: { listen: { host: addressOf(name), port }, insecure: false } },
  );
  const gossip = createNodeGossip({
    node: name,
    members: consul,
    channels,
    port: server.port,
    logger,
    changed: createWatched<void>(undefined),
    ...(round !== undefined && { round }),
  });
  receive = gossip.handleRequest;
  const stopping = new AbortController();
  const running = gossip.run(stopping.signal);
  const stop = async () => {
    stopping.abort();
    await running;
    await server.stop(0);
    channels.close();
  };
  cleanup.add(stop);
  return { ...gossip, stop, port: server.port };
}

async function startAll(consul: Consul, round?: number) {
  const first = await startNode('node1', consul, 0, round);
  const second = await startNode('node2', consul, first.port, round);
  return [first, second, await startNode('node3', consul, first.port, round)] as const;
}

const publishedValue = (observer: Pick<NodeGossip, 'states'>, node: string, key: string) =>
  observer
    .states()
    .get(node)
    ?.entries.find((entry) => entry.key === key)?.value;

/** Publishes one container as the node's only container. */
function publishContainer({ publish }: Pick<NodeGossip, 'publish'>, name: string, health = 'healthy'): void {
  const fields = { app: 'shop', service: 'web', name, state: 'running', health, restarts: 0 };
  const fact = { ...fields, down: false, oneOff: false };
  publish('container', new Map([[name, fact]]));
}

/** Waits until `check` passes, and fails after `timeoutMs`. */
const within = (timeoutMs: number, check: () => void) =>
  vi.waitFor(check, { timeout: timeoutMs, interval: 5 });

test('spreads a change and a deletion to all nodes within seconds', async () => {
  const consul = createConsul();
  consul.set({ node1: 'alive', node2: 'alive', node3: 'alive' });
  const nodes = await startAll(consul);
  await within(5_000, () => {
    for (const observer of nodes)
      for (const name of NAMES) expect(publishedValue(observer, name, 'peer')).toContain('127.0.0.');
  });
  // Each reply carries the sender's time. The nodes share a machine, so their clocks agree.
  await within(5_000, () => {
    for (const observer of nodes)
      expect(observer.clock()).toEqual({ wrong: null, witnesses: 2, hasOthers: true });
  });
  publishContainer(nodes[1], 'web', 'unhealthy');
  await within(5_000, () => {
    for (const observer of nodes)
      expect(publishedValue(observer, 'node2', 'container/web')).toContain('unhealthy');
  });
  nodes[1].publish('container', new Map());
  await within(5_000, () => {
    for (const observer of nodes) expect(publishedValue(observer, 'node2', 'container/web')).toBeUndefined();
  });
});

test('replaces the state of a node that restarts, and marks a node that left Consul as gone', async () => {
  const consul = createConsul();
  consul.set({ node1: 'alive', node2: 'alive', node3: 'alive' });
  const [first, second, third] = await startAll(consul, 100);
  publishContainer(third, 'old');
  await within(5_000, () => {
    for (const observer of [first, second])
      expect(publishedValue(observer, 'node3', 'container/old')).toBeDefined();
  });
  const before = first.states().get('node3')?.stamp.incarnation ?? 0;
  await third.stop();
  const restarted = await startNode('node3', consul, first.port, 100);
  publishContainer(restarted, 'new');
  await within(5_000, () => {
    for (const observer of [first, second]) {
      expect(publishedValue(observer, 'node3', 'container/new')).toBeDefined();
      expect(publishedValue(observer, 'node3', 'container/old')).toBeUndefined();
      expect(observer.states().get('node3')?.stamp.incarnation).toBeGreaterThan(before);
    }
    expect(publishedValue(restarted, 'node1', 'peer')).toBeDefined();
  });
  await restarted.stop();
  consul.set({ node1: 'alive', node2: 'alive', node3: 'left' });
  await within(5_000, () => {
    for (const observer of [first, second])
      expect(observer.states().get('node3')).toMatchObject({
        stamp: { goneAt: expect.any(Number) },
        entries: [],
      });
  });
});

test('marks a node as gone on all others when it announces that it is leaving', async () => {
  const consul = createConsul();
  consul.set({ node1: 'alive', node2: 'alive', node3: 'alive' });
  const [first, second, third] = await startAll(consul);
  await within(5_000, () => {
    for (const observer of [first, second]) expect(publishedValue(observer, 'node3', 'peer')).toBeDefined();
  });
  third.leave();
  await within(5_000, () => {
    for (const observer of [first, second])
      expect(observer.states().get('node3')).toMatchObject({
        stamp: { goneAt: expect.any(Number) },
        entries: [],
      });
  });
  expect(first.states().get('node3')?.stamp.goneAt).toBeGreaterThan(0);
});

test('keeps gossiping without Consul, using the addresses that nodes have published', async () => {
  const consul = createConsul();
  consul.set({ node1: 'alive', node2: 'alive', node3: 'alive' });
  const unreachableConsul = createConsul();
  const first = await startNode('node1', consul, 0, 50);
  const second = await startNode('node2', consul, first.port, 50);
  const third = await startNode('node3', unreachableConsul, first.port, 50);
  // node3 gets no members from Consul, but the other nodes contact it.
  await within(5_000, () => expect(publishedValue(third, 'node2', 'peer')).toBeDefined());
  consul.set({});
  publishContainer(third, 'web');
  await within(5_000, () => {
    for (const observer of [first, second])
      expect(publishedValue(observer, 'node3', 'container/web')).toBeDefined();
  });
});

test('rejects a malformed gossip message', async () => {
  const consul = createConsul();
  const node = await startNode('node1', consul, 0);
  const channels = createPeerChannels({ tls: tls.get('node2') });
  cleanup.add(() => channels.close());
  const peer = channels.to({ name: 'node1', address: '127.0.0.1', port: node.port });
  const stamp = { node: 'node2', incarnation: 1, version: 1, floor: 0, goneAt: 0 };
  const delta = { stamp, from: 0, to: 2, entries: [{ key: 'k', version: 2, value: '1' }] };
  await expect(peer.call(peerMethods.Gossip, { news: { deltas: [delta] } })).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('Received a malformed gossip message: '),
  });
  expect(node.states().has('node2')).toBe(false);
});

test('denies gossip from an operator', async () => {
  const node = await startNode('node1', createConsul(), 0);
  const channels = createPeerChannels({ tls: await certificates.of('alice', 'operator') });
  cleanup.add(() => channels.close());
  const peer = channels.to({ name: 'node1', address: '127.0.0.1', port: node.port });
  await expect(peer.call(peerMethods.Gossip, { syn: { stamps: [], whole: true } })).rejects.toMatchObject({
    code: 'denied',
  });
});
