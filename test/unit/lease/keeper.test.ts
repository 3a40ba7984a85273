import { beforeEach, describe, expect, it } from 'vitest';
import type { StoredLease } from '../../../src/lease/file.ts';
import { createLeaseKeeper, type LeaseKeeper, type LeaseKeeperDeps } from '../../../src/lease/keeper.ts';
import { LEASE_STOP_TIMEOUT_MS } from '../../../src/lease/timing.ts';
import { formatLease, type Lease, parseLease } from '../../../src/lease/value.ts';
import type { AppDeadline } from '../../../src/lease/watchdog.ts';
import { createVirtualConsul, type VirtualConsul } from '../../support/virtual-consul.ts';
import { createVirtualTime, type VirtualTime } from '../../support/virtual-time.ts';

const KEY = 'covey/lease/node1';

let time: VirtualTime;
let consul: VirtualConsul;
let isPartitioned: boolean;
/** The apps that run on this node. `actions` lists each start and stop with its time in seconds. */
let running: Set<string>;
let actions: string[];
let stored: StoredLease | null;
/** The number of peer starts. Each start ends the previous incarnation. */
let incarnations: number;
/**
 * For each slow app, the milliseconds from the first stop request, which times out, until it exits.
 */
let slow: Map<string, number>;
let exiting: Set<string>;

beforeEach(() => {
  time = createVirtualTime();
  consul = createVirtualConsul(time, () => 0.5, { slow: 0, lossy: 0 });
  isPartitioned = false;
  running = new Set();
  actions = [];
  stored = null;
  incarnations = 0;
  slow = new Map();
  exiting = new Set();
});

const seconds = () => Math.floor(time.now() / 1000);

/** Starts a new incarnation of the peer. */
function startPeer(
  apps: readonly string[] | undefined,
  boot = 'boot 1',
  more: Partial<LeaseKeeperDeps> = {},
): LeaseKeeper {
  incarnations += 1;
  const ownIncarnation = incarnations;
  const isDead = () => ownIncarnation !== incarnations;
  const keeper = createLeaseKeeper({
    node: 'node1',
    kv: consul.from(() => isPartitioned || isDead()),
    boot,
    time,
    logger: { info: () => undefined, warn: () => undefined, error: () => undefined },
    file: {
      value: () => stored,
      set: async (value) => {
        if (!isDead()) stored = value;
      },
    },
    stop: async (names, { graceSeconds }) => {
      const ran = isDead() ? [] : names.filter((name) => running.has(name));
      if (ran.length > 0) actions.push(`${seconds()} stop ${ran.join(' ')} within ${graceSeconds}`);
      const failed = ran.filter((name) => slow.has(name) && !exiting.has(name));
      for (const name of ran)
        if (!failed.includes(name)) {
          running.delete(name);
          exiting.delete(name);
        } else {
          exiting.add(name);
          time.at(time.now() + (slow.get(name) ?? 0), () => exiting.delete(name) && running.delete(name));
        }
      if (failed.length > 0) await time.sleep(LEASE_STOP_TIMEOUT_MS, new AbortController().signal);
      return { ran, failed };
    },
    ...more,
  });
  if (apps)
    keeper.trackApps(
      () => apps,
      async (app) => {
        if (running.has(app)) return true;
        actions.push(`${seconds()} start ${app}`);
        running.add(app);
        return true;
      },
      () => 'node2',
    );
  void keeper.run();
  return keeper;
}

const lease = (): Lease | undefined => {
  const found = consul.entries().find(({ key }) => key === KEY);
  return found && parseLease(found.value);
};

/** Writes the lease as another writer would. */
const put = async (value: Lease) => {
  const kv = consul.from(() => false);
  const index = consul.entries().find(({ key }) => key === KEY)?.modifyIndex ?? 0;
  const written = kv.transaction([{ op: 'cas', key: KEY, value: formatLease(value), index }]);
  await time.runTo(time.now() + 100);
  expect((await written).ok).toBe(true);
};

describe('a lease', () => {
  it('names the apps and is renewed', async () => {
    running.add('a');
    const keeper = startPeer(['a']);
    await time.runTo(1_000);
    const first = lease();
    expect(first).toMatchObject({ apps: ['a'], guarded: true });
    expect([keeper.covers('a'), keeper.forbids('a'), keeper.covers('b')]).toEqual([true, false, false]);
    await time.runTo(60_000);
    expect(lease()?.counter).toBeGreaterThan((first?.counter ?? 0) + 30);
    expect(actions).toEqual([]);
  });

  it('exists only while an app has automatic failover', async () => {
    startPeer([]);
    await time.runTo(5_000);
    expect(lease()).toBeUndefined();
    const apps = ['a'];
    startPeer(apps);
    await time.runTo(10_000);
    expect(lease()?.apps).toEqual(['a']);
    apps.pop();
    await time.runTo(15_000);
    expect(lease()).toBeUndefined();
  });
});

