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
/** The apps that run on this node. `actions` lists each freeze, thaw, stop and start with its time in seconds. */
let running: Set<string>;
let frozen: Set<string>;
let actions: string[];
/** What Consul's leader shows for each app. The default is `here`. */
let locations: Map<string, 'moved' | 'undecided'>;
let afterMs: number;
let supportsTerms: boolean;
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
  frozen = new Set();
  locations = new Map();
  afterMs = 10_000;
  supportsTerms = true;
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
    freeze: async (names) => {
      for (const name of isDead() ? [] : running) {
        if (names.includes(name) === frozen.has(name)) continue;
        actions.push(`${seconds()} ${frozen.has(name) ? 'thaw' : 'freeze'} ${name}`);
        if (!frozen.delete(name)) frozen.add(name);
      }
      return true;
    },
    stop: async (names) => {
      const ran = isDead() ? [] : names.filter((name) => running.has(name));
      if (ran.length > 0) actions.push(`${seconds()} stop ${ran.join(' ')}`);
      for (const name of ran) frozen.delete(name);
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
    keeper.trackApps({
      apps: () => apps,
      failoverOf: () => ({ slave: 'node2', afterMs }),
      supportsTerms: () => supportsTerms,
      locate: async (app) => locations.get(app) ?? 'here',
      start: async (app) => {
        if (running.has(app) || locations.has(app)) return true;
        actions.push(`${seconds()} start ${app}`);
        running.add(app);
        return true;
      },
    });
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

/** Runs a peer with these apps for 10 s, and cuts it off from Consul. */
async function runAndCutOff(apps = ['a'], more: Partial<LeaseKeeperDeps> = {}): Promise<LeaseKeeper> {
  running = new Set(apps);
  const keeper = startPeer(apps, 'boot 1', more);
  await time.runTo(10_000);
  isPartitioned = true;
  return keeper;
}

async function reconnectAt(moment: number, forMs = 5_000): Promise<void> {
  await time.runTo(moment);
  isPartitioned = false;
  await time.runTo(moment + forMs);
}

const steps = () => actions.map((action) => action.replace(/^\d+ /, ''));

describe('while Consul is unreachable', () => {
  it('the apps are frozen in time, and continue when Consul is back', async () => {
    const keeper = await runAndCutOff();
    await time.runTo(30_000);
    expect(actions).toEqual([expect.stringMatching(/^1[78] freeze a$/)]);
    expect([keeper.forbids('a'), keeper.interruptionOf('a')]).toEqual([
      true,
      { since: expect.any(Number), isKilled: false },
    ]);
    await reconnectAt(30_000);
    expect(actions.slice(1)).toEqual([expect.stringMatching(/^3[0-4] thaw a$/)]);
    expect([keeper.forbids('a'), keeper.interruptionOf('a')?.until]).toEqual([false, expect.any(Number)]);
  });

  it('nothing happens to the apps if Consul is back within 4 s', async () => {
    const keeper = await runAndCutOff();
    await reconnectAt(13_900, 20_000);
    expect([actions, keeper.interruptionOf('a')]).toEqual([[], undefined]);
  });

  it.each([
    ['`after` postpones the freeze', 30_000, true, /^3[78] freeze a$/],
    ['the freeze comes within a minute, whatever `after` is', 3_600_000, true, /^6[78] freeze a$/],
    ['`after` has no effect while an older peer could fail over earlier', 30_000, false, /^1[78] freeze a$/],
  ])('%s', async (_, after, supports, expected) => {
    [afterMs, supportsTerms] = [after, supports];
    await runAndCutOff();
    await time.runTo(100_000);
    expect(actions).toEqual([expect.stringMatching(expected)]);
  });

  it('a frozen app is killed after ten minutes, and restarts when Consul is back', async () => {
    const keeper = await runAndCutOff();
    await time.runTo(615_000);
    expect(steps()).toEqual(['freeze a']);
    await reconnectAt(620_000, 10_000);
    expect(steps()).toEqual(['freeze a', 'stop a', 'start a']);
    expect(keeper.interruptionOf('a')).toMatchObject({ isKilled: true, until: expect.any(Number) });
  });

  it('an app that cannot be frozen is killed, and is killed again if it starts', async () => {
    await runAndCutOff(['a'], { freeze: async (apps) => apps.length === 0 });
    await time.runTo(20_000);
    running.add('a');
    await time.runTo(21_000);
    expect(actions).toEqual([expect.stringMatching(/^1[78] stop a$/), '20 stop a']);
  });

  it('an app whose kill timed out is restarted, even if it is still running when Consul is back', async () => {
    slow.set('a', LEASE_STOP_TIMEOUT_MS + 500);
    await runAndCutOff(['a'], { freeze: async (apps) => apps.length === 0 });
    while (actions.length === 0) await time.runTo(time.now() + 100);
    await reconnectAt(time.now(), 15_000);
    expect([[...running], steps().at(-1)]).toEqual([['a'], 'start a']);
  });

  it('a container that could not start is started when Consul is back', async () => {
    const keeper = await runAndCutOff();
    await time.runTo(20_000);
    running.delete('a');
    keeper.requestRestart('a');
    await time.runTo(30_000);
    expect(running.size).toBe(0);
    await reconnectAt(30_000, 10_000);
    expect(steps()).toContain('start a');
  });

  it('a starting peer freezes the apps that its predecessor of version 0.4.0 covered', async () => {
    stored = { boot: 'boot 1', incarnation: 'x', apps: ['a'], guarded: true, renewedAt: 0 };
    running.add('a');
    isPartitioned = true;
    await time.runTo(3_000);
    startPeer(undefined);
    await time.runTo(10_000);
    expect(actions).toEqual(['8 freeze a']);
  });

  it('a peer stops the apps immediately after a reboot', async () => {
    stored = { boot: 'boot 0', incarnation: 'x', apps: ['a'], guarded: true, renewedAt: 999_999 };
    running.add('a');
    isPartitioned = true;
    startPeer(undefined);
    await time.runTo(1_000);
    expect(steps()).toEqual(['freeze a', 'stop a']);
  });

  it.each([
    ['thaws the apps if its epoch is unchanged', 'first', ['freeze a', 'thaw a']],
    ['is not asked again if its epoch has changed', 'second', ['freeze a']],
  ])('a slave that is reachable again %s', async (_, later, expected) => {
    let askedAt = 0;
    const confirm = async () => {
      if (time.now() > 10_000 && time.now() < 30_000) throw new Error('no route');
      askedAt = time.now();
      return time.now() < 30_000 ? 'first' : later;
    };
    await runAndCutOff(['a'], { confirm });
    await time.runTo(40_000);
    expect([steps(), askedAt > 35_000]).toEqual([expected, later === 'first']);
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

describe('after a gap in the renewals', () => {
  it('only the app that has failed over is killed, and it is never thawed', async () => {
    const apps = ['a', 'b'];
    const keeper = await runAndCutOff(apps);
    await time.runTo(25_000);
    await put({ ...(lease() as Lease), taken_by: 'node2', takes: 1 });
    locations.set('a', 'moved');
    apps.shift();
    await reconnectAt(30_000, 10_000);
    expect(steps().toSorted()).toEqual(['freeze a', 'freeze b', 'stop a', 'thaw b']);
    expect([keeper.covers('a'), lease()?.apps, lease()?.taken_by]).toEqual([false, ['b'], undefined]);
  });

  it.each([
    ['the peer keeps running', async () => undefined],
    ['the peer crashes', async () => void startPeer(['a'])],
    [
      'the peer is restarted',
      async (keeper: LeaseKeeper) => {
        await Promise.all([keeper.close(), time.runTo(41_000)]);
        startPeer(['a']);
      },
    ],
  ])('an app stays frozen while a failover may be in progress, if %s', async (_, disturb) => {
    const keeper = await runAndCutOff();
    locations.set('a', 'undecided');
    await reconnectAt(30_000, 10_000);
    await disturb(keeper);
    await time.runTo(60_000);
    expect(steps()).toEqual(['freeze a']);
    locations.clear();
    await time.runTo(62_000);
    expect(steps()).toEqual(['freeze a', 'thaw a']);
  });

  it('an app that has failed over is removed from the stored lease, so that no later peer kills it', async () => {
    const apps = ['a'];
    await runAndCutOff(apps);
    locations.set('a', 'moved');
    apps.pop();
    await reconnectAt(30_000, 10_000);
    expect(stored).toMatchObject({ apps: [], watched: [] });
  });

  it('an app whose failover was turned off meanwhile continues', async () => {
    const apps = ['a'];
    const keeper = await runAndCutOff(apps);
    apps.pop();
    await reconnectAt(30_000, 10_000);
    expect([steps(), keeper.covers('a'), lease()]).toEqual([['freeze a', 'thaw a'], false, undefined]);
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

  it('without stored state reads the lease first, and checks the apps of a foreign lease', async () => {
    await put({ incarnation: 'x', counter: 7, apps: ['a'], guarded: true });
    running.add('a');
    locations.set('a', 'undecided');
    startPeer(['a']);
    await time.runTo(5_000);
    expect(actions).toEqual(['0 freeze a']);
    expect(lease()).toMatchObject({ apps: ['a'], guarded: true });
  });

  it('without stored state and without Consul lets no app with automatic failover run', async () => {
    isPartitioned = true;
    running.add('a');
    const keeper = startPeer(['a']);
    expect(keeper.forbids('a')).toBe(true);
    await time.runTo(5_000);
    expect(steps()).toEqual(['freeze a']);
  });
});

describe('a peer that has not read the records', () => {
  let epoch: string;
  const confirm = async () => epoch;

  async function runFirstPeer(): Promise<void> {
    epoch = 'first';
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
    ['only the replica confirms its lease', true],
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
    epoch = 'second';
    await put({ ...(lease() as Lease), taken_by: 'node2', takes: 1 });
    expect([await forbidsAfterRestart(), await forbidsAfterRestart()]).toEqual([true, true]);
  });

  it('forbids the app after a manual failover, which does not change the lease', async () => {
    await runFirstPeer();
    incarnations += 1;
    await time.runTo(30_000);
    epoch = 'second';
    expect([await forbidsAfterRestart(), await forbidsAfterRestart()]).toEqual([true, true]);
  });

  it('does not have the app killed if a full disk has left its stored lease outdated', async () => {
    await runFirstPeer();
    const outdated = stored;
    await time.runTo(700_000);
    stored = outdated;
    const passed: AppDeadline[] = [];
    startPeer(undefined, 'boot 1', {
      confirm,
      watchdog: {
        setDeadlines: (all) => void passed.push(...all.filter(({ killAt }) => killAt <= time.now())),
        appliedAt: time.now,
        takeKilled: () => [],
        threadRenewal: () => undefined,
      },
    });
    await time.runTo(710_000);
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
    locations.set('a', 'undecided');
    return () => {
      restore();
      expect(lease()?.incarnation).toBe(old);
    };
  }

  it('freezes nothing if this node has just renewed its lease', async () => {
    const restore = await backUpAndRestart();
    restore();
    await time.runTo(40_000);
    expect(actions).toEqual([]);
    expect(lease()).toMatchObject({ apps: ['a'], guarded: true });
  });

  it('freezes the app if the lease has expired, because the backup may predate a takeover', async () => {
    const restore = await backUpAndRestart();
    // The peer dies, and the app keeps running.
    incarnations += 1;
    await time.runTo(45_000);
    restore();
    startPeer(['a']);
    await time.runTo(50_000);
    expect(actions).toEqual(['45 freeze a']);
  });

  it('freezes the app if another node then takes the lease', async () => {
    const restore = await backUpAndRestart();
    restore();
    await put({ ...(lease() as Lease), taken_by: 'node2', takes: 1 });
    await time.runTo(32_000);
    expect(actions).toEqual([expect.stringMatching(/^3[01] freeze a$/)]);
  });

  it('freezes the app if the restored lease is from before the last reboot', async () => {
    const restore = await backUpAndRestart('boot 2');
    restore();
    await time.runTo(32_000);
    expect(actions).toEqual([expect.stringMatching(/^3[01] freeze a$/)]);
  });
});

it('if another node takes the lease, the app is frozen at once, because the clock may have stood still', async () => {
  await runAndCutOff();
  await time.runTo(12_000);
  await put({ ...(lease() as Lease), taken_by: 'node2', takes: 1 });
  locations.set('a', 'undecided');
  await reconnectAt(12_100);
  expect(actions).toEqual([expect.stringMatching(/^1[23] freeze a$/)]);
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

  it.each<[string, Partial<LeaseKeeperDeps>]>([
    ['without a replica', {}],
    ['although its replica confirms the lease', { confirm: async () => 'epoch' }],
  ])('freezes its apps if it has neither Consul nor a watchdog, %s', async (_, more) => {
    running.add('a');
    const keeper = startPeer(['a'], 'boot 1', more);
    await time.runTo(10_000);
    isPartitioned = true;
    const closing = keeper.close();
    await time.runTo(15_000);
    await closing;
    expect(steps()).toEqual(['freeze a']);
    expect(stored?.guarded).toBe(true);
  });
});

describe('a handover', () => {
  it('stops the app although the disk hangs, once the stored lease has expired', async () => {
    running.add('a');
    const hangsAt = 5_000;
    const set = async (value: StoredLease | null) => {
      if (time.now() >= hangsAt) await new Promise(() => undefined);
      stored = value;
    };
    const keeper = startPeer(['a'], 'boot 1', { file: { value: () => stored, set } });
    await time.runTo(6_000);
    const stoppedAt = keeper.handovers.stop('a', 'docker').then(time.now);
    await time.runTo(30_000);
    expect(await Promise.race([stoppedAt, 'never'])).toBeGreaterThanOrEqual(14_000);
  });

  it('can freeze the app first, which then continues without a restart', async () => {
    running.add('a');
    const keeper = startPeer(['a']);
    await time.runTo(5_000);
    void keeper.handovers.whileFrozen('a', () => time.sleep(4_000, new AbortController().signal));
    await time.runTo(20_000);
    expect(actions).toEqual(['5 freeze a', '9 thaw a']);
  });

  it('that the previous peer has left in an unguarded lease forbids the app until it is located', async () => {
    const first = startPeer(['a']);
    await time.runTo(5_000);
    void first.handovers.stop('a', 'docker');
    first.handovers.releaseAtClose('a', 'Docker was stopped');
    await time.runTo(8_000);
    expect(lease()?.released).toBeUndefined();
    void first.close();
    await time.runTo(20_000);
    expect(lease()).toMatchObject({ guarded: false, released: { a: 'Docker was stopped' } });
    locations.set('a', 'undecided');
    const second = startPeer(['a']);
    await time.runTo(22_000);
    second.handovers.end('a');
    await time.runTo(30_000);
    expect(second.forbids('a')).toBe(true);
    locations.clear();
    await time.runTo(35_000);
    expect(second.forbids('a')).toBe(false);
  });
});
