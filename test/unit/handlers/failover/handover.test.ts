import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { projectOf } from '../../../../src/app/identity.ts';
import { releaseStoppedApps } from '../../../../src/handlers/failover/docker-stop.ts';
import { runHandovers } from '../../../../src/handlers/failover/handover.ts';
import type { NodeFault } from '../../../../src/handlers/failover/node-fault.ts';
import { createHandovers, type Handovers } from '../../../../src/lease/handovers.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { MemoryState } from '../../../support/memory.ts';
import { mutableMemory } from '../../../support/mutable-memory.ts';
import { statusFrom } from '../../../support/status.ts';
import { createVirtualTime, type VirtualTime } from '../../../support/virtual-time.ts';

const STORE: NodeFault = { part: 'store', cause: 'the volume store is read-only', since: 0 };
const DOCKER: NodeFault = { part: 'docker', cause: 'Docker is not responding', since: -12_000 };
const HANGING: NodeFault = { part: 'store', cause: 'writes hang', since: -30_000, isStoreHanging: true };
const FULL: NodeFault = { part: 'space', cause: 'the volume store is full', since: -20_000 };
const record = (master: string, slave: string, volumes: string[] = []) =>
  JSON.stringify({
    repo_url: 'https://h/a',
    branch: 'm',
    master,
    slave,
    volumes,
    takeover: { after: '10s', max_age: '1h' },
  });
const leaseOf = (watched: boolean) => ({
  node1: {
    silentFor: 0,
    hasChanged: true,
    seenAfter: 0,
    lease: { incarnation: 'x', counter: 1, apps: ['a'], guarded: true, watched },
  },
});
const ready: MemoryState = {
  nodes: ['node1', 'node2', 'node3'].map((name) => ({ name, reachable: true })),
  records: { a: record('node1', 'node2') },
  leases: leaseOf(true),
};

let time: VirtualTime;
let stopping: AbortController;
let fault: NodeFault | undefined;
let handovers: Handovers;
/** The calls that stop the app or send its data, with their times in seconds. */
let calls: string[];
let unsent: string[];

beforeEach(() => {
  time = createVirtualTime();
  stopping = new AbortController();
  calls = [];
  unsent = [];
});
afterEach(() => stopping.abort());

function createDeps(state: MemoryState = {}, { inherited = [] as string[], canSend = true } = {}) {
  const memory = mutableMemory({ ...ready, ...state });
  const note = (call: string) => calls.push(`${Math.floor(time.now() / 1_000)} ${call}`);
  handovers = createHandovers(inherited);
  const stop = async (app: string, through: string) => {
    handovers.begin(app, time.now());
    note('stop');
    return through === 'watchdog' || (fault?.part !== 'docker' && !fault?.isStoreHanging);
  };
  const sendLastState = async () => {
    note('send');
    if (fault?.isStoreHanging) await new Promise(() => undefined);
    if (!canSend) throw new CoveyError('failed', 'A file is unreadable.');
  };
  const logger = { warn: () => undefined, error: () => undefined };
  const deps = {
    node: 'node1',
    memory,
    fault: () => fault,
    acceptsHandovers: () => true,
    sendLastState,
    holds: { begin: async () => note('hold'), abandon: async () => note('abandon hold') },
    onUnsentState: (app: string) => void unsent.push(app),
    time,
    logger,
  };
  const whileFrozen = async (_app: string, work: () => Promise<void>) => {
    note('freeze');
    await work();
  };
  return { ...deps, handovers: { ...handovers, stop, whileFrozen } };
}

function start(...options: Parameters<typeof createDeps>) {
  const deps = createDeps(...options);
  void runHandovers(deps, stopping.signal);
  return deps.memory;
}

const released = () => handovers.nextLease().released;

it.each([true, false])(
  'stops and releases an app after its failover delay (last state sent: %s)',
  async (canSend) => {
    fault = STORE;
    start({}, { canSend });
    await time.runTo(12_000);
    expect(calls).toEqual(['10 stop', '10 send']);
    expect(released()).toEqual({ a: STORE.cause });
    expect(unsent).toEqual(canSend ? [] : ['a']);
  },
);

it('does not stop an app if Docker responds once the app is frozen', async () => {
  fault = DOCKER;
  start();
  await time.runTo(3_000);
  fault = undefined;
  await time.runTo(60_000);
  expect(calls).toEqual(['0 freeze']);
  expect(handovers.apps()).toEqual([]);
});

it('does not release an app if Docker responds once the app has stopped', async () => {
  fault = DOCKER;
  start({}, { canSend: false });
  await time.runTo(7_000);
  expect(released()).toEqual({});
  fault = undefined;
  await time.runTo(10_000);
  expect(released()).toEqual({});
  expect(unsent).toEqual([]);
  expect(handovers.apps()).toEqual(['a']);
  handovers.nextLease().accepted();
  expect(handovers.apps()).toEqual([]);
});

