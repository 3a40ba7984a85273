import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import { HOUR_MS } from '../../../lib/durations.ts';
import { publishedFactsOf } from '../../../observed/node-facts.ts';
import { commitTransaction } from '../../../volumes/btrfs.ts';
import type { ReplicationStates } from '../../../volumes/replicas.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { areVolumesUnchangedSince } from '../../../volumes/unchanged.ts';
import type { ReplicationGroup } from '../sets/members.ts';

type ReplicationRound = Omit<ReplicationGroup, 'app' | 'isSet'>;

/** Completes the rounds of idle volumes without a process, a connection, Consul or a state file. */
export interface IdleReplicas {
  /** Call after the slave has confirmed in a transfer that it has the volumes. */
  recordTransfer(round: ReplicationRound): void;
  /**
   * Advances the time of the last sync if the volumes are unchanged and the slave still has their
   * snapshots. Returns that time in Unix milliseconds, or null if the round needs a transfer.
   * @param isEarly the result must be valid for now, and not for an earlier part of the interval
   */
  confirm(round: ReplicationRound, signal: AbortSignal, isEarly?: boolean): Promise<number | null>;
}

/** Gossip has only the name of a replica. A transfer also checks its identity and renews its pin. */
const MAX_TIME_WITHOUT_TRANSFER_MS = HOUR_MS;

export function createIdleReplicas({
  store,
  replicas,
  newestOn,
}: {
  store: Pick<VolumeStore, 'root' | 'exists' | 'volumePath' | 'snapshotPath'>;
  replicas: Pick<ReplicationStates, 'of' | 'recordStillInSync'>;
  /** See `newestSnapshotOn`. */
  newestOn: (node: string, volume: string) => string | undefined;
}): IdleReplicas {
  /** The last transfer of each volume. `uptime` is a value of `performance.now()`. */
  const transfers = new Map<string, { index: number; uptime: number }>();
  /** When the last successful commit started. The generations include all earlier changes of metadata. */
  let lastCommit = { at: 0, uptime: Number.NEGATIVE_INFINITY };

  /** Returns the snapshot that the slave is known to have as its newest, or null. */
  function replicaOf(volume: string, { to, index, every }: ReplicationRound): string | null {
    const transfer = transfers.get(volume);
    if (transfer?.index !== index) return null;
    if (performance.now() - transfer.uptime + every > MAX_TIME_WITHOUT_TRANSFER_MS) return null;
    const { snapshot, failure, pending } = replicas.of(volume, to);
    return failure === null && pending === null && newestOn(to, volume) === snapshot ? snapshot : null;
  }

  /**
   * Returns the time of a commit, and makes one if there is no recent one. A commit writes the metadata
   * of all apps, so idle volumes share it. Their next rounds are due one interval after that time.
   */
  async function commitWithin(maxAgeMs: number, signal: AbortSignal): Promise<number> {
    const now = { at: Date.now(), uptime: performance.now() };
    const ages = [now.at - lastCommit.at, now.uptime - lastCommit.uptime];
    if (ages.every((age) => age >= 0 && age < maxAgeMs)) return lastCommit.at;
    await commitTransaction(store.root, { signal });
    lastCommit = now;
    return now.at;
  }

  return {
    recordTransfer({ volumes, index }) {
      const uptime = performance.now();
      for (const [volume, transfer] of transfers)
        if (uptime - transfer.uptime > MAX_TIME_WITHOUT_TRANSFER_MS) transfers.delete(volume);
      for (const volume of volumes) transfers.set(volume, { index, uptime });
    },

    async confirm(round, signal, isEarly = false) {
      let at = Date.now();
      const commit = async () => {
        at = Math.min(at, await commitWithin(isEarly ? 0 : round.every / 2, signal));
      };
      const snapshots: Record<string, string> = {};
      for (const volume of round.volumes) {
        const snapshot = replicaOf(volume, round);
        if (snapshot === null || !(await store.exists(volume))) return null;
        snapshots[volume] = snapshot;
      }
      if (!(await areVolumesUnchangedSince(store, snapshots, { signal, commit }))) return null;
      for (const volume of round.volumes) replicas.recordStillInSync(volume, round.to, at);
      return at;
    },
  };
}

/** Returns the newest snapshot that a node reports of a volume, or undefined if it may be down. */
export function newestSnapshotOn(
  gossip: Pick<NodeGossip, 'states' | 'contacts' | 'members'>,
  node: string,
  volume: string,
): string | undefined {
  const state = gossip.states().get(node);
  const isAlive = gossip.members()?.some((each) => each.name === node && each.state === 'alive');
  if (!state || !isAlive || gossip.contacts().get(node)?.failures !== 0) return undefined;
  return publishedFactsOf(state).volumes.find((each) => each.volume === volume)?.newest;
}
