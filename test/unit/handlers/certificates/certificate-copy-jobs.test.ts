import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import type { ClusterView, ViewedApp } from '../../../../src/cluster/view.ts';
import {
  certificateCopiesOf,
  certificateCopyJobs,
} from '../../../../src/handlers/certificates/certificate-copy-jobs.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { startSchedule } from '../../../support/schedule.ts';

const record = {
  repo_url: 'r',
  branch: 'b',
  master: 'node1',
  slave: 'node2',
  domains: ['a.lab', 'A.lab:443'],
};
const balanced = { nodes: ['node1', 'node2'], services: ['web'], hosts: ['a.lab'] };
const shop = (more: Partial<AppRecord> = {}): ViewedApp => ({
  name: 'shop',
  index: 1,
  record: parseRecord('shop', JSON.stringify({ ...record, ...more })),
});
const viewWith = (...apps: ViewedApp[]): ClusterView => ({ apps, maintenance: new Set(), members: [] });

describe('certificateCopiesOf', () => {
  it.each<[string, ViewedApp, unknown[]]>([
    [
      'lists the hosts of an app whose replica is this node',
      shop(),
      [{ app: 'shop', master: 'node1', hosts: ['a.lab'], isServed: false }],
    ],
    [
      'lists the hosts of a balanced app that this node serves',
      shop({ slave: null, balanced }),
      [{ app: 'shop', master: 'node1', hosts: ['a.lab'], isServed: true }],
    ],
    ['skips an app with another replica', shop({ slave: 'node3' }), []],
    ['skips an app whose master is this node', shop({ master: 'node2', slave: 'node3' }), []],
    ['skips an app without a site', shop({ domains: [] }), []],
    ['skips a domain that is not a valid host name', shop({ domains: ['a b'] }), []],
    ['skips an unreadable record', { name: 'shop', index: 1, error: 'bad' }, []],
  ])('%s', (_, app, copies) => {
    expect(certificateCopiesOf('node2', viewWith(app))).toEqual(copies);
  });
});

/** Starts the scheduler of node2. `world.give` supplies the master's response. */
function setUp(view: ClusterView, times = { first: 5, every: 60_000, retry: 5 }) {
  const world = {
    asked: [] as string[],
    reloads: 0,
    copy: async () => [] as { host: string; issuer: string; outcome: string }[],
  };
  const logLines: string[] = [];
  const kind = certificateCopyJobs({
    node: 'node2',
    fetchCertificates: async (node, hosts) => {
      world.asked.push(`${node} ${hosts.join()}`);
      return world.copy();
    },
    reload: () => {
      world.reloads += 1;
    },
    logger: createLogger({ level: 'info' }, { write: (line: string) => logLines.push(line) }),
    times,
  });
  const { logLines: failed, change } = startSchedule([kind], view);
  return Object.assign(world, { logLines, failed, change });
}

it("a slave copies its apps' certificates, and copies them again from a new master", async () => {
  // The first interval is long enough that no second copy starts during this test.
  const world = setUp(viewWith(shop()), { first: 300, every: 60_000, retry: 5 });
  world.copy = async () => [{ host: 'a.lab', issuer: 'local', outcome: 'kept' }];
  await expect.poll(() => world.logLines.length, { interval: 5 }).toBe(1);
  expect(world.logLines[0]).toContain("Copied the app's certificates");
  world.copy = async () => [{ host: 'a.lab', issuer: 'local', outcome: 'is here' }];
  world.change(viewWith(shop({ branch: 'other' })));
  world.change(viewWith(shop({ master: 'node3' })));
  await expect.poll(() => world.asked, { interval: 5 }).toEqual(['node1 a.lab', 'node3 a.lab']);
  expect(world.logLines).toHaveLength(1);
});

it('a slave copies often at first, because the master may still be obtaining a certificate', async () => {
  const world = setUp(viewWith(shop()));
  await expect.poll(() => world.asked.length, { interval: 5 }).toBeGreaterThan(3);
  expect(world.logLines).toEqual([]);
});

it('retries a failed copy, and logs the failure once', async () => {
  const world = setUp(viewWith(shop()));
  world.copy = async () => {
    throw new CoveyError('unavailable', 'node1 is off');
  };
  await expect.poll(() => world.asked.length, { interval: 5 }).toBeGreaterThan(3);
  expect(world.failed).toHaveLength(1);
  expect(world.failed[0]).toContain("Cannot copy the app's certificates from its master: node1 is off");
});

it.each([
  [
    'reloads Caddy only when a new certificate arrives for a site that the node serves',
    { slave: null, balanced },
    1,
  ],
  ['does not reload Caddy if the node does not serve the site', {}, 0],
])('%s', async (_, more, reloads) => {
  const world = setUp(viewWith(shop(more)), { first: 5, every: 10, retry: 5 });
  const outcomes = ['kept', 'is here', 'is of no use'];
  world.copy = async () => [
    { host: 'a.lab', issuer: 'ca', outcome: outcomes[world.asked.length - 1] ?? 'is here' },
  ];
  await expect.poll(() => world.asked.length, { interval: 5 }).toBeGreaterThan(3);
  expect(world.reloads).toBe(reloads);
});

it('a new wildcard certificate restarts the schedule of the copy', async () => {
  let issuedAt = 1;
  const { jobs } = certificateCopyJobs({
    node: 'node2',
    fetchCertificates: async () => [],
    issuedAt: () => issuedAt,
    reload: () => undefined,
    logger: createLogger({ level: 'silent' }),
  });
  const job = async () => (await jobs(viewWith(shop())))[0];
  for (let run = 0; run < 5; run++) await (await job())?.run(new AbortController().signal);
  expect((await job())?.due).toBeGreaterThan(Date.now() + 60_000);
  issuedAt = 2;
  expect((await job())?.due).toBeLessThanOrEqual(Date.now() + 15_000);
});
