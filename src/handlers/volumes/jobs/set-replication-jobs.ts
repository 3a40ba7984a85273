import { randomUUID } from 'node:crypto';
import { replicationIntervalMs } from '../../../app/definition/schedules.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { SendVolumeToNode } from '../../../engine/actions/send.ts';
import { HOUR_MS } from '../../../lib/durations.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { logFailedWrite } from '../../../lib/state-file.ts';
import type { ReplicationStates } from '../../../volumes/replicas.ts';
import { assertSnapshotName } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { isSnapshotOfCurrentVolume } from '../../../volumes/unchanged.ts';
import type { JobKind } from '../../job.ts';
import { replicatedSetVolumesOf } from '../sets/members.ts';
import type { ReplicationGate } from '../sets/replication-gate.ts';
import type { SnapshotSets } from '../sets/snapshot-sets.ts';
import type { IdleReplicas } from './idle-replicas.ts';

/** An app whose volumes this node replicates as sets. */
interface AppToReplicate {
  app: string;
  index: number;
  volumes: readonly string[];
  to: string;
  /** The shortest interval of the volumes, in milliseconds. */
  every: number;
}

/** The snapshots to send by volume, and the time of their state in Unix milliseconds. */
interface SetToSend {
  snapshots: Record<string, string>;
  at: number;
}

interface SetReplicationDeps {
  node: string;
  gate: ReplicationGate;
  store: VolumeStore;
  sets: Pick<SnapshotSets, 'create' | 'createdVolumes' | 'findCurrent'>;
  replicas: ReplicationStates;
  handOff: SendVolumeToNode;
  /** If absent, every round contacts the slave. */
  idle?: IdleReplicas;
  logger: Logger;
}

/** The longest delay is short, so that a slave catches up soon after it returns. */
const RETRY_MS = { first: 2_000, longest: 15_000 };

/**
 * An unsent set is resent for this long instead of creating new ones. That completes a set of which
 * the slave has a part, and avoids freezes and snapshots while the slave is down.
 */
const MAX_PENDING_AGE_MS = HOUR_MS;

