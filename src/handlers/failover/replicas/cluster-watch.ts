import { isTooSmallForFailover } from '../../../app/protection-goal.ts';
import { createAppQuery } from '../../../cluster/app-queries.ts';
import { ifAvailable, type Memory } from '../../../cluster/memory.ts';
import { createWatched } from '../../../lib/watched.ts';
import { createPresenceTracker, type NodePresence } from './presence.ts';

/** The state of the nodes, as far as it affects the protection of apps. */
export interface ClusterWatch {
  /** Reads the cached state of the cluster. `now` is in milliseconds on a monotonic clock. */
  observe(now: number): void;
  presenceOf(node: string): NodePresence;
  /** Undefined until the members have been observed with a Consul majority. */
  isTooSmall(): boolean | undefined;
  /** Increases with each change. */
  revision(): number;
  changes(signal: AbortSignal): AsyncIterable<unknown>;
}

export function createClusterWatch(memory: Memory, goneAfterMs: number): ClusterWatch {
  const presence = createPresenceTracker(goneAfterMs);
  const revision = createWatched(0);
  let isTooSmall: boolean | undefined;
  let lastSummary = '';
  const slavesIn = createAppQuery(({ record: { slave } }) => (slave === null ? [] : [slave]));

  function observe(now: number): void {
    if (!memory.isConsulReachable() || !memory.consulHasLeader()) return;
    const members = memory.members();
    const reachable = memory.nodes().flatMap(({ name, reachable }) => (reachable ? [name] : []));
    // A slave that is no longer a member is down too.
    const slaves = slavesIn(memory.view());
    const nodes = new Map(slaves.map((name) => [name, false]));
    for (const { name, state } of members) nodes.set(name, state === 'alive' && reachable.includes(name));
    presence.observe(nodes, now);
    isTooSmall = isTooSmallForFailover(members);
    const summary = JSON.stringify([
      isTooSmall,
      [...nodes.keys()].sort().map((name) => [name, presence.of(name)]),
    ]);
    if (summary !== lastSummary) revision.set(revision.get() + 1);
    lastSummary = summary;
  }

  return {
    observe: (now) => ifAvailable(() => observe(now)),
    presenceOf: presence.of,
    isTooSmall: () => isTooSmall,
    revision: revision.get,
    changes: revision.changes,
  };
}
