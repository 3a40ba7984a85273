import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import { sleep } from '../../lib/sleep.ts';
import type { ProblemTimes } from '../status/index.ts';
import { replicationProblems, volumeRows } from '../volumes/index.ts';
import type { ClusterEvent } from './detect/cluster-event.ts';
import { diffObservations } from './detect/diff.ts';
import {
  type ClusterObservation,
  fillFromPrevious,
  hasReportedState,
  type ObservedReplica,
} from './detect/observation.ts';

/** The longest time between two observations. A replica can become late without any change. */
const OBSERVE_INTERVAL_MS = 5_000;

export interface ObservedClusterEvents {
  events: ClusterEvent[];
  seen: ClusterObservation;
}

/**
 * Yields each observation of the cluster with its new events. Calls `ready` after the first
 * observation, with which later ones are compared.
 */
export async function* watchClusterEvents(
  deps: ClusterEventDeps,
  signal: AbortSignal,
  ready: () => void = () => undefined,
): AsyncGenerator<ObservedClusterEvents, void, undefined> {
  let previous: ClusterObservation | undefined;
  for await (const _ of atLeastEvery(OBSERVE_INTERVAL_MS, deps.memory.changes, signal)) {
    const current = observeCluster(deps, Date.now());
    const seen = previous === undefined ? current : fillFromPrevious(previous, current);
    const events = previous === undefined ? [] : diffObservations(previous, seen);
    if (previous === undefined) ready();
    previous = seen;
    yield { events, seen };
  }
}

/** Yields after each change, and after `milliseconds` without a change. */
async function* atLeastEvery(
  milliseconds: number,
  changes: (signal: AbortSignal) => AsyncIterable<void>,
  signal: AbortSignal,
): AsyncGenerator<void, void, undefined> {
  const stop = new AbortController();
  const watchSignal = AbortSignal.any([signal, stop.signal]);
  const iterator = changes(watchSignal)[Symbol.asyncIterator]();
  try {
    let next = iterator.next();
    while (!signal.aborted) {
      const waiting = new AbortController();
      const timer = sleep(milliseconds, waiting.signal); // A change cuts this delay short.
      const result = await Promise.race([next, timer]).finally(() => waiting.abort());
      if (result?.done || signal.aborted) return;
      if (result) next = iterator.next();
      yield;
    }
  } finally {
    stop.abort();
    await iterator.return?.();
  }
}

export interface ClusterEventDeps extends Pick<ClusterContext, 'node' | 'memory'> {
  /** If absent, there are no `problem.*` events. */
  problemTimes?: Pick<ProblemTimes, 'lasting'>;
  /**
   * Returns false while a starting peer has only its stored records. They are ignored, or every
   * change since it last ran would be reported as new. If absent, all records are compared.
   */
  hasLiveRecords?: () => boolean;
}

/** Returns the current state of the cluster according to this node's cache. */
function observeCluster(
  { node: self, memory, problemTimes, hasLiveRecords = () => true }: ClusterEventDeps,
  at: number,
): ClusterObservation {
  const nodes = ifAvailable(() => memory.nodes()) ?? [];
  const view = hasLiveRecords() ? ifAvailable(() => memory.view()) : undefined;
  return {
    at,
    self,
    nodes,
    view,
    problems: problemTimes?.lasting() ?? [],
    isConsulReachable: memory.isConsulReachable(),
    members: ifAvailable(() => memory.members()),
    replicas: view === undefined ? [] : replicasOf(view, nodes, at),
  };
}

function replicasOf(view: ClusterView, nodes: ClusterObservation['nodes'], at: number): ObservedReplica[] {
  const records = recordedAppsIn(view);
  // The replication state is unknown for a master that has not reported yet.
  const reporting = nodes.filter((node) => node.reachable === true && hasReportedState(node));
  const names = new Set(reporting.map(({ name }) => name));
  const rows = volumeRows(records, reporting, at).filter(
    ({ slave, intervalMs }) => slave !== '' && intervalMs > 0,
  );
  const problems = new Map(
    replicationProblems(rows, records, reporting, at).map((each) => [`${each.app} ${each.volume}`, each]),
  );
  return rows.map(({ app, volume, master, slave }) => {
    const { reason, message: text = '' } = problems.get(`${app} ${volume}`) ?? {};
    const replicaState = reason === undefined ? 'well' : reason === 'replica-late' ? 'late' : 'failed';
    return { app, volume, master, slave, text, state: names.has(master) ? replicaState : 'unknown' };
  });
}
