import { APP_PREFIX } from '../../app/keys.ts';
import { appIn, type ClusterView, readApp, type ViewedApp } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { AppInterruption } from '../../engine/actions/interruptions.ts';
import { stepKindOf } from '../../engine/actions/table.ts';
import { readJournal } from '../../engine/journal.ts';
import type { Action } from '../../engine/plan.ts';
import type { RestartApp } from '../../lease/enforcer.ts';
import type { StopApps } from '../../lease/stopping.ts';
import { LEASE_RENEW_TIMEOUT_MS } from '../../lease/timing.ts';
import { type Clock, sinceBootClock, startDeadline } from '../../lib/clock.ts';
import { asCoveyError, ignoreCode } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import { decideReconciliation, masterOfViewedApp } from './decide.ts';

const CHECK_INTERVAL_MS = 1_000;

/**
 * How long an uncommitted app keeps running while neither Consul's leader nor the coordinator is
 * reachable. The coordinator needs 5 to 15 s to detect the dead connection and then tries to undo
 * the steps on this node, so it usually starts the previous release elsewhere after this time. It
 * is also long enough for Consul to elect a new leader.
 */
const STOP_WHEN_UNREACHABLE_MS = 5_000;

/**
 * How long it keeps running without Consul's leader if the coordinator is reachable or local. The
 * coordinator may be cut off too. Its lock expires 10 to 30 s later, and another peer then tries to
 * undo the steps on this node for 3 s before it starts the previous release.
 */
const STOP_WITHOUT_LEADER_MS = 9_000;

/** After a pause of this node, the times above have passed without a chance to reach the leader. */
const MIN_FAILED_CHECKS = 3;

const STOP_GRACE_SECONDS = 2;

/**
 * Monitors the apps that an operation has started on this node before its commit. It has its own
 * timer, because on a partitioned node an app may have to stop before it is started elsewhere. It
 * removes nothing: either the undo does that, or the operation commits and the app is restarted.
 */
export interface UncommittedGuard {
  /** Registers a step that is about to run or be undone here for the coordinator `by`. */
  step(app: string, by: string, action: Action, undoes: boolean): void;
  /** Returns true if the app is being monitored. */
  has(app: string): boolean;
  /** Returns when and why this guard has stopped the app since the step that started it. */
  stopOf(app: string): AppInterruption | undefined;
  /**
   * Returns true if a script of the release is running or has run, so volumes that the script
   * removed must be recreated.
   */
  recreatesVolumes(app: string): boolean;
  /** Runs until the signal aborts, and never throws. `start` starts an app as after a boot. */
  run(start: RestartApp, signal: AbortSignal): Promise<void>;
}

interface StartedApp {
  by: string;
  index: number | undefined;
  /** When Consul's leader last confirmed the state of the operation. */
  confirmedAt: number;
  /** The checks that have not reached the leader since. */
  failedChecks: number;
  isStopped: boolean;
  interruption?: AppInterruption;
  isLogged: boolean;
  /** The operation has run a script of the release. */
  isScripted: boolean;
}

interface OperationState {
  app: ViewedApp | undefined;
  isFromLeader: boolean;
  isOver: boolean;
}

