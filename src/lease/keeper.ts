import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { z } from 'zod';
import type { Kv, KvEntry } from '../consul/kv.ts';
import { type Clock, startDeadline } from '../lib/clock.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { mayBeLost, openStateFile, type StateFile, written } from '../lib/state-file.ts';
import {
  FIRST_TRY,
  graceAt,
  LOOK_EVERY,
  RENEW_EVERY,
  RENEWAL_DEADLINE,
  RETRY_RENEWAL,
  STOP_AFTER,
} from './bounds.ts';
import type { StopApps } from './stopping.ts';
import { formatLease, type Lease, leaseKey, parseLease } from './value.ts';

/** What a peer has to know of its lease after a restart, when it may not reach Consul. */
const stored = z.object({
  /** Boot of the machine: the clock is that boot's. */
  boot: z.string(),
  /** When the last renewal that Consul took was sent, by the clock since boot; null: never. */
  renewedAt: z.number().nullable(),
  incarnation: z.string(),
  /** Of lives before it in the same boot, the latest first. Version 0.1.0 does not keep them. */
  earlier: z.array(z.string()).optional(),
  apps: z.array(z.string()),
  guarded: z.boolean(),
});

export type LastLease = z.output<typeof stored>;

export type LeaseFile = StateFile<LastLease | null>;

export function openLeaseFile(folder: string, logger: Logger): Promise<LeaseFile> {
  return openStateFile(join(folder, 'lease.json'), {
    schema: stored.nullable(),
    empty: null,
    loss: mayBeLost(logger, 'apps with automatic failover are stopped unless Consul responds'),
  });
}

/** Starts an app again, if it may. Never fails; whether it is done, or not this node's to do. */
export type StartAgain = (app: string, signal: AbortSignal) => Promise<boolean>;

/** Stops apps whose lease is lost, and has them started again. */
export function createEnforcer(stop: StopApps, logger: Pick<Logger, 'error'>) {
  /** Also what did not run then: an operation may have stopped it, and given that up. */
  const down = new Set<string>();
  /** Of these: told to stop without an answer. They look as if they ran, and may end any time. */
  let ending: readonly string[] = [];
  let hold = new AbortController();
  let stopping: Promise<unknown> = Promise.resolve();
  let isStarting = false;

  async function stopOnce(apps: readonly string[], age: number): Promise<boolean> {
    hold.abort(new CoveyError('unavailable', 'This node lost its lease for automatic failover.'));
    const { ran, failed } = await stop(apps, { graceSeconds: graceAt(age) });
    ending = failed;
    for (const app of apps) down.add(app);
    for (const app of ran)
      logger.error(
        { app },
        'Stopped the app because the lease was not renewed in time, so its slave may take over',
      );
    return ran.length === 0 && failed.length === 0;
  }

  return {
    /** `age`: of the last renewal, in milliseconds. Nothing of them runs when this gives true. */
    stopAll: (apps: readonly string[], age: number): Promise<boolean> => {
      const pass = stopOnce(apps, age);
      stopping = pass;
      return pass;
    },
    /**
     * The lease is held: starts what it had cost, one after the other; the rest at the next call.
     */
    startAgain: async (start: StartAgain, signal: AbortSignal): Promise<void> => {
      if (hold.signal.aborted) hold = new AbortController();
      if (isStarting) return;
      isStarting = true;
      const until = AbortSignal.any([signal, hold.signal]);
      // What is just being stopped would count as running.
      await stopping;
      if (ending.length > 0) ({ failed: ending } = await stop(ending, { graceSeconds: graceAt(0) }));
      for (const app of [...down])
        if (!until.aborted && !ending.includes(app) && (await start(app, until))) down.delete(app);
      isStarting = false;
    },
  };
}

const MOST_LIVES = 100;

