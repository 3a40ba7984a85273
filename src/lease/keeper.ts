import { randomUUID } from 'node:crypto';
import { projectOf } from '../app/identity.ts';
import type { Kv, KvEntry } from '../consul/kv.ts';
import { type Clock, startDeadline } from '../lib/clock.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { poll } from '../lib/retry.ts';
import { logFailedWrite } from '../lib/state-file.ts';
import { createLeaseConfirmations, type RequestConfirmation } from './confirmations.ts';
import { createLeaseEnforcer, type RestartApp } from './enforcer.ts';
import type { LeaseFile } from './file.ts';
import { createHandovers, type Handovers } from './handovers.ts';
import type { StopApps } from './stopping.ts';
import {
  HANDOVER_KILL_AFTER_MS,
  LEASE_CHECK_INTERVAL_MS,
  LEASE_CONFIRM_AFTER_MS,
  LEASE_CONFIRM_INTERVAL_MS,
  LEASE_PROMISE_MS,
  LEASE_RENEW_INTERVAL_MS,
  LEASE_RENEW_RETRY_MS,
  LEASE_RENEW_TIMEOUT_MS,
  LEASE_STARTUP_GRACE_MS,
  LEASE_STOP_AFTER_MS,
  WATCHDOG_FREEZE_AFTER_MS,
  WATCHDOG_KILL_AFTER_MS,
  WATCHDOG_SLACK_MS,
} from './timing.ts';
import { formatLease, type Lease, leaseKey, parseLease, slaveInLease } from './value.ts';
import type { AppDeadline, Watchdog } from './watchdog.ts';

const MAX_EARLIER_INCARNATIONS = 100;

/** Stands for the slave of an app in a lease that names none. It never confirms the lease. */
const ANY_SLAVE = '';