it('forbids an app that has failed over until Docker has confirmed its stop', async () => {
  fault = DOCKER;
  const memory = start();
  await time.runTo(9_000);
  expect(released()).toEqual({ a: DOCKER.cause });
  memory.becomes({ ...ready, records: { a: record('node2', 'node3') } });
  await time.runTo(60_000);
  handovers.nextLease().accepted();
  expect(handovers.apps()).toEqual(['a']);
  fault = undefined;
  await time.runTo(62_000);
  handovers.nextLease().accepted();
  expect(handovers.apps()).toEqual([]);
});

it('ends the handover of a previous peer, but not with a lease that was written before', async () => {
  fault = undefined;
  start({}, { inherited: ['a'] });
  const earlier = handovers.nextLease();
  await time.runTo(1_000);
  earlier.accepted();
  expect(handovers.apps()).toEqual(['a']);
  handovers.nextLease().accepted();
  expect(handovers.apps()).toEqual([]);
});

it.each<[string, MemoryState]>([
  ['its replica is unreachable', { nodes: [{ name: 'node1', reachable: true }] }],
  ['Consul has no leader', { consulHasLeader: false }],
  ['nothing could stop it without Docker', { leases: leaseOf(false) }],
])('leaves an app running if %s', async (_label, state) => {
  fault = DOCKER;
  start(state);
  await time.runTo(60_000);
  expect(calls).toEqual([]);
});

it('releases an app from a hanging store, although its last state hangs too', async () => {
  fault = HANGING;
  start();
  await time.runTo(11_000);
  expect(calls).toEqual(['0 stop', '0 send']);
  expect(released()).toEqual({ a: HANGING.cause });
  expect(unsent).toEqual(['a']);
});

describe('a full store', () => {
  const GIB = 1024 ** 3;
  /** Returns a cluster whose stores of 50 GiB have this many GiB free. */
  const withFreeSpace = (...free: number[]): MemoryState => ({
    records: { a: record('node1', 'node2', ['a_db']) },
    nodes: free.map((gib, index) => ({
      name: `node${index + 1}`,
      reachable: true,
      load: { storeBytes: 50 * GIB, storeFreeBytes: gib * GIB },
      volumes: [{ volume: 'a_db', newest: 'a_db@1', newestAt: Date.now() }],
    })),
  });
  const waiting = async (memory: ReturnType<typeof start>) =>
    (await statusFrom(memory, 'node3')).details?.filter(({ reason }) => reason === 'failover-waiting');

  beforeEach(() => {
    fault = FULL;
  });

  it('moves an app to a slave that has free space', async () => {
    const memory = start(withFreeSpace(0, 20, 20));
    await time.runTo(1_000);
    expect(released()).toEqual({ a: FULL.cause });
    expect(calls.map((call) => call.replace(/^\S+ /, ''))).toEqual(['hold', 'stop', 'send']);
    expect(await waiting(memory)).toEqual([]);
  });

  it('does not move an app that has no replicated volume', async () => {
    start({ ...withFreeSpace(0, 20, 20), records: { a: record('node1', 'node2') } });
    await time.runTo(60_000);
    expect(calls).toEqual([]);
  });

  it.each([
    ['the replica node2 has too little free space', [0, 4, 20]],
    ['the volume store of another node is full too', [0, 20, 0.1]],
  ])('leaves an app running, and status reports it, if %s', async (reason, free) => {
    const memory = start(withFreeSpace(...free));
    await time.runTo(60_000);
    expect(calls).toEqual([]);
    expect(await waiting(memory)).toMatchObject([
      { app: 'a', node: 'node1', message: expect.stringContaining(`the volume store is full: ${reason}`) },
    ]);
  });
});

describe('a peer that stops with Docker', () => {
  async function stopPeer(runningApps: string[], state: MemoryState = {}): Promise<void> {
    fault = undefined;
    const activeContainers = async () => runningApps.map((app) => ({ id: app, project: projectOf(app) }));
    await releaseStoppedApps({ ...createDeps(state), docker: { activeContainers } });
  }

  it('sends the last state of a stopped app, and releases it only in its last lease', async () => {
    await stopPeer([]);
    expect(calls).toEqual(['0 stop', '0 send']);
    expect(released()).toEqual({});
    expect(handovers.nextLease(false).released).toEqual({ a: 'Docker was stopped' });
  });

  it.each<[string, string[], MemoryState]>([
    ['still runs', ['a'], {}],
    ['has no watchdog', [], { leases: leaseOf(false) }],
  ])('neither stops nor releases an app that %s', async (_label, runningApps, state) => {
    await stopPeer(runningApps, state);
    expect(calls).toEqual([]);
    expect(handovers.nextLease(false).released).toEqual({});
  });

  it('has status announce the failover, and no obstacle', async () => {
    const { node1 } = leaseOf(true);
    const lease = { ...node1.lease, guarded: false, released: { a: 'Docker was stopped' } };
    const { memory } = createDeps({ leases: { node1: { ...node1, lease } } });
    const { details = [] } = await statusFrom(memory, 'node3');
    expect(details.filter(({ kind }) => kind === 'failover').map(({ message }) => message)).toEqual([
      'a is down, because Docker was stopped on node1. It fails over to node2 5 min after the stop.',
    ]);
  });
});
