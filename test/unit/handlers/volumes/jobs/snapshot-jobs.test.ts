import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../../src/app/record.ts';
import type { ClusterView, ViewedApp } from '../../../../../src/cluster/view.ts';
import { snapshotJobs, volumesToSnapshot } from '../../../../../src/handlers/volumes/jobs/snapshot-jobs.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../../../src/volumes/snapshot-name.ts';
import type { VolumeSnapshot } from '../../../../../src/volumes/store.ts';
import { startSchedule } from '../../../../support/schedule.ts';

const HOUR = 3_600_000;

const shop = (more: Partial<AppRecord> = {}): ViewedApp => ({
  name: 'shop',
  index: 1,
  record: {
    ...parseRecord('x', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1' })),
    volumes: ['db'],
    schedules: [{ volume: 'db', snapshot: '1s' }],
    ...more,
  },
});
const viewWith = (...apps: ViewedApp[]): ClusterView => ({ apps, maintenance: new Set(), members: [] });

describe('volumesToSnapshot', () => {
  const job = { app: 'shop', index: 1, volume: 'db', every: 1_000 };
  const perNode = {
    volumes: [],
    balanced: { nodes: ['node1', 'node2', 'node3'], services: ['db'], hosts: [], volumes: ['db', 'cache'] },
    schedules: [{ volume: 'db', replicate: 'off' }],
  };
  it.each<[string, ViewedApp, unknown[]]>([
    ['lists the volumes of an app whose master is this node', shop(), [job]],
    ['uses an hourly interval by default', shop({ schedules: null }), [{ ...job, every: HOUR }]],
    ['lists a volume of an app with a replica if it has a snapshot label', shop({ slave: 'node2' }), [job]],
    ['skips a volume of an app with a replica by default', shop({ slave: 'node2', schedules: null }), []],
    ['skips a volume whose snapshots are off', shop({ schedules: [{ volume: 'db', snapshot: 'off' }] }), []],
    ['skips an app of another master', shop({ master: 'node3' }), []],
    [
      'lists per-node BTRFS volumes on the master',
      shop({ ...perNode, slave: 'node2' }),
      [{ ...job, every: HOUR }],
    ],
    [
      'lists per-node BTRFS volumes on an additional node',
      shop({ ...perNode, master: 'node3' }),
      [{ ...job, every: HOUR }],
    ],
    [
      'skips per-node volumes on a node that does not run the service',
      shop({ ...perNode, master: 'node3', balanced: { ...perNode.balanced, nodes: ['node3'] } }),
      [],
    ],
    ['skips an unreadable record', { name: 'shop', index: 1, error: 'bad' }, []],
  ])('%s', (_, app, jobs) => {
    expect(volumesToSnapshot('node1', viewWith(app))).toEqual(jobs);
  });
});

/** Starts the scheduler of node1. `ages` has the age of each volume's snapshot, in milliseconds. */
function setUp(view: ClusterView, ages: Record<string, number> = {}) {
  const attempts: { volume: string; at: number }[] = [];
  const existing = Object.entries(ages).map(([volume, age]) => ({
    ...parseSnapshotName(formatSnapshotName(volume, (Date.now() - age) * 1000)),
    subvolume: { readonly: true },
  })) as VolumeSnapshot[];
  const world = {
    snapshot: async (_volume: string): Promise<string | null> => 'name',
  };
  const kind = snapshotJobs({
    node: 'node1',
    store: { snapshots: async () => existing },
    snapshot: async (volume) => {
      attempts.push({ volume, at: Date.now() });
      return world.snapshot(volume);
    },
    logger: createLogger({ level: 'silent' }),
  });
  return { world, attempts, ...startSchedule([kind], view) };
}

describe('scheduled snapshots', () => {
  it('start soon for a new volume, and repeat at the interval even if it is unchanged', async () => {
    const { world, attempts } = setUp(viewWith(shop()));
    world.snapshot = async () => null;
    await expect.poll(() => attempts.length, { timeout: 5_000 }).toBeGreaterThanOrEqual(3);
    const [first, second, third] = attempts.map(({ at }) => at) as [number, number, number];
    expect(Math.min(second - first, third - second)).toBeGreaterThanOrEqual(950);
  });

  it('continue from the newest snapshot after a restart', async () => {
    const volumes = ['late', 'young'];
    const { attempts } = setUp(viewWith(shop({ volumes, schedules: null })), {
      late: 2 * HOUR,
      young: HOUR / 2,
    });
    await expect.poll(() => attempts.length).toBe(1);
    expect(attempts[0]?.volume).toBe('late');
  });

  it('are retried after a failure without delaying other volumes', async () => {
    const volumes = ['bad', 'good'];
    const schedules = volumes.map((volume) => ({ volume, snapshot: '1s' }));
    const { world, attempts } = setUp(viewWith(shop({ volumes, schedules })), {
      bad: HOUR,
      good: HOUR,
    });
    world.snapshot = async (volume) => {
      if (volume === 'bad') throw new CoveyError('not-found', 'bad is not there');
      return 'name';
    };
    const times = (name: string) => attempts.filter(({ volume }) => volume === name).length;
    await expect.poll(() => [times('bad') > 1, times('good') > 1], { timeout: 5_000 }).toEqual([true, true]);
  });
});
