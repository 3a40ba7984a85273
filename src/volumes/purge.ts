import path from 'node:path';
import { z } from 'zod';
import { formatDuration } from '../lib/durations.ts';
import type { Logger } from '../lib/logger.ts';
import { logStateLoss, openStateFile } from '../lib/state-file.ts';
import { selectExpiredLabeledSnapshots } from './labeled-retention.ts';
import type { ReplicationStates } from './replicas.ts';
import { type SetRetention, selectExpiredSnapshots } from './retention.ts';
import { isReplicationSnapshot } from './sets.ts';
import { snapshotsOfVolumes } from './snapshot-list.ts';
import { assertSnapshotName, newestSnapshotOf, type SnapshotName } from './snapshot-name.ts';
import type { VolumeSnapshot, VolumeStore } from './store.ts';
import type { VolumeGuard } from './transfer/guard.ts';
import type { SnapshotPins } from './transfer/pins.ts';

export interface PurgeRequest {
  volume: string;
  /**
   * The ages of the retention pattern, in milliseconds, ascending. If empty, nothing is removed.
   */
  ages: readonly number[];
  /** The node that the volume is replicated to or from, or null if it is not replicated. */
  partner: string | null;
  /** The snapshots of any volume that a rollback may need, or null if they are unknown. */
  releases: readonly string[] | null;
  /** Present if the volume's snapshots are members of sets. */
  sets?: SetRetention;
  /** Removes only the expired snapshots that replication or a schedule created. */
  isOnlyPeriodic?: boolean;
}

interface PurgePlan {
  /** The number of snapshots of the volume, of all kinds. */
  snapshots: number;
  /** The snapshots to remove, oldest first. */
  remove: string[];
  /** The reason why nothing is removed regardless of the pattern, or null. */
  held: string | null;
}

/** The outcome of a purge. The removed snapshots are reported through the `removed` callback. */
interface PurgeResult {
  /**
   * False if the purge must be retried: a transfer was running or started, or the clock is suspect.
   */
  done: boolean;
  held: PurgePlan['held'];
}

export interface Purger {
  /** Returns the snapshots that a purge would remove now, without removing any. */
  plan(request: PurgeRequest): Promise<PurgePlan>;
  /** Returns whether a purge would remove anything, or null while a transfer pins the snapshots. */
  hasExpired(request: PurgeRequest): Promise<boolean | null>;
  /**
   * Removes the snapshots that `plan` selects, and calls `removed` after each one. Errors: `failed`
   * from BTRFS, `cancelled`.
   */
  purge(
    request: PurgeRequest,
    options: { signal: AbortSignal; removed: (name: string) => void },
  ): Promise<PurgeResult>;
  /**
   * Removes the expired parts of initial copies and safety snapshots, of one volume or of all.
   * Otherwise the same as `purge`.
   */
  sweep(options: { volume?: string; signal: AbortSignal; removed: (name: string) => void }): Promise<void>;
}

export function createPurger(deps: {
  store: Pick<VolumeStore, 'snapshots' | 'removeSnapshot'>;
  pins: Pick<SnapshotPins, 'isPinned' | 'common'>;
  replicas: Pick<ReplicationStates, 'snapshots'>;
  guard: Pick<VolumeGuard, 'purge'>;
  /** Returns why the clock cannot be trusted for this volume, or null if nothing contradicts it. */
  checkClock: (volume: string, snapshots: readonly VolumeSnapshot[]) => string | null;
}): Purger {
  const { store, pins, replicas, guard, checkClock } = deps;

  async function computePlan({
    volume,
    ages,
    partner,
    releases,
    sets,
    isOnlyPeriodic = false,
  }: PurgeRequest): Promise<PurgePlan & { isDoubted?: boolean }> {
    const alike = sets?.alike ?? [volume];
    const group = await snapshotsOfVolumes(store, [volume, ...alike, ...(sets?.replicated ?? [])]);
    const all = group.filter((each) => each.volume === volume);
    const held = (reason: string) => ({ snapshots: all.length, remove: [], held: reason });
    const clockProblem = checkClock(volume, all);
    if (clockProblem !== null) return { ...held(clockProblem), isDoubted: true };
    const common = partner === null ? [] : pins.common(volume, partner);
    // Before the first replication, or without pins.json, any snapshot may be the only common one.
    if (partner !== null && !all.some(({ name }) => common.includes(name)))
      return held(`this node and ${partner} have no known snapshot in common yet`);
    if (releases === null) return held('the releases that the app can roll back to are unknown');
    const replicated = alike.flatMap((each) => replicas.snapshots(each));
    const referenced = new Set([...replicated, ...releases]);
    const isProtected = (name: string) => referenced.has(name) || pins.isPinned(name);
    const expired = selectExpiredSnapshots(group, volume, { ages, now: Date.now(), isProtected, sets });
    const remove = isOnlyPeriodic
      ? expired.filter((name) => isReplicationSnapshot(assertSnapshotName(name)))
      : expired;
    return { snapshots: all.length, remove, held: null };
  }

  return {
    plan: async (request) => {
      const { snapshots, remove, held } = await computePlan(request);
      return { snapshots, remove, held };
    },
    hasExpired: (request) =>
      guard.purge(request.volume, async () => (await computePlan(request)).remove.length > 0),
    purge: async (request, { signal, removed }) => {
      const outcome = await guard.purge(request.volume, async (yieldSignal): Promise<PurgeResult> => {
        const { remove, held, isDoubted = false } = await computePlan(request);
        for (const name of remove) {
          signal.throwIfAborted();
          if (yieldSignal.aborted) return { done: false, held };
          if (await store.removeSnapshot(name, { signal })) removed(name);
        }
        return { done: !isDoubted, held };
      });
      return outcome ?? { done: false, held: null };
    },
    sweep: async ({ volume: only, signal, removed }) => {
      const all = await store.snapshots(only, { parts: true });
      for (const [volume, snapshots] of Map.groupBy(all, (each) => each.volume)) {
        for (const name of selectExpiredLabeledSnapshots(snapshots, Date.now())) {
          await guard.purge(volume, async () => {
            signal.throwIfAborted();
            if (checkClock(volume, snapshots) !== null) return;
            if (!pins.isPinned(name) && (await store.removeSnapshot(name, { signal }))) removed(name);
          });
        }
      }
    },
  };
}

