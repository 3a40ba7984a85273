import type { StoredLease } from './file.ts';
import { DEFAULT_LEASE_TERM_MS, freezeDelayMs, renewalGapMs } from './timing.ts';
import { type Lease, slaveInLease, termInLease } from './value.ts';

/** Stands for the slave of an app in a lease that names none. It never confirms the lease. */
export const ANY_SLAVE = '';

/** Stands for a time that is unknown, or from before the boot. */
export const NEVER = Number.NEGATIVE_INFINITY;

/** The part of a lease that names its apps. */
export type LeasedApps = Pick<Lease, 'apps' | 'slaves' | 'terms'>;

/** A period in which no failover has begun. One may have begun before `since`. */
export interface QuietPeriod {
  since: number;
  at: number;
}

export interface CoveredApp {
  /** The slaves that a lease in Consul may name, and that may therefore take the app over. */
  slaves: readonly string[];
  /** The shortest term that a lease in Consul may state. */
  termMs: number;
  /** No failover of the app had begun by this time, so none can begin before the end of its term. */
  validAt: number;
}

/** The apps that a lease in Consul may name, and up to when each of them is known not to have failed over. */
export interface Coverage {
  readonly apps: ReadonlyMap<string, Readonly<CoveredApp>>;
  /**
   * Adds a lease that may be in Consul. Returns whether that has changed anything.
   * @param validAt applies to the apps that were not covered
   */
  add(lease: LeasedApps, validAt: number): boolean;
  /**
   * Forgets the earlier leases, because Consul has accepted this one. An app that is not valid at
   * `sentAt` stays as it is, because it may have failed over under one of them.
   */
  replace(lease: LeasedApps, sentAt: number): void;
  remove(app: string): void;
  /** Extends each app's validity by the periods that began while it could not have failed over. */
  extend(renewals: QuietPeriod, confirmedBy: (slave: string) => QuietPeriod | undefined): void;
  /** Records that Consul's leader has shown this node to be the app's master after the time `at`. */
  validate(app: string, at: number): void;
  /** Makes all apps due for a freeze, unless confirmations from before `renewedAt` extend them again. */
  revoke(renewedAt: number): void;
  stored(): Pick<StoredLease, 'apps' | 'slaves' | 'validity'>;
}

export const freezeTimeOf = ({ validAt, termMs }: CoveredApp): number => validAt + freezeDelayMs(termMs);

/** @param isSameBoot whether the times in `previous` are from the current clock */
export function createCoverage(previous: StoredLease | null, isSameBoot: boolean): Coverage {
  const apps = new Map(previous ? loadCoveredApps(previous, isSameBoot) : []);

  const entryIn = (lease: LeasedApps, app: string) => ({
    slaves: [slaveInLease(lease, app) ?? ANY_SLAVE],
    termMs: termInLease(lease, app),
  });

  function add(lease: LeasedApps, validAt: number): boolean {
    let hasChanged = false;
    for (const app of lease.apps) {
      const named = entryIn(lease, app);
      const known = apps.get(app);
      const slaves = [...new Set([...(known?.slaves ?? []), ...named.slaves])];
      const termMs = Math.min(named.termMs, known?.termMs ?? named.termMs);
      hasChanged ||= slaves.length !== known?.slaves.length || termMs !== known.termMs;
      apps.set(app, { slaves, termMs, validAt: known?.validAt ?? validAt });
    }
    return hasChanged;
  }

  function replace(lease: LeasedApps, sentAt: number): void {
    const named = new Set(lease.apps);
    for (const [app, { validAt }] of apps) {
      if (validAt < sentAt) continue;
      if (named.has(app)) apps.set(app, { ...entryIn(lease, app), validAt });
      else apps.delete(app);
    }
  }

  const extend: Coverage['extend'] = (renewals, confirmedBy) => {
    for (const each of apps.values()) {
      const confirmedAt = (slave: string) => {
        const period = confirmedBy(slave);
        return period && period.since <= freezeTimeOf(each) ? period.at : NEVER;
      };
      each.validAt = Math.max(each.validAt, Math.min(...each.slaves.map(confirmedAt)));
      if (renewals.since < each.validAt + renewalGapMs(each.termMs))
        each.validAt = Math.max(each.validAt, renewals.at);
    }
  };

  return {
    apps,
    add,
    replace,
    remove: (app) => void apps.delete(app),
    extend,
    validate: (app, at) => {
      const known = apps.get(app);
      if (known) known.validAt = Math.max(known.validAt, at);
    },
    revoke: (renewedAt) => {
      for (const each of apps.values())
        each.validAt = Math.min(each.validAt, renewedAt - freezeDelayMs(each.termMs));
    },
    stored: () => ({
      apps: [...apps.keys()].toSorted(),
      slaves: Object.fromEntries([...apps].map(([app, { slaves }]) => [app, [...slaves]])),
      validity: Object.fromEntries(
        [...apps].map(([app, { validAt, termMs }]) => [
          app,
          { validAt: Number.isFinite(validAt) ? validAt : null, termMs },
        ]),
      ),
    }),
  };
}

function loadCoveredApps(previous: StoredLease, isSameBoot: boolean): [string, CoveredApp][] {
  const { apps, guarded, slaves, validity, running, renewedAt } = previous;
  // Version 0.4.0 lists its apps also if it has left them unguarded, and has one time for all of them.
  return (validity || guarded ? apps : []).map((app) => {
    const { validAt, termMs } = validity?.[app] ?? {
      validAt: (running?.includes(app) ?? true) ? renewedAt : null,
      termMs: DEFAULT_LEASE_TERM_MS,
    };
    return [
      app,
      { slaves: slaves?.[app] ?? [ANY_SLAVE], termMs, validAt: (isSameBoot ? validAt : null) ?? NEVER },
    ];
  });
}
