import { randomUUID } from 'node:crypto';
import type { Kv, KvEntry } from '../consul/kv.ts';
import { type Clock, startDeadline } from '../lib/clock.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { poll } from '../lib/retry.ts';
import { logFailedWrite } from '../lib/state-file.ts';
import { createLeaseConfirmations, type RequestConfirmation } from './confirmations.ts';
import { ANY_SLAVE, createCoverage, type LeasedApps, NEVER } from './coverage.ts';
import { createLeaseDeadlines } from './deadlines.ts';
import { createLeaseEnforcer, type EnforcerDeps, type LeaseEnforcer, type RestartApp } from './enforcer.ts';
import type { LeaseFile } from './file.ts';
import { createHandovers, type Handovers } from './handovers.ts';
import type { AcceptedRenewal } from './stall-renewals.ts';
import {
  DEFAULT_LEASE_TERM_MS,
  HANDOVER_GRACE_SECONDS,
  HANDOVER_KILL_AFTER_MS,
  LEASE_CHECK_INTERVAL_MS,
  LEASE_CONFIRM_AFTER_MS,
  LEASE_CONFIRM_INTERVAL_MS,
  LEASE_EPOCH_INTERVAL_MS,
  LEASE_RENEW_INTERVAL_MS,
  LEASE_RENEW_RETRY_MS,
  LEASE_RENEW_TIMEOUT_MS,
  LEASE_SLOW_TIMEOUT_MS,
  MAX_LEASE_TERM_MS,
  WATCHDOG_SLACK_MS,
} from './timing.ts';
import { formatLease, type Lease, leaseKey, parseLease } from './value.ts';

const MAX_EARLIER_INCARNATIONS = 100;

/** One in this many consecutive attempts to renew the lease has the longer timeout. */
const RENEWAL_CYCLE = 4;

