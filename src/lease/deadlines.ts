import { projectOf } from '../app/identity.ts';
import type { Clock } from '../lib/clock.ts';
import type { LeaseConfirmations } from './confirmations.ts';
import {
  ANY_SLAVE,
  type Coverage,
  freezeTimeOf,
  type LeasedApps,
  NEVER,
  type QuietPeriod,
} from './coverage.ts';
import type { StoredLease } from './file.ts';
import type { Handovers } from './handovers.ts';
import { DEFAULT_LEASE_TERM_MS, KILL_FROZEN_AFTER_MS, renewalGapMs } from './timing.ts';
import type { AppDeadline, Watchdog } from './watchdog.ts';

/** Derives from the renewals, confirmations and handovers when each app must be frozen and killed. */
export interface LeaseDeadlines {
  /** Applies the latest renewals and confirmations, and passes the result to the watchdog. */
  update(): AppDeadline[];
  /** Returns the deadline of an app as of the last `update`, if it is covered or handed over. */
  of(app: string): AppDeadline | undefined;
  /** Returns when the last renewal was sent. */
  renewedAt(): number;
  /** Returns whether the next renewal would follow the last one without a gap. */
  isHeld(): boolean;
  /** Records that Consul has accepted a lease. Returns the apps for which it came too late. */
  noteRenewal(named: LeasedApps, sentAt: number): string[];
  /**
   * Records that Consul has a foreign lease. Any app may then have failed over, whatever the clock shows: it
   * may have stood still while the machine was paused.
   */
  noteRevocation(): void;
  /** Records where Consul's leader has shown an app after the renewal at `renewedAt`. */
  noteLocation(app: string, location: 'here' | 'moved', renewedAt: number): void;
  /** Forgets an app that has moved and is stopped. */
  forget(app: string): void;
  /** Freezes the app while `work` runs. */
  whileFrozen(app: string, work: () => Promise<void>): Promise<void>;
  /** Returns whether a handover or `whileFrozen` stops the app, and not a late lease. */
  isOrdered(app: string): boolean;
  /**
   * Returns the apps whose last renewal is older than `time`, each with the slaves whose confirmation could
   * extend it. The slave of an app that may have failed over is omitted, so that it is free to take over.
   */
  confirmableBefore(time: number): { app: string; slaves: string[] }[];
  stored(): Pick<StoredLease, 'renewedAt' | 'watched'>;
}

interface LeaseDeadlineDeps {
  coverage: Coverage;
  handovers: Pick<Handovers, 'apps' | 'killAt'>;
  confirmations: Pick<LeaseConfirmations, 'periodOf'> | undefined;
  watchdog: Watchdog | undefined;
  time: Clock;
}

export function createLeaseDeadlines(
  { coverage, handovers, confirmations, watchdog, time }: LeaseDeadlineDeps,
  previous: StoredLease | null,
  isSameBoot: boolean,
): LeaseDeadlines {
  /** The renewals that have followed each other without a gap. `since` is infinite after a revocation. */
  let renewals: QuietPeriod = { since: time.now(), at: (isSameBoot ? previous?.renewedAt : null) ?? NEVER };
  /** The time until the kill counts from here at the earliest, because a stored time may be outdated. */
  let doubtedAt = previous && !isSameBoot ? NEVER : time.now();
  /** The covered apps that have another master. */
  const moved = new Set<string>();
  /** For each app that `whileFrozen` has frozen, since when. */
  const frozenSince = new Map<string, number>();

  const isRevoked = () => !Number.isFinite(renewals.since);
  const isHeld = () => !isRevoked() && time.now() - renewals.at < renewalGapMs(DEFAULT_LEASE_TERM_MS);
  const watchedApps = () => [...new Set([...coverage.apps.keys(), ...handovers.apps()])];

  function deadlineOf(app: string): AppDeadline | undefined {
    const covered = coverage.apps.get(app);
    const orderedAt = moved.has(app) ? NEVER : handovers.killAt(app);
    if (orderedAt !== undefined) {
      const at = Math.min(orderedAt, covered ? freezeTimeOf(covered) : orderedAt);
      return { app, freezeAt: at, killAt: at };
    }
    if (covered === undefined) return undefined;
    const freezeAt = freezeTimeOf(covered);
    const killAt = Math.max(freezeAt, doubtedAt) + KILL_FROZEN_AFTER_MS;
    const frozenAt = frozenSince.get(app);
    if (frozenAt !== undefined) return { app, freezeAt: Math.min(freezeAt, frozenAt), killAt };
    return { app, freezeAt, killAt, ...(isHeld() && { validAt: covered.validAt }) };
  }

  function extend(): void {
    const continued = coverage.apps.size > 0 ? watchdog?.threadRenewal() : undefined;
    if (continued && continued.since <= renewals.at) renewals.at = Math.max(renewals.at, continued.at);
    coverage.extend(renewals, (slave) => confirmations?.periodOf(slave));
  }

  function update(): AppDeadline[] {
    extend();
    const deadlines = watchedApps().flatMap((app) => deadlineOf(app) ?? []);
    watchdog?.setDeadlines(deadlines);
    return deadlines;
  }

  function noteRenewal(named: LeasedApps, sentAt: number): string[] {
    // The renewal thread may have bridged the time since the keeper's last renewal.
    extend();
    renewals = { since: isHeld() ? renewals.since : time.now(), at: Math.max(renewals.at, sentAt) };
    extend();
    coverage.replace(named, sentAt);
    update();
    return [...coverage.apps].flatMap(([app, { validAt }]) => (validAt < sentAt ? [app] : []));
  }

  const confirmableBefore: LeaseDeadlines['confirmableBefore'] = (limit) =>
    [...coverage.apps].flatMap(([app, covered]) => {
      const isDue = Math.min(renewals.at, covered.validAt) < limit;
      if (!isDue || moved.has(app) || handovers.killAt(app) !== undefined) return [];
      const isUseful = (slave: string) =>
        slave !== ANY_SLAVE && (confirmations?.periodOf(slave)?.since ?? time.now()) <= freezeTimeOf(covered);
      return { app, slaves: covered.slaves.filter(isUseful) };
    });

  return {
    update,
    of: deadlineOf,
    renewedAt: () => renewals.at,
    isHeld,
    noteRenewal,
    noteRevocation: () => {
      if (isRevoked()) return;
      coverage.revoke(renewals.at);
      renewals.since = Number.POSITIVE_INFINITY;
      doubtedAt = time.now();
    },
    noteLocation: (app, location, renewedAt) => {
      if (location === 'moved') moved.add(app);
      // The lease may have been revoked again during the query.
      else if (doubtedAt <= renewedAt) {
        moved.delete(app);
        coverage.validate(app, renewedAt);
      }
      update();
    },
    forget: (app) => {
      coverage.remove(app);
      moved.delete(app);
    },
    whileFrozen: async (app, work) => {
      frozenSince.set(app, time.now());
      update();
      await work().finally(() => frozenSince.delete(app));
    },
    isOrdered: (app) => handovers.killAt(app) !== undefined || frozenSince.has(app),
    confirmableBefore,
    stored: () => ({
      watched: watchedApps().map(projectOf),
      renewedAt: Number.isFinite(renewals.at) && !isRevoked() ? renewals.at : null,
    }),
  };
}
