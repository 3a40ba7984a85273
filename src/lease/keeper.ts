import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { z } from 'zod';
import type { Kv, KvEntry } from '../consul/kv.ts';
import { type Clock, startDeadline } from '../lib/clock.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { logFailedWrite, logStateLoss, openStateFile, type StateFile } from '../lib/state-file.ts';
import type { StopApps } from './stopping.ts';
import {
  LEASE_CHECK_INTERVAL_MS,
  LEASE_RENEW_INTERVAL_MS,
  LEASE_RENEW_RETRY_MS,
  LEASE_RENEW_TIMEOUT_MS,
  LEASE_STARTUP_GRACE_MS,
  LEASE_STOP_AFTER_MS,
  stopGraceSeconds,
} from './timing.ts';
import { formatLease, type Lease, leaseKey, parseLease } from './value.ts';

/** The lease state that a peer needs after a restart, when Consul may be unreachable. */
const storedLeaseSchema = z.object({
  /** The machine's boot ID. `renewedAt` is meaningful only within that boot. */
  boot: z.string(),
  /**
   * When the last accepted renewal was sent, on the clock since boot, or null if there was none.
   */
  renewedAt: z.number().nullable(),
  incarnation: z.string(),
  /** The earlier incarnations in the same boot, latest first. Version 0.1.0 does not store them. */
  earlier: z.array(z.string()).optional(),
  apps: z.array(z.string()),
  guarded: z.boolean(),
});

export type StoredLease = z.output<typeof storedLeaseSchema>;

export type LeaseFile = StateFile<StoredLease | null>;

export function openLeaseFile(directory: string, logger: Logger): Promise<LeaseFile> {
  return openStateFile(join(directory, 'lease.json'), {
    schema: storedLeaseSchema.nullable(),
    empty: null,
    loss: logStateLoss(logger, 'apps with automatic failover are stopped unless Consul responds'),
  });
}

/**
 * Restarts an app if that is allowed. Never throws. Resolves to true if the app was started or is
 * no longer this node's to start, and to false if it must be retried.
 */
export type RestartApp = (app: string, signal: AbortSignal) => Promise<boolean>;

/** Stops apps when the lease is lost, and restarts them when it is regained. */
export function createLeaseEnforcer(stop: StopApps, logger: Pick<Logger, 'error'>) {
  /**
   * The apps to restart. This includes apps that were not running when the lease was lost, because
   * an operation may have stopped them and then been aborted.
   */
  const toRestart = new Set<string>();
  /** The apps whose stop was not confirmed. They appear to be running, but may exit at any time. */
  let unconfirmed: readonly string[] = [];
  let leaseLost = new AbortController();
  let stopping: Promise<unknown> = Promise.resolve();
  let isStarting = false;

  async function stopOnce(apps: readonly string[], ageMs: number): Promise<boolean> {
    leaseLost.abort(new CoveyError('unavailable', 'This node lost its lease for automatic failover.'));
    const { ran, failed } = await stop(apps, { graceSeconds: stopGraceSeconds(ageMs) });
    unconfirmed = failed;
    for (const app of apps) toRestart.add(app);
    for (const app of ran)
      logger.error(
        { app },
        'Stopped the app because the lease was not renewed in time, so its slave may take over',
      );
    return ran.length === 0 && failed.length === 0;
  }

  return {
    /**
     * Stops the apps, `ageMs` after the last renewal. Resolves to true only if none of them was
     * running.
     */
    stopAll: (apps: readonly string[], ageMs: number): Promise<boolean> => {
      const pass = stopOnce(apps, ageMs);
      stopping = pass;
      return pass;
    },
    /**
     * Restarts the stopped apps one at a time. Call it while the lease is held. Apps that do not
     * start are retried in the next call.
     */
    startAgain: async (start: RestartApp, signal: AbortSignal): Promise<void> => {
      if (leaseLost.signal.aborted) leaseLost = new AbortController();
      if (isStarting) return;
      isStarting = true;
      const until = AbortSignal.any([signal, leaseLost.signal]);
      // An app that is still being stopped would be mistaken for a running one.
      await stopping;
      if (unconfirmed.length > 0)
        ({ failed: unconfirmed } = await stop(unconfirmed, { graceSeconds: stopGraceSeconds(0) }));
      for (const app of [...toRestart])
        if (!until.aborted && !unconfirmed.includes(app) && (await start(app, until))) toRestart.delete(app);
      isStarting = false;
    },
  };
}

const MAX_EARLIER_INCARNATIONS = 100;

