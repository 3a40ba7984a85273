import { revokeLease } from '../../src/engine/operations/coordinate.ts';
import { decideFailover } from '../../src/lease/decision.ts';
import {
  createLeaseKeeper,
  type LeaseFile,
  type LeaseKeeper,
  type StoredLease,
} from '../../src/lease/keeper.ts';
import { createLeaseObserver } from '../../src/lease/observer.ts';
import {
  CONSUL_DETECTION_LAG_MS,
  GOSSIP_DETECTION_LAG_MS,
  LEASE_OVERDUE_AFTER_MS,
} from '../../src/lease/timing.ts';
import { seededRandom } from './gossip-simulation.ts';
import { createVirtualConsul } from './virtual-consul.ts';
import { createVirtualTime } from './virtual-time.ts';

const APP = 'app_m.1';
const MASTER = 'node1';
const SLAVE = 'node2';
const silentLogger = { info: () => undefined, warn: () => undefined, error: () => undefined };

/**
 * A fault on a node that starts at `at` and lasts for `for`, both in milliseconds. For the kind
 * `backup`, Consul is restored at `at` from a backup whose age is `for`.
 */
export interface SimulatedFault {
  kind: 'partition' | 'machine' | 'peer' | 'consul' | 'stop' | 'backup';
  node: 'node1' | 'node2';
  at: number;
  for: number;
}

export interface TakeoverSimulationResult {
  /**
   * The first time at which two nodes ran the app simultaneously, or undefined if they never did.
   */
  twoWritersAt: number | undefined;
  /** The time at which the app first ran on the slave. */
  takenOverAt: number | undefined;
  /** The nodes that run the app at the end of the simulation. */
  running: string[];
}

/**
 * Simulates a master with its peer, a slave and Consul, using the real code for the lease and the
 * failover decision. Docker, gossip and the failover operation are modelled with realistic delays.
 */