describe('while Consul is unreachable', () => {
  it('the apps stop in time, and restart when Consul is back', async () => {
    running.add('a');
    const keeper = startPeer(['a']);
    await time.runTo(10_000);
    isPartitioned = true;
    await time.runTo(13_500);
    expect(actions).toEqual([]);
    await time.runTo(30_000);
    expect(actions).toEqual([expect.stringMatching(/^1[45] stop a within 2$/)]);
    expect(keeper.forbids('a')).toBe(true);
    isPartitioned = false;
    await time.runTo(35_000);
    expect(actions.slice(1)).toEqual([expect.stringMatching(/^3[0-3] start a$/)]);
    expect(keeper.forbids('a')).toBe(false);
  });

  it('an app whose stop timed out is restarted, even if it is still running when Consul is back', async () => {
    running.add('a');
    startPeer(['a']);
    await time.runTo(10_000);
    isPartitioned = true;
    slow.set('a', LEASE_STOP_TIMEOUT_MS + 500);
    while (actions.length === 0) await time.runTo(time.now() + 100);
    isPartitioned = false;
    await time.runTo(30_000);
    expect([...running]).toEqual(['a']);
    expect(actions.at(-1)).toMatch(/start a$/);
  });

  it('an app that starts again is stopped again', async () => {
    running.add('a');
    startPeer(['a']);
    await time.runTo(10_000);
    isPartitioned = true;
    await time.runTo(20_000);
    running.add('a');
    await time.runTo(21_000);
    expect(running.size).toBe(0);
    expect(actions.at(-1)).toBe('20 stop a within 0');
  });

  it('a starting peer stops the apps that its predecessor covered', async () => {
    const boot = 'boot 1';
    stored = { boot, incarnation: 'x', apps: ['a'], guarded: true, renewedAt: 0 };
    running.add('a');
    isPartitioned = true;
    await time.runTo(3_000);
    startPeer(undefined);
    await time.runTo(10_000);
    expect(actions).toEqual(['5 stop a within 2']);
  });

  it('a peer that has stalled asks the slave again before it stops the apps', async () => {
    const isInStall = (moment: number) => moment > 20_000 && moment < 26_000;
    running.add('a');
    startPeer(['a'], 'boot 1', {
      time: {
        now: time.now,
        sleep: (ms, signal) => time.sleep(isInStall(time.now() + ms) ? 26_000 - time.now() : ms, signal),
      },
      confirm: (_slave, signal) => time.sleep(50, signal).then(() => 'epoch'),
      watchdog: { setDeadlines: () => undefined, appliedAt: time.now, takeKilled: () => [] },
    });
    await time.runTo(5_000);
    isPartitioned = true;
    await time.runTo(40_000);
    expect(actions).toEqual([]);
  });

  it('a peer stops the apps immediately after a reboot', async () => {
    stored = { boot: 'boot 0', incarnation: 'x', apps: ['a'], guarded: true, renewedAt: 999_999 };
    running.add('a');
    isPartitioned = true;
    startPeer(undefined);
    await time.runTo(1_000);
    expect(actions).toEqual(['0 stop a within 0']);
  });

  it('apps that the previous peer left unguarded keep running', async () => {
    stored = { boot: 'boot 1', incarnation: 'x', apps: ['a'], guarded: false, renewedAt: 0 };
    running.add('a');
    isPartitioned = true;
    const keeper = startPeer(['a']);
    await time.runTo(60_000);
    expect([actions, keeper.forbids('a')]).toEqual([[], false]);
  });
});

describe('a restarted peer', () => {
  it("continues its predecessor's lease without stopping any app", async () => {
    running.add('a');
    startPeer(['a']);
    await time.runTo(10_000);
    const { incarnation } = lease() ?? {};
    startPeer(undefined);
    await time.runTo(12_000);
    expect(lease()?.incarnation).not.toBe(incarnation);
    expect(lease()?.apps).toEqual(['a']);
    expect(actions).toEqual([]);
  });

  it('without stored state reads the lease first, and stops the apps of a foreign lease', async () => {
    await put({ incarnation: 'x', counter: 7, apps: ['a'], guarded: true });
    running.add('a');
    startPeer(['a']);
    await time.runTo(1_000);
    expect(actions[0]).toBe('0 stop a within 0');
    await time.runTo(5_000);
    expect(lease()).toMatchObject({ apps: ['a'], guarded: true });
  });

  it('without stored state and without Consul lets no app with automatic failover run', async () => {
    isPartitioned = true;
    running.add('a');
    const keeper = startPeer(['a']);
    expect(keeper.forbids('a')).toBe(true);
    await time.runTo(5_000);
    expect(running.size).toBe(0);
  });
});

