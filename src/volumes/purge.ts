import path from 'node:path';
import { z } from 'zod';
import { formatDuration } from '../lib/durations.ts';
import type { Logger } from '../lib/logger.ts';
import { mayBeLost, openStateFile } from '../lib/state-file.ts';
import type { Replicas } from './replicas.ts';
import { surplus } from './retention.ts';
import { newestOf, type SnapshotName } from './snapshot-name.ts';
import type { Snapshot, Store } from './store.ts';
import type { VolumeGuard } from './transfer/guard.ts';
import type { Pins } from './transfer/pins.ts';

interface PurgeOrder {
  volume: string;
  /** Of the retention pattern, in milliseconds, ascending; none: everything stays. */
  ages: readonly number[];
  /** The node that the volume goes to or comes from; null where it is not replicated. */
  partner: string | null;
  /** Snapshots that a rollback may need, of any volume; null where that cannot be told. */
  releases: readonly string[] | null;
}

interface PurgePlan {
  /** How many snapshots of the volume there are, of all kinds. */
  snapshots: number;
  /** Those that go, oldest first. */
  remove: string[];
  /** Why nothing goes whatever the pattern says; null otherwise. */
  held: string | null;
}

/** What a purge did; which snapshots went is told by `removed`. */
interface Purged {
  /** False if a transfer of the volume ran or began, or the clock is in doubt: it goes on later. */
  done: boolean;
  held: PurgePlan['held'];
}

export interface Purger {
  /** What would go now; nothing does. */
  plan(order: PurgeOrder): Promise<PurgePlan>;
  /** Removes what `plan` says, telling each at once. Errors: `failed` by BTRFS, `cancelled`. */
  purge(
    order: PurgeOrder,
    options: { signal: AbortSignal; removed: (name: string) => void },
  ): Promise<Purged>;
  /** Removes parts of first copies that are two weeks old and not in use. Otherwise as `purge`. */
  sweepParts(options: { signal: AbortSignal; removed: (name: string) => void }): Promise<void>;
}

/** In milliseconds from the copy's begin: it may take days, and the other node may be away. */
const PART_STAYS = 14 * 24 * 3_600_000;

export function createPurger(deps: {
  store: Pick<Store, 'snapshots' | 'removeSnapshot'>;
  pins: Pick<Pins, 'isPinned' | 'common'>;
  replicas: Pick<Replicas, 'snapshots'>;
  guard: Pick<VolumeGuard, 'purge'>;
  /** Why the clock is not to be gone by for that volume; null: nothing contradicts it. */
  doubt: (volume: string, snapshots: readonly Snapshot[]) => string | null;
}): Purger {
  const { store, pins, replicas, guard, doubt } = deps;

  async function look({
    volume,
    ages,
    partner,
    releases,
  }: PurgeOrder): Promise<PurgePlan & { isDoubted?: boolean }> {
    const all = await store.snapshots(volume);
    const held = (why: string) => ({ snapshots: all.length, remove: [], held: why });
    const wrong = doubt(volume, all);
    if (wrong !== null) return { ...held(wrong), isDoubted: true };
    const common = partner === null ? [] : pins.common(volume, partner);
    // Before the first replication, or without pins.json, any may be the only one in common.
    if (partner !== null && !all.some(({ name }) => common.includes(name)))
      return held(`this node and ${partner} have no known snapshot in common yet`);
    if (releases === null) return held('the releases that the app can roll back to are unknown');
    const named = new Set([...replicas.snapshots(volume), ...releases]);
    const isProtected = (name: string) => named.has(name) || pins.isPinned(name);
    return {
      snapshots: all.length,
      remove: surplus(all, { ages, now: Date.now(), isProtected }),
      held: null,
    };
  }

  return {
    plan: async (order) => {
      const { snapshots, remove, held } = await look(order);
      return { snapshots, remove, held };
    },
    purge: async (order, { signal, removed }) => {
      const outcome = await guard.purge(order.volume, async (giveWay): Promise<Purged> => {
        const { remove, held, isDoubted = false } = await look(order);
        for (const name of remove) {
          signal.throwIfAborted();
          if (giveWay.aborted) return { done: false, held };
          if (await store.removeSnapshot(name, { signal })) removed(name);
        }
        return { done: !isDoubted, held };
      });
      return outcome ?? { done: false, held: null };
    },
    sweepParts: async ({ signal, removed }) => {
      const all = await store.snapshots(undefined, { parts: true });
      const old = all.filter(({ kind, at }) => kind === 'part' && (at ?? 0) / 1000 < Date.now() - PART_STAYS);
      for (const { name, volume } of old) {
        await guard.purge(volume, async () => {
          signal.throwIfAborted();
          const its = all.filter((each) => each.volume === volume);
          if (doubt(volume, its) !== null) return;
          if (!pins.isPinned(name) && (await store.removeSnapshot(name, { signal }))) removed(name);
        });
      }
    },
  };
}

