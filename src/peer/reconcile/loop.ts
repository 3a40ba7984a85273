import { projectOf } from '../../app/identity.ts';
import { runningServicesOf, stoppedServicesOf } from '../../app/stopped.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import { appIn, type ClusterView, recordOf } from '../../cluster/view.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { startUnblockedContainers } from '../../engine/actions/start-dependents.ts';
import type { RestartApp } from '../../lease/enforcer.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createLogFilter } from '../../lib/log-filter.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { sleep } from '../../lib/sleep.ts';
import type { Watched } from '../../lib/watched.ts';
import { createBackoffTracker } from '../back-off.ts';
import {
  decideReconciliation,
  isNeverStarted,
  isWorkDecision,
  type ReconcileDecision,
  type ReconcileWork,
  type WorkDecision,
} from './decide.ts';
import {
  appNamesToReconcile,
  buildReconcileSituation,
  createLocalAppTest,
  isAppLocked,
  isBecomingSlave,
  isRecordOutdated,
  type LocalAppResources,
  queryStartPreconditions,
  type ReconcileInspectDeps,
  scanLocalResources,
} from './inspect.ts';
import { type RestartDeps, recordedReleaseOf, restartApp, restartBesideOperation } from './restart.ts';
import type { StandbyReleases } from './standby-releases.ts';

export interface ReconcileLoopDeps extends ReconcileInspectDeps, RestartDeps {
  engine: ReconcileInspectDeps['engine'] & RestartDeps['engine'] & Pick<Engine, 'stopContainer'>;
  compose: ReconcileInspectDeps['compose'] & RestartDeps['compose'];
  lease: ReconcileInspectDeps['lease'] & RestartDeps['lease'];
  /** Removes the parts of the app that no longer belong on this node, under the app's lock. */
  leave(app: string, signal: AbortSignal): Promise<void>;
  /** Updates this node's services of the app to the recorded release, under the app's lock. */
  follow(app: string, signal: AbortSignal): Promise<void>;
  releases: StandbyReleases;
  view(): ClusterView | undefined;
  /** Returns the containers as of Docker's last event. Listing them costs a call per container. */
  cachedContainers?(): readonly Container[];
  /** Returns true once the records have been read from Consul since the peer started. */
  isCurrent(): boolean;
  /** Set when the records or containers change. The loop also sets it to request another pass. */
  changes: Pick<Watched<void>, 'set' | 'changes'>;
  /** Returns true if an uncommitted operation has started the app here. See `UncommittedGuard`. */
  isUnrecorded(app: string): boolean;
  logger: Logger;
}

/** Reconciles the containers, volumes and releases on this node with the records. */
export interface ReconcileLoop {
  run(signal: AbortSignal): Promise<void>;
  /**
   * Resolves after the first attempt to stop the apps of other masters and start this node's own,
   * or when `run` ends.
   */
  ready: Promise<void>;
  /** Restarts an app that covey itself has stopped. */
  start: RestartApp;
  /**
   * Restarts an app that was stopped for lack of the lease. Returns false while an uncommitted
   * operation has the app running, because an undo may stop it again.
   */
  startWithLease: RestartApp;
}

/**
 * For each kind of work: the minimum delay before it is repeated after a success (`rest`), the
 * maximum retry delay after a failure (`longest`), both in milliseconds, and the log message.
 */
const WORK_SETTINGS: Record<ReconcileWork, { rest: number; longest?: number; failed: string }> = {
  // Users are waiting for these, so they are retried quickly.
  start: { rest: 0, longest: 5_000, failed: 'Cannot start the app' },
  resume: { rest: 1_000, longest: 60_000, failed: "Cannot start the app's remaining containers" },
  stop: { rest: 0, longest: 5_000, failed: 'Cannot stop the app' },
  // The only obstacle may be a container that a user is about to remove.
  clear: { rest: 60_000, longest: 60_000, failed: "Cannot remove the app's leftovers from this node" },
  follow: { rest: 10_000, failed: "Cannot update the app's services to the current release" },
  fetch: { rest: 60_000, failed: "Cannot fetch the app's release for failover" },
};

/** Added to retry timers, because a timer can fire slightly before the back-off has expired. */
const TIMER_SLACK_MS = 10;

/** The polling interval while an app waits for a condition that triggers no event. */
const POLL_INTERVAL_MS = 5_000;

/** After a boot, apps are down while they wait for Consul or the lease, so the loop polls faster. */
const STARTUP_PERIOD_MS = 60_000;
const STARTUP_POLL_INTERVAL_MS = 1_000;

/** The time between two passes if nothing changes. */
const IDLE_INTERVAL_MS = 60_000;

