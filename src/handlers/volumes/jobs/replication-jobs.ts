import { randomUUID } from 'node:crypto';
import { createAppFilter } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ClusterView, replicatedVolumesIn } from '../../../cluster/view.ts';
import type { SendVolumeToNode } from '../../../engine/actions/send.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { logFailedWrite } from '../../../lib/state-file.ts';
import type { ReplicationStates } from '../../../volumes/replicas.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { REPLICATION_ID_PREFIX } from '../../../volumes/transfer/priority.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import type { CompletedRound, RoundDemand } from '../rounds/demand.ts';
import { groupsToReplicate, type ReplicationGroup } from '../sets/members.ts';
import type { ReplicationGate } from '../sets/replication-gate.ts';
import type { SnapshotSets } from '../sets/snapshot-sets.ts';
import type { IdleReplicas } from './idle-replicas.ts';
import type { ChooseSnapshots, SnapshotsToSend } from './snapshots-to-send.ts';

export interface ReplicationJobDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  gate: ReplicationGate;
  store: Pick<VolumeStore, 'newest'>;
  sets: Pick<SnapshotSets, 'createdVolumes' | 'restMs'>;
  replicas: ReplicationStates;
  choose: ChooseSnapshots;
  handOff: SendVolumeToNode;
  /** If absent, every round contacts the slave. */
  idle?: IdleReplicas;
  /** The rounds of sets that run before their interval has passed. */
  early?: EarlyRounds;
}

export interface EarlyRounds extends Required<Pick<JobKind, 'changes'>> {
  demands: readonly RoundDemand[];
  /** Is awaited with a member of each set that a round has sent. Never throws. */
  afterTransfer(volume: string): Promise<void>;
}

/** The increments of a set that are sent together share the commits of the slave's file system. */
const CONCURRENT_INCREMENTS = 8;

/** More parallel transfers would only slow each other down. */
const SINGLE_VOLUME_QUEUE = {
  name: 'volume replication',
  hasOwnProblem: true,
  failure: 'Cannot replicate the volume',
  concurrency: 2,
};

/** Short intervals have their own slots, so that they never wait for the many other volumes. */
const QUEUES = {
  frequent: SINGLE_VOLUME_QUEUE,
  infrequent: SINGLE_VOLUME_QUEUE,
  // Initial copies take long, and must leave room for the short rounds of other apps.
  sets: {
    name: 'set replication',
    hasOwnProblem: true,
    failure: "Cannot replicate the app's volumes",
    concurrency: 8,
  },
};

function queueOf({ isSet, every }: ReplicationGroup): keyof typeof QUEUES {
  if (isSet) return 'sets';
  return every < MINUTE_MS ? 'frequent' : 'infrequent';
}

/** The first retry is quick, because most failures are transient. */
const RETRY_MS = { first: 2_000, longest: 60_000 };

/** The longest delay is short, so that a slave catches up soon after it returns. */
const SET_RETRY_MS = { ...RETRY_MS, longest: 15_000 };

/** Responses are waiting for the round. */
const AWAITED_RETRY_MS = { first: 250, longest: 1_000 };

/** Volumes that were never replicated start at random times within this period. */
const FIRST_RUN_SPREAD_MS = 10_000;

/** A sync time further in the future than this shows that the clock has been set back. */
const CLOCK_TOLERANCE_MS = 2_000;

interface SentRound extends CompletedRound {
  /** The time of the state that the slave has, in Unix milliseconds. */
  at: number;
  /** Whether that state has all writes from before the round. */
  isCurrent: boolean;
  /** The write of this node's state file, for which no response has to wait. */
  saving?: Promise<unknown>;
}