export interface LeaseKeeperDeps {
  node: string;
  kv: Pick<Kv, 'get' | 'transaction'>;
  stop: StopApps;
  /** If absent, no slave confirms the lease. */
  confirm?: RequestConfirmation;
  /** If absent, only this peer stops the apps. */
  watchdog?: Watchdog;
  /** How long the keeper leaves the lease and the apps to the watchdog before it starts. */
  delayMs?: number;
  file: LeaseFile;
  /** The current boot ID. See `bootId`. */
  boot: string;
  time: Clock;
  logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

/**
 * Renews this node's lease for its apps with automatic failover, and stops an app if it cannot, unless
 * the app's slave confirms the lease. An app stays covered until Consul has accepted a lease that omits it.
 */
export interface LeaseKeeper {
  /**
   * Connects the keeper to the app records.
   * @param apps returns this node's apps with automatic failover, or undefined if not yet known
   * @param start restarts the stopped apps once the lease is held again
   * @param slaveOf returns the slave of one of the apps
   */
  trackApps(
    apps: () => readonly string[] | undefined,
    start: RestartApp,
    slaveOf?: (app: string) => string | undefined,
  ): void;
  /** Returns whether a lease in Consul may name the app, so that its slave may take it over. */
  covers(app: string): boolean;
  /**
   * Returns true if the app must not start here, because the lease may have expired or the app's
   * master is not known yet. It is known for an app that has kept running since the previous peer.
   */
  forbids(app: string): boolean;
  handovers: Pick<Handovers, 'apps' | 'release' | 'end'> & {
    /**
     * Begins the app's handover, and tries once to stop it. Returns true if none of its processes runs,
     * and false if the call must be repeated.
     */
    stop(app: string, through: 'docker' | 'watchdog'): Promise<boolean>;
  };
  /** Maintains the lease until `close` is called. Never throws. */
  run(): Promise<void>;
  /**
   * Records in the lease that the peer is stopping while its apps keep running. If that fails, it
   * stops the apps whose slaves do not confirm the lease.
   * @param options.isFailure lets the lease expire instead, as after a crash
   */
  close(options?: { isFailure: boolean }): Promise<void>;
}

export function createLeaseKeeper(deps: LeaseKeeperDeps): LeaseKeeper {
  const { node, kv, file, boot, time, logger, watchdog, delayMs = 0 } = deps;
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
  let slaveOf: (app: string) => string | undefined = () => undefined;
  /** The apps that a lease in Consul may name, each with the slaves that may therefore take it over. */
  let covered = new Map(
    (previous?.guarded ? previous.apps : []).map((app) => [app, previous?.slaves?.[app] ?? [ANY_SLAVE]]),
  );
  let renewedAt = (isSameBoot ? previous?.renewedAt : null) ?? Number.NEGATIVE_INFINITY;
  /** Until this time, a starting peer tries to renew the lease before it stops any app. */
  let graceUntil = isSameBoot ? time.now() + delayMs + LEASE_STARTUP_GRACE_MS : Number.NEGATIVE_INFINITY;
  /**
   * The previous incarnation's state is missing, and the lease has not been read from Consul yet.
   */
  let isStateUnknown = previous === null;
  /** The lease's modifyIndex in Consul, or undefined if it must be read first. */
  let index: number | undefined;
  let counter = 0;
  /** False once Consul has recorded that this peer stops while its apps keep running. */
  let isGuarded = true;
  /** The incarnation whose lease this peer has replaced. */
  let follows: string | undefined;
  const handovers = createHandovers(previous?.handovers ?? []);
  const enforcer = createLeaseEnforcer(deps.stop, logger);
  const { confirm } = deps;
  const confirmations =
    confirm &&
    createLeaseConfirmations(
      { confirm, renewedAt: () => renewedAt, time, logger },
      isSameBoot ? previous?.confirmations : {},
    );

  const isRecent = (at: number) => time.now() - at < LEASE_STOP_AFTER_MS;
  const isHeld = () => isRecent(renewedAt);
  /** Returns the time up to which all slaves that may take the app over have confirmed the lease. */
  const confirmedAt = (app: string) =>
    Math.min(
      ...(covered.get(app) ?? [ANY_SLAVE]).map(
        (slave) => confirmations?.timeOf(slave) ?? Number.NEGATIVE_INFINITY,
      ),
    );
  const validAt = (app: string) => Math.max(renewedAt, confirmedAt(app));
  const isHandedOver = (app: string) => handovers.killAt(app) !== undefined;
  const mayRun = (app: string) => !isHandedOver(app) && isRecent(validAt(app));
  const expiredApps = () => (isHeld() ? [] : [...covered.keys()].filter((app) => !mayRun(app)));
  const watchedApps = () => [...new Set([...(isGuarded ? covered.keys() : []), ...handovers.apps()])];
  /** The apps that the previous peer has just left running. Restarting one of their containers adds no writer. */
  const inherited = (isSameBoot ? (previous?.running ?? []) : []).filter(
    (app) => time.now() - validAt(app) < WATCHDOG_KILL_AFTER_MS,
  );
  const runningApps = () => (desiredApps() ?? inherited).filter((app) => !enforcer.hasStopped(app));

  /** The watchdog kills an app at once if this peer is stopping it, because it will not be thawed. */
  function deadlineOf(app: string): AppDeadline {
    const freezeAt = Math.min(
      validAt(app) + WATCHDOG_FREEZE_AFTER_MS,
      handovers.killAt(app) ?? Number.POSITIVE_INFINITY,
    );
    const isStopping = isHandedOver(app) || (!mayRun(app) && time.now() >= graceUntil);
    // On a full disk, a starting peer has read an outdated `renewedAt`.
    const killAt = Math.max(validAt(app) + WATCHDOG_KILL_AFTER_MS, graceUntil);
    return { app, freezeAt, killAt: isStopping ? freezeAt : killAt };
  }
  const updateWatchdog = () => watchdog?.setDeadlines(watchedApps().map(deadlineOf));

  /** Adds the apps of a lease to `covered`. Returns whether that has changed anything. */
  function cover(lease: Pick<Lease, 'apps' | 'slaves'>): boolean {
    let hasChanged = false;
    for (const app of lease.apps) {
      const known = covered.get(app) ?? [];
      const slave = slaveInLease(lease, app) ?? ANY_SLAVE;
      if (known.includes(slave)) continue;
      covered.set(app, [...known, slave]);
      hasChanged = true;
    }
    return hasChanged;
  }

  const persist = (guarded: boolean) =>
    logFailedWrite(
      logger,
      file.set({
        boot,
        incarnation,
        earlier,
        guarded,
        apps: [...covered.keys()].toSorted(),
        slaves: Object.fromEntries(covered),
        confirmations: confirmations?.stored(),
        running: runningApps(),
        handovers: handovers.apps(),
        watched: watchedApps().map(projectOf),
        renewedAt: Number.isFinite(renewedAt) ? renewedAt : null,
      }),
    );

  /** Resolves to true only if none of the apps was running. */
  async function stopApps(apps: readonly string[]): Promise<boolean> {
    if (apps.length === 0) return true;
    updateWatchdog();
    return await enforcer.stopAll(apps, time.now() - Math.min(...apps.map(validAt)));
  }

  async function stopForHandover(app: string, through: 'docker' | 'watchdog'): Promise<boolean> {
    const isNew = !isHandedOver(app);
    const orderedAt = time.now();
    handovers.begin(app, through === 'docker' ? orderedAt + HANDOVER_KILL_AFTER_MS : orderedAt);
    updateWatchdog();
    if (isNew) await persist(true);
    if (through === 'docker') return await stopApps([app]);
    await time.sleep(WATCHDOG_SLACK_MS, signal);
    return (watchdog?.appliedAt() ?? 0) > orderedAt;
  }

  async function enforceLoop(): Promise<void> {
    while (!signal.aborted) {
      const killed = watchdog?.takeKilled([...covered.keys()]) ?? [];
      for (const { app, at } of killed) enforcer.noteStopped(app, Date.now() - (time.now() - at));
      // This makes sure that Docker has noticed, and that the apps are started again.
      await stopApps(killed.map(({ app }) => app));
      if (time.now() >= graceUntil) await stopApps(expiredApps());
      const sleptAt = time.now();
      await time.sleep(LEASE_CHECK_INTERVAL_MS, signal);
      // An overloaded peer has had no chance to renew the lease, and the watchdog has covered for it.
      if (time.now() - sleptAt > LEASE_STARTUP_GRACE_MS && watchdog?.appliedAt() !== undefined) {
        const promises = [...covered.keys()].map((app) => validAt(app) + LEASE_PROMISE_MS);
        graceUntil = Math.max(graceUntil, Math.min(time.now() + LEASE_STARTUP_GRACE_MS, ...promises));
      }
    }
  }

  /** The slave of an app that has been stopped is not asked, so that it is free to take over. */
  async function requestConfirmations(until: AbortSignal): Promise<void> {
    const running = [...covered].filter(([app]) => mayRun(app) || time.now() < graceUntil);
    const slaves = new Set(running.flatMap(([, each]) => each).filter((slave) => slave !== ANY_SLAVE));
    if (confirmations === undefined || slaves.size === 0) return;
    await confirmations.request([...slaves], until);
    if (!until.aborted) updateWatchdog();
  }

  async function confirmLoop(): Promise<void> {
    const confirm = async () => {
      if (time.now() - renewedAt > LEASE_CONFIRM_AFTER_MS && covered.size > 0) {
        await requestConfirmations(signal);
        // A restarted peer needs the epochs. `close` stores the last state itself.
        if (!signal.aborted && !isHeld()) void persist(true);
      }
    };
    await poll(confirm, { intervalMs: LEASE_CONFIRM_INTERVAL_MS, clock: time }, signal);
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
   * whose slaves have not confirmed it are stopped before it is acquired again.
   */
  async function readLease(deadline: AbortSignal): Promise<number> {
    const found = await kv.get(key, { consistent: true, signal: deadline });
    isStateUnknown = false;
    const lease = found && parseLease(found.value);
    // A renewal that got no response may have been applied late.
    if (lease?.guarded) cover(lease);
    for (const app of Object.keys(lease?.released ?? {}))
      if (!isHandedOver(app)) handovers.begin(app, Number.NEGATIVE_INFINITY);
    if (lease && lease.incarnation !== incarnation) follows = lease.incarnation;
    if (found === undefined || isOurs(found)) return found?.modifyIndex ?? 0;
    renewedAt = Number.NEGATIVE_INFINITY;
    graceUntil = Number.NEGATIVE_INFINITY;
    while (!(await stopApps(expiredApps()))) {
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
    // Before the records are known, an app keeps the slave that was added last.
    const named = apps.map((app) => [app, slaveOf(app) ?? covered.get(app)?.at(-1) ?? ANY_SLAVE] as const);
    const slaves = Object.fromEntries(named.filter(([, slave]) => slave !== ANY_SLAVE));
    // Store new apps on disk first, because Consul may apply the write without responding.
    if (cover({ apps: [...apps], slaves })) {
      updateWatchdog();
      await persist(true);
    }
    counter += 1;
    const { released, accepted } = handovers.nextLease();
    const value = formatLease({
      incarnation,
      counter,
      apps: [...apps],
      slaves,
      guarded,
      ...(follows && { follows }),
      ...(watchdog?.appliedAt() !== undefined && { watched: true }),
      ...(Object.keys(released).length > 0 && { released }),
    });
    const expected = index;
    // The outcome of the write, and so the index, is unknown until there is a response.
    index = undefined;
    const result = await kv.transaction([{ op: 'cas', key, value, index: expected }], deadline);
    if (!result.ok) return false;
    index = result.indexes.get(key);
    renewedAt = sentAt;
    covered = new Map(named.map(([app, slave]) => [app, [slave]]));
    accepted();
    isGuarded &&= guarded;
    updateWatchdog();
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
    updateWatchdog();
    await persist(false);
  }

  async function syncLease(): Promise<boolean> {
    const isIdle = () => covered.size === 0 && (desiredApps() ?? []).length === 0;
    if (isIdle() && !isStateUnknown) {
      // No slave can take an app over.
      const hadHandovers = handovers.apps().length > 0;
      handovers.nextLease().accepted();
      updateWatchdog();
      if (hadHandovers) await persist(false);
      return true;
    }
    const deadline = startDeadline(time, LEASE_RENEW_TIMEOUT_MS, signal);
    try {
      if (isStateUnknown) index = await readLease(deadline.signal);
      if (isIdle()) return true;
      const apps = desiredApps() ?? [...covered.keys()];
      if (apps.length > 0) return await renew(apps, true, deadline.signal);
      await deleteLease(deadline.signal);
      return true;
    } finally {
      deadline.done();
    }
  }

  async function renewLoop(): Promise<void> {
    const errors = createLogFilter();
    const sync = async () => {
      let done = false;
      try {
        done = await syncLease();
        if (errors.clear()) logger.info('Renewal of the failover lease works again');
      } catch (thrown) {
        const { message } = asCoveyError(thrown);
        if (!signal.aborted && errors.isNew(message))
          logger.warn(`Cannot renew the failover lease: ${message}`);
        // An old lease in Consul may name these apps, so treat them as covered.
        if (isStateUnknown) cover({ apps: [...(desiredApps() ?? [])] });
      }
      if (done && (covered.size === 0 || isHeld())) void enforcer.startAgain(start, signal);
      return done;
    };
    const times = { intervalMs: LEASE_RENEW_INTERVAL_MS, retryMs: LEASE_RENEW_RETRY_MS, clock: time };
    await poll(sync, times, signal);
  }

  return {
    trackApps: (apps, startAgain, slaves = () => undefined) => {
      slaveOf = slaves;
      desiredApps = apps;
      start = startAgain;
    },
    covers: (app) => covered.has(app),
    handovers: { ...handovers, stop: stopForHandover },
    forbids: (app) => {
      if (isHandedOver(app)) return true;
      const desired = desiredApps();
      if (isStateUnknown && desired?.includes(app)) return !isHeld();
      const isKnown = desired !== undefined || runningApps().includes(app);
      return covered.has(app) && (!isKnown || !mayRun(app));
    },
    run: async () => {
      if (delayMs > 0) await time.sleep(delayMs, signal);
      await Promise.all([renewLoop(), confirmLoop(), enforceLoop()]);
    },
    close: async (options) => {
      closing.abort(new CoveyError('cancelled', 'The peer is shutting down.'));
      if (covered.size === 0 || options?.isFailure) return;
      const deadline = startDeadline(time, LEASE_RENEW_TIMEOUT_MS, new AbortController().signal);
      let isRecorded = false;
      // Retry, because a renewal that was in flight may change the index.
      while (!isRecorded && isHeld() && !deadline.signal.aborted) {
        // If all attempts fail, the apps are stopped below.
        isRecorded = await renew([...covered.keys()], false, deadline.signal).catch(() => false);
        if (!isRecorded) await time.sleep(LEASE_RENEW_RETRY_MS, deadline.signal);
      }
      deadline.done();
      if (isRecorded) return;
      // As after a crash of the peer, the watchdog stops the apps unless the next peer starts in time.
      const closedAt = time.now();
      await requestConfirmations(new AbortController().signal);
      await persist(true);
      const unconfirmed = [...covered.keys()].filter((app) => confirmedAt(app) < closedAt);
      if (unconfirmed.length > 0)
        logger.warn(
          'Stopping apps with automatic failover because the peer can report its shutdown neither to Consul nor to their slaves',
        );
      await stopApps(unconfirmed);
    },
  };
}
