import { describe, expect, it, vi } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { Member } from '../../../../src/consul/members.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import { leaveHandler, nodeLeaveHandler, removeNodeHandler } from '../../../../src/handlers/nodes/leave.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
};
const withQuorum = { nodes: ['node1', 'node2', 'node4'], services: ['db'], hosts: [], quorum: ['db'] };
const record = (master: string, slave: string | null = null) =>
  JSON.stringify({ repo_url: 'https://git.example.com/x', branch: 'main', master, slave });

/** Returns the journal of an unfinished operation that has a step on node4. */
function journal(committed: boolean, afterCommit: boolean): string {
  const action = { kind: 'stop', folder: '/deploy/a', project: 'a', images: {}, running: true } as const;
  const step = { id: 'stop@node4', node: 'node4', title: 'stop', afterCommit, action };
  const plan = { app: 'a', operation: 'deploy' as const, steps: [step], warnings: [] };
  const entry = newJournalEntry({ requestId: 'r', coordinator: 'node1', plan });
  return JSON.stringify({ ...entry, committed });
}

type States = Record<string, Member['state'] | 'client'>;
const alive: States = { node1: 'alive', node2: 'alive', node3: 'alive', node4: 'alive' };

/**
 * Simulates node1 in a cluster with these nodes and Consul keys. `did` logs the membership changes.
 */
function cluster(states: States = alive, keys: Record<string, string> = {}) {
  const now = { ...states };
  const did: string[] = [];
  const entry = (key: string) => {
    const value = keys[key];
    return value === undefined ? undefined : { key, value, modifyIndex: 1, createIndex: 1 };
  };
  const warn = vi.fn();
  const deps = {
    node: 'node1',
    logger: Object.assign(createLogger({ level: 'silent' }), { warn }),
    members: async () =>
      Object.entries(now).map(([name, state]) => ({
        name,
        address: '',
        server: state !== 'client',
        state: state === 'client' ? 'alive' : state,
      })),
    kv: {
      list: async (prefix: string) =>
        Object.keys(keys)
          .filter((key) => key.startsWith(prefix))
          .map(entry),
      get: async (key: string) => entry(key),
    },
    peer: fakePeers({
      Leave: async (node: string) => {
        did.push(`leave ${node}`);
        now[node] = 'left';
      },
      Snapshots: async () => ({}),
      Forget: async (at, { node = '' }) => {
        if (!(node in now)) return { listed: false };
        did.push(`${at} forgets ${node}`);
        delete now[node];
        return { listed: true };
      },
    }),
    membership: {
      leave: async () => {
        did.push('leave by itself');
        now.node1 = 'left';
      },
      remove: async (node: string) => {
        did.push(`remove ${node}`);
        now[node] = 'left';
      },
    },
    timeouts: { acknowledge: 1_000 },
  };
  return { deps: fakeContext(deps), did, warn };
}

