import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import type { FreezeApps } from './peer-freezer.ts';
import type { StopApps } from './stopping.ts';
import { WATCHDOG_SLACK_MS } from './timing.ts';
import type { AppDeadline, Watchdog } from './watchdog.ts';

/**
 * Restarts an app if that is allowed. Never throws. Resolves to true if the app was started or is
 * no longer this node's to start, and to false if it must be retried.
 */
export type RestartApp = (app: string, signal: AbortSignal) => Promise<boolean>;

/** A time in which the lease has frozen an app, or has kept it stopped. Times are Unix milliseconds. */
export interface LeaseInterruption {
  since: number;
  /** Absent while the interruption lasts. */
  until?: number;
  /** The app's containers were stopped, and not only frozen. */
  isKilled: boolean;
}

export interface LeaseEnforcer {
  /** Returns the app's current or last interruption. */
  interruptionOf(app: string): LeaseInterruption | undefined;
  /** Returns whether the app has been killed, and not started again. */
  hasKilled(app: string): boolean;
  /**
   * Does what the watchdog has left undone about the deadlines that have passed. Never throws.
   * @param isOrdered selects the apps that a handover stops with its own steps
   */
  enforce(deadlines: readonly AppDeadline[], isOrdered: (app: string) => boolean): Promise<void>;
  /** Makes `startAgain` start the app, because the lease keeps one of its containers from running. */
  requestRestart(app: string): void;
  /** Stops the apps through Docker. Resolves to those that had no running container. */
  stop(apps: readonly string[], graceSeconds: number): Promise<string[]>;
  /** Restarts the stopped apps that may run, concurrently. The next call retries those that fail. */
  startAgain(start: RestartApp, mayRun: (app: string) => boolean, signal: AbortSignal): void;
}

export interface EnforcerDeps {
  /** If absent, only this peer freezes the apps. */
  watchdog?: Watchdog;
  freeze: FreezeApps;
  stop: StopApps;
  /** Is called when an interruption begins, turns into a kill, or ends. */
  onInterruption?(app: string, interruption: LeaseInterruption): void;
  time: Clock;
  logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

/** Backs up the watchdog, restarts the apps that were killed, and records the interruptions. */
export function createLeaseEnforcer(deps: EnforcerDeps): LeaseEnforcer {
  const { watchdog, time, logger } = deps;
  const interruptions = new Map<string, LeaseInterruption>();
  /** The apps to restart. The value changes with each new reason, which a running start may have missed. */
  const toRestart = new Map<string, symbol>();
  /** The apps whose stop was not confirmed. They appear to be running, but may exit at any time. */
  const unconfirmed = new Set<string>();
  const stopping = new Set<readonly string[]>();
  const starting = new Set<string>();

  const current = () => new Map([...interruptions].filter(([, { until }]) => until === undefined));

  function record(app: string, interruption: LeaseInterruption): void {
    interruptions.set(app, interruption);
    deps.onInterruption?.(app, interruption);
  }

  function noteKilled(app: string, agoMs: number): void {
    const open = current().get(app);
    toRestart.set(app, Symbol());
    if (open?.isKilled) return;
    logger.error({ app }, 'Stopped the app because this node has no lease for it');
    record(app, { since: open?.since ?? Date.now() - agoMs, isKilled: true });
  }

  /** Also ends the interruptions of the other apps, once they run again. */
  function recordFreezes(frozen: readonly AppDeadline[]): void {
    const open = current();
    for (const { app, freezeAt } of frozen) {
      // An app that has had no lease since the boot has not been running.
      if (open.has(app) || !Number.isFinite(freezeAt)) continue;
      logger.warn({ app }, 'Pausing the app because the lease is overdue, so its replica may take over');
      record(app, { since: Date.now() - (time.now() - freezeAt), isKilled: false });
    }
    for (const [app, interruption] of open) {
      if (frozen.some((each) => each.app === app) || (interruption.isKilled && toRestart.has(app))) continue;
      if (!interruption.isKilled) logger.info({ app }, 'The app continues, because its lease is valid again');
      record(app, { ...interruption, until: Date.now() });
    }
  }

  async function stop(apps: readonly string[], graceSeconds: number): Promise<string[]> {
    const startedAt = Date.now();
    stopping.add(apps);
    const { ran, failed } = await deps.stop(apps, { graceSeconds });
    stopping.delete(apps);
    for (const app of apps) unconfirmed.delete(app);
    for (const app of failed) unconfirmed.add(app);
    for (const app of ran) noteKilled(app, Date.now() - startedAt);
    return apps.filter((app) => !ran.includes(app) && !failed.includes(app));
  }

  /** Returns the apps that the watchdog has killed. A stop makes sure that Docker has noticed. */
  function takeKilled(apps: readonly string[]): string[] {
    const killed = watchdog?.takeKilled(apps) ?? [];
    for (const { app, at } of killed) noteKilled(app, time.now() - at);
    return killed.map(({ app }) => app);
  }

  /** Freezes and thaws in place of a watchdog that does not work. Returns the apps that it cannot freeze. */
  async function replaceWatchdog(overdue: readonly AppDeadline[]): Promise<string[]> {
    const appliedAt = watchdog?.appliedAt();
    const isMissed = ({ freezeAt }: AppDeadline) =>
      appliedAt === undefined || (appliedAt < freezeAt && time.now() > freezeAt + WATCHDOG_SLACK_MS);
    if (appliedAt !== undefined && !overdue.some(isMissed)) return [];
    const apps = overdue.map(({ app }) => app);
    return (await deps.freeze(apps)) ? [] : apps;
  }

  const enforce: LeaseEnforcer['enforce'] = async (deadlines, isOrdered) => {
    const now = time.now();
    const overdue = deadlines.filter(({ freezeAt }) => now >= freezeAt);
    const killed = takeKilled(deadlines.map(({ app }) => app));
    recordFreezes(overdue.filter(({ app }) => !isOrdered(app)));
    const unfrozen = await replaceWatchdog(overdue);
    const expired = overdue.flatMap(({ app, killAt }) => (now >= killAt && !isOrdered(app) ? [app] : []));
    const busy = [...stopping].flat();
    const toKill = [...new Set([...killed, ...unfrozen, ...expired])].filter((app) => !busy.includes(app));
    if (toKill.length > 0) void stop(toKill, 0);
  };

  async function restart(app: string, start: RestartApp, signal: AbortSignal): Promise<void> {
    starting.add(app);
    if (unconfirmed.has(app)) await stop([app], 0);
    const reason = toRestart.get(app);
    const isDone = !unconfirmed.has(app) && (await start(app, signal));
    starting.delete(app);
    if (isDone && toRestart.get(app) === reason) toRestart.delete(app);
  }

  return {
    interruptionOf: (app) => interruptions.get(app),
    hasKilled: (app) => toRestart.has(app) && current().get(app)?.isKilled === true,
    enforce,
    requestRestart: (app) => void toRestart.set(app, Symbol()),
    stop,
    startAgain: (start, mayRun, signal) => {
      // An app that is still being stopped would be mistaken for a running one.
      const busy = new Set([...starting, ...[...stopping].flat()]);
      for (const app of toRestart.keys()) if (!busy.has(app) && mayRun(app)) void restart(app, start, signal);
    },
  };
}
