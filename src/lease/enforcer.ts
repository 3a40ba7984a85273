import { CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import type { StopApps } from './stopping.ts';
import { stopGraceSeconds } from './timing.ts';

/**
 * Restarts an app if that is allowed. Never throws. Resolves to true if the app was started or is
 * no longer this node's to start, and to false if it must be retried.
 * @param stoppedAt when the lease stopped the app, in Unix milliseconds, if it was running
 */
export type RestartApp = (app: string, signal: AbortSignal, stoppedAt?: number) => Promise<boolean>;

/** Stops apps when the lease is lost, and restarts them when it is regained. */
export function createLeaseEnforcer(stop: StopApps, logger: Pick<Logger, 'error'>) {
  /**
   * The apps to restart. This includes apps that were not running when the lease was lost, because
   * an operation may have stopped them and then been aborted.
   */
  const toRestart = new Set<string>();
  /** When the apps that were running were stopped, in Unix milliseconds. */
  const stoppedAt = new Map<string, number>();
  /** The apps whose stop was not confirmed. They appear to be running, but may exit at any time. */
  let unconfirmed: readonly string[] = [];
  let leaseLost = new AbortController();
  let stopping: Promise<unknown> = Promise.resolve();
  let isPreparing = false;
  const starting = new Set<string>();

  async function stopOnce(apps: readonly string[], ageMs: number): Promise<boolean> {
    leaseLost.abort(new CoveyError('unavailable', 'This node lost its lease for automatic failover.'));
    const now = Date.now();
    const { ran, failed } = await stop(apps, { graceSeconds: stopGraceSeconds(ageMs) });
    unconfirmed = [...unconfirmed.filter((app) => !apps.includes(app)), ...failed];
    for (const app of apps) toRestart.add(app);
    for (const app of ran) if (!stoppedAt.has(app)) stoppedAt.set(app, now);
    for (const app of ran)
      logger.error(
        { app },
        'Stopped the app because this node has no lease for it, so its slave may take over',
      );
    return ran.length === 0 && failed.length === 0;
  }

  async function restart(app: string, start: RestartApp, until: AbortSignal): Promise<void> {
    starting.add(app);
    const isDone = await start(app, until, stoppedAt.get(app));
    starting.delete(app);
    // If the lease was lost again, the app may have been stopped again.
    if (!isDone || until.aborted) return;
    toRestart.delete(app);
    stoppedAt.delete(app);
  }

  return {
    /** Returns whether the app has been stopped, and not started again. */
    hasStopped: (app: string): boolean => toRestart.has(app),
    /** Records that the watchdog has stopped an app, at a time in Unix milliseconds. */
    noteStopped: (app: string, at: number): void => void stoppedAt.set(app, stoppedAt.get(app) ?? at),
    /**
     * Stops the apps, `ageMs` after the last renewal. Resolves to true only if none of them was
     * running.
     */
    stopAll: (apps: readonly string[], ageMs: number): Promise<boolean> => {
      const pass = stopOnce(apps, ageMs);
      stopping = Promise.all([stopping, pass]).then(() => undefined);
      return pass;
    },
    /**
     * Restarts the stopped apps concurrently. Call it while the lease is held. Apps that do not
     * start are retried in the next call.
     */
    startAgain: async (start: RestartApp, signal: AbortSignal): Promise<void> => {
      if (leaseLost.signal.aborted) leaseLost = new AbortController();
      if (isPreparing) return;
      isPreparing = true;
      const until = AbortSignal.any([signal, leaseLost.signal]);
      // An app that is still being stopped would be mistaken for a running one.
      await stopping;
      if (unconfirmed.length > 0)
        ({ failed: unconfirmed } = await stop(unconfirmed, { graceSeconds: stopGraceSeconds(0) }));
      // One app may wait long for its database, which must not delay the retries of the others.
      for (const app of toRestart)
        if (!until.aborted && !unconfirmed.includes(app) && !starting.has(app))
          void restart(app, start, until);
      isPreparing = false;
    },
  };
}
