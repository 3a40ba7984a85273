import { describe, expect, it } from 'vitest';
import { createMetrics } from '../../../../src/handlers/metrics/metrics.ts';
import { registerNodeGauges, type ScrapeState } from '../../../../src/handlers/metrics/node-gauges.ts';
import { emptyState, populatedState } from './scrape-states.ts';

/** Returns the samples whose names have this prefix, in the Prometheus text format. */
async function scrape(metrics: ReturnType<typeof createMetrics>, prefix: string): Promise<string[]> {
  const text = await metrics.registry.metrics();
  return text.split('\n').filter((line) => line.startsWith(prefix));
}

function metricsFor(readState: () => ScrapeState) {
  const metrics = createMetrics('1.2.3');
  registerNodeGauges(metrics.registry, readState);
  return metrics;
}

describe('the node gauges', () => {
  it.each([
    [
      'covey_check_ok',
      ['{check="grpc"} 1', '{check="records"} 1', '{check="proxies"} 1', '{check="consul"} 0'],
    ],
    ['covey_records_generation', [' 8']],
    ['covey_served_generation', [' 7']],
    ['covey_routes_behind_seconds', [' 2.5']],
    ['covey_quarantined', ['{app="blog",part="caddy"} 1']],
    [
      'covey_containers',
      ['{app="shop",state="running",health="healthy"} 2', '{app="shop",state="exited",health="none"} 1'],
    ],
    ['covey_service_running', ['{app="shop",service="web"} 1', '{app="shop",service="db"} 0']],
    ['covey_container_restarts', ['{app="shop",service="web"} 3', '{app="shop",service="db"} 0']],
    ['covey_replication_lag_seconds', ['{app="shop",volume="shop_data"} 90']],
    ['covey_replication_interval_seconds', ['{app="shop",volume="shop_data"} 60']],
    ['covey_replication_failed', ['{app="shop",volume="shop_data"} 1']],
    ['covey_volume_snapshots', ['{app="shop",volume="shop_data"} 3']],
    ['covey_backup_proven_timestamp_seconds', ['{app="shop"} 1699999910']],
    ['covey_backup_proof_seconds', ['{app="shop"} 250']],
    ['covey_backup_proof_failed', ['{app="shop"} 0', '{app="blog"} 1']],
    ['covey_backup_success_timestamp_seconds', ['{app="shop"} 1699999910']],
    ['covey_backup_unhealthy', ['{app="shop"} 0', '{app="blog"} 1']],
    ['covey_backup_repository_task_failed', ['{task="check"} 1', '{task="prune"} 0']],
    ['covey_member_healthy', ['{app="shop",service="web",member="node3"} 0']],
    ['covey_site_certificate_expiry_timestamp_seconds', ['{app="shop",host="shop.example"} 1700000001']],
    [
      'covey_site_certificate_unhealthy',
      ['{app="shop",host="shop.example"} 0', '{app="blog",host="blog.example"} 1'],
    ],
    [
      'covey_site_failing',
      ['{app="shop",url="https://shop.example/"} 1', '{app="wiki",url="https://wiki.example/"} 0'],
    ],
    ['covey_update_failed', ['{app="shop"} 1']],
    ['covey_slave_lost', ['{app="blog"} 1']],
    ['covey_consul_has_leader', [' 0']],
    ['covey_finding', ['{check="host disk",state="warning"} 1']],
    ['covey_volume_diverged_snapshots', ['{app="shop",volume="shop_data"} 1']],
    ['covey_peer_reached', ['{peer="node2"} 1', '{peer="node3"} 0']],
    ['covey_load1', [' 0.5']],
    ['covey_store_free_bytes', [' 60000']],
    ['covey_certificate_end_timestamp_seconds', [' 1700000001']],
    ['covey_build_info', ['{version="1.2.3"} 1']],
  ])('export %s', async (name, values) => {
    expect(
      await scrape(
        metricsFor(() => populatedState),
        name,
      ),
    ).toEqual(values.map((value) => `${name}${value}`));
  });

  it('are absent before the node has published any facts, and after the facts are gone', async () => {
    let state = emptyState;
    const metrics = metricsFor(() => state);
    const names = ['covey_served', 'covey_load1', 'covey_quarantined', 'covey_certificate', 'covey_records'];
    const all = async () => (await Promise.all(names.map((name) => scrape(metrics, name)))).flat();
    expect(await all()).toEqual([]);
    state = populatedState;
    expect(await all()).toHaveLength(5);
    state = emptyState;
    expect(await all()).toEqual([]);
  });

  it('report no replication lag for a volume that was never replicated or is not replicated', async () => {
    const [volume] = populatedState.facts.volumes;
    if (!volume) return expect.unreachable();
    for (const overrides of [{ replicatedAt: 0 }, { replicatedTo: '' }, { intervalMs: 0 }]) {
      const state = {
        ...populatedState,
        facts: { ...populatedState.facts, volumes: [{ ...volume, ...overrides }] },
      };
      expect(
        await scrape(
          metricsFor(() => state),
          'covey_replication_lag_seconds',
        ),
      ).toEqual([]);
    }
  });
});

