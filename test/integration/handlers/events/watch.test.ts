import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { formatOperations } from '../../../../src/app/history.ts';
import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import type { Occurrence__Output as Occurrence } from '../../../../src/generated/covey/v1/Occurrence.ts';
import { watchHandler } from '../../../../src/handlers/events/watch.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { mutableMemory, watchableKeys } from '../../../support/mutable-memory.ts';
import { createCertificates, createCleanup, startServer } from '../../peer/support.ts';

const APP = 'shop_master.ddb14';
const cleanup = createCleanup();
let certificates: Awaited<ReturnType<typeof createCertificates>>;
let peer: TlsMaterial;
let alice: TlsMaterial;
beforeAll(async () => {
  certificates = await createCertificates();
  peer = await certificates.of('node1');
  alice = await certificates.of('alice', 'operator');
});
afterAll(() => certificates.remove());
afterEach(() => cleanup.run());

const container = (state: string, overrides: object = {}) => ({
  app: APP,
  service: 'web',
  name: 'shop-web-1',
  state,
  health: '',
  restarts: 0,
  ...overrides,
});
const node = (name: string, overrides: NodeStatus = {}): NodeStatus => ({
  name,
  reachable: true,
  version: '1.0.0',
  generation: 7,
  ...overrides,
});
const nodes = (state = 'running') => [node('node1'), node('node2', { containers: [container(state)] })];

/** Starts a peer that streams cluster events. `open` calls Watch as an operator. */
async function startWatchServer(request: object = {}, maxBacklog?: number) {
  const memory = mutableMemory({ nodes: nodes() });
  const kv = watchableKeys();
  const deps = { node: 'node1', memory, kv, ...(maxBacklog !== undefined && { maxBacklog }) };
  const server = await startServer(peer, { Cluster: { Watch: watchHandler(deps) } });
  cleanup.add(() => server.stop(0));
  const connection = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: alice });
  cleanup.add(() => connection.close());
  const disconnect = new AbortController();
  cleanup.add(() => disconnect.abort());
  const open = () =>
    connection.stream(clusterMethods.Watch, request, { signal: disconnect.signal, idle: 'never' });
  return { memory, kv, open, leaving: disconnect };
}

async function next(stream: AsyncGenerator<Occurrence>): Promise<Occurrence> {
  const { value, done } = await stream.next();
  if (done) throw new Error('The stream has ended');
  return value;
}

