import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../app/keys.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { type ClusterEventDeps, watchClusterEvents } from './cluster-events.ts';
import { createEventBacklog } from './detect/backlog.ts';
import { type ClusterEvent, matchesEventFilter, parseEventKinds } from './detect/cluster-event.ts';
import { diffFinishedOperations, diffStartedOperations } from './detect/operations.ts';

/** The maximum number of cluster events that are queued for a slow client. */
const MAX_BACKLOG_EVENTS = 1_000;

export function watchHandler(
  deps: ClusterEventDeps & { kv: Pick<Kv, 'watch'>; maxBacklog?: number },
): RpcHandlers['Cluster']['Watch'] {
  return async function* ({ app, node, kinds }, { signal }) {
    const filter = { app, node, kinds: parseEventKinds(kinds) };
    const stop = new AbortController();
    const watchSignal = AbortSignal.any([signal, stop.signal]);
    const backlog = createEventBacklog({ maxSize: deps.maxBacklog ?? MAX_BACKLOG_EVENTS, now: Date.now });
    const publish = (occurrence: ClusterEvent): void => {
      if (matchesEventFilter(filter, occurrence)) backlog.push(occurrence);
    };
    const [clusterReady, operationsReady] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const work = Promise.all([
      publishAll(watchClusterEvents(deps, watchSignal, clusterReady.resolve), publish),
      followOperations(deps, watchSignal, publish, operationsReady.resolve),
    ]).then(
      () => backlog.end(),
      (thrown: unknown) => backlog.end(asCoveyError(thrown)),
    );
    try {
      await Promise.race([Promise.all([clusterReady.promise, operationsReady.promise]), work]);
      yield watchStartedEvent(deps);
      yield* backlog.items();
    } finally {
      stop.abort();
      await work;
    }
  };
}

async function publishAll(
  observations: ReturnType<typeof watchClusterEvents>,
  publish: (occurrence: ClusterEvent) => void,
): Promise<void> {
  for await (const { events } of observations) for (const event of events) publish(event);
}

function watchStartedEvent({ node, memory }: ClusterEventDeps): ClusterEvent {
  const caveat = memory.isConsulReachable() ? '' : '; it cannot reach Consul, so operations are not reported';
  return {
    kind: 'watch.begun',
    at: Date.now(),
    node,
    text: `${node} is streaming cluster events${caveat}`,
    details: {},
  };
}

type DiffEntries = (before: readonly KvEntry[], after: readonly KvEntry[], at: number) => ClusterEvent[];

/**
 * Publishes an event whenever an operation starts or finishes on any node, until the signal aborts.
 * It watches the journals and histories in Consul, and calls `ready` once each has been read or has
 * failed to be read. After such a failure, events start as soon as Consul responds, without those
 * that happened before.
 */
async function followOperations(
  { kv }: { kv: Pick<Kv, 'watch'> },
  signal: AbortSignal,
  publish: (occurrence: ClusterEvent) => void,
  ready: () => void,
): Promise<void> {
  let pendingWatches = 2;
  const follow = async (prefix: string, diffEntries: DiffEntries): Promise<void> => {
    let previous: KvEntry[] | undefined;
    const markReady = once(() => {
      pendingWatches -= 1;
      if (pendingWatches === 0) ready();
    });
    for await (const { entries } of kv.watch(prefix, signal, { onError: markReady })) {
      for (const occurrence of previous ? diffEntries(previous, entries, Date.now()) : [])
        publish(occurrence);
      previous = entries;
      markReady();
    }
  };
  await Promise.all([
    follow(JOURNAL_PREFIX, diffStartedOperations),
    follow(OPERATIONS_PREFIX, diffFinishedOperations),
  ]);
}

function once(work: () => void): () => void {
  let isDone = false;
  return () => {
    if (!isDone) work();
    isDone = true;
  };
}