describe('a peer that has not read the records', () => {
  const confirm = async () => 'epoch';

  async function runFirstPeer(): Promise<void> {
    running.add('a');
    startPeer(['a'], 'boot 1', { confirm });
    await time.runTo(10_000);
  }

  /** Starts a peer, and returns whether it forbids the app once its lease is valid. */
  async function forbidsAfterRestart(boot = 'boot 1'): Promise<boolean> {
    const keeper = startPeer(undefined, boot, { confirm });
    await time.runTo(time.now() + 4_000);
    return keeper.forbids('a');
  }

  it.each([
    ['Consul accepts its lease', false],
    ['only the slave confirms its lease', true],
  ])('lets the containers of a running app restart if %s', async (_, isDown) => {
    await runFirstPeer();
    isPartitioned = isDown;
    await time.runTo(20_000);
    expect([await forbidsAfterRestart(), await forbidsAfterRestart()]).toEqual([false, false]);
    expect(actions).toEqual([]);
  });

  it('forbids the app after a reboot, and after the next restart', async () => {
    await runFirstPeer();
    expect([await forbidsAfterRestart('boot 2'), await forbidsAfterRestart('boot 2')]).toEqual([true, true]);
  });

  it('forbids the app after another node has taken the lease, and after the next restart', async () => {
    await runFirstPeer();
    incarnations += 1;
    await time.runTo(20_000);
    await put({ ...(lease() as Lease), taken_by: 'node2', takes: 1 });
    expect([await forbidsAfterRestart(), await forbidsAfterRestart()]).toEqual([true, true]);
  });

  it('forbids the app if no peer has run for long enough to allow a manual failover', async () => {
    await runFirstPeer();
    incarnations += 1;
    await time.runTo(30_000);
    expect([await forbidsAfterRestart(), await forbidsAfterRestart()]).toEqual([true, true]);
  });

  it('does not have the app killed if a full disk has left its stored lease outdated', async () => {
    await runFirstPeer();
    const outdated = stored;
    await time.runTo(60_000);
    stored = outdated;
    const passed: AppDeadline[] = [];
    startPeer(undefined, 'boot 1', {
      confirm,
      watchdog: {
        setDeadlines: (all) => void passed.push(...all.filter(({ killAt }) => killAt <= time.now())),
        appliedAt: time.now,
        takeKilled: () => [],
      },
    });
    await time.runTo(70_000);
    expect([passed, actions]).toEqual([[], []]);
  });
});

describe('restoring an older Consul backup', () => {
  /**
   * Backs up Consul and then restarts the peer twice. Returns a function that restores the backup.
   */
  async function backUpAndRestart(boot = 'boot 1') {
    running.add('a');
    startPeer(['a']);
    await time.runTo(10_000);
    const restore = consul.backUp();
    const old = lease()?.incarnation;
    startPeer(['a'], boot);
    await time.runTo(20_000);
    startPeer(['a'], boot);
    await time.runTo(30_000);
    actions = [];
    return () => {
      restore();
      expect(lease()?.incarnation).toBe(old);
    };
  }

  it('stops nothing if this node has just renewed its lease', async () => {
    const restore = await backUpAndRestart();
    restore();
    await time.runTo(40_000);
    expect(actions).toEqual([]);
    expect(lease()).toMatchObject({ apps: ['a'], guarded: true });
  });

  it('stops the app if the lease has expired, because the backup may predate a takeover', async () => {
    const restore = await backUpAndRestart();
    // The peer dies, and the app keeps running.
    incarnations += 1;
    await time.runTo(45_000);
    restore();
    startPeer(['a']);
    await time.runTo(46_000);
    expect(actions[0]).toBe('45 stop a within 0');
  });

  it('stops the app if another node then takes the lease', async () => {
    const restore = await backUpAndRestart();
    restore();
    await put({ ...(lease() as Lease), taken_by: 'node2', takes: 1 });
    await time.runTo(32_000);
    expect(actions[0]).toMatch(/^3[01] stop a within 0$/);
  });

  it('stops the app if the restored lease is from before the last reboot', async () => {
    const restore = await backUpAndRestart('boot 2');
    restore();
    await time.runTo(32_000);
    expect(actions[0]).toMatch(/^3[01] stop a within 0$/);
  });
});

it('if another node takes the lease, the app stops, and restarts if it still belongs on this node', async () => {
  running.add('a');
  startPeer(['a']);
  await time.runTo(10_000);
  const taken = lease() as Lease;
  isPartitioned = true;
  await time.runTo(12_000);
  await put({ ...taken, taken_by: 'node2', takes: 1 });
  isPartitioned = false;
  await time.runTo(20_000);
  expect(actions).toEqual([
    expect.stringMatching(/^1[23] stop a within 0$/),
    expect.stringMatching(/^1[2-6] start a$/),
  ]);
  expect(lease()?.taken_by).toBeUndefined();
});

describe('a peer that shuts down', () => {
  it('marks its lease as unguarded and leaves its apps running', async () => {
    running.add('a');
    const keeper = startPeer(['a']);
    await time.runTo(10_000);
    const closing = keeper.close();
    await time.runTo(11_000);
    await closing;
    expect(lease()).toMatchObject({ apps: ['a'], guarded: false });
    expect(stored?.guarded).toBe(false);
    await time.runTo(60_000);
    expect(actions).toEqual([]);
  });

  it('stops its apps if it cannot update its lease', async () => {
    running.add('a');
    const keeper = startPeer(['a']);
    await time.runTo(10_000);
    isPartitioned = true;
    const closing = keeper.close();
    await time.runTo(15_000);
    await closing;
    expect(actions).toEqual([expect.stringContaining('stop a')]);
    expect(stored?.guarded).toBe(true);
  });
});
