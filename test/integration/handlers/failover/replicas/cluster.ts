import { randomUUID } from 'node:crypto';
import { loadRecord } from '../../../../../src/cluster/records.ts';
import { readApp } from '../../../../../src/cluster/view.ts';
import { createLocks } from '../../../../../src/consul/lock.ts';
import { joinObservers } from '../../../../../src/engine/operations/log.ts';
import type { Step } from '../../../../../src/engine/plan.ts';
import { GIB } from '../../../../../src/lib/bytes.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { consul, kv } from '../../../../support/consul-fixture.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakePeers } from '../../../../support/peers.ts';

export const { signal } = new AbortController();
export const call = { signal, caller: { name: 'anna', role: 'admin' } } as const;
export const COMMIT = 'a'.repeat(40);
export const GOAL = { replica: true, failover: true, suspended: false };
const SENT = 'data@2026-03-01T10:00:00.000001';

/** Returns node n1 with a real Consul, fake nodes, and a new app whose slave is n2. */
export async function createCluster(fields: object = {}) {
  const app = `shop${randomUUID().slice(0, 8)}`;
  const source = { repo: `covey://apps/${app}`, branch: 'covey-up' };
  const initial = {
    repo_url: source.repo,
    branch: source.branch,
    master: 'n1',
    slave: 'n2',
    commit: COMMIT,
    deploy_id: 'first',
    volumes: ['data'],
    protection_goal: GOAL,
  };
  await kv.put(`app/${app}`, JSON.stringify({ ...initial, ...fields }));
  const state = {
    names: ['n1', 'n2', 'n3', 'n4'],
    down: [] as string[],
    hasLeader: true,
    liveVolumes: ['data'],
    newest: SENT,
    /** The nodes that would refuse the app's failover. */
    blocked: [] as string[],
    onSend: async (_to: string): Promise<unknown> => undefined,
  };
  const steps: string[] = [];
  const run = async ({ node, action }: Step) => {
    if (action.kind === 'survey') {
      const replicas = { data: { snapshot: state.newest, at: 1 } };
      return {
        volumes: state.liveVolumes,
        replicas,
        images: {},
        running: true,
        containers: [],
        holds: false,
        creates: false,
        ...(action.releaseNeeds && { releaseNeeds: { ports: [], networks: [], external: [] } }),
        ...(action.standby &&
          state.blocked.includes(node) && {
            proposalObstacle: { cause: 'a port is in use', fix: 'Free it.' },
          }),
      };
    }
    steps.push(`${action.kind}@${node}`);
    if (action.kind !== 'send') return undefined;
    await state.onSend(action.to);
    return { snapshots: { data: SENT }, bytes: 7 };
  };
  const readView = async () => {
    const entry = await kv.get(`app/${app}`);
    return {
      apps: [readApp(app, entry?.value ?? '', entry?.modifyIndex ?? 0)],
      maintenance: new Set<string>(),
      members: [],
    };
  };
  let view = await readView();
  const isUp = (name: string) => !state.down.includes(name);
  const members = () =>
    state.names.map((name) => ({
      name,
      address: '127.0.0.1',
      server: true,
      state: isUp(name) ? 'alive' : 'failed',
    }));
  const load = { memoryAvailableBytes: GIB, storeFreeBytes: 10 * GIB };
  const report = {
    entries: [{ key: 'peer', value: JSON.stringify({ version: '1', address: '' }) }],
  };
  const { acquire, fenceWithoutLock } = createLocks(consul.client);
  const deps = fakeContext({
    node: 'n1',
    kv,
    acquire,
    fenceWithoutLock,
    deployRoot: '/deploy',
    observer: joinObservers([], createLogger({ level: 'silent' })),
    members: async () => members(),
    memory: {
      members,
      nodes: () => state.names.map((name) => ({ name, reachable: isUp(name), load })),
      view: () => view,
      lease: () => undefined,
      operation: () => undefined,
      isConsulReachable: () => true,
      consulHasLeader: () => state.hasLeader,
    },
    gossip: { states: () => new Map(state.names.map((name) => [name, report])), contacts: () => new Map() },
    performerFor: () => ({ run, undo: async () => undefined }),
    peer: fakePeers({ Hello: async () => ({ architecture: 'amd64' }) }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000, observe: 1_000, acknowledge: 50 },
  });
  return {
    app,
    source,
    state,
    steps,
    deps,
    record: async () => (await loadRecord(kv, app, signal))?.record,
    refreshView: async () => {
      view = await readView();
      return view;
    },
    lock: (key: string) =>
      acquire(
        key,
        { node: 'n2', operation: 'deploy', requestId: 'other', since: '' },
        { wait: false, signal },
      ),
  };
}

export type TestCluster = Awaited<ReturnType<typeof createCluster>>;
