import { randomUUID } from 'node:crypto';
import { replicateEvery } from '../../app/definition/schedules.ts';
import { recordedIn, type View, volumesIn } from '../../cluster/view.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { singleLine } from '../../lib/output-block.ts';
import { written } from '../../lib/state-file.ts';
import type { Replicas, Replication } from '../../volumes/replicas.ts';
import type { Mandate } from '../../volumes/transfer/send.ts';
import type { Kind } from './schedule.ts';

/** A volume that this node sends to another one, again and again. */
export interface ReplicationJob {
  app: string;
  index: number;
  volume: string;
  to: string;
  /** In milliseconds. */
  every: number;
}

/** Sends a volume's state if it has changed. `at`: when both had it, in unix ms. */
export type Replicate = (
  job: Pick<ReplicationJob, 'volume' | 'to' | 'every'> & {
    mandate: Mandate;
    pending: Replication['pending'];
  },
  options: { onSnapshot: (made: { snapshot: string; at: number }) => Promise<void>; signal: AbortSignal },
) => Promise<{ at: number; snapshot: string; bytes: number; parent: string | null; durationMs: number }>;

export interface ReplicationDeps {
  node: string;
  replicas: Replicas;
  replicate: Replicate;
  logger: Logger;
}

/** Most of what is in the way is gone in a moment. In milliseconds. */
const RETRY = { first: 2_000, longest: 60_000 };

/** Volumes that were never replicated begin within this time, not all at the same moment. */
const SPREAD = 10_000;

/** A state from so far ahead was dated by a clock that has been set back since, in milliseconds. */
const SET_BACK = 2_000;

/** Sends the volumes of this master's apps to their slaves, each in its interval. */
export function replications({ node, replicas, replicate, logger }: ReplicationDeps): Kind {
  /** When a volume that was never replicated may begin. */
  const firstTimes = new Map<string, number>();
  let pruned: View | undefined;

  async function dueAt({ volume, to, every }: ReplicationJob, key: string): Promise<number> {
    const now = Date.now();
    // How old the replica is nobody knows then, so it is made anew.
    if (replicas.of(volume, to).equalAt > now + SET_BACK) await written(logger, replicas.doubt(volume, to));
    const planned = firstTimes.get(key) ?? now + Math.random() * Math.min(SPREAD, every / 10);
    // A clock that was set back must not put it off; what counts from now never comes.
    const first = Math.min(planned, now + SPREAD);
    firstTimes.set(key, first);
    const { equalAt } = replicas.of(volume, to);
    // From the state that both nodes have, so what takes long makes the replica no older.
    return equalAt === 0 ? first : equalAt + every;
  }

  async function once(job: ReplicationJob, signal: AbortSignal): Promise<'done'> {
    const { app, volume, to, every } = job;
    try {
      const mandate = { app, fence: null, operation: `replicate-${randomUUID()}` };
      const done = await replicate(
        { volume, to, every, mandate, pending: replicas.of(volume, to).pending },
        { signal, onSnapshot: (made) => written(logger, replicas.begun(volume, to, made)) },
      );
      await written(logger, replicas.equal(volume, to, done));
      const { snapshot, bytes, parent, durationMs } = done;
      if (bytes > 0)
        logger.info({ app, volume, to, snapshot, bytes, parent, durationMs }, 'Replicated the volume');
      return 'done';
    } catch (thrown) {
      const failure = { at: Date.now(), error: singleLine(asCoveyError(thrown).message) };
      if (!signal.aborted) await written(logger, replicas.failed(volume, to, failure));
      throw thrown;
    }
  }

  return {
    failure: 'Cannot replicate the volume',
    // A further one would only make each of them slower.
    atOnce: 2,
    jobs: async (view) => {
      const named = view === pruned ? undefined : volumesIn(view);
      if (named) await written(logger, replicas.retain(named));
      pruned = view;
      return Promise.all(
        jobsOf(node, view).map(async (job) => {
          const { app, index, volume, to, every } = job;
          const key = JSON.stringify([app, volume, to]);
          const retry = { ...RETRY, longest: Math.min(every, RETRY.longest) };
          const about = { app, volume, to };
          const run = (signal: AbortSignal) => once(job, signal);
          return { key, about, version: index, due: await dueAt(job, key), retry, run };
        }),
      );
    },
  };
}

export function jobsOf(node: string, view: View): ReplicationJob[] {
  return recordedIn(view).flatMap(({ name, index, record }) => {
    const to = record.slave;
    if (record.master !== node || to === null || to === node) return [];
    return record.volumes
      .map((volume) => ({ app: name, index, volume, to, every: replicateEvery(record, volume) }))
      .filter(({ every }) => every > 0);
  });
}