/** Replicates the groups of one queue from this master to their slaves, each at its own interval. */
export function replicationJobs(deps: ReplicationJobDeps, queue: keyof typeof QUEUES): JobKind {
  const { node, gate, store, sets, replicas, choose, handOff, idle, logger } = deps;
  const early = queue === 'sets' ? deps.early : undefined;
  const demandedAt = (group: ReplicationGroup) =>
    Math.min(...(early?.demands ?? []).map((each) => each.dueAt(group)));
  /** The start times for single volumes that were never replicated. */
  const firstTimes = new Map<string, number>();
  /** For each app, the time of the last replicated state, and the record's index at that time. */
  const lastRounds = new Map<string, { at: number; index: number }>();
  let prunedFor: ClusterView | undefined;

  /**
   * A set is due at once after a deploy, a restart of the peer, or a clock that was set back, and
   * while a snapshot is waiting to be sent. A long freeze postpones the next round.
   */
  function setDueAt(group: ReplicationGroup): number {
    const { app, index, every, volumes, to } = group;
    if (volumes.some((volume) => replicas.of(volume, to).pending !== null)) return 0;
    const last = lastRounds.get(app);
    if (last?.index !== index || last.at > Date.now()) return 0;
    const restMs = sets.restMs(app);
    return Math.max(Math.min(last.at + every, demandedAt(group)), restMs > 0 ? Date.now() + restMs : 0);
  }

  /** A single volume follows its stored state, so a deploy or a restart does not make it due. */
  async function volumeDueAt(volume: string, { to, every }: ReplicationGroup, key: string): Promise<number> {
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

  /** The jobs also run during operations, because the gate decides what they may send. */
  async function scheduleOf(group: ReplicationGroup): Promise<Omit<ScheduledJob, 'run'>> {
    const { app, to, every } = group;
    const [volume] = group.volumes;
    if (group.isSet || volume === undefined) {
      const key = JSON.stringify([app, to]);
      const job = { key, subject: { app, to }, due: setDueAt(group), waitsForLock: false };
      // Another version ends the back-off of the rounds that nobody has waited for.
      return demandedAt(group) === 0
        ? { ...job, retry: AWAITED_RETRY_MS, version: group.index + 0.5 }
        : { ...job, retry: SET_RETRY_MS };
    }
    const key = JSON.stringify([app, volume, to]);
    return {
      key,
      subject: { app, volume, to },
      due: await volumeDueAt(volume, group, key),
      retry: { ...RETRY_MS, longest: Math.min(every, RETRY_MS.longest) },
      waitsForLock: false,
      needsNoConsul: () => gate.needsNoConsul(app),
    };
  }

  /** Returns whether the round of a set may complete without a transfer if its volumes are unchanged. */
  async function maySetBeIdle({ app, volumes, to }: ReplicationGroup): Promise<boolean> {
    // An idle app must pass the gate once after each operation, in case Consul fails later.
    if (!gate.isSettled(app)) return false;
    // A newer set of the same state needs a transfer too.
    for (const volume of volumes)
      if ((await store.newest(volume))?.name !== replicas.of(volume, to).snapshot) return false;
    return true;
  }

  /** A volume is in sync only when the slave has the complete group, which a failover needs. */
  async function send(group: ReplicationGroup, chosen: SnapshotsToSend, signal: AbortSignal) {
    const { app, volumes, to } = group;
    const { snapshots, at } = chosen;
    const mandate = { app, fence: null, operation: `${REPLICATION_ID_PREFIX}${randomUUID()}` };
    const sendMember = async (volume: string) => {
      // Status then explains the lag until the snapshot has arrived.
      const onFallback = (error: string) =>
        void logFailedWrite(logger, replicas.recordFailure(volume, to, { at: Date.now(), error }));
      const options = { signal, mandate, snapshot: snapshots[volume], report: () => undefined, onFallback };
      return { volume, ...(await handOff(volume, to, options)) };
    };
    // Initial copies would only slow each other down.
    const hasParents = volumes.every((volume) => replicas.of(volume, to).snapshot !== null);
    const batchSize = hasParents ? CONCURRENT_INCREMENTS : 1;
    const transfers = [];
    for (let start = 0; start < volumes.length; start += batchSize) {
      const sending = volumes.slice(start, start + batchSize).map(sendMember);
      // No transfer may outlive its round.
      await Promise.allSettled(sending);
      transfers.push(...(await Promise.all(sending)));
    }
    const saving = Promise.all(
      Object.entries(snapshots).map(([volume, snapshot]) =>
        logFailedWrite(logger, replicas.recordInSync(volume, to, { at, snapshot })),
      ),
    );
    idle?.recordTransfer(group);
    const bytes = transfers.reduce((sum, each) => sum + each.bytes, 0);
    if (bytes === 0) return { bytes, saving };
    if (group.isSet) logger.debug({ app, to, snapshots, bytes }, 'Replicated the volumes');
    else logger.info({ app, to, ...transfers[0] }, 'Replicated the volume');
    return { bytes, saving };
  }

  /** Returns null if an operation has paused the replication. */
  async function sendIfAllowed(group: ReplicationGroup, signal: AbortSignal): Promise<SentRound | null> {
    // `choose` passes the gate for every set. Without an operation, that one read is enough.
    const reverts =
      group.isSet && gate.isSettled(group.app) ? [] : await gate.pendingReverts(group.app, signal);
    if (reverts === null || (!group.isSet && group.volumes.some((volume) => reverts.includes(volume))))
      return null;
    const lasting = { ...group, volumes: group.volumes.filter((volume) => !reverts.includes(volume)) };
    const chosen = await choose(lasting, signal, reverts);
    if (chosen === null) return null;
    return { at: chosen.at, ...(await send(lasting, chosen, signal)), isCurrent: !chosen.isResent };
  }

  async function replicateOnce(group: ReplicationGroup, signal: AbortSignal): Promise<'done' | 'soon'> {
    const isEarly = demandedAt(group) < Number.POSITIVE_INFINITY;
    const ends = (early?.demands ?? []).map((each) => each.begin(group));
    let round: SentRound | null = null;
    try {
      round = await runRound(group, isEarly, signal);
    } finally {
      for (const end of ends) await end(round?.isCurrent ? round : null);
    }
    if (round === null) return 'soon';
    await round.saving;
    lastRounds.set(group.app, { at: round.at, index: group.index });
    if (round.bytes > 0) await early?.afterTransfer(group.volumes[0] ?? '');
    return 'done';
  }

  /** Returns null if an operation has paused the replication. */
  async function runRound(
    listed: ReplicationGroup,
    isEarly: boolean,
    signal: AbortSignal,
  ): Promise<SentRound | null> {
    const { app, to, isSet } = listed;
    const group = isSet ? { ...listed, volumes: await sets.createdVolumes(listed.volumes) } : listed;
    try {
      const mayBeIdle = !isSet || (await maySetBeIdle(group));
      const idleAt = mayBeIdle && idle ? await idle.confirm(group, signal, isEarly) : null;
      return idleAt === null
        ? await sendIfAllowed(group, signal)
        : { at: idleAt, bytes: 0, isCurrent: isEarly };
    } catch (thrown) {
      signal.throwIfAborted();
      // An operation that has started meanwhile may have removed a volume or changed the slave.
      if ((await gate.pendingReverts(app, signal)) === null) return null;
      const failure = { at: Date.now(), error: singleLine(asCoveyError(thrown).message) };
      for (const volume of group.volumes)
        await logFailedWrite(logger, replicas.recordFailure(volume, to, failure));
      throw thrown;
    }
  }

  return {
    ...QUEUES[queue],
    ...(early && { changes: early.changes }),
    jobs: async (view) => {
      const recordedVolumes = view === prunedFor ? undefined : replicatedVolumesIn(view);
      if (recordedVolumes) await logFailedWrite(logger, replicas.retain(recordedVolumes));
      prunedFor = view;
      const groups = groupsToReplicate(node, view).filter((group) => queueOf(group) === queue);
      const apps = new Set(groups.map(({ app }) => app));
      for (const app of lastRounds.keys()) if (!apps.has(app)) lastRounds.delete(app);
      return Promise.all(
        groups.map(async (group) => ({
          version: group.index,
          ...(await scheduleOf(group)),
          run: (signal: AbortSignal) => replicateOnce(group, signal),
        })),
      );
    },
  };
}

/**
 * Passes the gate once after each operation on an app with a replica, so that its replication
 * continues if Consul fails before the next round.
 */
export function replicationPermissionJobs({ node, gate }: { node: string; gate: ReplicationGate }): JobKind {
  const gatedApps = createAppFilter(({ record }) => record.master === node && record.slave);
  return {
    name: 'replication without Consul',
    failure: 'Cannot check whether the app may be replicated without Consul',
    concurrency: 1,
    jobs: (view) =>
      gatedApps(view)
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