export interface LeaseKeeperDeps extends EnforcerDeps {
  node: string;
  kv: Pick<Kv, 'get' | 'transaction'>;
  /** If absent, no slave confirms the lease. */
  confirm?: RequestConfirmation;
  /** Is called after each renewal with which the renewal thread may continue. */
  onRenewed?(renewal: AcceptedRenewal): void;
  /** How long the keeper leaves the lease and the apps to the watchdog before it starts. */
  delayMs?: number;
  file: LeaseFile;
  /** The current boot ID. See `bootId`. */
  boot: string;
  time: Clock;
  logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

/** The keeper's access to the app records. */
export interface LeaseRecords {
  /** Returns this node's apps with automatic failover, or undefined if they are not known yet. */
  apps(): readonly string[] | undefined;
  /** Returns the slave of one of the apps, and its failover delay in milliseconds. */
  failoverOf(app: string): { slave: string; afterMs: number } | undefined;
  /** Returns false while a peer is too old to be supported. It may ignore terms longer than the default. */
  supportsTerms(): boolean;
  /** Queries Consul's leader for the app. The result is `undecided` while a failover may be in progress. */
  locate(app: string, signal: AbortSignal): Promise<'here' | 'moved' | 'undecided'>;
  /** Restarts a killed app once its lease is valid again. */
  start: RestartApp;
}

/**
 * Renews this node's lease for its apps with automatic failover. If it cannot, and an app's slave does not
 * confirm the lease either, the app is frozen until it is known whether it has failed over.
 */
export interface LeaseKeeper extends Pick<LeaseEnforcer, 'interruptionOf' | 'requestRestart'> {
  trackApps(records: LeaseRecords): void;
  /** Returns whether a lease in Consul may name the app, so that its slave may take it over. */
  covers(app: string): boolean;
  /** Returns true if the app must not run here, because it may have failed over. */
  forbids(app: string): boolean;
  /** Returns true while the app is frozen, and may still continue here. */
  isPaused(app: string): boolean;
  handovers: Pick<Handovers, 'apps' | 'release' | 'releaseAtClose' | 'end'> & {
    /** Freezes the app while `work` runs. That is not a handover yet, so the app then continues. */
    whileFrozen(app: string, work: () => Promise<void>): Promise<void>;
    /**
     * Begins the app's handover, and tries once to stop it. Returns true if none of its processes runs,
     * and false if the call must be repeated.
     */
    stop(app: string, through: 'docker' | 'watchdog'): Promise<boolean>;
  };
  /** Maintains the lease until `close` is called. Never throws. */
  run(): Promise<void>;
  /**
   * Records in the lease that the peer is stopping while its apps keep running. If that fails, the
   * apps are frozen as after a crash.
   * @param options.isFailure lets the lease expire instead
   */
  close(options?: { isFailure: boolean }): Promise<void>;
}

export function createLeaseKeeper(deps: LeaseKeeperDeps): LeaseKeeper {
  const { node, kv, file, boot, time, logger, watchdog, confirm, delayMs = 0 } = deps;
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
  let records: LeaseRecords | undefined;
  const coverage = createCoverage(previous, isSameBoot);
  /** The previous incarnation's state is missing, and the lease has not been read from Consul yet. */
  let isStateUnknown = previous === null;
  /** The lease's modifyIndex in Consul, or undefined if it must be read first. */
  let index: number | undefined;
  let counter = 0;
  /** The incarnation whose lease this peer has replaced. */
  let follows: string | undefined;
  const locating = new Set<string>();
  const errors = createLogFilter();
  const handovers = createHandovers([]);
  /** When the last write of the file has finished. */
  let persistedAt = time.now();
  const enforcer = createLeaseEnforcer(deps);
  const confirmations =
    confirm && createLeaseConfirmations({ confirm, time, logger }, isSameBoot ? previous?.confirmations : {});
  const deadlines = createLeaseDeadlines(
    { coverage, handovers, confirmations, watchdog, time },
    previous,
    isSameBoot,
  );

  const { isHeld } = deadlines;
  const isOverdue = (app: string) => time.now() >= (deadlines.of(app)?.freezeAt ?? Number.POSITIVE_INFINITY);
  const isHandedOver = (app: string) => handovers.killAt(app) !== undefined;

  /** The slave may have taken the app over, also from an unguarded lease, so the app must be located. */
  function inheritHandovers(apps: readonly string[]): void {
    coverage.add({ apps: apps.filter((app) => !coverage.apps.has(app)) }, NEVER);
    for (const app of apps) if (!isHandedOver(app)) handovers.begin(app, NEVER);
  }
  inheritHandovers(previous?.handovers ?? []);

  function forbids(app: string): boolean {
    if (isHandedOver(app) || (isStateUnknown && records?.apps()?.includes(app))) return true;
    // The renewal thread may have renewed the lease while the event loop was blocked.
    if (isOverdue(app) && !signal.aborted) deadlines.update();
    return isOverdue(app);
  }

  function isPaused(app: string): boolean {
    const { freezeAt = NEVER, killAt = NEVER } = (forbids(app) && deadlines.of(app)) || {};
    return Number.isFinite(freezeAt) && time.now() < killAt && !isHandedOver(app);
  }

  const persist = (guarded: boolean) =>
    logFailedWrite(
      logger,
      file.set({
        boot,
        incarnation,
        earlier,
        guarded,
        ...coverage.stored(),
        confirmations: confirmations?.stored(),
        ...deadlines.stored(),
        handovers: handovers.apps(),
      }),
    ).then(() => {
      persistedAt = time.now();
    });

  /**
   * Stores a handover, so that the next peer does not run the app. A hanging disk can block the write for
   * ever, but the stored lease has then expired after one term, which has the same effect.
   */
  async function persistHandover(app: string): Promise<void> {
    const expiresAt = persistedAt + (coverage.apps.get(app)?.termMs ?? DEFAULT_LEASE_TERM_MS);
    const stored = new AbortController();
    await Promise.race([persist(true), time.sleep(Math.max(0, expiresAt - time.now()), stored.signal)]);
    stored.abort();
  }

  async function stopForHandover(app: string, through: 'docker' | 'watchdog'): Promise<boolean> {
    const isNew = !isHandedOver(app);
    const orderedAt = time.now();
    handovers.begin(app, through === 'docker' ? orderedAt + HANDOVER_KILL_AFTER_MS : orderedAt);
    enforcer.requestRestart(app);
    deadlines.update();
    if (isNew) await persistHandover(app);
    if (through === 'docker') return (await enforcer.stop([app], HANDOVER_GRACE_SECONDS)).length > 0;
    await time.sleep(WATCHDOG_SLACK_MS, signal);
    return (watchdog?.appliedAt() ?? 0) > orderedAt;
  }

  /** The slave of an app that has been killed is not asked, because only Consul can restart that app. */
  function slavesToAsk(olderThan: number): string[] {
    const running = deadlines.confirmableBefore(olderThan).filter(({ app }) => !enforcer.hasKilled(app));
    return [...new Set(running.flatMap(({ slaves }) => slaves))];
  }

  async function requestConfirmation(slave: string): Promise<void> {
    await confirmations?.request(slave, signal);
    if (signal.aborted) return;
    deadlines.update();
    // A restarted peer needs the epochs.
    if (!isHeld()) void persist(true);
  }

  async function confirmLoop(): Promise<void> {
    let epochsDueAt = NEVER;
    const askSlaves = () => {
      const areEpochsDue = time.now() >= epochsDueAt && isHeld() && records !== undefined;
      if (areEpochsDue) epochsDueAt = time.now() + LEASE_EPOCH_INTERVAL_MS;
      const olderThan = areEpochsDue ? Number.POSITIVE_INFINITY : time.now() - LEASE_CONFIRM_AFTER_MS;
      for (const slave of slavesToAsk(olderThan)) void requestConfirmation(slave);
    };
    await poll(askSlaves, { intervalMs: LEASE_CONFIRM_INTERVAL_MS, clock: time }, signal);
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

  /** Reads the lease and returns its index. */
  async function readLease(deadline: AbortSignal): Promise<number> {
    const found = await kv.get(key, { consistent: true, signal: deadline });
    isStateUnknown = false;
    const lease = found && parseLease(found.value);
    const isForeign = found !== undefined && !isOurs(found);
    // A renewal that got no response may have been applied late.
    if (lease?.guarded) coverage.add(lease, isForeign ? NEVER : deadlines.renewedAt());
    inheritHandovers(Object.keys(lease?.released ?? {}));
    if (lease?.incarnation === incarnation) counter = Math.max(counter, lease.counter);
    else if (lease) follows = lease.incarnation;
    if (isForeign) deadlines.noteRevocation();
    deadlines.update();
    return found?.modifyIndex ?? 0;
  }

  /** Finds out whether an app has failed over, after a renewal at `renewedAt` that came too late for it. */
  async function locate(app: string, renewedAt: number): Promise<void> {
    if (records === undefined || locating.has(app)) return;
    locating.add(app);
    const deadline = startDeadline(time, LEASE_SLOW_TIMEOUT_MS, signal);
    try {
      const location = await records.locate(app, deadline.signal);
      errors.clear(app);
      if (signal.aborted || location === 'undecided') return;
      deadlines.noteLocation(app, location, renewedAt);
      const isGone = location === 'moved' && (await enforcer.stop([app], 0)).length > 0;
      // Outdated records would make the next lease cover the app as a new one.
      if (signal.aborted || !isGone || records.apps()?.includes(app) !== false) return;
      deadlines.forget(app);
      await persist(true);
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      if (!signal.aborted && errors.isNew(message, app))
        logger.warn({ app }, `Cannot check whether the app has failed over: ${message}`);
    } finally {
      deadline.done();
      locating.delete(app);
    }
  }

  function noteAccepted(named: LeasedApps, sentAt: number): void {
    for (const app of deadlines.noteRenewal(named, sentAt)) void locate(app, sentAt);
  }

  /** Until the records are known, an app keeps its term and the slave that was added last. */
  function describeApps(apps: readonly string[]): LeasedApps {
    const supportsTerms = records?.supportsTerms();
    const described = apps.map((app) => {
      const [failover, covered] = [records?.failoverOf(app), coverage.apps.get(app)];
      const termMs = Math.min(failover?.afterMs ?? covered?.termMs ?? 0, MAX_LEASE_TERM_MS);
      return { app, slave: failover?.slave ?? covered?.slaves.at(-1) ?? ANY_SLAVE, termMs };
    });
    const slaves = described.flatMap(({ app, slave }) => (slave === ANY_SLAVE ? [] : [[app, slave]]));
    const terms = described.flatMap(({ app, termMs }) =>
      supportsTerms !== false && termMs > DEFAULT_LEASE_TERM_MS ? [[app, termMs]] : [],
    );
    return {
      apps: [...apps],
      slaves: Object.fromEntries(slaves),
      ...(terms.length > 0 && { terms: Object.fromEntries(terms) }),
    };
  }

  /** Makes one attempt to write the lease for these apps. Returns whether Consul accepted it. */
  async function renew(apps: readonly string[], guarded: boolean, deadline: AbortSignal): Promise<boolean> {
    index ??= await readLease(deadline);
    const sentAt = time.now();
    const named = describeApps(apps);
    // Store new apps on disk first, because Consul may apply the write without responding.
    if (coverage.add(named, sentAt)) {
      deadlines.update();
      await persist(true);
    }
    counter += 1;
    const { released, accepted } = handovers.nextLease(guarded);
    const lease: Lease = {
      incarnation,
      counter,
      ...named,
      guarded,
      ...(follows && { follows }),
      ...(watchdog?.appliedAt() !== undefined && { watched: true }),
      ...(Object.keys(released).length > 0 && { released }),
    };
    const expected = index;
    // The outcome of the write, and so the index, is unknown until there is a response.
    index = undefined;
    const value = formatLease(lease);
    const result = await kv.transaction([{ op: 'cas', key, value, index: expected }], deadline);
    if (!result.ok) return false;
    index = result.indexes.get(key);
    accepted();
    noteAccepted(guarded ? named : { apps: [] }, sentAt);
    // Without a watchdog, a blocked peer must let its lease expire, because it could freeze nothing.
    if (guarded && lease.watched) deps.onRenewed?.({ key, lease, sentAt });
    const persisted = persist(guarded);
    if (!guarded) await persisted;
    return true;
  }

  /** Deletes the lease when no app needs it any longer. */
  async function deleteLease(deadline: AbortSignal): Promise<void> {
    const expected = index ?? (await readLease(deadline));
    index = undefined;
    const sentAt = time.now();
    if (expected > 0 && !(await kv.transaction([{ op: 'delete-cas', key, index: expected }], deadline)).ok)
      return;
    noteAccepted({ apps: [] }, sentAt);
    await persist(coverage.apps.size > 0);
  }

  async function syncLease(timeoutMs: number): Promise<boolean> {
    const isIdle = () => coverage.apps.size === 0 && (records?.apps() ?? []).length === 0;
    if (isIdle() && !isStateUnknown) {
      // No slave can take an app over.
      const hadHandovers = handovers.apps().length > 0;
      handovers.nextLease().accepted();
      deadlines.update();
      if (hadHandovers) await persist(false);
      return true;
    }
    const deadline = startDeadline(time, timeoutMs, signal);
    try {
      if (isStateUnknown) index = await readLease(deadline.signal);
      if (isIdle()) return true;
      const apps = records?.apps() ?? [...coverage.apps.keys()];
      if (apps.length > 0) return await renew(apps, true, deadline.signal);
      await deleteLease(deadline.signal);
      return true;
    } finally {
      deadline.done();
    }
  }

  async function renewLoop(): Promise<void> {
    let failures = 0;
    const sync = async () => {
      let done = false;
      try {
        const mayBeSlow = failures % RENEWAL_CYCLE === RENEWAL_CYCLE - 1;
        done = await syncLease(mayBeSlow ? LEASE_SLOW_TIMEOUT_MS : LEASE_RENEW_TIMEOUT_MS);
        failures = 0;
        if (errors.clear()) logger.info('Renewal of the failover lease works again');
      } catch (thrown) {
        failures += 1;
        const { message } = asCoveyError(thrown);
        if (!signal.aborted && errors.isNew(message))
          logger.warn(`Cannot renew the failover lease: ${message}`);
        // An old lease in Consul may name these apps, so treat them as covered.
        if (isStateUnknown) coverage.add({ apps: [...(records?.apps() ?? [])] }, NEVER);
      }
      if (done && records) enforcer.startAgain(records.start, (app) => !forbids(app), signal);
      return done;
    };
    const times = { intervalMs: LEASE_RENEW_INTERVAL_MS, retryMs: LEASE_RENEW_RETRY_MS, clock: time };
    await poll(sync, times, signal);
  }

  /** Returns whether Consul has recorded that the peer stops while its apps keep running. */
  async function recordShutdown(): Promise<boolean> {
    // Retry, because a renewal that was in flight may change the index.
    while (isHeld()) {
      const deadline = startDeadline(time, LEASE_RENEW_TIMEOUT_MS, new AbortController().signal);
      // The caller handles the failure of all attempts.
      const isRecorded = await renew([...coverage.apps.keys()], false, deadline.signal).catch(() => false);
      deadline.done();
      if (isRecorded) return true;
      await time.sleep(LEASE_RENEW_RETRY_MS, new AbortController().signal);
    }
    return false;
  }

  /** Gives the next peer a full term to start in. Without a watchdog, nothing would freeze the apps in time. */
  async function leaveGuarded(): Promise<void> {
    logger.warn(
      'Apps with automatic failover pause unless the peer is back soon, because it cannot record its shutdown in Consul',
    );
    const asked = slavesToAsk(Number.POSITIVE_INFINITY);
    await Promise.all(asked.map((slave) => confirmations?.request(slave, new AbortController().signal)));
    deadlines.update();
    await persist(true);
    const apps = [...coverage.apps.keys()];
    if (watchdog?.appliedAt() === undefined && !(await deps.freeze(apps)))
      await enforcer.stop(apps, HANDOVER_GRACE_SECONDS);
  }

  return {
    trackApps: (current) => {
      records = current;
    },
    covers: (app) => coverage.apps.has(app),
    forbids,
    isPaused,
    interruptionOf: enforcer.interruptionOf,
    requestRestart: enforcer.requestRestart,
    handovers: { ...handovers, stop: stopForHandover, whileFrozen: deadlines.whileFrozen },
    run: async () => {
      if (delayMs > 0) await time.sleep(delayMs, signal);
      const enforce = () => enforcer.enforce(deadlines.update(), deadlines.isOrdered);
      const enforceLoop = () => poll(enforce, { intervalMs: LEASE_CHECK_INTERVAL_MS, clock: time }, signal);
      await Promise.all([renewLoop(), confirmLoop(), enforceLoop()]);
    },
    close: async (options) => {
      closing.abort(new CoveyError('cancelled', 'The peer is shutting down.'));
      if (coverage.apps.size > 0 && !options?.isFailure && !(await recordShutdown())) await leaveGuarded();
    },
  };
}
