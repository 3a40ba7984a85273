import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type ClusterView, readApp } from '../../../src/cluster/view.ts';
import { certificateCopyJobs } from '../../../src/handlers/certificates/certificate-copy-jobs.ts';
import type { JobKind } from '../../../src/handlers/job.ts';
import { purgeJobs } from '../../../src/handlers/volumes/jobs/purge-jobs.ts';
import { replicationJobs } from '../../../src/handlers/volumes/jobs/replication-jobs.ts';
import { snapshotJobs } from '../../../src/handlers/volumes/jobs/snapshot-jobs.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { openPurgeTimes } from '../../../src/volumes/purge.ts';
import { openReplicationStates } from '../../../src/volumes/replicas.ts';
import { WITHOUT_SETS } from '../../support/replication.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const logger = createLogger({ level: 'silent' });
const unexpectedCall = async () => Promise.reject(new Error('nothing is done here'));

/** Contains one app with this node as its master, and one with this node as its slave. */
const view: ClusterView = {
  apps: ['node1', 'node2'].map((master, index) => {
    const slave = master === 'node1' ? 'node2' : 'node1';
    const schedules = [{ volume: `db${index}`, snapshot: '1h' }];
    const record = { repo_url: 'r', branch: 'b', master, slave, volumes: [`db${index}`], schedules };
    return readApp(`app${index}`, JSON.stringify({ ...record, domains: [`a${index}.lab`] }), index + 1);
  }),
  maintenance: new Set(),
  members: [],
};

type CreateJobKind = (directory: string) => Promise<JobKind>;

it.each<[string, CreateJobKind, number]>([
  [
    'replications',
    async (directory) =>
      replicationJobs(
        {
          ...WITHOUT_SETS,
          node: 'node1',
          replicas: await openReplicationStates(directory, logger),
          choose: unexpectedCall,
          handOff: unexpectedCall,
          logger,
        },
        'infrequent',
      ),
    HOUR,
  ],
  [
    'snapshots',
    async () =>
      snapshotJobs({ node: 'node1', store: { snapshots: async () => [] }, snapshot: unexpectedCall, logger }),
    HOUR,
  ],
  [
    'purges',
    async (directory) =>
      purgeJobs({
        node: 'node1',
        times: await openPurgeTimes(directory, logger),
        kv: { get: unexpectedCall },
        purger: { purge: unexpectedCall, sweep: unexpectedCall },
        logger,
      }),
    DAY,
  ],
  [
    'certificate copies',
    async () =>
      certificateCopyJobs({
        node: 'node1',
        fetchCertificates: unexpectedCall,
        reload: () => undefined,
        logger,
      }),
    HOUR,
  ],
])(
  'a clock that was a year ahead and is corrected does not postpone %s',
  async (_, createKind, maxDelayMs) => {
    const directory = await mkdtemp(path.join(tmpdir(), 'covey-schedule-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const now = Date.now();
    vi.useFakeTimers({ toFake: ['Date'], now: now + 365 * DAY });
    onTestFinished(() => void vi.useRealTimers());
    const kind = await createKind(directory);
    expect((await kind.jobs(view)).length).toBeGreaterThan(0);
    // The scheduler lists the jobs repeatedly, and that must not move their due times.
    for (const fraction of [0, 0.5, 1]) {
      vi.setSystemTime(now + fraction * maxDelayMs);
      for (const { due } of await kind.jobs(view)) expect(due).toBeLessThanOrEqual(now + maxDelayMs);
    }
  },
);
