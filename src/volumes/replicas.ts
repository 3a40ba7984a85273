import path from 'node:path';
import { z } from 'zod';
import type { Logger } from '../lib/logger.ts';
import { logStateLoss, openStateFile } from '../lib/state-file.ts';

/** The state of a volume's replication from this node to another. Times are unix milliseconds. */
const replicationSchema = z.object({
  /** When the two copies were last known to be in sync, or 0 if they never were. */
  equalAt: z.number(),
  /** The snapshot that both nodes had at that time. */
  snapshot: z.string().nullable(),
  /** When and why the last attempt failed, or null if it succeeded. */
  failure: z.object({ at: z.number(), error: z.string() }).nullable(),
  /**
   * A snapshot that has not arrived yet. The next attempt resends it instead of creating a new one.
   */
  pending: z.object({ snapshot: z.string(), at: z.number() }).nullable(),
});

export type ReplicationState = z.output<typeof replicationSchema>;

/**
 * The state of this node's replications. It is stored on disk, so that a restart does not change
 * their schedule. Errors: `failed` if the write fails. The change then still applies in memory.
 */
export interface ReplicationStates {
  of(volume: string, peer: string): ReplicationState;
  /**
   * Returns the volume's snapshots that any replication refers to: common ones and pending ones.
   */
  snapshots(volume: string): string[];
  /** Records that `peer` has the state that the volume had at the time `at`. */
  recordInSync(volume: string, peer: string, state: { at: number; snapshot: string }): Promise<void>;
  /** Advances the time of the last sync in memory. The next write or `flush` stores it. */
  recordStillInSync(volume: string, peer: string, at: number): void;
  flush(): Promise<void>;
  recordPending(volume: string, peer: string, pending: { snapshot: string; at: number }): Promise<void>;
  /**
   * Resets the time of the last sync, because it cannot be correct. The common snapshot is
   * retained.
   */
  resetSyncTime(volume: string, peer: string): Promise<void>;
  recordFailure(volume: string, peer: string, failure: { at: number; error: string }): Promise<void>;
  peers(): string[];
  /** Forgets all replications to a node that has left the cluster. */
  forget(peer: string): Promise<void>;
  retain(volumes: ReadonlySet<string>): Promise<void>;
}

/** Volume -> peer -> replication state. */
const fileSchema = z.record(z.string(), z.record(z.string(), replicationSchema));

const INITIAL_STATE: ReplicationState = { equalAt: 0, snapshot: null, failure: null, pending: null };

/** Reads `replication.json` in the peer's state directory. Calls `onChange` after each change. */
export async function openReplicationStates(
  stateDir: string,
  logger: Pick<Logger, 'error'>,
  onChange: () => void = () => undefined,
): Promise<ReplicationStates> {
  const file = await openStateFile(path.join(stateDir, 'replication.json'), {
    schema: fileSchema,
    empty: {},
    loss: logStateLoss(logger, 'every volume will be replicated again, incrementally'),
  });
  let current = file.value();
  const of = (volume: string, peer: string) => current[volume]?.[peer] ?? INITIAL_STATE;

  function save(replications: z.output<typeof fileSchema>): Promise<void> {
    current = replications;
    const writing = file.set(replications);
    onChange();
    return writing;
  }

  const changed = (volume: string, peer: string, change: Partial<ReplicationState>) => ({
    ...current,
    [volume]: { ...current[volume], [peer]: { ...of(volume, peer), ...change } },
  });
  const set = (volume: string, peer: string, change: Partial<ReplicationState>) =>
    save(changed(volume, peer, change));

  return {
    of,
    snapshots: (volume) =>
      Object.values(current[volume] ?? {}).flatMap(({ snapshot, pending }) =>
        [snapshot, pending?.snapshot].filter((name) => name != null),
      ),
    recordInSync: (volume, peer, { at, snapshot }) =>
      set(volume, peer, { equalAt: at, snapshot, failure: null, pending: null }),
    recordStillInSync(volume, peer, at) {
      current = changed(volume, peer, { equalAt: at });
      onChange();
    },
    flush: async () => {
      if (current !== file.value()) await file.set(current);
    },
    resetSyncTime: (volume, peer) => set(volume, peer, { equalAt: 0 }),
    recordPending: (volume, peer, pending) => set(volume, peer, { pending }),
    recordFailure: (volume, peer, failure) => set(volume, peer, { failure }),
    peers: () => [...new Set(Object.values(current).flatMap((peers) => Object.keys(peers)))],
    forget: (peer) =>
      save(
        Object.fromEntries(
          Object.entries(current).map(([volume, { [peer]: _, ...others }]) => [volume, others]),
        ),
      ),
    retain: async (volumes) => {
      const all = Object.entries(current);
      const retained = all.filter(([volume]) => volumes.has(volume));
      if (retained.length < all.length) await save(Object.fromEntries(retained));
    },
  };
}
