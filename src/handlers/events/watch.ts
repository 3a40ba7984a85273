import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../app/keys.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { type ClusterEventDeps, watchClusterEvents } from './cluster-events.ts';
import { createEventBacklog } from './detect/backlog.ts';
import {
  type ClusterEvent,
  createClusterEvent,
  matchesEventFilter,
  parseEventKinds,
} from './detect/cluster-event.ts';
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
    const ready = {
      cluster: Promise.withResolvers<void>(),
      journals: Promise.withResolvers<void>(),
      histories: Promise.withResolvers<void>(),
    };
    const watch = { kv: deps.kv, signal: watchSignal, publish };
    const work = Promise.all([
      publishAll(watchClusterEvents(deps, watchSignal, ready.cluster.resolve), publish),
      followOperations(watch, JOURNAL_PREFIX, diffStartedOperations, ready.journals.resolve),
      followOperations(watch, OPERATIONS_PREFIX, diffFinishedOperations, ready.histories.resolve),
    ]).then(
      () => backlog.end(),
      (thrown: unknown) => backlog.end(asCoveyError(thrown)),
    );
    try {
      await Promise.race([Promise.all(Object.values(ready).map(({ promise }) => promise)), work]);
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
  const text = `${node} is streaming cluster events${caveat}`;
  return createClusterEvent('watch.begun', { at: Date.now(), node }, text, {});
}

type DiffEntries = (before: readonly KvEntry[], after: readonly KvEntry[], at: number) => ClusterEvent[];

/**
 * Publishes the events of the journals or histories under `prefix`, until the signal aborts. Calls
 * `ready` whenever they have been read or have failed to be read. After such a failure, events start
 * as soon as Consul responds, without those that happened before.
 */
async function followOperations(
  { kv, signal, publish }: { kv: Pick<Kv, 'watch'>; signal: AbortSignal; publish(event: ClusterEvent): void },
  prefix: string,
  diffEntries: DiffEntries,
  ready: () => void,
): Promise<void> {
  let previous: KvEntry[] | undefined;
  for await (const { entries } of kv.watch(prefix, signal, { onError: () => ready() })) {
    for (const occurrence of previous ? diffEntries(previous, entries, Date.now()) : []) publish(occurrence);
    previous = entries;
    ready();
  }
}