/**
 * The time of each volume's next purge, in unix milliseconds. The times are stored on disk, so that
 * a restart neither triggers nor postpones purges. A change takes effect in memory at once, even if
 * writing it to disk fails with `failed`.
 */
export interface PurgeTimes {
  of(volume: string): number | undefined;
  set(volume: string, at: number): Promise<void>;
  retain(volumes: ReadonlySet<string>): Promise<void>;
}

/** Maps each volume to the time of its next purge. */
const purgeTimesSchema = z.record(z.string(), z.number());

export async function openPurgeTimes(stateDir: string, logger: Pick<Logger, 'error'>): Promise<PurgeTimes> {
  const file = await openStateFile(path.join(stateDir, 'purges.json'), {
    schema: purgeTimesSchema,
    empty: {},
    loss: logStateLoss(
      logger,
      'every volume will be purged within the next hour, according to its retention pattern',
    ),
  });
  const times = () => new Map(Object.entries(file.value()));
  return {
    of: (volume) => (Object.hasOwn(file.value(), volume) ? file.value()[volume] : undefined),
    set: (volume, at) => file.set({ ...file.value(), [volume]: at }),
    retain: (volumes) => file.set(Object.fromEntries([...times()].filter(([volume]) => volumes.has(volume)))),
  };
}

/** The result of comparing this node's clock with the clocks of the other nodes. */
export interface ClockComparison {
  /** Describes how the clock is wrong, or is null if the other nodes do not contradict it. */
  wrong: string | null;
  /** The number of other nodes that have reported their time. */
  witnesses: number;
  /** Whether there are other live nodes. */
  hasOthers: boolean;
}

/** Buttervolume wrote dates in the node's local time, which can be this far ahead of UTC. */
const MAX_UTC_OFFSET_MS = 14 * 3_600_000;

/**
 * How long a single node may plausibly have been down. After a longer gap, its clock is suspect.
 */
const MAX_DOWNTIME_MS = 7 * 24 * 3_600_000;

/**
 * Returns why this node's clock cannot be trusted to determine the ages of snapshots, or null if
 * nothing contradicts it.
 * @param dueAt when the volume's daily purge was due, in unix milliseconds. A node without other
 * nodes compares its clock with this time.
 * @param now in unix milliseconds
 */
export function findClockProblem({
  standing: { wrong, witnesses, hasOthers },
  snapshots,
  now,
  dueAt = now,
}: {
  standing: ClockComparison;
  snapshots: readonly (SnapshotName & { subvolume: { readonly: boolean } })[];
  dueAt: number | undefined;
  now: number;
}): string | null {
  if (wrong !== null) return wrong;
  const newest = newestSnapshotOf(snapshots.filter(({ subvolume }) => subvolume.readonly));
  const ahead = (newest?.at ?? 0) / 1000 - now;
  if (newest && ahead > MAX_UTC_OFFSET_MS)
    return `snapshot ${newest.name} is dated ${formatDuration(ahead)} in the future, so the clock is or was wrong`;
  if (witnesses > 0) return null;
  if (hasOthers) return 'no other node has reported its time yet';
  if (now - dueAt <= MAX_DOWNTIME_MS) return null;
  return `the purge appears to be ${formatDuration(now - dueAt)} overdue, and there is no other node to check the clock against`;
}
