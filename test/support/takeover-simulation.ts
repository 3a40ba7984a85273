import type { Lock } from '../../src/consul/lock.ts';
import { revokeLease } from '../../src/engine/operations/revoke-lease.ts';
import { decideFailover, type FailoverSituation, failoverDelayMs } from '../../src/lease/decision.ts';
import { waitUntilLeaseExpires } from '../../src/lease/expiry.ts';
import type { LeaseFile, StoredLease } from '../../src/lease/file.ts';
import { createLeaseKeeper, type LeaseKeeper } from '../../src/lease/keeper.ts';
import { createLeaseObserver, type LeaseObserver } from '../../src/lease/observer.ts';
import {
  CONSUL_DETECTION_LAG_MS,
  GOSSIP_DETECTION_LAG_MS,
  LEASE_OVERDUE_AFTER_MS,
  LEASE_STOP_TIMEOUT_MS,
} from '../../src/lease/timing.ts';
import { leaseCovers, leaseReleases } from '../../src/lease/value.ts';
import type { AppDeadline } from '../../src/lease/watchdog.ts';
import { CoveyError } from '../../src/lib/errors.ts';
import { seededRandom } from './gossip-simulation.ts';
import { createVirtualConsul } from './virtual-consul.ts';
import { createVirtualTime } from './virtual-time.ts';

const APP = 'app_m.1';
const MASTER = 'node1';
const SLAVE = 'node2';
const THIRD = 'node3';
const OTHERS = [SLAVE, THIRD];
const silentLogger = { info: () => undefined, warn: () => undefined, error: () => undefined };

/**
 * A fault on a node that starts at `at` and lasts for `for`, both in milliseconds. For the kind
 * `backup`, Consul is restored at `at` from a backup whose age is `for`. These kinds ignore `node`:
 * - `island`: the master and its first slave reach only each other.
 * - `new-slave`: the third node becomes the slave.
 * - `docker`: Docker on the master starts and stops nothing.
 * - `handover`: the master has a fault for which it hands the app over.
 * - `manual`: an operator keeps trying to fail over to the third node.
 */
export interface SimulatedFault {
  kind:
    | 'partition'
    | 'machine'
    | 'peer'
    | 'consul'
    | 'stop'
    | 'backup'
    | 'island'
    | 'new-slave'
    | 'manual'
    | 'docker'
    | 'handover';
  node: 'node1' | 'node2';
  at: number;
  for: number;
}

export interface TakeoverSimulationResult {
  /**
   * The first time at which two nodes ran the app simultaneously, or undefined if they never did.
   */
  twoWritersAt: number | undefined;
  /** The time at which the app first ran on another node. */
  takenOverAt: number | undefined;
  /** How often the master stopped the app for lack of the lease. */
  stops: number;
  /** The nodes that run the app at the end of the simulation. */
  running: string[];
}

/**
 * Simulates a master with its peer, two other nodes and Consul, using the real code for the lease and the
 * failover decision. Docker, the watchdog, gossip and the failover operation are modelled with realistic delays.
 */