export interface KeeperDeps {
  node: string;
  kv: Pick<Kv, 'get' | 'transaction'>;
  stop: StopApps;
  file: LeaseFile;
  /** Of this boot of the machine, see `bootId`. */
  boot: string;
  time: Clock;
  logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

/**
 * Keeps this node's lease, for the apps that others may take over by themselves, and stops them
 * where it can't. An app is looked after until Consul has taken a lease without it.
 */
export interface Keeper {
  /**
   * What the records say from now on.
   * @param apps those of this node that others may take over; undefined: not known yet
   * @param start apps that were stopped are started by it, once the lease is held again
   */
  follow(apps: () => readonly string[] | undefined, start: StartAgain): void;
  /** Whether others may take the app over, if not now then since a lease that named it was lost. */
  covers(app: string): boolean;
  /** The app must not start here: its lease may not be held, or its master is not known yet. */
  forbids(app: string): boolean;
  /** Keeps the lease until `close`. Never fails. */
  run(): Promise<void>;
  /** The peer stops, its apps go on: says so, and where it can't, stops them. */
  close(): Promise<void>;
}

export function createKeeper(deps: KeeperDeps): Keeper {
  const { node, kv, file, boot, time, logger } = deps;
  const key = leaseKey(node);
  const incarnation = randomUUID();
  const closing = new AbortController();
  const { signal } = closing;
  const before = file.value();
  const isSameBoot = before?.boot === boot;
  const last = isSameBoot ? before?.incarnation : undefined;
  const earlier = last === undefined ? [] : [last, ...(before?.earlier ?? [])].slice(0, MOST_LIVES);
  let wanted: () => readonly string[] | undefined = () => undefined;
  let start: StartAgain = async () => false;
  /** What a lease in Consul may name, so that others may take it over. */
  let covered = new Set(before?.guarded ? before.apps : []);
  let renewedAt = (isSameBoot ? before?.renewedAt : null) ?? Number.NEGATIVE_INFINITY;
  /** Until when it is tried to renew before anything is stopped. */
  let lenientUntil = isSameBoot ? time.now() + FIRST_TRY : Number.NEGATIVE_INFINITY;
  /** What its last life knew is lost, and Consul has not been asked yet. */
  let isUnknown = before === null;
  /** Consul's index of the lease; undefined: it has to be read. */
  let index: number | undefined;
  let counter = 0;
  const enforcer = createEnforcer(deps.stop, logger);

  const isHeld = () => time.now() - renewedAt < STOP_AFTER;
  const mustStop = () => covered.size > 0 && !isHeld() && time.now() >= lenientUntil;

  const remember = (guarded: boolean) =>
    written(
      logger,
      file.set({
        boot,
        incarnation,
        earlier,
        guarded,
        apps: [...covered].toSorted(),
        renewedAt: Number.isFinite(renewedAt) ? renewedAt : null,
      }),
    );

  const stopAll = () => enforcer.stopAll([...covered], time.now() - renewedAt);

  async function enforce(): Promise<void> {
    while (!signal.aborted) {
      if (mustStop()) await stopAll();
      await time.sleep(LOOK_EVERY, signal);
    }
  }

  /**
   * Whether the lease in Consul is what this peer, or the one before, wrote. One of an earlier life
   * came back with an older backup, which may have forgotten that another node took over; while the
   * lease is held none can have.
   */
  function isOurs(found: KvEntry): boolean {
    const lease = parseLease(found.value);
    if (lease === undefined || lease.taken_by !== undefined) return false;
    const isLatest = lease.incarnation === incarnation || lease.incarnation === last;
    return isLatest || (isHeld() && earlier.includes(lease.incarnation));
  }

  /** Reads the lease. What is not ours is a loss: the apps stop before it is taken anew. */
  async function look(bounded: AbortSignal): Promise<number> {
    const found = await kv.get(key, { consistent: true, signal: bounded });
    isUnknown = false;
    const lease = found && parseLease(found.value);
    // A renewal of which nothing was heard may have come late.
    if (lease?.guarded) for (const app of lease.apps) covered.add(app);
    if (found === undefined || isOurs(found)) return found?.modifyIndex ?? 0;
    renewedAt = Number.NEGATIVE_INFINITY;
    lenientUntil = Number.NEGATIVE_INFINITY;
    while (!(await stopAll())) {
      signal.throwIfAborted();
      await time.sleep(LOOK_EVERY, signal);
    }
    return found.modifyIndex;
  }

  /** Says once that this node looks after the apps. Whether Consul has taken it. */
  async function renew(apps: readonly string[], guarded: boolean, bounded: AbortSignal): Promise<boolean> {
    index ??= await look(bounded);
    const sent = time.now();
    // Where no lease that counts has named any app, nobody can have taken over before this one.
    if (covered.size === 0) renewedAt = sent;
    const isMore = apps.some((app) => !covered.has(app));
    covered = new Set([...covered, ...apps]);
    // Known before anybody else can: it may be taken without an answer.
    if (isMore) await remember(true);
    counter += 1;
    const value = formatLease({ incarnation, counter, apps: [...apps], guarded } satisfies Lease);
    const expected = index;
    // Until there is an answer it may have been taken or not.
    index = undefined;
    const written = await kv.transaction([{ op: 'cas', key, value, index: expected }], bounded);
    if (!written.ok) return false;
    index = written.indexes.get(key);
    renewedAt = sent;
    covered = new Set(apps);
    const remembered = remember(guarded);
    if (!guarded) await remembered;
    return true;
  }

  /** No app is left: so there is nothing to be taken over. */
  async function giveUp(bounded: AbortSignal): Promise<void> {
    index ??= await look(bounded);
    if (index > 0) {
      const expected = index;
      index = undefined;
      const gone = await kv.transaction([{ op: 'delete-cas', key, index: expected }], bounded);
      if (!gone.ok) return;
    }
    index = undefined;
    covered.clear();
    await remember(false);
  }

  async function once(): Promise<boolean> {
    const isIdle = () => covered.size === 0 && (wanted() ?? []).length === 0;
    if (isIdle() && !isUnknown) return true;
    const bounded = startDeadline(time, RENEWAL_DEADLINE, signal);
    try {
      if (isUnknown) index = await look(bounded.signal);
      if (isIdle()) return true;
      const apps = wanted() ?? [...covered];
      if (apps.length > 0) return await renew(apps, true, bounded.signal);
      await giveUp(bounded.signal);
      return true;
    } finally {
      bounded.done();
    }
  }

  async function keep(): Promise<void> {
    const errors = createLogFilter();
    while (!signal.aborted) {
      let done = false;
      try {
        done = await once();
        if (errors.clear()) logger.info('Renewal of the failover lease works again');
      } catch (thrown) {
        const { message } = asCoveyError(thrown);
        if (!signal.aborted && errors.isNew(message))
          logger.warn(`Cannot renew the failover lease: ${message}`);
        // The lease in Consul may name them, and may be old.
        if (isUnknown) covered = new Set([...covered, ...(wanted() ?? [])]);
      }
      if (done && (covered.size === 0 || isHeld())) void enforcer.startAgain(start, signal);
      await time.sleep(done ? RENEW_EVERY : RETRY_RENEWAL, signal);
    }
  }

  return {
    follow: (apps, startAgain) => {
      wanted = apps;
      start = startAgain;
    },
    covers: (app) => covered.has(app),
    forbids: (app) => {
      const known = wanted();
      if (isUnknown && known?.includes(app)) return !isHeld();
      return covered.has(app) && (known === undefined || !isHeld());
    },
    run: async () => {
      await Promise.all([keep(), enforce()]);
    },
    close: async () => {
      closing.abort(new CoveyError('cancelled', 'The peer is shutting down.'));
      if (covered.size === 0) return;
      const bounded = startDeadline(time, RENEWAL_DEADLINE, new AbortController().signal);
      let isSaid = false;
      // A renewal that was under way may come between.
      while (!isSaid && isHeld() && !bounded.signal.aborted) {
        isSaid = await renew([...covered], false, bounded.signal).catch(() => false); // then they stop
        if (!isSaid) await time.sleep(RETRY_RENEWAL, bounded.signal);
      }
      bounded.done();
      if (isSaid) return;
      logger.warn(
        'Stopping the apps with automatic failover because the peer cannot record its shutdown in Consul',
      );
      await stopAll();
    },
  };
}
