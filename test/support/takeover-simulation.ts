import type { Lock } from '../../src/consul/lock.ts';
import { revokeLease } from '../../src/engine/operations/revoke-lease.ts';
import { decideFailover, type FailoverSituation, failoverDelayMs } from '../../src/lease/decision.ts';
import { waitUntilLeaseExpires } from '../../src/lease/expiry.ts';
import type { LeaseFile, StoredLease } from '../../src/lease/file.ts';
import { createLeaseKeeper, type LeaseKeeper } from '../../src/lease/keeper.ts';
import { createLeaseObserver, type LeaseObserver } from '../../src/lease/observer.ts';
import {
  type AcceptedRenewal,
  renewDuringStall,
  type StallRenewalDeps,
} from '../../src/lease/stall-renewals.ts';
import {
  CONSUL_DETECTION_LAG_MS,
  GOSSIP_DETECTION_LAG_MS,
  LEASE_OVERDUE_AFTER_MS,
  LEASE_STOP_TIMEOUT_MS,
} from '../../src/lease/timing.ts';
import { formatLease, leaseCovers, leaseReleases, parseLease, termInLease } from '../../src/lease/value.ts';
import type { AppDeadline } from '../../src/lease/watchdog.ts';
import type { Clock } from '../../src/lib/clock.ts';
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
 * - `docker-stop`: Docker on the master is stopped on purpose, and with it the app and the peer.
 * - `handover`: the master has a fault for which it hands the app over.
 * - `manual`: an operator keeps trying to fail over to the third node.
 * - `pause`: the master's machine does nothing and responds to nothing, while its clock advances.
 * - `stall`: the event loop of the master's peer is blocked, but not its renewal thread.
 * - `slow`: each message to or from the master takes up to 2 s.
 * - `watchdog`: the master's watchdog is dead.
 * - `after`: the app's failover delay is set to `for`.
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
    | 'docker-stop'
    | 'handover'
    | 'pause'
    | 'stall'
    | 'slow'
    | 'watchdog'
    | 'after';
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
  /** How often the app was stopped or killed on the master. */
  stops: number;
  /** The last time at which the app was frozen on the master, or undefined if it never was. */
  frozenUntil: number | undefined;
  /** The nodes that run the app at the end of the simulation. */
  running: string[];
}

interface SimulationOptions {
  slow?: number;
  lossy?: number;
  hasWatchdog?: boolean;
  /** The app's failover delay at the start. */
  afterMs?: number;
  /**
   * Breaks one rule, to show that the simulation notices:
   * - `thaw-on-renewal`: a late renewal thaws the app without a check of its lock and record.
   * - `thaw-on-confirmation`: a confirmation thaws the app although the slave has begun a failover.
   * - `ignore-term`: the slave waits only for the delay in the record.
   */
  bug?: 'thaw-on-renewal' | 'thaw-on-confirmation' | 'ignore-term';
}

/**
 * Simulates a master with its peer, two other nodes and Consul, using the real code for the lease and the
 * failover decision. Docker, the watchdog, gossip and the failover operation are modelled with realistic delays.
 * After a pause of the machine, the watchdog's overdue round comes before the app's next write.
 */
