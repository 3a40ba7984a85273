import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readApp, type View } from '../../../../src/cluster/view.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { copies } from '../../../../src/peer/schedule/copies.ts';
import { purges } from '../../../../src/peer/schedule/purges.ts';
import { replications } from '../../../../src/peer/schedule/replication.ts';
import type { Kind } from '../../../../src/peer/schedule/schedule.ts';
import { snapshots } from '../../../../src/peer/schedule/snapshots.ts';
import { openPurgeTimes } from '../../../../src/volumes/purge.ts';
import { openReplicas } from '../../../../src/volumes/replicas.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const logger = createLogger({ level: 'silent' });
const nobody = async () => Promise.reject(new Error('nothing is done here'));

/** One app with this node as its master, and one with it as its slave. */
const view: View = {
  apps: ['node1', 'node2'].map((master, index) => {
    const slave = master === 'node1' ? 'node2' : 'node1';
    const schedules = [{ volume: `db${index}`, snapshot: '1h' }];
    const about = { repo_url: 'r', branch: 'b', master, slave, volumes: [`db${index}`], schedules };
    return readApp(`app${index}`, JSON.stringify({ ...about, domains: [`a${index}.lab`] }), index + 1);
  }),
  maintenance: new Set(),
  members: [],
};

type Make = (folder: string) => Promise<Kind>;

it.each<[string, Make, number]>([
  [
    'replications',
    async (folder) =>
      replications({
        node: 'node1',
        replicas: await openReplicas(folder, logger),
        replicate: nobody,
        logger,
      }),
    HOUR,
  ],
  [
    'snapshots',
    async () => snapshots({ node: 'node1', store: { snapshots: async () => [] }, snapshot: nobody, logger }),
    HOUR,
  ],
  [
    'purges',
    async (folder) =>
      purges({
        node: 'node1',
        times: await openPurgeTimes(folder, logger),
        kv: { get: nobody },
        purger: { purge: nobody, sweepParts: nobody },
        logger,
      }),
    DAY,
  ],
  [
    'copies of certificates',
    async () => copies({ node: 'node1', take: nobody, reload: () => undefined, logger }),
    HOUR,
  ],
])('a clock that was a year ahead and came back does not put off %s', async (_, make, longest) => {
  const folder = await mkdtemp(path.join(tmpdir(), 'covey-schedule-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const now = Date.now();
  vi.useFakeTimers({ toFake: ['Date'], now: now + 365 * DAY });
  onTestFinished(() => void vi.useRealTimers());
  const kind = await make(folder);
  expect((await kind.jobs(view)).length).toBeGreaterThan(0);
  // Jobs are asked for at each change and when the wait is over: what is due must not move on with
  // that.
  for (const part of [0, 0.5, 1]) {
    vi.setSystemTime(now + part * longest);
    for (const { due } of await kind.jobs(view)) expect(due).toBeLessThanOrEqual(now + longest);
  }
});