export interface LeaseKeeperDeps {
  node: string;
  kv: Pick<Kv, 'get' | 'transaction'>;
  stop: StopApps;
  file: LeaseFile;
  /** The current boot ID. See `bootId`. */
  boot: string;
  time: Clock;
  logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

/**
 * Renews this node's lease for its apps with automatic failover, and stops those apps if it cannot.
 * An app stays covered until Consul has accepted a lease that omits it.
 */
export interface LeaseKeeper {
  /**
   * Connects the keeper to the app records.
   * @param apps returns this node's apps with automatic failover, or undefined if not yet known
   * @param start restarts the stopped apps once the lease is held again
   */
  trackApps(apps: () => readonly string[] | undefined, start: RestartApp): void;
  /** Returns whether a lease in Consul may name the app, so that its slave may take it over. */
  covers(app: string): boolean;
  /**
   * Returns true if the app must not start here, because the lease may have expired or the app's
   * master is not known yet.
   */
  forbids(app: string): boolean;
  /** Maintains the lease until `close` is called. Never throws. */
  run(): Promise<void>;
  /**
   * Records in the lease that the peer is stopping while its apps keep running. If that fails, it
   * stops the apps.
   */
  close(): Promise<void>;
}

export function createLeaseKeeper(deps: LeaseKeeperDeps): LeaseKeeper {
  const { node, kv, file, boot, time, logger } = deps;
  const key = leaseKey(node);
  const incarnation = randomUUID();
  const closing = new AbortController();
  const { signal } = closing;
  const previous = file.value();
  const isSameBoot = previous?.boot === boot;
  const previousIncarnation = isSameBoot ? previous?.incarnation : undefined;
  const earlier =
    previousIncarnation === undefined
      ? []
      : [previousIncarnation, ...(previous?.earlier ?? [])].slice(0, MAX_EARLIER_INCARNATIONS);
  let desiredApps: () => readonly string[] | undefined = () => undefined;
  let start: RestartApp = async () => false;
  /** The apps that a lease in Consul may name, and that their slaves may therefore take over. */
  let covered = new Set(previous?.guarded ? previous.apps : []);
  let renewedAt = (isSameBoot ? previous?.renewedAt : null) ?? Number.NEGATIVE_INFINITY;
  /** Until this time, a starting peer tries to renew the lease before it stops any app. */
  let graceUntil = isSameBoot ? time.now() + LEASE_STARTUP_GRACE_MS : Number.NEGATIVE_INFINITY;
  /**
   * The previous incarnation's state is missing, and the lease has not been read from Consul yet.
   */
  let isStateUnknown = previous === null;
  /** The lease's modifyIndex in Consul, or undefined if it must be read first. */
  let index: number | undefined;
  let counter = 0;
  const enforcer = createLeaseEnforcer(deps.stop, logger);

  const isHeld = () => time.now() - renewedAt < LEASE_STOP_AFTER_MS;
  const mustStop = () => covered.size > 0 && !isHeld() && time.now() >= graceUntil;

  const persist = (guarded: boolean) =>
    logFailedWrite(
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

  async function enforceLoop(): Promise<void> {
    while (!signal.aborted) {
      if (mustStop()) await stopAll();
      await time.sleep(LEASE_CHECK_INTERVAL_MS, signal);
    }
  }

  /**
   * Returns whether this peer or its direct predecessor wrote the lease. A lease from an earlier
   * incarnation was restored from a Consul backup, which may predate a takeover. Such a lease is
   * accepted only while the lease is still held, because then no takeover can have happened.
   */
  function isOurs(found: KvEntry): boolean {
    const lease = parseLease(found.value);
    if (lease === undefined || lease.taken_by !== undefined) return false;
    const isLatest = lease.incarnation === incarnation || lease.incarnation === previousIncarnation;
    return isLatest || (isHeld() && earlier.includes(lease.incarnation));
  }

  /**
   * Reads the lease and returns its index. A foreign lease means that ours was lost, so the apps
   * are stopped before it is acquired again.
   */
  async function readLease(deadline: AbortSignal): Promise<number> {
    const found = await kv.get(key, { consistent: true, signal: deadline });
    isStateUnknown = false;
    const lease = found && parseLease(found.value);
    // A renewal that got no response may have been applied late.
    if (lease?.guarded) for (const app of lease.apps) covered.add(app);
    if (found === undefined || isOurs(found)) return found?.modifyIndex ?? 0;
    renewedAt = Number.NEGATIVE_INFINITY;
    graceUntil = Number.NEGATIVE_INFINITY;
    while (!(await stopAll())) {
      signal.throwIfAborted();
      await time.sleep(LEASE_CHECK_INTERVAL_MS, signal);
    }
    return found.modifyIndex;
  }

  /** Makes one attempt to write the lease for these apps. Returns whether Consul accepted it. */
  async function renew(apps: readonly string[], guarded: boolean, deadline: AbortSignal): Promise<boolean> {
    index ??= await readLease(deadline);
    const sentAt = time.now();
    // If no valid lease has named any app, no takeover can have happened before this renewal.
    if (covered.size === 0) renewedAt = sentAt;
    const hasNewApps = apps.some((app) => !covered.has(app));
    covered = new Set([...covered, ...apps]);
    // Store new apps on disk first, because Consul may apply the write without responding.
    if (hasNewApps) await persist(true);
    counter += 1;
    const value = formatLease({ incarnation, counter, apps: [...apps], guarded } satisfies Lease);
    const expected = index;
    // The outcome of the write, and so the index, is unknown until there is a response.
    index = undefined;
    const result = await kv.transaction([{ op: 'cas', key, value, index: expected }], deadline);
    if (!result.ok) return false;
    index = result.indexes.get(key);
    renewedAt = sentAt;
    covered = new Set(apps);
    const persisted = persist(guarded);
    if (!guarded) await persisted;
    return true;
  }

  /** Deletes the lease when no app needs it any longer. */
  async function deleteLease(deadline: AbortSignal): Promise<void> {
    index ??= await readLease(deadline);
    if (index > 0) {
      const expected = index;
      index = undefined;
      const result = await kv.transaction([{ op: 'delete-cas', key, index: expected }], deadline);
      if (!result.ok) return;
    }
    index = undefined;
    covered.clear();
    await persist(false);
  }

  async function syncLease(): Promise<boolean> {
    const isIdle = () => covered.size === 0 && (desiredApps() ?? []).length === 0;
    if (isIdle() && !isStateUnknown) return true;
    const deadline = startDeadline(time, LEASE_RENEW_TIMEOUT_MS, signal);
    try {
      if (isStateUnknown) index = await readLease(deadline.signal);
      if (isIdle()) return true;
      const apps = desiredApps() ?? [...covered];
      if (apps.length > 0) return await renew(apps, true, deadline.signal);
      await deleteLease(deadline.signal);
      return true;
    } finally {
      deadline.done();
    }
  }

  async function renewLoop(): Promise<void> {
    const errors = createLogFilter();
    while (!signal.aborted) {
      let done = false;
      try {
        done = await syncLease();
        if (errors.clear()) logger.info('Renewal of the failover lease works again');
      } catch (thrown) {
        const { message } = asCoveyError(thrown);
        if (!signal.aborted && errors.isNew(message))
          logger.warn(`Cannot renew the failover lease: ${message}`);
        // An old lease in Consul may name these apps, so treat them as covered.
        if (isStateUnknown) covered = new Set([...covered, ...(desiredApps() ?? [])]);
      }
      if (done && (covered.size === 0 || isHeld())) void enforcer.startAgain(start, signal);
      await time.sleep(done ? LEASE_RENEW_INTERVAL_MS : LEASE_RENEW_RETRY_MS, signal);
    }
  }

  return {
    trackApps: (apps, startAgain) => {
      desiredApps = apps;
      start = startAgain;
    },
    covers: (app) => covered.has(app),
    forbids: (app) => {
      const desired = desiredApps();
      if (isStateUnknown && desired?.includes(app)) return !isHeld();
      return covered.has(app) && (desired === undefined || !isHeld());
    },
    run: async () => {
      await Promise.all([renewLoop(), enforceLoop()]);
    },
    close: async () => {
      closing.abort(new CoveyError('cancelled', 'The peer is shutting down.'));
      if (covered.size === 0) return;
      const deadline = startDeadline(time, LEASE_RENEW_TIMEOUT_MS, new AbortController().signal);
      let isRecorded = false;
      // Retry, because a renewal that was in flight may change the index.
      while (!isRecorded && isHeld() && !deadline.signal.aborted) {
        // If all attempts fail, the apps are stopped below.
        isRecorded = await renew([...covered], false, deadline.signal).catch(() => false);
        if (!isRecorded) await time.sleep(LEASE_RENEW_RETRY_MS, deadline.signal);
      }
      deadline.done();
      if (isRecorded) return;
      logger.warn(
        'Stopping the apps with automatic failover because the peer cannot record its shutdown in Consul',
      );
      await stopAll();
    },
  };
}
