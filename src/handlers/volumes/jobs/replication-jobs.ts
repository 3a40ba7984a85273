import { randomUUID } from 'node:crypto';
import { replicationIntervalMs } from '../../../app/definition/schedules.ts';
import { automaticFailoverOf } from '../../../app/protection-goal.ts';
import { type ClusterView, recordedAppsIn, replicatedVolumesIn } from '../../../cluster/view.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { logFailedWrite } from '../../../lib/state-file.ts';
import type { ReplicationState, ReplicationStates } from '../../../volumes/replicas.ts';
import type { Mandate } from '../../../volumes/transfer/send.ts';
import type { JobKind } from '../../job.ts';
import type { ReplicationGate } from '../sets/replication-gate.ts';
import type { IdleReplicas } from './idle-replicas.ts';

/** A volume that this node periodically replicates to another node. */
export interface VolumeToReplicate {
  app: string;
  index: number;
  volume: string;
  to: string;
  /** The interval, in milliseconds. */
  every: number;
}

/**
 * Sends a volume's state if it has changed. The result's `at` is the time of the state that both
 * nodes now have, in Unix milliseconds.
 */
export type ReplicateIfChanged = (
  job: Pick<VolumeToReplicate, 'volume' | 'to' | 'every'> & {
    mandate: Mandate;
    pending: ReplicationState['pending'];
  },
  options: { onSnapshot: (made: { snapshot: string; at: number }) => Promise<void>; signal: AbortSignal },
) => Promise<{ at: number; snapshot: string; bytes: number; parent?: string | null; durationMs?: number }>;

export interface ReplicationJobDeps {
  node: string;
  replicas: ReplicationStates;
  replicate: ReplicateIfChanged;
  /** If absent, every round contacts the slave. */
  idle?: IdleReplicas;
  /** If absent, every round waits for Consul. */
  gate?: Pick<ReplicationGate, 'needsNoConsul'>;
  logger: Logger;
}

/** The first retry is quick, because most failures are transient. */
const RETRY_MS = { first: 2_000, longest: 60_000 };

/** Volumes that were never replicated start at random times within this period. */
const FIRST_RUN_SPREAD_MS = 10_000;

/** A sync time further in the future than this shows that the clock has been set back. */
const CLOCK_TOLERANCE_MS = 2_000;

/**
 * Replicates the volumes of this master's apps to their slaves, each at its own interval.
 * @param includes selects the volumes by their interval in milliseconds
 */
export function replicationJobs(
  { node, replicas, replicate, idle, gate, logger }: ReplicationJobDeps,
  includes: (every: number) => boolean = () => true,
): JobKind {
  /** The start times for volumes that were never replicated. */
  const firstTimes = new Map<string, number>();
  let prunedFor: ClusterView | undefined;

  async function dueAt({ volume, to, every }: VolumeToReplicate, key: string): Promise<number> {
    const now = Date.now();
    // The replica's age is unknown in this case, so the volume is replicated again.
    if (replicas.of(volume, to).equalAt > now + CLOCK_TOLERANCE_MS)
      await logFailedWrite(logger, replicas.resetSyncTime(volume, to));
    const planned = firstTimes.get(key) ?? now + Math.random() * Math.min(FIRST_RUN_SPREAD_MS, every / 10);
    // A clock that was set back must not postpone the first run. The capped time is stored, because
    // a time that is recomputed from now would never be reached.
    const first = Math.min(planned, now + FIRST_RUN_SPREAD_MS);
    firstTimes.set(key, first);
    const { equalAt, pending } = replicas.of(volume, to);
    if (equalAt === 0) return first;
    // Count from the time of the replicated state, so that a slow transfer does not delay the next.
    return pending ? Math.min(now, equalAt + every) : equalAt + every;
  }

  async function replicateOnce(job: VolumeToReplicate, signal: AbortSignal): Promise<'done'> {
    const { app, volume, to, every } = job;
    const round = { ...job, volumes: [volume] };
    try {
      if (await idle?.confirm(round, signal)) return 'done';
      const mandate = { app, fence: null, operation: `replicate-${randomUUID()}` };
      const done = await replicate(
        { volume, to, every, mandate, pending: replicas.of(volume, to).pending },
        { signal, onSnapshot: (made) => logFailedWrite(logger, replicas.recordPending(volume, to, made)) },
      );
      await logFailedWrite(logger, replicas.recordInSync(volume, to, done));
      idle?.recordTransfer(round);
      const { snapshot, bytes, parent, durationMs } = done;
      if (bytes > 0)
        logger.info({ app, volume, to, snapshot, bytes, parent, durationMs }, 'Replicated the volume');
      return 'done';
    } catch (thrown) {
      const failure = { at: Date.now(), error: singleLine(asCoveyError(thrown).message) };
      if (!signal.aborted) await logFailedWrite(logger, replicas.recordFailure(volume, to, failure));
      throw thrown;
    }
  }

  return {
    failure: 'Cannot replicate the volume',
    // More parallel transfers would only slow each other down.
    concurrency: 2,
    jobs: async (view) => {
      const recordedVolumes = view === prunedFor ? undefined : replicatedVolumesIn(view);
      if (recordedVolumes) await logFailedWrite(logger, replicas.retain(recordedVolumes));
      prunedFor = view;
      return Promise.all(
        volumesToReplicate(node, view)
          .filter(({ every }) => includes(every))
          .map(async (job) => {
            const { app, index, volume, to, every } = job;
            const key = JSON.stringify([app, volume, to]);
            const retry = { ...RETRY_MS, longest: Math.min(every, RETRY_MS.longest) };
            const subject = { app, volume, to };
            const run = (signal: AbortSignal) => replicateOnce(job, signal);
            const needsNoConsul = () => gate?.needsNoConsul(app) ?? false;
            return { key, subject, version: index, due: await dueAt(job, key), retry, run, needsNoConsul };
          }),
      );
    },
  };
}

/**
 * Passes the gate once after each operation on an app with automatic failover, so that `replicationJobs`
 * can continue if Consul fails later.
 */
export function replicationPermissionJobs({ node, gate }: { node: string; gate: ReplicationGate }): JobKind {
  return {
    failure: 'Cannot check whether the app may be replicated without Consul',
    concurrency: 1,
    jobs: (view) =>
      recordedAppsIn(view)
        .filter(({ record }) => record.master === node && !record.settings && automaticFailoverOf(record))
        .filter(({ name }) => !gate.isSettled(name))
        .map(({ name: app }) => ({
          key: app,
          subject: { app },
          due: 0,
          retry: RETRY_MS,
          run: async (signal) => ((await gate.isOpen(app, signal)) ? 'done' : 'later'),
        })),
  };
}

export function volumesToReplicate(node: string, view: ClusterView): VolumeToReplicate[] {
  return recordedAppsIn(view).flatMap(({ name, index, record }) => {
    const to = record.slave;
    // The volumes of an app with settings are replicated as sets, by `setReplicationJobs`.
    if (record.master !== node || to === null || to === node || record.settings) return [];
    return record.volumes
      .map((volume) => ({ app: name, index, volume, to, every: replicationIntervalMs(record, volume) }))
      .filter(({ every }) => every > 0);
  });
}
