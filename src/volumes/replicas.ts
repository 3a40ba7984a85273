import path from 'node:path';
import { z } from 'zod';
import type { Logger } from '../lib/logger.ts';
import { mayBeLost, openStateFile } from '../lib/state-file.ts';

/** This node's replication of a volume to another node. Times are unix milliseconds. */
const replication = z.object({
  /** When the other node was last known to have the volume's state; 0: never. */
  equalAt: z.number(),
  /** The snapshot that both had then. */
  snapshot: z.string().nullable(),
  /** Why the last try failed, and when; null after one that went well. */
  failure: z.object({ at: z.number(), error: z.string() }).nullable(),
  /** A snapshot that has not arrived yet. The next try sends it again, and makes no new one. */
  pending: z.object({ snapshot: z.string(), at: z.number() }).nullable(),
});

export type Replication = z.output<typeof replication>;

/** On disk, so that a restart keeps their rhythm. Errors: `failed`; memory has them then. */
export interface Replicas {
  of(volume: string, peer: string): Replication;
  /** The snapshots of a volume that any of it names: what both had, and what is on its way. */
  snapshots(volume: string): string[];
  /** `peer` has the state that the volume had at that time. */
  equal(volume: string, peer: string, state: { at: number; snapshot: string }): Promise<void>;
  begun(volume: string, peer: string, pending: { snapshot: string; at: number }): Promise<void>;
  /** The time of the state that both had can't be right. */
  doubt(volume: string, peer: string): Promise<void>;
  failed(volume: string, peer: string, failure: { at: number; error: string }): Promise<void>;
  peers(): string[];
  /** Forgets all that was replicated to a node, which has left. */
  forget(peer: string): Promise<void>;
  retain(volumes: ReadonlySet<string>): Promise<void>;
}

/** Volume -> peer -> what is known. */
const stored = z.record(z.string(), z.record(z.string(), replication));

const NOTHING: Replication = { equalAt: 0, snapshot: null, failure: null, pending: null };

/** Reads `replication.json` in the peer's folder of state. Calls `onChange` after each change. */
export async function openReplicas(
  folder: string,
  logger: Pick<Logger, 'error'>,
  onChange: () => void = () => undefined,
): Promise<Replicas> {
  const file = await openStateFile(path.join(folder, 'replication.json'), {
    schema: stored,
    empty: {},
    loss: mayBeLost(logger, 'every volume will be replicated again, incrementally'),
  });
  const known = file.value;
  const of = (volume: string, peer: string) => known()[volume]?.[peer] ?? NOTHING;

  function keep(replications: z.output<typeof stored>): Promise<void> {
    const writing = file.set(replications);
    onChange();
    return writing;
  }

  function set(volume: string, peer: string, change: Partial<Replication>): Promise<void> {
    return keep({
      ...known(),
      [volume]: { ...known()[volume], [peer]: { ...of(volume, peer), ...change } },
    });
  }

  return {
    of,
    snapshots: (volume) =>
      Object.values(known()[volume] ?? {}).flatMap(({ snapshot, pending }) =>
        [snapshot, pending?.snapshot].filter((name) => name != null),
      ),
    equal: (volume, peer, { at, snapshot }) =>
      set(volume, peer, { equalAt: at, snapshot, failure: null, pending: null }),
    doubt: (volume, peer) => set(volume, peer, { equalAt: 0 }),
    begun: (volume, peer, pending) => set(volume, peer, { pending }),
    failed: (volume, peer, failure) => set(volume, peer, { failure }),
    peers: () => [...new Set(Object.values(known()).flatMap((peers) => Object.keys(peers)))],
    forget: (peer) =>
      keep(
        Object.fromEntries(
          Object.entries(known()).map(([volume, { [peer]: _, ...others }]) => [volume, others]),
        ),
      ),
    retain: async (volumes) => {
      const all = Object.entries(known());
      const kept = all.filter(([volume]) => volumes.has(volume));
      if (kept.length < all.length) await keep(Object.fromEntries(kept));
    },
  };
}
