import type { NodeGossip } from '../../cluster/node-gossip.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import type { Fact } from '../../observed/facts.ts';

type VolumeFact = Fact<'volume'>;

/**
 * Returns a function that completes a master's report of its volumes with the latest sync times that
 * it has reported before. A peer that has just restarted first reports no volumes, and then the
 * times from its state file, which are up to an hour old for an idle volume.
 */
export function createSyncTimeCache(
  { toLocalTime }: Pick<NodeGossip, 'toLocalTime'>,
  view: () => ClusterView | undefined,
): (node: string, reported: readonly VolumeFact[]) => readonly VolumeFact[] {
  /** The replicated volumes in the previous result for each node. */
  const previous = new Map<string, Map<string, VolumeFact>>();

  function isStillReplicated(node: string, { app, volume, replicatedTo }: VolumeFact): boolean {
    const record = recordOf(view(), app);
    return record?.master === node && record.slave === replicatedTo && record.volumes.includes(volume);
  }

  function withLatestSync(node: string, fact: VolumeFact, before: VolumeFact | undefined): VolumeFact {
    // A master resets the time to 0 if its clock was wrong.
    if (before?.replicatedTo !== fact.replicatedTo || fact.replicatedAt === 0) return fact;
    if (before.replicatedAt <= fact.replicatedAt) return fact;
    // The earlier time is larger but not later if the master's clock has been set back.
    const localTimeOf = (kind: string, { volume, replicatedAt }: VolumeFact) =>
      toLocalTime(node, `${node} ${volume} ${kind}`, replicatedAt);
    const isLater = localTimeOf('replicated', before) > localTimeOf('reported', fact);
    return isLater ? { ...fact, replicatedAt: before.replicatedAt } : fact;
  }

  return (node, reported) => {
    const before = previous.get(node);
    const volumes =
      reported.length > 0
        ? reported.map((fact) => withLatestSync(node, fact, before?.get(fact.volume)))
        : [...(before?.values() ?? [])].filter((fact) => isStillReplicated(node, fact));
    const synced = volumes.filter(({ replicatedAt }) => replicatedAt > 0);
    if (synced.length > 0) previous.set(node, new Map(synced.map((fact) => [fact.volume, fact])));
    else previous.delete(node);
    return volumes;
  };
}
