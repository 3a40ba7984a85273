import { afterEach, expect, test } from 'vitest';
import { readApp } from '../../../../src/cluster/view.ts';
import { startMetricsExporter } from '../../../../src/handlers/metrics/exporter.ts';
import { createMetrics } from '../../../../src/handlers/metrics/metrics.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { createCleanup, logger } from '../../peer/support.ts';

const cleanup = createCleanup();
afterEach(() => cleanup.run());

test('a peer exports its gossip facts, and is ready once its proxies have applied the records', async () => {
  const stamp = { node: 'node1', incarnation: 1, version: 1, floor: 0, goneAt: 0 };
  const entries = [{ key: 'serving', version: 1, value: '{"generation":7}' }];
  const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1', ct: { web: 'shop-web-1' } });
  let hasApplied = false;
  const server = await startMetricsExporter({
    sites: () => [],
    diskState: () => undefined,
    config: {
      node: 'node1',
      metrics: { enabled: true, host: '127.0.0.1', port: 0 },
      insecure: false,
      state: '/nonexistent',
      run: '/nonexistent',
    },
    tls: undefined,
    registry: createMetrics('1.2.3').registry,
    recognise: undefined,
    logger,
    gossip: {
      states: () => new Map([['node1', { stamp, entries }]]),
      isConsulReachable: () => true,
      publish: () => undefined,
    },
    memory: fakeMemory({}),
    backupState: () => undefined,
    kv: fakeKv(),
    proxies: {
      view: () => ({ apps: [readApp('shop', record, 6)], maintenance: new Set(), members: [] }),
      progress: () => ({ hasApplied, behindSince: undefined }),
    },
    server: { isServing: () => true },
  });
  cleanup.add(server.close);
  const get = (path: string) => fetch(`http://127.0.0.1:${server.port}${path}`);

  expect((await get('/readyz')).status).toBe(503);
  hasApplied = true;
  expect((await get('/readyz')).status).toBe(200);
  const body = await (await get('/metrics')).text();
  for (const line of [
    'covey_served_generation 7',
    'covey_records_generation 6',
    'covey_check_ok{check="grpc"} 1',
    'covey_service_running{app="shop",service="web"} 0',
  ])
    expect(body).toContain(`\n${line}\n`);
});

test('a peer exports failed backups and updates, and the members of a dead node', async () => {
  const metrics = { enabled: true, host: '127.0.0.1', port: 0 };
  const record = (fields: object) =>
    JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1', ...fields });
  const update = { schedule: '0 4 * * 1', timezone: 'UTC' };
  const balanced = { nodes: ['node1', 'node2'], services: ['pg'], hosts: [], quorum: ['pg'] };
  const member = { service: 'pg', role: 'leader' };
  const containers = [{ app: 'db', service: 'pg', state: 'running', health: 'healthy', member }];
  const [good, failed] = [
    { at: Date.now(), node: 'node1' },
    { tries: 2, since: 1, at: 1, error: 'denied' },
  ];
  const memory = fakeMemory({
    nodes: [
      { name: 'node1', reachable: true, containers },
      { name: 'node2', reachable: false, containers },
    ],
    records: {
      shop: record({ update, slave_lost: true }),
      db: record({ update, balanced }),
      elsewhere: record({ update, master: 'node2' }),
    },
    backups: {
      every: 86_400_000,
      prove: 0,
      since: Date.now(),
      last: new Map([
        ['shop', { good, failed }],
        ['db', { good }],
        ['covey', { good, failed }],
      ]),
      proofs: new Map(),
      upkeep: { check: { failed }, prune: { good } },
    },
  });
  const kv = fakeKv();
  kv.write('covey/cron/shop', JSON.stringify({ ':update': { schedule: '', at: 1, error: 'update: 429' } }));
  const server = await startMetricsExporter({
    sites: () => [],
    diskState: () => undefined,
    config: { node: 'node1', metrics, insecure: false, state: '/nonexistent', run: '/nonexistent' },
    tls: undefined,
    registry: createMetrics('1.2.3').registry,
    recognise: undefined,
    logger,
    gossip: { states: () => new Map(), isConsulReachable: () => true, publish: () => undefined },
    proxies: { view: memory.view, progress: () => ({ hasApplied: true, behindSince: undefined }) },
    server: { isServing: () => true },
    memory,
    backupState: memory.backups,
    kv,
  });
  cleanup.add(server.close);

  const pattern = /^covey_(member_healthy|slave_lost|backup_unhealthy|backup_repository|update).*/gm;
  const scrape = async () =>
    (await (await fetch(`http://127.0.0.1:${server.port}/metrics`)).text()).match(pattern);
  await expect
    .poll(scrape)
    .toEqual([
      'covey_member_healthy{app="db",service="pg",member="node1"} 1',
      'covey_member_healthy{app="db",service="pg",member="node2"} 0',
      'covey_slave_lost{app="shop"} 1',
      'covey_backup_unhealthy{app="shop"} 1',
      'covey_backup_unhealthy{app="db"} 0',
      'covey_backup_unhealthy{app="covey"} 1',
      'covey_backup_repository_task_failed{task="check"} 1',
      'covey_backup_repository_task_failed{task="prune"} 0',
      'covey_update_failed{app="shop"} 1',
      'covey_update_failed{app="db"} 0',
    ]);
});
