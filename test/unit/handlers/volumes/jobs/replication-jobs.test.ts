import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../../src/app/record.ts';
import type { ClusterView, ViewedApp } from '../../../../../src/cluster/view.ts';
import {
  type ReplicationJobDeps,
  replicationJobs,
  replicationPermissionJobs,
} from '../../../../../src/handlers/volumes/jobs/replication-jobs.ts';
import { groupsToReplicate } from '../../../../../src/handlers/volumes/sets/members.ts';
import { createReplicationGate } from '../../../../../src/handlers/volumes/sets/replication-gate.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { openReplicationStates } from '../../../../../src/volumes/replicas.ts';
import { WITHOUT_SETS } from '../../../../support/replication.ts';
import { startSchedule } from '../../../../support/schedule.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

function record(more: Partial<AppRecord> = {}): AppRecord {
  return {
    ...parseRecord('x', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2' })),
    volumes: ['db'],
    schedules: [{ volume: 'db', replicate: '1s' }],
    ...more,
  };
}

const viewWith = (...apps: ViewedApp[]): ClusterView => ({ apps, maintenance: new Set(), members: [] });
const shop = (more: Partial<AppRecord> = {}): ViewedApp => ({
  name: 'shop',
  index: 1,
  record: record(more),
});

describe('groupsToReplicate', () => {
  const job = { app: 'shop', index: 1, volumes: ['db'], to: 'node2', every: 1_000, isSet: false };
  it.each<[string, ViewedApp, unknown[]]>([
    ['lists the volumes of an app whose master is this node', shop(), [job]],
    [
      'gives each volume its own interval',
      shop({ volumes: ['db', 'files'] }),
      [job, { ...job, volumes: ['files'], every: HOUR }],
    ],
    [
      'skips a volume whose replication is off',
      shop({ schedules: [{ volume: 'db', replicate: 'off' }] }),
      [],
    ],
    ['skips an app of another master', shop({ master: 'node3' }), []],
    ['skips an app without a replica', shop({ slave: null }), []],
    ['skips an unreadable record', { name: 'shop', index: 1, error: 'bad' }, []],
  ])('%s', (_, app, jobs) => {
    expect(groupsToReplicate('node1', viewWith(app))).toEqual(jobs);
  });
});

describe('the next replication', () => {
  const dueOf = async (options: { equalAt?: number; every?: string; pending?: string }) => {
    const state = await mkdtemp(path.join(tmpdir(), 'covey-replication-'));
    onTestFinished(() => rm(state, { recursive: true }));
    const logger = createLogger({ level: 'silent' });
    const replicas = await openReplicationStates(state, logger);
    if (options.equalAt !== undefined)
      await replicas.recordInSync('db', 'node2', { at: options.equalAt, snapshot: 'db@1' });
    if (options.pending)
      await replicas.recordPending('db', 'node2', { snapshot: options.pending, at: Date.now() });
    const fail = async () => Promise.reject(new Error('not now'));
    const deps = { ...WITHOUT_SETS, node: 'node1', replicas, choose: fail, handOff: fail, logger };
    const schedules = [{ volume: 'db', replicate: options.every ?? '1h' }];
    const [job] = await replicationJobs(deps, 'infrequent').jobs(viewWith(shop({ schedules })));
    return { due: (job?.due ?? 0) - Date.now(), equalAt: replicas.of('db', 'node2').equalAt };
  };

  it('is due one interval after the last replicated state', async () => {
    const { due } = await dueOf({ equalAt: Date.now() - 10 * MINUTE });
    expect(Math.round(due / MINUTE)).toBe(50);
  });

  it('is due at once if a snapshot is waiting to be sent', async () => {
    expect((await dueOf({ equalAt: Date.now(), pending: 'db@2' })).due).toBeLessThanOrEqual(0);
  });

  it('is due soon if the volume was never replicated, or if the sync time is in the future', async () => {
    expect((await dueOf({})).due).toBeLessThanOrEqual(10_000);
    const { due, equalAt } = await dueOf({ equalAt: Date.now() + 9 * HOUR });
    expect(due).toBeLessThanOrEqual(10_000);
    expect(equalAt).toBe(0);
  });
});

/** Starts the scheduler of node1. `world.transfer` stands for the transfer. */
async function setUp(view: ClusterView | undefined, directory?: string) {
  const state = directory ?? (await mkdtemp(path.join(tmpdir(), 'covey-replication-')));
  const replicas = await openReplicationStates(state, createLogger({ level: 'silent' }));
  const sent: { volume: string; to: string; snapshot?: string; mandate: unknown }[] = [];
  const world = { steps: 0, transfer: async (_: AbortSignal): Promise<void> => undefined };
  const choose: ReplicationJobDeps['choose'] = async ({ volumes: [volume = ''], to }) => {
    const { snapshot, at } = replicas.of(volume, to).pending ?? {
      snapshot: `db@${Date.now()}`,
      at: Date.now(),
    };
    return { snapshots: { [volume]: snapshot }, at };
  };
  const handOff: ReplicationJobDeps['handOff'] = async (volume, to, { snapshot = '', mandate, signal }) => {
    sent.push({ volume, to, snapshot, mandate });
    await world.transfer(signal);
    return { snapshot, bytes: 1 };
  };
  const logger = createLogger({ level: 'silent' });
  onTestFinished(() => rm(state, { recursive: true, force: true }));
  const value = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1' });
  const gate = createReplicationGate({
    node: 'node1',
    kv: {
      get: async (key) =>
        key.startsWith('app/') ? { key, value, modifyIndex: 1, createIndex: 1 } : undefined,
    },
    fences: { passCount: (app) => (app === 'blog' ? world.steps : 0) },
    lease: { covers: (app) => app !== 'wiki', forbids: () => false },
    consulHasLeader: () => undefined,
  });
  const deps = { ...WITHOUT_SETS, node: 'node1', gate, replicas, choose, handOff, logger };
  const queues = [replicationJobs(deps, 'frequent'), replicationJobs(deps, 'infrequent')];
  const schedule = startSchedule([...queues, replicationPermissionJobs(deps)], view);
  return { state, replicas, world, sent, gate, ...schedule };
}

describe('scheduled replication', () => {
  it('continues without Consul only for the apps that no operation has changed', async () => {
    const takeover = { after: '10s', max_age: '1h' };
    const appWith = (name: string, more: Partial<AppRecord>): ViewedApp => ({
      name,
      index: 1,
      record: record({ volumes: [name], schedules: [{ volume: name, replicate: '1s' }], ...more }),
    });
    const { sent, world, gate, isConsulReachable } = await setUp(
      viewWith(appWith('shop', { takeover }), appWith('blog', { takeover }), appWith('wiki', {})),
    );
    await expect
      .poll(() => [sent.length, gate.isSettled('shop'), gate.isSettled('blog')])
      .toEqual([3, true, true]);
    isConsulReachable(false);
    world.steps += 1;
    await expect
      .poll(
        () =>
          sent
            .slice(3, 7)
            .map(({ volume }) => volume)
            .sort(),
        { timeout: 5_000 },
      )
      .toEqual(['shop', 'shop', 'wiki', 'wiki']);
  });

  it('checks an app with settings after each operation too, because Consul may fail before its next round', async () => {
    const { gate, world } = await setUp(viewWith());
    const listed = () =>
      replicationPermissionJobs({ node: 'node1', gate }).jobs(viewWith(shop({ settings: {} as never })));
    world.steps += 1;
    expect(await listed()).toMatchObject([{ key: 'shop' }]);
  });

  it('sends a new volume immediately and without a fencing number, then at its interval', async () => {
    const { sent, replicas } = await setUp(viewWith(shop()));
    await expect.poll(() => sent.length).toBe(1);
    expect(sent[0]).toMatchObject({
      volume: 'db',
      to: 'node2',
      mandate: { app: 'shop', fence: null },
    });
    const first = replicas.of('db', 'node2').equalAt;
    await expect.poll(() => sent.length, { timeout: 5_000 }).toBe(2);
    expect(Date.now() - first).toBeGreaterThanOrEqual(995);
  });

  it('continues the interval after a restart', async () => {
    const hourly = viewWith(shop({ schedules: null }));
    const before = await setUp(hourly);
    await before.replicas.recordInSync('db', 'node2', { at: Date.now(), snapshot: 'db@1' });
    await before.stop();
    const { sent, replicas, change } = await setUp(hourly, before.state);
    // A second volume is replicated immediately, which shows that the scheduler has run.
    change(viewWith(shop({ schedules: [{ volume: 'files', replicate: '1s' }], volumes: ['db', 'files'] })));
    await expect.poll(() => sent.map(({ volume }) => volume)).toEqual(['files']);
    expect(replicas.of('db', 'node2').snapshot).toBe('db@1');
  });

  it('stores the error, and retries with the pending snapshot', async () => {
    const { world, sent, replicas, change } = await setUp(undefined);
    await replicas.recordPending('db', 'node2', { snapshot: 'db@1', at: 1 });
    world.transfer = async () => {
      throw new CoveyError('unavailable', 'node2 is away');
    };
    change(viewWith(shop()));
    await expect.poll(() => replicas.of('db', 'node2').failure?.error).toBe('node2 is away');
    const states: unknown[] = [];
    world.transfer = async () => void states.push(replicas.of('db', 'node2'));
    // The replicated state is old, so the next round follows at once and sees the result of the retry.
    await expect.poll(() => states.length, { timeout: 5_000 }).toBeGreaterThanOrEqual(2);
    expect(sent[1]?.snapshot).toBe('db@1');
    expect(states[1]).toEqual({ equalAt: 1, snapshot: 'db@1', failure: null, pending: null });
  });

  it('aborts the transfer and deletes the state when the app is destroyed', async () => {
    const { world, sent, change, replicas } = await setUp(undefined);
    let aborted = false;
    world.transfer = (signal) =>
      new Promise((_resolve, reject) =>
        signal.addEventListener('abort', () => {
          aborted = true;
          reject(new CoveyError('cancelled', 'stopped'));
        }),
      );
    await replicas.recordInSync('db', 'node9', { at: 1, snapshot: 'db@1' });
    change(viewWith(shop()));
    await expect.poll(() => sent.length).toBe(1);
    change(viewWith());
    await expect.poll(() => aborted).toBe(true);
    await expect.poll(() => replicas.of('db', 'node9').equalAt).toBe(0);
    expect(replicas.of('db', 'node2').failure).toBeNull();
  });

  it('applies a new slave or a new interval immediately', async () => {
    const { sent, change, replicas } = await setUp(undefined);
    await replicas.recordInSync('db', 'node2', { at: Date.now() - 10 * MINUTE, snapshot: 'db@1' });
    const hourly = { schedules: null };
    change(viewWith(shop(hourly)));
    change(viewWith(shop({ ...hourly, slave: 'node3', schedules: [{ volume: 'db', replicate: '1s' }] })));
    await expect.poll(() => sent.map(({ to }) => to)).toEqual(['node3']);
    change(viewWith(shop({ schedules: [{ volume: 'db', replicate: '5m' }] })));
    await expect.poll(() => sent.at(-1)?.to).toBe('node2');
  });
});
