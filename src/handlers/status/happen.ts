import { recordedIn, type View } from '../../cluster/view.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { diff } from '../../occurrences/diff.ts';
import type { Occurrence } from '../../occurrences/occurrence.ts';
import { carriedOver, hasTold, type Replica, type Seen } from '../../occurrences/seen.ts';
import { replicationProblems } from '../volumes/problems.ts';
import { volumeRows } from '../volumes/volumes.ts';
import type { Memory } from './memory.ts';
import type { ProblemTimes } from './problem-times.ts';

/** At least that often is looked, in milliseconds: that a replica is late comes by no change. */
const AGAIN = 5_000;

export interface Happened {
  occurrence: Occurrence;
  seen: Seen;
}

/** What happens in the cluster from now on, as this node sees it; `ready` once it has begun. */
export async function* happen(
  deps: SeeingDeps,
  signal: AbortSignal,
  ready: () => void = () => undefined,
): AsyncGenerator<Happened, void, undefined> {
  let before: Seen | undefined;
  for await (const _ of atLeastEvery(AGAIN, deps.memory.changes, signal)) {
    const now = see(deps, Date.now());
    const seen = before === undefined ? now : carriedOver(before, now);
    const occurrences = before === undefined ? [] : diff(before, seen);
    if (before === undefined) ready();
    before = seen;
    for (const occurrence of occurrences) yield { occurrence, seen };
  }
}

/** Yields for each change, and where none has come for that long. */
async function* atLeastEvery(
  milliseconds: number,
  changes: (signal: AbortSignal) => AsyncIterable<void>,
  signal: AbortSignal,
): AsyncGenerator<void, void, undefined> {
  const leaving = new AbortController();
  const within = AbortSignal.any([signal, leaving.signal]);
  const iterator = changes(within)[Symbol.asyncIterator]();
  try {
    let next = iterator.next();
    while (!signal.aborted) {
      const waiting = new AbortController();
      const time = sleep(milliseconds, waiting.signal); // a change comes first
      const result = await Promise.race([next, time]).finally(() => waiting.abort());
      if (result?.done || signal.aborted) return;
      if (result) next = iterator.next();
      yield;
    }
  } finally {
    leaving.abort();
    await iterator.return?.();
  }
}

export type SeeingDeps = {
  /** This node. */
  node: string;
  memory: Pick<Memory, 'nodes' | 'members' | 'view' | 'consulAnswers' | 'changes'>;
  /** If absent, there are no `problem.*` events. */
  problemTimes?: Pick<ProblemTimes, 'lasting'>;
};

/** The cluster as this node's memory has it now. */
function see({ node: self, memory, problemTimes }: SeeingDeps, at: number): Seen {
  const nodes = ifHeard(() => memory.nodes()) ?? [];
  const view = ifHeard(() => memory.view());
  return {
    at,
    self,
    nodes,
    view,
    problems: problemTimes?.lasting() ?? [],
    consulAnswers: memory.consulAnswers(),
    members: ifHeard(() => memory.members()),
    replicas: view === undefined ? [] : replicasOf(view, nodes, at),
  };
}

/** Undefined of what a peer that has just started has not heard yet. */
export function ifHeard<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') return undefined;
    throw thrown;
  }
}

function replicasOf(view: View, nodes: Seen['nodes'], at: number): Replica[] {
  const records = recordedIn(view);
  // Of a master that has told nothing yet it is not known what it sent.
  const telling = nodes.filter((node) => node.reachable === true && hasTold(node));
  const names = new Set(telling.map(({ name }) => name));
  const rows = volumeRows(records, telling, at).filter(
    ({ slave, intervalMs }) => slave !== '' && intervalMs > 0,
  );
  const problems = new Map(
    replicationProblems(rows, records, telling, at).map((each) => [`${each.app} ${each.volume}`, each]),
  );
  return rows.map(({ app, volume, master, slave }) => {
    const { reason, message: text = '' } = problems.get(`${app} ${volume}`) ?? {};
    const found = reason === undefined ? 'well' : reason === 'replica-late' ? 'late' : 'failed';
    return { app, volume, master, slave, text, state: names.has(master) ? found : 'unknown' };
  });
}