/** Replicates the volumes of each app with settings as sets, at their shortest interval. */
export function setReplicationJobs(deps: SetReplicationDeps): JobKind {
  const { node, gate, store, sets, replicas, handOff, idle, logger } = deps;
  /** For each app, the time of the last replicated state, and the record's index at that time. */
  const lastRounds = new Map<string, { at: number; index: number }>();

  /**
   * A round is due at once after a deploy, a restart of the peer, or a clock that was set back, and
   * while a snapshot is waiting to be sent.
   */
  function dueAt({ app, index, every, volumes, to }: AppToReplicate): number {
    if (volumes.some((volume) => replicas.of(volume, to).pending !== null)) return 0;
    const last = lastRounds.get(app);
    return last?.index === index && last.at <= Date.now() ? last.at + every : 0;
  }

  /** Returns the set of a failed round, unless it is too old or a restore has replaced its state. */
  async function findPending(
    { volumes, to }: AppToReplicate,
    signal: AbortSignal,
  ): Promise<SetToSend | null> {
    const snapshots: Record<string, string> = {};
    let at = 0;
    for (const volume of volumes) {
      const { pending } = replicas.of(volume, to);
      if (pending === null || Math.abs(Date.now() - pending.at) > MAX_PENDING_AGE_MS) return null;
      if (!(await store.exists(volume))) return null;
      if (!(await isSnapshotOfCurrentVolume(store, volume, pending.snapshot, { signal }))) return null;
      snapshots[volume] = pending.snapshot;
      at = pending.at;
    }
    const dates = new Set(Object.values(snapshots).map((name) => assertSnapshotName(name).at));
    return dates.size === 1 ? { snapshots, at } : null;
  }

  /** Returns null if an operation has started to change the app. */
  async function chooseSet(job: AppToReplicate, signal: AbortSignal): Promise<SetToSend | null> {
    const { app, volumes, to } = job;
    const at = Date.now();
    const current = await sets.findCurrent(app, volumes, { signal });
    const pending = current ? null : await findPending(job, signal);
    if (pending) return pending;
    const snapshots = current ?? (await sets.create(app, volumes, { signal, isForReplication: true }));
    // The journal records a step before it runs, so this proves that none preceded the snapshots.
    if (!(await gate.isOpen(app, signal))) return null;
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      if (replicas.of(volume, to).snapshot !== snapshot)
        await logFailedWrite(logger, replicas.recordPending(volume, to, { snapshot, at }));
    }
    return { snapshots, at };
  }

  /** A volume is in sync only when the slave has the complete set, which a failover needs. */
  async function sendSet({ app, volumes, to }: AppToReplicate, set: SetToSend, signal: AbortSignal) {
    const mandate = { app, fence: null, operation: `replicate-${randomUUID()}` };
    let bytes = 0;
    for (const volume of volumes) {
      const options = { signal, mandate, snapshot: set.snapshots[volume], report: () => undefined };
      bytes += (await handOff(volume, to, options)).bytes;
    }
    for (const [volume, snapshot] of Object.entries(set.snapshots))
      await logFailedWrite(logger, replicas.recordInSync(volume, to, { at: set.at, snapshot }));
    if (bytes > 0) logger.debug({ app, to, snapshots: set.snapshots, bytes }, 'Replicated the volumes');
  }

  /** Returns null if the round needs a transfer, which includes a newer set of the same state. */
  async function confirmIdle(job: AppToReplicate, signal: AbortSignal): Promise<number | null> {
    for (const volume of job.volumes)
      if ((await store.newest(volume))?.name !== replicas.of(volume, job.to).snapshot) return null;
    return idle?.confirm(job, signal) ?? null;
  }

  async function replicateOnce(listed: AppToReplicate, signal: AbortSignal): Promise<'done' | 'soon'> {
    const { app, index, to } = listed;
    const job = { ...listed, volumes: await sets.createdVolumes(listed.volumes) };
    try {
      // An idle app must pass the gate once after each operation, in case Consul fails later.
      const idleAt = gate.isSettled(app) ? await confirmIdle(job, signal) : null;
      if (idleAt !== null) {
        lastRounds.set(app, { at: idleAt, index });
        return 'done';
      }
      if (!(await gate.isOpen(app, signal))) return 'soon';
      const set = job.volumes.length === 0 ? { snapshots: {}, at: Date.now() } : await chooseSet(job, signal);
      if (set === null) return 'soon';
      await sendSet(job, set, signal);
      idle?.recordTransfer(job);
      lastRounds.set(app, { at: set.at, index });
      return 'done';
    } catch (thrown) {
      signal.throwIfAborted();
      // An operation that has started meanwhile may have removed a volume or changed the slave.
      if (!(await gate.isOpen(app, signal))) return 'soon';
      const failure = { at: Date.now(), error: singleLine(asCoveyError(thrown).message) };
      for (const volume of job.volumes)
        await logFailedWrite(logger, replicas.recordFailure(volume, to, failure));
      throw thrown;
    }
  }

  return {
    failure: "Cannot replicate the app's volumes",
    // Initial copies take long, and must leave room for the short rounds of other apps.
    concurrency: 8,
    jobs: (view) => {
      const apps = appsToReplicate(node, view);
      for (const app of lastRounds.keys()) if (!apps.some((each) => each.app === app)) lastRounds.delete(app);
      return apps.map((job) => ({
        key: JSON.stringify([job.app, job.to]),
        subject: { app: job.app, to: job.to },
        waitsForLock: false,
        version: job.index,
        due: dueAt(job),
        retry: RETRY_MS,
        run: (signal) => replicateOnce(job, signal),
      }));
    },
  };
}

function appsToReplicate(node: string, view: ClusterView): AppToReplicate[] {
  return recordedAppsIn(view).flatMap(({ name, index, record }) => {
    const volumes = replicatedSetVolumesOf(record);
    const to = record.slave;
    if (record.master !== node || to === null || to === node || volumes.length === 0) return [];
    // A failover must not find a replica with only a part of the imported data.
    if (record.importing) return [];
    const every = Math.min(...volumes.map((volume) => replicationIntervalMs(record, volume)));
    return { app: name, index, volumes, to, every };
  });
}