export async function simulateTakeover(
  seed: number,
  faults: readonly SimulatedFault[],
  durationMs: number,
  { hasWatchdog = false, ...network }: { slow?: number; lossy?: number; hasWatchdog?: boolean } = {},
): Promise<TakeoverSimulationResult> {
  const random = seededRandom(seed);
  const between = (min: number, max: number) => min + random() * (max - min);
  const time = createVirtualTime();
  const consul = createVirtualConsul(time, random, network);
  const hasFault = (node: string, ...kinds: SimulatedFault['kind'][]) =>
    faults.some(
      (each) =>
        each.node === node &&
        kinds.includes(each.kind) &&
        time.now() >= each.at &&
        time.now() < each.at + each.for,
    );
  const isOnIsland = (node: string) =>
    node !== THIRD && (hasFault(MASTER, 'island') || hasFault(SLAVE, 'island'));
  const isCut = (node: string) => () => hasFault(node, 'partition', 'machine', 'consul') || isOnIsland(node);
  const isLinked = (one: string, other: string) =>
    isOnIsland(one) === isOnIsland(other) &&
    ![one, other].some((node) => hasFault(node, 'partition', 'machine'));
  const record = { master: MASTER, slave: SLAVE as string | null };
  /** Set while an operation is starting the app and has not written the record yet. */
  let starting: string | undefined;
  const running = new Set<string>();
  let twoWritersAt: number | undefined;
  let takenOverAt: number | undefined;
  let stops = 0;

  function markRunning(node: string): void {
    running.add(node);
    if (running.size > 1) twoWritersAt ??= time.now();
    if (node !== MASTER) takenOverAt ??= time.now();
  }

  // The master.
  let boot = 1;
  let stored: StoredLease | null = null;
  let keeper: LeaseKeeper | undefined;
  const never = new AbortController().signal;

  // The master's watchdog. A frozen app is not in `running`.
  let deadline: AppDeadline | undefined;
  let isFrozen = false;
  let killedAt: number | undefined;
  let appliedAt = 0;

  function runWatchdog(): void {
    time.at(time.now() + between(250, 500), runWatchdog);
    appliedAt = time.now();
    if (deadline === undefined || time.now() < deadline.freezeAt) {
      if (isFrozen) markRunning(MASTER);
      isFrozen = false;
      return;
    }
    if (running.delete(MASTER)) isFrozen = true;
    if (!isFrozen || time.now() < deadline.killAt) return;
    isFrozen = false;
    killedAt = time.now();
  }

  function startPeer(): void {
    // Once this peer has stopped, its remaining work has no effect. A request that it already sent
    // may still arrive.
    const isStopped = () => keeper !== instance;
    const file: LeaseFile = {
      value: () => stored,
      set: async (value) => {
        if (!isStopped()) stored = value;
      },
    };
    const kv = consul.from(() => isStopped() || isCut(MASTER)());
    const instance: LeaseKeeper = createLeaseKeeper({
      node: MASTER,
      kv,
      file,
      boot: `${boot}`,
      time,
      logger: silentLogger,
      ...(hasWatchdog && {
        watchdog: {
          setDeadlines: ([first]) => {
            if (!isStopped()) deadline = first;
          },
          appliedAt: () => appliedAt,
          takeKilled: (apps) => {
            if (isStopped() || killedAt === undefined) return [];
            const at = killedAt;
            killedAt = undefined;
            return apps.map((app) => ({ app, at }));
          },
        },
      }),
      confirm: async (slave, signal) => {
        if (isStopped()) throw new CoveyError('cancelled', 'the peer has stopped');
        return call(MASTER, slave, signal, () => observerOf(slave).confirm(MASTER));
      },
      stop: async (apps, { graceSeconds }) => {
        if (hasFault(MASTER, 'docker')) {
          await time.sleep(LEASE_STOP_TIMEOUT_MS, never);
          return { ran: [], failed: [...apps] };
        }
        if (isStopped() || !(running.has(MASTER) || isFrozen)) return { ran: [], failed: [] };
        stops += 1;
        await time.sleep(between(50, graceSeconds * 1000 + 300), never);
        if (!isStopped()) stopOnMaster();
        return { ran: [APP], failed: [] };
      },
    });
    keeper = instance;
    const recordsLoadedAt = time.now() + between(200, 1_500);
    // The peer sees a new record only while it reaches Consul.
    const follow = () => {
      if (keeper !== instance) return;
      time.at(time.now() + 300, follow);
      if (isCut(MASTER)()) return;
      const { master, slave } = record;
      instance.trackApps(
        () => (master === MASTER && slave ? [APP] : []),
        startApp,
        () => slave ?? undefined,
      );
    };
    time.at(recordsLoadedAt, follow);
    void instance.run();
    void handOver();

    /** Follows the steps of handlers/failover/handover.ts. */
    async function handOver(): Promise<void> {
      const { handovers } = instance;
      const isPending = () => hasFault(MASTER, 'handover') && record.master === MASTER && !isStopped();
      const pause = () => time.sleep(500, never);
      for (await time.sleep(recordsLoadedAt - time.now(), never); !isStopped(); await pause()) {
        if (!isPending() && handovers.apps().length === 0) continue;
        const stop = async () => (await handovers.stop(APP, 'docker')) || handovers.stop(APP, 'watchdog');
        while (isPending() && !(await stop())) await pause();
        if (isPending()) handovers.release(APP, 'it is broken');
        while (isPending()) await pause();
        while (!isStopped() && !(await handovers.stop(APP, 'docker'))) await pause();
        handovers.end(APP);
        while (!isStopped() && handovers.apps().length > 0) await pause();
      }
    }

    async function startApp(_app: string, signal: AbortSignal): Promise<boolean> {
      if (hasFault(MASTER, 'docker')) return false;
      if (running.has(MASTER) || isFrozen) return true;
      if (isCut(MASTER)() || consul.isLocked() || instance.forbids(APP)) return false;
      if (starting !== undefined) return false;
      if (record.master !== MASTER) return true;
      await time.sleep(between(300, 2_000), signal);
      // Docker may start the app even though compose was killed.
      if (signal.aborted && random() < 0.5) return false;
      if (keeper === instance && !hasFault(MASTER, 'machine')) markRunning(MASTER);
      return true;
    }
    // Starts the app as the node's reconcile loop does after a boot.
    const startAfterBoot = async () => {
      if (keeper !== instance) return;
      if (!(await startApp(APP, never))) time.at(time.now() + 5_000, () => void startAfterBoot());
    };
    time.at(recordsLoadedAt + 100, () => void startAfterBoot());
  }

  function stopOnMaster(): void {
    running.delete(MASTER);
    isFrozen = false;
  }

  function stopPeer(): void {
    keeper = undefined;
  }

  // The slave, and a third node that may become the slave.
  const observers = new Map(OTHERS.map((node) => [node, createLeaseObserver(time.now)]));
  const observerOf = (node: string) => observers.get(node) as LeaseObserver;
  const consulLag = between(4_000, 8_000);
  const gossipLag = between(2_000, 7_000);
  /** The nodes that Consul reports as failed, from the view of a node that has a majority. */
  const failed = new Set<string>();

  /** Calls another peer. A call that is cut off may or may not arrive. */
  async function call<T>(from: string, to: string, signal: AbortSignal, handle: () => T): Promise<T> {
    const travel = () =>
      time.sleep(random() < (network.slow ?? 0.02) ? between(0, 2_500) : between(1, 40), never);
    const roundTrip = async () => {
      await travel();
      if (!isLinked(from, to)) throw new CoveyError('unavailable', 'no route');
      const response = handle();
      await travel();
      if (!isLinked(from, to)) throw new CoveyError('unavailable', 'no route');
      return response;
    };
    const aborted = new Promise<never>((_, reject) =>
      signal.addEventListener('abort', reject, { once: true }),
    );
    return Promise.race([roundTrip(), aborted]);
  }

  function watchMaster(node: string, last = { alive: 0, reached: 0 }): void {
    time.at(time.now() + 500, () => watchMaster(node, last));
    const observer = observerOf(node);
    // A node that is cut off itself sees the other nodes as failed.
    if (!isCut(MASTER)() && !isCut(node)()) last.alive = time.now();
    if (isLinked(node, MASTER) && !hasFault(MASTER, 'peer', 'stop')) last.reached = time.now();
    const isAlive = time.now() - last.alive < consulLag;
    const isReached = time.now() - last.reached < gossipLag;
    if (isReached) observer.markAlive(MASTER, time.now() - GOSSIP_DETECTION_LAG_MS);
    if (isLinked(node, MASTER) && (observer.leaseOf(MASTER)?.silentFor ?? 0) > LEASE_OVERDUE_AFTER_MS)
      observer.markAlive(MASTER, time.now());
    if (isCut(node)()) return;
    if (isAlive) observer.markAlive(MASTER, time.now() - CONSUL_DETECTION_LAG_MS);
    if (node === THIRD) failed[isAlive ? 'delete' : 'add'](MASTER);
    // Watched keys arrive late, especially after the node was cut off.
    const entries = consul.entries();
    time.at(time.now() + between(5, random() < 0.1 ? 3_000 : 100), () => {
      if (!isCut(node)()) observer.updateLeases(entries);
    });
    if (record.slave !== node || starting !== undefined) return;
    const observed = observer.leaseOf(MASTER);
    const situation: FailoverSituation = {
      master: MASTER,
      after: 10_000,
      maxAge: 1,
      isConsulReachable: true,
      unfinishedOn: undefined,
      state: isAlive ? 'alive' : 'failed',
      reachedBy: isReached ? [node] : [],
      lease: observed && {
        ...observed,
        covers: leaseCovers(observed.lease, APP, node),
        guarded: observed.lease.guarded,
        watched: observed.lease.watched === true,
        released: leaseReleases(observed.lease, APP),
      },
      volumes: [{ volume: 'v', age: 0 }],
    };
    if (decideFailover(situation).verdict !== 'take over' || !observed) return;
    const notBefore = time.now() + failoverDelayMs(situation) - observed.silentFor;
    const fence = { app: APP, holder: MASTER, ...observed.lease, notBefore };
    const kv = consul.from(isCut(node)) as Parameters<typeof revokeLease>[0]['kv'];
    const withdraw = async () => observer.withdraw(MASTER);
    void takeOver(node, async (lock) => {
      await revokeLease(
        { kv, node, memory: { lease: observer.leaseOf }, time, withdraw },
        lock,
        fence,
        lock.signal,
      );
      if (observer !== observerOf(node)) throw new CoveyError('cancelled', 'the peer has restarted');
    });
  }

  /** An operator fails over to the third node as soon as that is allowed, and powers nothing off. */
  function failOverManually(until: number): void {
    if (time.now() < until) time.at(time.now() + 1_000, () => failOverManually(until));
    if (!failed.has(MASTER) || record.master !== MASTER || starting !== undefined) return;
    void takeOver(THIRD, async ({ signal }) => {
      const expiry = {
        observe: () => observerOf(THIRD).leaseOf(MASTER),
        // Without the slave, the plan warns and the operator cancels.
        withdraw: (slave: string) => call(THIRD, slave, signal, () => observerOf(slave).withdraw(MASTER)),
        time,
      };
      await waitUntilLeaseExpires(expiry, { app: APP, master: MASTER }, signal);
    });
  }

  async function takeOver(node: string, fence: (lock: Lock) => Promise<void>): Promise<void> {
    const lock = consul.lock(isCut(node));
    if (lock === undefined) return;
    starting = '';
    try {
      await time.sleep(between(100, 1_500), lock.signal);
      await fence(lock);
      starting = node;
      await time.sleep(between(300, 2_000), lock.signal);
      lock.signal.throwIfAborted();
      markRunning(node);
      await time.sleep(between(300, 1_500), lock.signal);
      while (isCut(node)()) {
        lock.signal.throwIfAborted();
        await time.sleep(200, lock.signal);
      }
      lock.signal.throwIfAborted();
      Object.assign(record, { master: node, slave: null });
      starting = undefined;
    } catch {
      // The operation is undone. Its journal is removed once Consul is reachable.
      await time.sleep(between(50, 2_000), never);
      running.delete(node);
      while (isCut(node)()) await time.sleep(200, never);
      starting = undefined;
    }
    await lock.release();
  }

  function changeSlave(): void {
    if (record.master === MASTER && starting === undefined) record.slave = THIRD;
  }

  markRunning(MASTER);
  startPeer();
  if (hasWatchdog) runWatchdog();
  for (const node of OTHERS) time.at(500, () => watchMaster(node));
  for (const { kind, node, at, for: durationMs } of faults) {
    if (kind === 'new-slave') time.at(at, changeSlave);
    if (kind === 'manual') time.at(at, () => failOverManually(at + durationMs));
    if (kind === 'peer' && node !== MASTER)
      time.at(at, () => observers.set(node, createLeaseObserver(time.now)));
  }
  for (const { at, for: age } of faults.filter(({ kind }) => kind === 'backup'))
    time.at(at - age, () => time.at(at, consul.backUp()));
  for (const fault of faults.filter(({ node }) => node === MASTER)) {
    const { kind, at } = fault;
    const recoveredAt = at + fault.for;
    if (kind === 'machine') {
      time.at(at, () => {
        stopPeer();
        stopOnMaster();
        boot += 1;
      });
      time.at(recoveredAt, () => keeper ?? startPeer());
    }
    if (kind === 'peer') {
      time.at(at, stopPeer);
      time.at(recoveredAt, () => keeper ?? (hasFault(MASTER, 'machine') ? undefined : startPeer()));
    }
    if (kind === 'stop') {
      time.at(at, () => {
        const instance = keeper;
        void instance?.close().then(() => {
          if (keeper === instance) stopPeer();
        });
      });
      time.at(recoveredAt, () => keeper ?? (hasFault(MASTER, 'machine') ? undefined : startPeer()));
    }
  }
  await time.runTo(durationMs);
  return { twoWritersAt, takenOverAt, stops, running: [...running] };
}