export async function simulateTakeover(
  seed: number,
  faults: readonly SimulatedFault[],
  durationMs: number,
  network: { slow?: number; lossy?: number } = {},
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
  const isCut = (node: string) => () => hasFault(node, 'partition', 'machine', 'consul');
  const record = { master: MASTER, slave: SLAVE as string | null };
  /** Set while an operation is starting the app and has not written the record yet. */
  let starting: string | undefined;
  const running = new Set<string>();
  let twoWritersAt: number | undefined;
  let takenOverAt: number | undefined;

  function markRunning(node: string): void {
    running.add(node);
    if (running.size > 1) twoWritersAt ??= time.now();
    if (node === SLAVE) takenOverAt ??= time.now();
  }

  // The master.
  let boot = 1;
  let stored: StoredLease | null = null;
  let keeper: LeaseKeeper | undefined;
  const never = new AbortController().signal;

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
      stop: async (apps, { graceSeconds }) => {
        if (isStopped() || !apps.includes(APP) || !running.has(MASTER)) return { ran: [], failed: [] };
        await time.sleep(between(50, graceSeconds * 1000 + 300), never);
        if (!isStopped()) running.delete(MASTER);
        return { ran: [APP], failed: [] };
      },
    });
    keeper = instance;
    const recordsLoadedAt = time.now() + between(200, 1_500);
    const follow = () => {
      if (keeper !== instance) return;
      if (isCut(MASTER)()) time.at(time.now() + 100, follow);
      else instance.trackApps(() => (record.master === MASTER && record.slave ? [APP] : []), startApp);
    };
    time.at(recordsLoadedAt, follow);
    void instance.run();

    async function startApp(_app: string, signal: AbortSignal): Promise<boolean> {
      if (running.has(MASTER)) return true;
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

  function stopPeer(): void {
    keeper = undefined;
  }

  // The slave.
  const observer = createLeaseObserver(time.now);
  let lastAlive = 0;
  let lastReached = 0;
  const consulLag = between(4_000, 8_000);
  const gossipLag = between(2_000, 7_000);

  function pollMaster(): void {
    time.at(time.now() + 500, pollMaster);
    // A node that is cut off itself sees the other nodes as failed.
    if (!isCut(MASTER)() && !isCut(SLAVE)()) lastAlive = time.now();
    const isPeerUnreachable =
      hasFault(MASTER, 'partition', 'machine', 'peer', 'stop') || hasFault(SLAVE, 'partition');
    if (!isPeerUnreachable) lastReached = time.now();
    if (isCut(SLAVE)()) return;
    if (record.slave !== SLAVE) return;
    // Watched keys arrive late, especially after the node was cut off.
    const entries = consul.entries();
    time.at(time.now() + between(5, random() < 0.1 ? 3_000 : 100), () => {
      if (!isCut(SLAVE)()) observer.updateLeases(entries);
    });
    const isAlive = time.now() - lastAlive < consulLag;
    const isReached = time.now() - lastReached < gossipLag;
    if (isAlive) observer.markAlive(MASTER, time.now() - CONSUL_DETECTION_LAG_MS);
    if (isReached) observer.markAlive(MASTER, time.now() - GOSSIP_DETECTION_LAG_MS);
    const isMachineUp = !hasFault(MASTER, 'partition', 'machine') && !hasFault(SLAVE, 'partition');
    if (isMachineUp && (observer.leaseOf(MASTER)?.silentFor ?? 0) > LEASE_OVERDUE_AFTER_MS)
      observer.markAlive(MASTER, time.now());
    const observed = observer.leaseOf(MASTER);
    const decision = decideFailover({
      master: MASTER,
      after: 10_000,
      maxAge: 1,
      isConsulReachable: true,
      unfinishedOn: undefined,
      state: isAlive ? 'alive' : 'failed',
      reachedBy: isReached ? ['node3'] : [],
      lease: observed && {
        ...observed,
        covers: observed.lease.apps.includes(APP),
        guarded: observed.lease.guarded,
      },
      volumes: [{ volume: 'v', age: 0 }],
    });
    if (starting !== undefined) return;
    const notBefore = time.now() + 10_000 - (observed?.silentFor ?? 0);
    if (decision.verdict === 'take over' && observed) void takeOver({ ...observed.lease, notBefore });
  }

  async function takeOver(lease: { incarnation: string; counter: number; notBefore: number }): Promise<void> {
    const lock = consul.lock(isCut(SLAVE));
    if (lock === undefined) return;
    starting = '';
    try {
      await time.sleep(between(100, 1_500), lock.signal);
      const kv = consul.from(isCut(SLAVE)) as Parameters<typeof revokeLease>[0]['kv'];
      const fence = { holder: MASTER, ...lease };
      await revokeLease(
        { kv, node: SLAVE, memory: { lease: observer.leaseOf }, time },
        lock,
        fence,
        lock.signal,
      );
      starting = SLAVE;
      await time.sleep(between(300, 2_000), lock.signal);
      lock.signal.throwIfAborted();
      markRunning(SLAVE);
      await time.sleep(between(300, 1_500), lock.signal);
      while (isCut(SLAVE)()) {
        lock.signal.throwIfAborted();
        await time.sleep(200, lock.signal);
      }
      lock.signal.throwIfAborted();
      Object.assign(record, { master: SLAVE, slave: null });
      starting = undefined;
    } catch {
      // The operation is undone. Its journal is removed once Consul is reachable.
      await time.sleep(between(50, 2_000), never);
      running.delete(SLAVE);
      while (isCut(SLAVE)()) await time.sleep(200, never);
      starting = undefined;
    }
    await lock.release();
  }

  markRunning(MASTER);
  startPeer();
  time.at(500, pollMaster);
  for (const { at, for: age } of faults.filter(({ kind }) => kind === 'backup'))
    time.at(at - age, () => time.at(at, consul.backUp()));
  for (const fault of faults.filter(({ node }) => node === MASTER)) {
    const { kind, at } = fault;
    const recoveredAt = at + fault.for;
    if (kind === 'machine') {
      time.at(at, () => {
        stopPeer();
        running.delete(MASTER);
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
  return { twoWritersAt, takenOverAt, running: [...running] };
}