/** Limits the rate of passes, because the records may change many times per second. */
const MIN_PASS_INTERVAL_MS = 1_000;

const stoppedAppsIn = createAppFilter(({ record }) => record.stopped);

export function createReconcileLoop(deps: ReconcileLoopDeps): ReconcileLoop {
  const { node, logger, releases } = deps;
  const wake = deps.changes.set;
  /** The apps that are due to start. See `ReconcileSituation.isDue`. */
  const due = new Set<string>();
  const seenAtStartup = new Set<string>();
  /**
   * The values of `isCurrent` for which the startup pass has run. It runs once with the stored
   * records and once with Consul's.
   */
  const startupPasses = new Set<boolean>();
  const ready = Promise.withResolvers<void>();
  const backOff = createBackoffTracker();
  /** The queued and running work by kind and app. Each promise has the result of `runWork`. */
  const pending = new Map<string, Promise<boolean>>();
  /**
   * The end of each kind's queue. Work of one kind runs in sequence, independently of other kinds.
   */
  const queueTails = new Map<ReconcileWork, Promise<unknown>>();
  const logFilter = createLogFilter();
  /** The apps of other masters for which Consul has a conflicting record. */
  let disputed: readonly string[] = [];
  /** The services that were recorded as stopped in the previous pass, by app. */
  let stoppedBefore = new Map<string, readonly string[]>();

  const wakeIn = (ms: number) => void setTimeout(wake, ms + TIMER_SLACK_MS).unref();
  const startupEndsAt = performance.now() + STARTUP_PERIOD_MS;
  let pollTimer: NodeJS.Timeout | undefined;
  /** Schedules a polling pass. All callers share one timer, or each pass would add another. */
  function wakeSoon(): void {
    if (pollTimer) return;
    const isStarting = due.size > 0 && performance.now() < startupEndsAt;
    const intervalMs = isStarting ? STARTUP_POLL_INTERVAL_MS : POLL_INTERVAL_MS;
    pollTimer = setTimeout(() => {
      pollTimer = undefined;
      wake();
    }, intervalMs).unref();
  }

  function logOnce(app: string, text: string, level: 'warn' | 'error' = 'warn'): void {
    if (logFilter.isNew(text, app)) logger[level]({ app }, text);
  }

  const versionOf = (view: ClusterView, name: string) => appIn(view, name)?.index ?? 0;

  function situationFor(view: ClusterView, local: LocalAppResources, name: string, isBoot: boolean) {
    const version = versionOf(view, name);
    const inBackOff = { has: (work: ReconcileWork) => !backOff.isDue(`${work} ${name}`, version) };
    const loopState = { isBoot, isCurrent: deps.isCurrent(), isDue: due.has(name), inBackOff };
    return buildReconcileSituation(deps, { view, local, name }, loopState);
  }

  /** Decides again for one app, with fresh state and the preconditions of the intended work. */
  async function recheck(
    view: ClusterView,
    name: string,
    work: ReconcileWork,
    signal: AbortSignal,
  ): Promise<ReconcileDecision> {
    const local = await scanLocalResources(deps, { view, signal, project: projectOf(name) });
    const current = await situationFor(view, local, name, work === 'stop');
    const { verdict } = decideReconciliation(current);
    const record = recordOf(view, name);
    if ((verdict === 'start' || verdict === 'resume') && record)
      return decideReconciliation({
        ...current,
        preconditions: await queryStartPreconditions(deps, { name, record }, signal),
      });
    // A fetch needs no lock, and yields to operations automatically.
    if (verdict !== 'stop' && verdict !== 'clear' && verdict !== 'follow')
      return decideReconciliation(current);
    // `covey start` may have finished and released its lock before this node has its record.
    const mayHaveStarted = async () =>
      verdict === 'stop' && record?.stopped ? isRecordOutdated(deps, { name, record }, signal) : false;
    // A future slave keeps its new release. Containers and live volumes are removed regardless.
    const clearsOnlyReleases =
      verdict === 'clear' && current.containers.length + current.volumes.length === 0;
    const isLocked =
      (await isAppLocked(deps, name, signal)) ||
      (await mayHaveStarted()) ||
      (clearsOnlyReleases && (await isBecomingSlave(deps, name, signal)));
    const preconditions = { isLocked, isToBeUndone: false };
    return decideReconciliation({ ...current, preconditions });
  }

  /**
   * Executes a decision. Errors: `locked` or `cancelled` if it yields to an operation, and those of
   * the work itself.
   */
  async function execute(
    view: ClusterView,
    name: string,
    decision: WorkDecision,
    signal: AbortSignal,
  ): Promise<void> {
    const project = projectOf(name);
    const record = recordOf(view, name);
    if (decision.verdict === 'clear') await deps.leave(name, signal);
    else if (decision.verdict === 'follow') await deps.follow(name, signal);
    else if (decision.verdict === 'fetch') await releases.fetch(name, signal);
    else if (decision.verdict === 'stop') {
      const all = decision.containers ?? (await deps.engine.containers({ project, signal }));
      await stop(name, all, decision.why, signal);
    } else if (record) {
      const release = recordedReleaseOf(deps.deployRoot, { name, record });
      if (decision.verdict === 'start' && decision.isLocked) {
        logger.info({ app: name }, 'Starting the app, which the running operation has not stopped');
        return await restartBesideOperation(deps, { name, record }, signal);
      }
      await deps.outgoingMoves.end(release.folder);
      if (decision.verdict === 'resume') {
        const isWaiting = (container: Container) => isNeverStarted(container, release.folder);
        const onLine = (line: string) => logger.info({ app: name }, `Dependencies are ready: ${line}`);
        await startUnblockedContainers(deps, release, { signal, onLine, isWaiting, waitMs: 0 });
        return;
      }
      logger.info({ app: name }, 'Starting the app because this node is its master');
      await restartApp(deps, { name, record }, signal);
    }
  }

  /** Tries to stop all containers, even if some fail. Then throws the first error. */
  async function stop(app: string, containers: readonly Container[], reason: string, signal: AbortSignal) {
    const failures: unknown[] = [];
    for (const { id, name } of containers) {
      logger.warn({ app, container: name }, `Stopping the container because ${reason}`);
      // Thrown below.
      await deps.engine.stopContainer(id, { signal }).catch((thrown) => failures.push(thrown));
    }
    if (failures.length > 0) throw failures[0];
  }

  /** Performs one piece of work. Returns true if it is done or no longer needed. Never throws. */
  async function runWork(work: ReconcileWork, name: string, signal: AbortSignal): Promise<boolean> {
    const view = deps.view();
    if (view === undefined || signal.aborted) return false;
    const key = `${work} ${name}`;
    const version = versionOf(view, name);
    const { rest, longest, failed } = WORK_SETTINGS[work];
    try {
      // The state may have changed while the work was queued.
      const decision = await recheck(view, name, work, signal);
      if (!isWorkDecision(decision)) return handleNoWork(view, name, decision);
      if (decision.verdict !== work) {
        wakeSoon();
        return false;
      }
      await execute(view, name, decision, signal);
      if (work === 'start' || work === 'follow') due.delete(name);
      backOff.succeeded(key, version, rest);
      logFilter.clear(name);
      wake();
      return true;
    } catch (thrown) {
      const { code, message, hint } = asCoveyError(thrown);
      // Another operation holds the lock or has requested it, or this peer is stopping.
      if (code === 'locked' || code === 'cancelled') wakeSoon();
      else {
        wakeIn(backOff.failed(key, version, { longest }));
        if (work === 'fetch') releases.failed(name, message);
        logOnce(
          name,
          `${failed}: ${joinSentences([singleLine(message), hint ?? ''])}`,
          work === 'start' || work === 'stop' ? 'error' : 'warn',
        );
      }
      return false;
    }
  }

  /** Handles a decision that involves no work. Returns true if the app is settled. */
  function handleNoWork(
    view: ClusterView,
    name: string,
    decision: Exclude<ReconcileDecision, WorkDecision>,
  ): boolean {
    if (decision.verdict === 'settled') {
      due.delete(name);
      if (decision.why !== undefined) logOnce(name, decision.why);
      return true;
    }
    const isOwn = recordOf(view, name)?.master === node;
    if (decision.verdict === 'ask') logOnce(name, decision.why, isOwn ? 'error' : 'warn');
    // This node's own app is waiting for its data, which requires polling. Another master's app is
    // waiting for a new record, which wakes the loop anyway.
    const needsPolling = decision.verdict === 'wait' ? decision.soon : decision.verdict === 'ask' && isOwn;
    if (needsPolling) wakeSoon();
    return false;
  }

  /**
   * Queues the work, unless it is already queued or running.
   * @param after the promise to wait for. Defaults to the previous work of the same kind.
   */
  function enqueue(
    work: ReconcileWork,
    name: string,
    signal: AbortSignal,
    after?: Promise<unknown>,
  ): Promise<boolean> {
    const key = `${work} ${name}`;
    const existing = pending.get(key);
    if (existing) return existing;
    const done = (after ?? queueTails.get(work) ?? Promise.resolve())
      .then(() => runWork(work, name, signal))
      .finally(() => pending.delete(key));
    pending.set(key, done);
    if (after === undefined) queueTails.set(work, done);
    return done;
  }

  async function decideOrWait(
    view: ClusterView,
    local: LocalAppResources,
    name: string,
    isBoot: boolean,
  ): Promise<ReconcileDecision> {
    try {
      return decideReconciliation(await situationFor(view, local, name, isBoot));
    } catch (thrown) {
      logOnce(name, `Cannot inspect the app: ${asCoveyError(thrown).message}`);
      return { verdict: 'wait', soon: true, why: 'the app cannot be inspected' };
    }
  }

  /** Makes the apps due whose stop has ended, because an additional node may have missed the start. */
  function markEndedStops(view: ClusterView): void {
    for (const [name, services] of stoppedBefore) {
      const record = recordOf(view, name);
      if (record && record.master !== node && runningServicesOf(record, services).length > 0) due.add(name);
    }
    const stopped = stoppedAppsIn(view);
    stoppedBefore = new Map(stopped.map(({ name, record }) => [name, stoppedServicesOf(record)]));
  }

  async function runPass(view: ClusterView, signal: AbortSignal): Promise<void> {
    releases.begin(view, signal);
    // Outdated containers are harmless unless an app is due, because `recheck` precedes all work.
    const cached = startupPasses.has(true) && due.size === 0 ? deps.cachedContainers?.() : undefined;
    const local = await scanLocalResources(deps, { view, signal }, cached);
    const isCurrent = deps.isCurrent();
    const all = appNamesToReconcile(view, local);
    const names = all.filter((name) => !deps.isUnrecorded(name));
    // No event follows when the guard of an uncommitted app notices the commit.
    if (names.length < all.length) wakeSoon();
    if (!startupPasses.has(isCurrent)) {
      for (const name of names) if (!seenAtStartup.has(name)) due.add(name);
      for (const name of names) seenAtStartup.add(name);
      // Stop the apps of other masters before starting any app.
      for (const name of names)
        if ((await decideOrWait(view, local, name, true)).verdict === 'stop')
          await enqueue('stop', name, signal);
      startupPasses.add(isCurrent);
    }
    // `covey cluster records accept` can return an app to this node, and no operation starts it then.
    for (const name of disputed) if (recordOf(view, name)?.master === node) due.add(name);
    markEndedStops(view);
    const inDispute = (view.disputes ?? []).map(({ app }) => app);
    disputed = inDispute.filter((app) => recordOf(view, app)?.master !== node);
    const starts: Promise<boolean>[] = [];
    const isLocal = createLocalAppTest(node, view, local);
    for (const name of names) {
      if (!due.has(name) && !isLocal(name)) continue;
      const decision = await decideOrWait(view, local, name, false);
      // The app became due during this pass, and its containers may only appear to be running.
      if (cached && due.has(name) && decision.verdict === 'settled') wake();
      else if (!isWorkDecision(decision)) handleNoWork(view, name, decision);
      else if (decision.verdict === 'start') starts.push(enqueue('start', name, signal));
      else void enqueue(decision.verdict, name, signal);
    }
    void Promise.all(starts).then(() => ready.resolve());
  }

  async function tryPass(view: ClusterView, signal: AbortSignal): Promise<void> {
    try {
      await runPass(view, signal);
    } catch (thrown) {
      if (!signal.aborted)
        logger.warn(`Cannot inspect the apps on this node: ${asCoveyError(thrown).message}`);
      wakeSoon();
    }
  }

  const start: RestartApp = async (name, until) => {
    const view = deps.view();
    if (view === undefined || recordOf(view, name)?.master !== node) return true;
    const wasDue = due.has(name);
    due.add(name);
    const isDone = await enqueue('start', name, until, Promise.resolve());
    // The caller decides when to retry.
    if (!isDone && !wasDue) due.delete(name);
    return isDone;
  };

  return {
    ready: ready.promise,
    start,
    startWithLease: async (name, until) => !deps.isUnrecorded(name) && start(name, until),
    run: async (signal) => {
      signal.addEventListener('abort', () => ready.resolve(), { once: true });
      let idleTimer: NodeJS.Timeout | undefined;
      for await (const _ of deps.changes.changes(signal)) {
        clearTimeout(idleTimer);
        const view = deps.view();
        if (view !== undefined) await tryPass(view, signal);
        await sleep(MIN_PASS_INTERVAL_MS, signal);
        // Count from the end of this pass, so that work with a one-minute delay is due at the next.
        idleTimer = setTimeout(wake, IDLE_INTERVAL_MS);
      }
      clearTimeout(idleTimer);
      await Promise.all(pending.values());
      ready.resolve();
    },
  };
}