describe('a live node', () => {
  const leave = (world: ReturnType<typeof cluster>, node = 'node4') =>
    leaveHandler(world.deps)({ node, abandonSnapshots: false }, call);

  it('whose response is lost has left only if Consul reports that it has', async () => {
    const world = cluster();
    const { peer } = world.deps;
    const cutOff = new CoveyError('unavailable', 'Connection dropped');
    world.deps.peer = fakePeers(
      {
        Leave: async (node, request, options) => {
          await peer(node).Leave(request, options);
          throw cutOff;
        },
      },
      peer,
    );
    expect(await leave(world)).toEqual({ node: 'node4', remainingSnapshots: [] });
    const other = cluster();
    other.deps.timeouts.acknowledge = 10;
    other.deps.peer = fakePeers({ Leave: () => Promise.reject(cutOff) }, other.deps.peer);
    await expect(leave(other)).rejects.toBe(cutOff);
  });

  it('leaves if no app or operation needs it', async () => {
    const world = cluster(alive, {
      'app/a': record('node1', 'node2'),
      'covey/journal/a': journal(true, false),
    });
    expect(await leave(world)).toEqual({ node: 'node4', remainingSnapshots: [] });
    expect(world.did).toEqual(['leave node4']);
  });

  it('is queried for its snapshots first, unless they are abandoned', async () => {
    const world = cluster(alive, { 'app/a': record('node1', 'node2') });
    const unreadable = new CoveyError('failed', 'Cannot list the snapshots.');
    world.deps.peer = fakePeers({ Snapshots: () => Promise.reject(unreadable) }, world.deps.peer);
    await expect(leave(world)).rejects.toBe(unreadable);
    expect(world.did).toEqual([]);
    await leaveHandler(world.deps)({ node: 'node4', abandonSnapshots: true }, call);
    expect(world.did).toEqual(['leave node4']);
  });

  it('can leave through its own peer', async () => {
    const world = cluster();
    expect(await leave(world, 'node1')).toEqual({ node: 'node1', remainingSnapshots: [] });
    expect(world.did).toEqual(['leave by itself']);
  });

  it.each<[string, States, Record<string, string>, object]>([
    ['does not exist', { node1: 'alive' }, {}, { code: 'not-found', message: 'There is no node node4.' }],
    [
      'has failed',
      { ...alive, node4: 'failed' },
      {},
      {
        code: 'refused',
        message: 'node4 cannot leave the cluster, because Consul reports it as "failed".',
        hint: expect.stringMatching(/remove/),
      },
    ],
    [
      'is the only live node',
      { node4: 'alive', node3: 'failed', node2: 'left' },
      {},
      { code: 'refused', message: 'node4 cannot leave the cluster, because it is the only live node.' },
    ],
    [
      "is needed for Consul's majority",
      { node1: 'alive', node2: 'failed', node4: 'alive' },
      {},
      { code: 'refused', message: 'Consul would lose its majority without node4, because node2 failed.' },
    ],
    [
      'is the master or the replica of apps',
      alive,
      { 'app/a': record('node4'), 'app/b': record('node4', 'node1'), 'app/c': record('node1', 'node4') },
      {
        code: 'refused',
        message: 'node4 is still the master of a, b, and the replica of c.',
        hint: expect.stringMatching(/drain NODE --replicas/),
      },
    ],
    [
      'runs a member of a quorum service',
      alive,
      { 'app/a': JSON.stringify({ ...JSON.parse(record('node1')), balanced: withQuorum }) },
      {
        code: 'refused',
        message: 'node4 still runs a quorum member of db of a.',
        hint: expect.stringContaining('covey.nodes'),
      },
    ],
    [
      'may be named in an unreadable record',
      alive,
      { 'app/a': record('node1'), 'app/b': 'no JSON' },
      { code: 'refused', message: 'Cannot read the record of b, which may still use node4.' },
    ],
    [
      'has a step in an uncommitted operation',
      alive,
      { 'covey/journal/a': journal(false, false) },
      { code: 'refused', message: 'An unfinished deploy of a still needs node4.' },
    ],
    [
      'has an unfinished step after the commit of an operation',
      alive,
      { 'covey/journal/a': journal(true, true) },
      { code: 'refused', message: 'An unfinished deploy of a still needs node4.' },
    ],
  ])('may not leave if it %s', async (_, states, keys, error) => {
    const world = cluster(states, keys);
    await expect(leave(world)).rejects.toMatchObject(error);
    expect(world.did).toEqual([]);
  });

  it.each<[string, States]>([
    ['if another node has failed but a majority remains', { ...alive, node3: 'failed' }],
    [
      'if the other missing nodes have left',
      { node1: 'alive', node2: 'left', node3: 'left', node4: 'alive' },
    ],
    ['if it is not a Consul server', { node1: 'alive', node2: 'failed', node4: 'client' }],
  ])('leaves %s', async (_, states) => {
    const world = cluster(states);
    await leave(world);
    expect(world.did).toEqual(['leave node4']);
  });

  it('is reported as having left, with a logged warning, if the local Consul agent lags behind', async () => {
    const world = cluster();
    world.deps.peer = fakePeers({ Leave: async () => ({}) }, world.deps.peer);
    expect(await leave(world)).toEqual({ node: 'node4', remainingSnapshots: [] });
    expect(world.warn.mock.calls.flat()).toContain(
      'The local Consul agent does not report yet that the node has left',
    );
  });

  it('leaves when another peer requests it', async () => {
    const left = vi.fn();
    const handler = nodeLeaveHandler({ node: 'node4', membership: { leave: async () => void left() } });
    expect(await handler({}, call)).toEqual({ node: 'node4' });
    expect(left).toHaveBeenCalledOnce();
  });
});

describe('removing a lost node', () => {
  const remove = (world: ReturnType<typeof cluster>) =>
    removeNodeHandler(world.deps)({ node: 'node4' }, call);

  it.each<[string, Member['state'], string]>([
    ['removes a failed node from the cluster', 'failed', 'remove node4'],
    ['removes a node that has left from the member list', 'left', 'node1 forgets node4'],
  ])('%s', async (_, state, expected) => {
    // An unfinished operation does not block the removal, which abandons its steps on the node.
    const keys = { 'app/a': record('node1'), 'covey/journal/a': journal(false, false) };
    const world = cluster({ ...alive, node4: state }, keys);
    expect(await remove(world)).toEqual({ node: 'node4' });
    expect(world.did).toEqual([expected]);
  });

  it.each<[string, States, Record<string, string>, object]>([
    ['does not exist', { node1: 'alive' }, {}, { code: 'not-found', message: 'There is no node node4.' }],
    [
      'is alive',
      alive,
      {},
      {
        code: 'refused',
        message: 'Cannot remove node4, because it is alive.',
        hint: expect.stringMatching(/covey node leave/),
      },
    ],
    [
      'is the master of an app',
      { ...alive, node4: 'failed' },
      { 'app/a': record('node4', 'node1') },
      {
        code: 'refused',
        message: 'node4 is still the master of a.',
        hint: expect.stringMatching(/covey failover now/),
      },
    ],
    [
      'has left but is still the replica of an app',
      { ...alive, node4: 'left' },
      { 'app/a': record('node1', 'node4') },
      { code: 'refused', message: 'node4 is still the replica of a.' },
    ],
  ])('is rejected if the node %s', async (_, states, keys, error) => {
    const world = cluster(states, keys);
    await expect(remove(world)).rejects.toMatchObject(error);
    expect(world.did).toEqual([]);
  });
});

it('the record fixture of these tests is a valid record', () => {
  expect(parseRecord('a', record('node4', 'node1'))).toMatchObject({ master: 'node4', slave: 'node1' });
});