/**
 * When each volume is purged next, in unix milliseconds. On disk, so that a restart neither starts
 * all purges nor puts them off. Memory has it at once; an error (`failed`) says that the disk has
 * not.
 */
export interface PurgeTimes {
  of(volume: string): number | undefined;
  set(volume: string, at: number): Promise<void>;
  retain(volumes: ReadonlySet<string>): Promise<void>;
}

/** Volume -> time. */
const stored = z.record(z.string(), z.number());

export async function openPurgeTimes(folder: string, logger: Pick<Logger, 'error'>): Promise<PurgeTimes> {
  const file = await openStateFile(path.join(folder, 'purges.json'), {
    schema: stored,
    empty: {},
    loss: mayBeLost(
      logger,
      'every volume will be purged within the next hour, according to its retention pattern',
    ),
  });
  const known = () => new Map(Object.entries(file.value()));
  return {
    of: (volume) => known().get(volume),
    set: (volume, at) => file.set({ ...file.value(), [volume]: at }),
    retain: (volumes) => file.set(Object.fromEntries([...known()].filter(([volume]) => volumes.has(volume)))),
  };
}

/** What the clocks of the other nodes say of this one's. */
export interface ClockStanding {
  /** How it is wrong; null: they do not contradict it. */
  wrong: string | null;
  /** How many of them have told the time. */
  witnesses: number;
  /** There are others that live, and tell the time: peers of an older version do not. */
  hasOthers: boolean;
}

/** Buttervolume wrote dates in the node's local time, which may be that much ahead of UTC. */
const LOCAL_TIME = 14 * 3_600_000;

/** How long a node alone may have been off, in milliseconds; beyond that its clock may be wrong. */
const OFF = 7 * 24 * 3_600_000;

/**
 * Why this node's clock can't tell the ages of snapshots; null: nothing contradicts it.
 * @param dueAt when the volume was to be purged, once a day: a node alone compares with that
 * @param now unix ms, as `dueAt`
 */
export function clockDoubt({
  standing: { wrong, witnesses, hasOthers },
  snapshots,
  now,
  dueAt = now,
}: {
  standing: ClockStanding;
  snapshots: readonly (SnapshotName & { subvolume: { readonly: boolean } })[];
  dueAt: number | undefined;
  now: number;
}): string | null {
  if (wrong !== null) return wrong;
  const newest = newestOf(snapshots.filter(({ subvolume }) => subvolume.readonly));
  const ahead = (newest?.at ?? 0) / 1000 - now;
  if (newest && ahead > LOCAL_TIME)
    return `snapshot ${newest.name} is dated ${formatDuration(ahead)} in the future, so the clock is or was wrong`;
  if (witnesses > 0) return null;
  if (hasOthers) return 'no other node has reported its time yet';
  if (now - dueAt <= OFF) return null;
  return `the purge appears to be ${formatDuration(now - dueAt)} overdue, and there is no other node to check the clock against`;
}