export function createUncommittedGuard(deps: {
  node: string;
  kv: Pick<Kv, 'get'>;
  view: () => ClusterView | undefined;
  reaches: (node: string) => boolean;
  stop: StopApps;
  time?: Clock;
  logger: Pick<Logger, 'error' | 'debug'>;
}): UncommittedGuard {
  const { node, kv, view, reaches, stop, time = sinceBootClock, logger } = deps;
  const started = new Map<string, StartedApp>();
  const viewed = (app: string) => appIn(view(), app);

  async function readOperationState(
    app: string,
    { index }: StartedApp,
    signal: AbortSignal,
  ): Promise<OperationState> {
    const deadline = startDeadline(time, LEASE_RENEW_TIMEOUT_MS, signal);
    try {
      // Read the journal first, so that the record is at least as recent as the commit.
      const isOver = await isOperationOver(kv, app, deadline.signal);
      const found = await kv.get(`${APP_PREFIX}${app}`, { consistent: true, signal: deadline.signal });
      return { app: found && readApp(app, found.value, found.modifyIndex), isFromLeader: true, isOver };
    } catch (thrown) {
      logger.debug({ app }, `Cannot read the state of the app's operation: ${asCoveyError(thrown).message}`);
      const viewedApp = viewed(app);
      // A changed record that names this node as the master comes from the commit.
      return {
        app: viewedApp,
        isFromLeader: false,
        isOver: masterOfViewedApp(viewedApp) === node && viewedApp?.index !== index,
      };
    } finally {
      deadline.done();
    }
  }

  async function checkApp(
    app: string,
    entry: StartedApp,
    start: RestartApp,
    signal: AbortSignal,
  ): Promise<void> {
    const queriedAt = time.now();
    const state = await readOperationState(app, entry, signal);
    if (signal.aborted || started.get(app) !== entry) return;
    if (state.isFromLeader) entry.confirmedAt = queriedAt;
    entry.failedChecks = state.isFromLeader ? 0 : entry.failedChecks + 1;
    if (state.isOver) {
      const needsRestart = entry.isStopped && masterOfViewedApp(state.app) === node;
      // `start` uses this node's view of the records, which lags slightly behind the leader.
      const isDone = !needsRestart || (masterOfViewedApp(viewed(app)) === node && (await start(app, signal)));
      if (isDone && started.get(app) === entry) started.delete(app);
      return;
    }
    const unconfirmedMs = entry.failedChecks < MIN_FAILED_CHECKS ? 0 : time.now() - entry.confirmedAt;
    const decision = decideReconciliation({
      node,
      app: state.app,
      by: entry.by,
      isReached: reaches(entry.by),
      isLeaderUnreachable: unconfirmedMs >= STOP_WHEN_UNREACHABLE_MS,
      isLockAtRisk: unconfirmedMs >= STOP_WITHOUT_LEADER_MS,
    });
    if (decision.verdict === 'ask' && !entry.isLogged) logger.error({ app }, decision.why);
    entry.isLogged ||= decision.verdict === 'ask';
    if (decision.verdict !== 'stop') return;
    entry.isStopped = true;
    entry.interruption = { since: Date.now(), isKilled: true, reason: decision.why };
    const { ran } = await stop([app], { graceSeconds: STOP_GRACE_SECONDS });
    entry.interruption.until = Date.now();
    if (ran.length > 0) logger.error({ app }, `Stopped the app because ${decision.why}`);
  }

  return {
    step: (app, by, action, undoes) => {
      const { app: effect } = stepKindOf(action);
      const before = started.get(app);
      if (before && (effect === 'leaves' || (undoes && effect === 'starts'))) {
        before.isScripted = false;
        // If this module stopped the app, nothing else restarts it. The entry therefore stays until
        // `checkApp` has determined which node is the master.
        if (!before.isStopped) started.delete(app);
      }
      // Every operation stops the app first, so the flag belongs to an earlier operation.
      if (before && action.kind === 'stop') before.isScripted = false;
      const viewedApp = viewed(app);
      // Services that run here in addition to another master need no monitoring.
      const isAdditionalNode =
        'services' in action && action.services !== undefined && masterOfViewedApp(viewedApp) !== node;
      if (undoes || effect !== 'starts' || isAdditionalNode) return;
      const isScripted = action.kind === 'script' || (before?.isScripted ?? false);
      const isStopped = before?.isStopped ?? false;
      started.set(app, {
        by,
        index: viewedApp?.index,
        confirmedAt: time.now(),
        failedChecks: 0,
        isStopped,
        isLogged: false,
        isScripted,
      });
    },
    has: (app) => started.has(app),
    stopOf: (app) => started.get(app)?.interruption,
    recreatesVolumes: (app) => started.get(app)?.isScripted ?? false,
    run: async (start, signal) => {
      const checking = new Map<StartedApp, Promise<void>>();
      const checkAll = () => {
        // Check the apps concurrently, because one may have to stop while another is starting.
        for (const [app, entry] of started) {
          if (checking.has(entry)) continue;
          const done = checkApp(app, entry, start, signal).finally(() => checking.delete(entry));
          checking.set(entry, done);
        }
      };
      await poll(checkAll, { intervalMs: CHECK_INTERVAL_MS, clock: time }, signal);
      await Promise.all(checking.values());
    },
  };
}

/**
 * Returns true if the operation is committed or has no journal. An invalid journal is treated the
 * same way, because it can be neither undone nor finished.
 */
async function isOperationOver(kv: Pick<Kv, 'get'>, app: string, signal: AbortSignal): Promise<boolean> {
  return (await readJournal(kv, app, signal).catch(ignoreCode('invalid')))?.entry.committed ?? true;
}