export async function simulateTakeover(
  seed: number,
  faults: readonly SimulatedFault[],
  durationMs: number,
  { hasWatchdog = false, afterMs = 10_000, bug, ...network }: SimulationOptions = {},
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
  const isCut = (node: string) => () =>
    hasFault(node, 'partition', 'machine', 'consul', 'pause') || isOnIsland(node);
  const isLinked = (one: string, other: string) =>
    isOnIsland(one) === isOnIsland(other) &&
    ![one, other].some((node) => hasFault(node, 'partition', 'machine', 'pause'));
  const record = { master: MASTER, slave: SLAVE as string | null, afterMs };
  /** Set while an operation is starting the app and has not written the record yet. */
  let starting: string | undefined;
  const running = new Set<string>();
  let twoWritersAt: number | undefined;
  let takenOverAt: number | undefined;
  let stops = 0;
  let frozenUntil: number | undefined;

  function markRunning(node: string): void {
    running.add(node);
    if (running.size > 1) twoWritersAt ??= time.now();
    if (node !== MASTER) takenOverAt ??= time.now();
  }

  // The master.
  let boot = 1;
  let stored: StoredLease | null = null;
  let keeper: LeaseKeeper | undefined;
  /** The peer that is stopping with Docker. It runs no other handover. */
  let releasingKeeper: LeaseKeeper | undefined;
  const never = new AbortController().signal;

  // The master's containers. A frozen or paused app is not in `running`.
  let hasContainers = true;
  let isFrozen = false;

  function updateMaster(): void {
    if (hasContainers && !isFrozen && !hasFault(MASTER, 'pause')) markRunning(MASTER);
    else running.delete(MASTER);
  }

  function setFrozen(isOverdue: boolean): void {
    if (hasContainers && (isFrozen || isOverdue)) frozenUntil = time.now();
    isFrozen = hasContainers && isOverdue;
    updateMaster();
  }

  function stopOnMaster(): void {
    hasContainers = false;
    setFrozen(false);
  }

  /** Delays a result for as long as the master has one of these faults. */
  async function after<T>(result: Promise<T>, ...kinds: SimulatedFault['kind'][]): Promise<T> {
    await Promise.allSettled([result]);
    while (hasFault(MASTER, ...kinds)) await time.sleep(between(1, 200), never);
    return result;
  }

  /** Sends a request of the master. */
  async function send<T>(request: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    if (!hasFault(MASTER, 'slow')) return request();
    await time.sleep(between(0, 2_000), signal ?? never);
    const response = await request();
    await time.sleep(between(0, 2_000), signal ?? never);
    signal?.throwIfAborted();
    return response;
  }

  const clockWith = (...kinds: SimulatedFault['kind'][]): Clock => ({
    now: time.now,
    sleep: (ms, signal) => after(time.sleep(ms, signal), ...kinds),
  });
  const peerTime = clockWith('pause', 'stall');
  const inPeer = <T>(request: () => Promise<T>, signal: AbortSignal | undefined) =>
    after(send(request, signal), 'pause', 'stall');

  // The master's watchdog, and its files.
  let deadline: AppDeadline | undefined;
  let threadRenewal: { since: number; at: number } | undefined;
  let killedAt: number | undefined;
  let appliedAt = Number.NEGATIVE_INFINITY;

  function applyDeadline(): void {
    if (!hasWatchdog || hasFault(MASTER, 'pause', 'watchdog')) return;
    appliedAt = time.now();
    const { freezeAt = Number.POSITIVE_INFINITY, killAt = freezeAt, validAt } = deadline ?? {};
    const isRenewed = validAt !== undefined && threadRenewal !== undefined && threadRenewal.since <= validAt;
    const extension = isRenewed ? Math.max(0, (threadRenewal?.at ?? 0) - validAt) : 0;
    setFrozen(time.now() >= freezeAt + extension);
    if (!isFrozen || time.now() < killAt + extension) return;
    stops += 1;
    stopOnMaster();
    killedAt = time.now();
  }

  function runWatchdog(): void {
    time.at(time.now() + between(250, 500), runWatchdog);
    applyDeadline();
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
    let thread = new AbortController();
    const instance: LeaseKeeper = createLeaseKeeper({
      node: MASTER,
      kv: {
        get: (key, options) => inPeer(() => kv.get(key, options), options?.signal),
        transaction: (ops, signal) => inPeer(() => kv.transaction(ops, signal), signal),
      },
      file,
      boot: `${boot}`,
      time: peerTime,
      logger: silentLogger,
      watchdog: {
        setDeadlines: ([first]) => {
          if (!isStopped()) deadline = first;
        },
        appliedAt: () => (time.now() - appliedAt <= 2_000 ? appliedAt : undefined),
        takeKilled: (apps) => {
          if (isStopped() || killedAt === undefined) return [];
          const at = killedAt;
          killedAt = undefined;
          return apps.map((app) => ({ app, at }));
        },
        threadRenewal: () => threadRenewal,
      },
      onRenewed: (renewal) => {
        thread.abort();
        thread = new AbortController();
        void runThread(renewal, thread.signal);
      },
      confirm: async (slave, signal) => {
        if (isStopped()) throw new CoveyError('cancelled', 'the peer has stopped');
        const confirm = () => call(MASTER, slave, signal, () => observerOf(slave).confirm(MASTER));
        const epoch = await inPeer(confirm, signal);
        return bug === 'thaw-on-confirmation' ? '' : epoch;
      },
      freeze: async (apps) => {
        if (apps.length > 0 && hasContainers && !isFrozen) await peerTime.sleep(between(10, 300), never);
        if (!isStopped() && !hasFault(MASTER, 'docker')) setFrozen(apps.length > 0);
        return true;
      },
      stop: async (apps, { graceSeconds }) => {
        if (hasFault(MASTER, 'docker')) {
          await peerTime.sleep(LEASE_STOP_TIMEOUT_MS, never);
          return { ran: [], failed: [...apps] };
        }
        if (isStopped() || !hasContainers) return { ran: [], failed: [] };
        await peerTime.sleep(between(50, graceSeconds * 1000 + 300), never);
        if (!isStopped() && hasContainers) stops += 1;
        if (!isStopped()) stopOnMaster();
        return { ran: [APP], failed: [] };
      },
    });
    keeper = instance;

    function runThread(first: AcceptedRenewal, signal: AbortSignal): Promise<void> {
      // Like `transact` in renewal-thread-main.ts, a failed request resolves to undefined.
      const inThread = <T>(request: () => Promise<T>) =>
        after(send(request, undefined), 'pause').catch(() => undefined); // the thread then stops renewing
      const deps: StallRenewalDeps = {
        read: async (key) => {
          const entry = await inThread(() => kv.get(key));
          const lease = entry && parseLease(entry.value);
          return lease && { key, lease, index: entry.modifyIndex };
        },
        write: async ({ key, lease, index }) => {
          const value = formatLease(lease);
          return (await inThread(() => kv.transaction([{ op: 'cas', key, value, index }])))?.ok === true;
        },
        report: (since, at) => {
          if (!isStopped()) threadRenewal = { since, at };
        },
        time: clockWith('pause'),
      };
      return renewDuringStall(deps, first, signal);
    }

    /** Follows the steps of handlers/failover/locate-app.ts. */
    async function locate(_app: string, signal: AbortSignal) {
      const read = <T>(value: () => T) => inPeer(() => kv.get('any', { signal }).then(value), signal);
      if (bug === 'thaw-on-renewal') return 'here';
      const isLocked = await read(consul.isLocked);
      const hasStarted = await read(() => Boolean(starting));
      if (await read(() => record.master !== MASTER)) return 'moved';
      return isLocked || hasStarted ? 'undecided' : 'here';
    }

    const recordsLoadedAt = time.now() + between(200, 1_500);
    // The peer sees a new record only while it reaches Consul.
    const follow = () => {
      if (keeper !== instance) return;
      time.at(time.now() + 300, follow);
      if (isCut(MASTER)() || hasFault(MASTER, 'stall')) return;
      const { master, slave, afterMs } = record;
      instance.trackApps({
        apps: () => (master === MASTER && slave ? [APP] : []),
        failoverOf: () => (slave ? { slave, afterMs } : undefined),
        supportsTerms: () => true,
        locate,
        start: startApp,
      });
    };
    time.at(recordsLoadedAt, follow);
    void instance.run();
    void handOver();

    /** Follows the steps of handlers/failover/handover.ts. */
    async function handOver(): Promise<void> {
      const { handovers } = instance;
      const isStopped = () => keeper !== instance || releasingKeeper === instance;
      const isPending = () => hasFault(MASTER, 'handover') && record.master === MASTER && !isStopped();
      const pause = () => peerTime.sleep(500, never);
      for (await time.sleep(recordsLoadedAt - time.now(), never); !isStopped(); await pause()) {
        if (!isPending() && handovers.apps().length === 0) continue;
        const stop = async () => (await handovers.stop(APP, 'docker')) || handovers.stop(APP, 'watchdog');
        while (isPending() && !(await stop())) await pause();
        if (isPending()) handovers.release(APP, 'it is broken');
        while (isPending()) await pause();
        while (!isStopped() && !(await handovers.stop(APP, 'docker'))) await pause();
        if (!isStopped()) handovers.end(APP);
        while (!isStopped() && handovers.apps().length > 0) await pause();
      }
    }

    async function startApp(_app: string, signal: AbortSignal): Promise<boolean> {
      if (hasFault(MASTER, 'docker', 'docker-stop')) return false;
      if (hasContainers) return true;
      if (isCut(MASTER)() || consul.isLocked() || instance.forbids(APP)) return false;
      if (starting !== undefined) return false;
      if (record.master !== MASTER) return true;
      await peerTime.sleep(between(300, 2_000), signal);
      // Docker may start the app even though compose was killed.
      if (signal.aborted && random() < 0.5) return false;
      // The volume driver refuses the mount.
      if (keeper !== instance || hasFault(MASTER, 'machine') || instance.forbids(APP)) return false;
      hasContainers = true;
      updateMaster();
      return true;
    }
    // Starts the app as the node's reconcile loop does after a boot.
    const startAfterBoot = async () => {
      if (keeper !== instance) return;
      if (!(await startApp(APP, never))) time.at(time.now() + 5_000, () => void startAfterBoot());
    };
    time.at(recordsLoadedAt + 100, () => void startAfterBoot());
  }

  function stopPeer(): void {
    keeper = undefined;
  }

  /** Follows the steps of node/lifecycle and handlers/failover/docker-stop.ts. */
  async function stopDocker(until: number): Promise<void> {
    const instance = keeper;
    releasingKeeper = instance;
    stopOnMaster();
    if (hasWatchdog && record.master === MASTER && (await instance?.handovers.stop(APP, 'docker')))
      instance?.handovers.releaseAtClose(APP, 'Docker was stopped');
    await time.sleep(between(0, 3_000), never);
    await instance?.close();
    if (keeper === instance) stopPeer();
    await time.sleep(Math.max(0, until - time.now()), never);
    if (keeper !== undefined || hasFault(MASTER, 'machine')) return;
    // Docker starts a container with `restart: always` before the peer runs.
    hasContainers ||= hasWatchdog && random() < 0.5;
    applyDeadline();
    startPeer();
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
    if (isLinked(node, MASTER) && !hasFault(MASTER, 'peer', 'stop', 'docker-stop', 'stall'))
      last.reached = time.now();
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
      after: record.afterMs,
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
        termMs: bug === 'ignore-term' ? 0 : termInLease(observed.lease, APP),
      },
      volumes: [{ volume: 'v', age: 0 }],
    };
    if (decideFailover(situation).verdict !== 'take over' || !observed) return;
    const notBefore = time.now() + failoverDelayMs(situation) - observed.silentFor;
    const fence = { app: APP, holder: MASTER, ...observed.lease, notBefore };
    const kv = consul.from(isCut(node)) as Parameters<typeof revokeLease>[0]['kv'];
    const withdraw = async (termMs: number) =>
      observer.withdraw(MASTER, bug === 'ignore-term' ? undefined : termMs);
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
        kv: consul.from(isCut(THIRD)),
        observe: () => observerOf(THIRD).leaseOf(MASTER),
        // Without the slave, the plan warns and the operator cancels.
        withdraw: (slave: string, termMs: number) =>
          call(THIRD, slave, signal, () => observerOf(slave).withdraw(MASTER, termMs)),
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
    if (kind === 'after') time.at(at, () => Object.assign(record, { afterMs: durationMs }));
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
        threadRenewal = undefined;
      });
      time.at(recoveredAt, () => keeper ?? startPeer());
    }
    if (kind === 'pause') {
      time.at(at, updateMaster);
      time.at(recoveredAt, applyDeadline);
      time.at(recoveredAt, updateMaster);
    }
    if (kind === 'peer') {
      time.at(at, stopPeer);
      time.at(recoveredAt, () => keeper ?? (hasFault(MASTER, 'machine') ? undefined : startPeer()));
    }
    if (kind === 'docker-stop') time.at(at, () => void stopDocker(recoveredAt));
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
  return { twoWritersAt, takenOverAt, stops, frozenUntil, running: [...running] };
}
