import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { OPERATION_KINDS, type OperationObserver } from '../../engine/operations/log.ts';
import type { GossipContact, GossipRequestMessage } from '../../gossip/gossip.ts';
import { sleep } from '../../lib/sleep.ts';
import type { WatchCall } from '../../rpc/handler.ts';

const LAG_SAMPLE_INTERVAL_MS = 10;

export interface PeerMetrics {
  registry: Registry;
  watchCall: WatchCall;
  operations: OperationObserver;
  gossip: ReturnType<typeof countGossip>;
}

/** Creates the registry with the peer's counters. `registerNodeGauges` adds the node's state. */
export function createMetrics(version: string): PeerMetrics {
  const registry = new Registry();
  addProcessMetrics(registry);
  new Gauge({
    name: 'covey_build_info',
    help: 'Always 1. The version label contains the version of covey that the peer runs.',
    labelNames: ['version'],
    registers: [registry],
  }).set({ version }, 1);
  const watchCall = countCalls(registry);
  const operations = countOperations(registry);
  const gossip = countGossip(registry);

  return { registry, watchCall, operations, gossip };
}

/**
 * Counts and times the gRPC calls to this peer. Calls of unknown methods never reach the counter,
 * so the set of labels is bounded.
 */
function countCalls(registry: Registry): WatchCall {
  const registers = [registry];
  const labelNames = ['service', 'method'] as const;
  const running = new Gauge({
    name: 'covey_rpc_running',
    help: 'Number of gRPC calls in progress on this peer. Streaming calls can stay open for hours.',
    labelNames,
    registers,
  });
  const calls = new Counter({
    name: 'covey_rpc_calls_total',
    help: 'Number of gRPC calls that this peer has completed, by gRPC status name.',
    labelNames: [...labelNames, 'code'],
    registers,
  });
  const duration = new Histogram({
    name: 'covey_rpc_duration_seconds',
    help: 'Duration of the gRPC calls that this peer has completed.',
    labelNames,
    buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60],
    registers,
  });
  return (path) => {
    const [, service = '', method = ''] = path.split('/');
    const labels = { service, method };
    running.inc(labels);
    const stopTimer = duration.startTimer(labels);
    return (code) => {
      running.dec(labels);
      stopTimer();
      calls.inc({ ...labels, code });
    };
  };
}

const OUTCOMES = ['done', 'failed', 'cancelled'] as const;

/**
 * Counts and times the operations that this peer coordinates. There is no label for the app, whose
 * history is in Consul.
 */
function countOperations(registry: Registry): OperationObserver {
  const registers = [registry];
  const labelNames = ['kind', 'outcome'] as const;
  const running = new Gauge({
    name: 'covey_operations_running',
    help: 'Number of operations that this peer is currently coordinating.',
    registers,
  });
  const finished = new Counter({
    name: 'covey_operations_total',
    help: 'Number of operations that this peer has coordinated, by kind and outcome (done, failed, cancelled).',
    labelNames,
    registers,
  });
  const duration = new Histogram({
    name: 'covey_operation_duration_seconds',
    help: "Duration of the operations that this peer has coordinated, measured from when the app's lock was acquired.",
    labelNames,
    buckets: [1, 2.5, 5, 10, 30, 60, 180, 600, 1_800, 7_200],
    registers,
  });
  // Start each series at 0, so that PromQL's `increase` detects the first failure.
  for (const kind of OPERATION_KINDS) for (const outcome of OUTCOMES) finished.inc({ kind, outcome }, 0);

  return {
    operation: ({ kind, phase, durationMs = 0 }) => {
      if (phase === 'started') return running.inc();
      running.dec();
      finished.inc({ kind, outcome: phase });
      duration.observe({ kind, outcome: phase }, durationMs / 1_000);
    },
  };
}

function countGossip(registry: Registry): {
  conversations(contacts: readonly GossipContact[]): void;
  countRequest(request: Pick<GossipRequestMessage, 'kind'>): void;
} {
  const registers = [registry];
  const rounds = new Counter({
    name: 'covey_gossip_rounds_total',
    help: 'Number of gossip rounds in which this node sent a message, either a periodic exchange or a change notification.',
    registers,
  });
  const conversations = new Counter({
    name: 'covey_gossip_conversations_total',
    help: 'Number of gossip exchanges that this node has started, by outcome (answered, failed).',
    labelNames: ['outcome'],
    registers,
  });
  const messages = new Counter({
    name: 'covey_gossip_messages_received_total',
    help: 'Number of gossip messages received from other nodes, by kind (syn, deltas, news).',
    labelNames: ['kind'],
    registers,
  });
  for (const outcome of ['answered', 'failed']) conversations.inc({ outcome }, 0);
  for (const kind of ['syn', 'deltas', 'news'] satisfies GossipRequestMessage['kind'][])
    messages.inc({ kind }, 0);

  return {
    conversations: (contacts) => {
      if (contacts.length > 0) rounds.inc();
      for (const { error } of contacts)
        conversations.inc({ outcome: error === undefined ? 'answered' : 'failed' });
    },
    countRequest: ({ kind }) => messages.inc({ kind }),
  };
}

/**
 * Adds the metrics of the Node.js process: CPU, memory, garbage collection and event loop lag. They
 * start with the first scrape, because sampling the lag wakes the process 100 times per second.
 */
function addProcessMetrics(registry: Registry): void {
  const scrape = registry.metrics.bind(registry);
  let started: Promise<void> | undefined;
  registry.metrics = async () => {
    started ??= startCollecting(registry);
    await started;
    return await scrape();
  };
}

async function startCollecting(registry: Registry): Promise<void> {
  const { user, system } = process.cpuUsage();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LAG_SAMPLE_INTERVAL_MS });
  // The library counts CPU time only from now on.
  for (const [name, microseconds] of Object.entries({
    cpu_user: user,
    cpu_system: system,
    cpu: user + system,
  })) {
    const counter = registry.getSingleMetric(`process_${name}_seconds_total`);
    if (counter instanceof Counter) counter.inc(microseconds / 1e6);
  }
  // The lag has no value until the sampler has run twice.
  for (let run = 0; run < 3; run++) await sleep(LAG_SAMPLE_INTERVAL_MS);
}