it('operations are counted and timed by kind and outcome', async () => {
  const metrics = metricsFor(() => emptyState);
  const operation = { app: 'shop', requestId: 'r1', by: 'alice' };
  expect(await scrape(metrics, 'covey_operations_total{kind="move",outcome="failed"}')).toEqual([
    'covey_operations_total{kind="move",outcome="failed"} 0',
  ]);
  await metrics.operations.operation({ ...operation, kind: 'deploy', phase: 'started' });
  expect(await scrape(metrics, 'covey_operations_running')).toEqual(['covey_operations_running 1']);
  await metrics.operations.operation({ ...operation, kind: 'move', phase: 'failed', durationMs: 2_000 });
  expect(await scrape(metrics, 'covey_operations_running')).toEqual(['covey_operations_running 0']);
  expect(await scrape(metrics, 'covey_operations_total{kind="move",outcome="failed"}')).toEqual([
    'covey_operations_total{kind="move",outcome="failed"} 1',
  ]);
  expect(await scrape(metrics, 'covey_operation_duration_seconds_sum')).toEqual([
    'covey_operation_duration_seconds_sum{kind="move",outcome="failed"} 2',
  ]);
});

it('gossip rounds, exchanges and messages are counted', async () => {
  const { gossip, ...metrics } = metricsFor(() => emptyState);
  gossip.conversations([]);
  gossip.conversations([{ node: 'node2' }, { node: 'node3', error: new Error('refused') }]);
  gossip.countRequest({ kind: 'news' });
  expect(await scrape({ gossip, ...metrics }, 'covey_gossip')).toEqual([
    'covey_gossip_rounds_total 1',
    'covey_gossip_conversations_total{outcome="answered"} 1',
    'covey_gossip_conversations_total{outcome="failed"} 1',
    'covey_gossip_messages_received_total{kind="syn"} 0',
    'covey_gossip_messages_received_total{kind="deltas"} 0',
    'covey_gossip_messages_received_total{kind="news"} 1',
  ]);
});

it('the event loop is sampled only from the first scrape, which still reports all CPU time', async () => {
  const { registry } = metricsFor(() => emptyState);
  expect(registry.getSingleMetric('nodejs_eventloop_lag_seconds')).toBeUndefined();
  const usedSeconds = process.cpuUsage().user / 1e6;
  const text = await registry.metrics();
  const sample = (name: string) => Number(new RegExp(`^${name} (.*)`, 'm').exec(text)?.[1]);
  expect(sample('process_cpu_user_seconds_total')).toBeGreaterThanOrEqual(usedSeconds);
  expect(sample('nodejs_eventloop_lag_mean_seconds')).toBeGreaterThan(0);
});

it('the Node.js process metrics are exported, including the event loop lag', async () => {
  expect(
    await scrape(
      metricsFor(() => emptyState),
      'nodejs_eventloop_lag_p99_seconds',
    ),
  ).toHaveLength(1);
});