describe('the stream of cluster events', () => {
  test('delivers events in order, each with its time, app and node', async () => {
    const { memory, open } = await startWatchServer();
    const stream = open();
    expect(await next(stream)).toMatchObject({
      kind: 'watch.begun',
      node: 'node1',
      text: 'node1 is streaming cluster events',
    });
    const before = Date.now();
    memory.becomes({ nodes: nodes('exited') });
    const died = await next(stream);
    expect(died).toEqual({
      kind: 'container.died',
      app: APP,
      node: 'node2',
      at: expect.any(Number),
      text: `Container shop-web-1 of ${APP} is no longer running on node2 (exited).`,
      details: { container: 'shop-web-1', service: 'web', state: 'exited' },
    });
    expect(died.at).toBeGreaterThanOrEqual(before);
    memory.becomes({ nodes: nodes() });
    expect((await next(stream)).kind).toBe('container.started');
    memory.becomes({ nodes: [...nodes(), node('node3')] });
    expect(await next(stream)).toMatchObject({ kind: 'node.joined', node: 'node3', app: '' });
  });

  test('reports operations of any coordinator from their journals and histories', async () => {
    const { kv, open } = await startWatchServer();
    const stream = open();
    await next(stream);
    const journal = { operation: 'deploy', requestId: 'r1', coordinator: 'node3' };
    kv.put(JOURNAL_PREFIX, { [`${JOURNAL_PREFIX}${APP}`]: JSON.stringify(journal) });
    expect(await next(stream)).toMatchObject({ kind: 'operation.started', app: APP, node: 'node3' });
    const finishedOperation = {
      operation: 'deploy',
      by: 'alice',
      begun: 1,
      id: 'r1',
      coordinator: 'node3',
      ended: 2,
    };
    const value = formatOperations([{ ...finishedOperation, outcome: 'done', pending: false }]);
    kv.put(OPERATIONS_PREFIX, { [`${OPERATIONS_PREFIX}${APP}`]: value });
    expect(await next(stream)).toMatchObject({
      kind: 'operation.done',
      at: 2,
      details: { elapsedMs: '1', by: 'alice' },
    });
  });

  test('continues without operation events while Consul is unreachable, and reports that', async () => {
    const { memory, kv, open } = await startWatchServer();
    memory.becomes({ nodes: nodes(), isConsulReachable: false });
    kv.fail();
    const stream = open();
    expect((await next(stream)).text).toBe(
      'node1 is streaming cluster events; it cannot reach Consul, so operations are not reported',
    );
    memory.becomes({ nodes: nodes('exited'), isConsulReachable: false });
    expect((await next(stream)).kind).toBe('container.died');
    memory.becomes({ nodes: nodes('exited') });
    expect((await next(stream)).kind).toBe('consul.back');
    kv.put(JOURNAL_PREFIX, {});
    const journal = { operation: 'deploy', requestId: 'r1', coordinator: 'node3' };
    kv.put(JOURNAL_PREFIX, { [`${JOURNAL_PREFIX}${APP}`]: JSON.stringify(journal) });
    expect((await next(stream)).kind).toBe('operation.started');
  });

  test.each([
    [{ app: 'other' }, 'maintenance.on'],
    [{ node: 'node3' }, 'node.joined'],
    [{ kinds: ['maintenance', 'node.left'] }, 'maintenance.on'],
  ])('contains only the events that match the filter %j', async (request, expected) => {
    const { memory, open } = await startWatchServer(request);
    const stream = open();
    await next(stream);
    const after = { nodes: [...nodes('exited'), node('node3')], maintenance: ['other'] };
    memory.becomes(after);
    expect((await next(stream)).kind).toBe(expected);
    memory.becomes({ ...after, nodes: nodes('exited') });
    memory.becomes({ nodes: nodes('exited') });
    const later = { 'maintenance.on': 'maintenance.off', 'node.joined': 'node.left' };
    const seen = await next(stream);
    expect(seen.kind).toBe('kinds' in request ? 'node.left' : later[expected as keyof typeof later]);
  });
});

test('rejects an unknown event kind', async () => {
  const { open } = await startWatchServer({ kinds: ['nodes'] });
  await expect(next(open())).rejects.toMatchObject({
    code: 'invalid',
    message: '"nodes" is not a kind of cluster event.',
  });
});

test('a slow client gets the number of missed events and then the newest events', async () => {
  const { memory, open } = await startWatchServer({ kinds: ['container'] }, 50);
  const stream = open();
  await next(stream);
  // These events exceed what gRPC and the network can buffer.
  const many = (state: string) =>
    Array.from({ length: 1_000 }, (_, at) => container(state, { name: `c${at}-${'x'.repeat(500)}` }));
  const withContainersOnNode2 = (containers: ReturnType<typeof many>) => [
    node('node1'),
    node('node2', { containers }),
  ];
  for (const state of ['exited', 'running', 'exited', 'running']) {
    memory.becomes({ nodes: withContainersOnNode2(many(state)) });
    await new Promise(setImmediate);
  }
  memory.becomes({
    nodes: withContainersOnNode2([...many('running'), container('running', { name: 'last' })]),
  });
  const received: Occurrence[] = [];
  while (received.at(-1)?.details.container !== 'last') received.push(await next(stream));
  // The missed events may be reported in several parts, because the client reads some events in
  // between.
  const missed = received
    .filter(({ kind }) => kind === 'watch.missed')
    .map(({ details }) => Number(details.count));
  expect(missed.reduce((sum, count) => sum + count, 0)).toBeGreaterThan(500);
  expect(received.length).toBeLessThan(1_000);
});

test('stops watching when the client disconnects', async () => {
  const { open, leaving: disconnect, memory } = await startWatchServer();
  const { changes } = memory;
  let watchers = 0;
  memory.changes = async function* (signal) {
    watchers += 1;
    yield* changes(signal);
    watchers -= 1;
  };
  const stream = open();
  await next(stream);
  expect(watchers).toBe(1);
  disconnect.abort();
  await expect(stream.next()).rejects.toThrow();
  await vi.waitFor(() => expect(watchers).toBe(0));
});
