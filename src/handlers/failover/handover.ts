import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { leasedAppsOf } from '../../cluster/node-lease.ts';
import { type RecordedApp, recordedAppsIn } from '../../cluster/view.ts';
import type { LeaseKeeper } from '../../lease/keeper.ts';
import { type Clock, startDeadline } from '../../lib/clock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { pollFor } from '../../lib/retry.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import type { HandoverHolds } from './handover-hold.ts';
import { handoverObstacleOf, isAffectedBy } from './handover-readiness.ts';
import type { NodeFault } from './node-fault.ts';
import { failoverSituationOf } from './readiness.ts';

const CHECK_INTERVAL_MS = 500;

/** After this time, the slave takes over with the data of the last replication. */
const LAST_STATE_TIMEOUT_MS = 20_000;

/** A hanging store is detected late, and its files are often unreadable too. */
const HANGING_LAST_STATE_TIMEOUT_MS = 10_000;

/**
 * If Docker responds this soon after the apps were frozen, or else after a kill has freed their memory, they
 * had overloaded it. They then stay.
 */
const DOCKER_RECOVERY_MS = 4_000;

export interface HandoverDeps extends Pick<ClusterContext, 'node' | 'memory'> {
  handovers: LeaseKeeper['handovers'];
  fault(): NodeFault | undefined;
  /** Returns whether the node's peer takes over the apps that a lease releases. */
  acceptsHandovers(node: string): boolean;
  sendLastState: VolumesFeature['sendLastState'];
  holds: HandoverHolds;
  /** Is called if the slave takes the app over from the previous replica. */
  onUnsentState(app: string): void;
  /** The clock of `fault`. */
  time: Clock;
  logger: Pick<Logger, 'warn' | 'error'>;
}

export function leasedRecordsOf(node: string, memory: HandoverDeps['memory']): readonly RecordedApp[] {
  const names = leasedAppsOf(node, memory.view()) ?? [];
  return recordedAppsIn(memory.view()).filter(({ name }) => names.includes(name));
}

/** Returns whether the slave has received the last state. */
export async function trySendLastState(
  { sendLastState, logger }: Pick<HandoverDeps, 'sendLastState' | 'logger'>,
  app: RecordedApp,
  options: { isStoreHanging: boolean },
  signal: AbortSignal,
): Promise<boolean> {
  try {
    // A call that hangs in the kernel ignores its signal.
    await unlessAborted(sendLastState(app, signal, options), signal);
    return true;
  } catch (thrown) {
    logger.error(
      { app: app.name },
      `Cannot send the app's last state, so its replica takes over with the data of the last replication: ${asCoveyError(thrown).message}`,
    );
    return false;
  }
}

/** Hands this master's apps over to their slaves while it has a fault. Runs until the signal aborts. */
export async function runHandovers(deps: HandoverDeps, signal: AbortSignal): Promise<void> {
  const { node, memory, handovers, time, logger } = deps;
  const running = new Map<string, Promise<void>>();
  const pause = () => time.sleep(CHECK_INTERVAL_MS, signal);
  const leasedApps = () => leasedRecordsOf(node, memory);

  /** An app that its slave would not take over keeps running here, as well as it can. */
  function isReady(app: RecordedApp, fault: NodeFault): boolean {
    const situation = failoverSituationOf(memory, app, Date.now());
    return (
      situation !== undefined &&
      time.now() - fault.since >= situation.after &&
      isAffectedBy(app, fault) &&
      deps.acceptsHandovers(app.record.slave ?? '') &&
      handoverObstacleOf(memory, app, fault) === undefined
    );
  }

  /** Docker waits for a process that hangs in the kernel, although it never runs again once it is killed. */
  function canDockerStop(): boolean {
    const fault = deps.fault();
    return fault?.part !== 'docker' && !fault?.isStoreHanging;
  }

  const stopThroughDocker = async (app: string) => canDockerStop() && (await handovers.stop(app, 'docker'));

  /** The watchdog also ends the processes that Docker has failed to stop. */
  const stop = async (app: string) =>
    (await stopThroughDocker(app)) || (await handovers.stop(app, 'watchdog'));

  async function sendLastState(app: RecordedApp): Promise<boolean> {
    const isStoreHanging = deps.fault()?.isStoreHanging ?? false;
    const timeoutMs = isStoreHanging ? HANGING_LAST_STATE_TIMEOUT_MS : LAST_STATE_TIMEOUT_MS;
    const deadline = startDeadline(time, timeoutMs, signal);
    return await trySendLastState(deps, app, { isStoreHanging }, deadline.signal).finally(deadline.done);
  }

  async function waitForDocker(): Promise<void> {
    const options = { intervalMs: CHECK_INTERVAL_MS, timeoutMs: DOCKER_RECOVERY_MS, clock: time };
    await pollFor(() => deps.fault()?.part !== 'docker' || undefined, options, signal);
  }

  async function handOver(name: string): Promise<void> {
    const isNew = !handovers.apps().includes(name);
    if (isNew && deps.fault()?.part === 'docker') {
      await handovers.whileFrozen(name, waitForDocker);
      if (deps.fault()?.part !== 'docker') return;
    }
    // With any other fault, the app has not responded for a while, and Consul may not either.
    const held = isNew && deps.fault()?.part === 'space' && leasedApps().find((app) => app.name === name);
    if (held) await deps.holds.begin(held, signal);
    await release(name);
    await end(name);
    if (held) await deps.holds.abandon(name, signal);
  }

  /** Returns when the fault has ended, or the app has another master. */
  async function release(name: string): Promise<void> {
    const pendingApp = () =>
      signal.aborted || !deps.fault() ? undefined : leasedApps().find((app) => app.name === name);
    while (pendingApp() && !(await stop(name))) await pause();
    const app = pendingApp();
    if (app === undefined) return;
    const [isSent] = await Promise.all([sendLastState(app), waitForDocker()]);
    const cause = pendingApp() && deps.fault()?.cause;
    if (cause === undefined) return;
    if (!isSent) deps.onUnsentState(name);
    logger.warn({ app: name }, `Handing the app over to its replica because ${cause}`);
    handovers.release(name, cause);
    while (pendingApp()) await pause();
  }

  /** The lease keeper then restarts the app, unless the slave has taken it over. */
  async function end(name: string): Promise<void> {
    while (!signal.aborted && !(await stopThroughDocker(name))) await pause();
    if (signal.aborted) return;
    handovers.end(name);
    while (!signal.aborted && handovers.apps().includes(name)) await pause();
  }

  while (!signal.aborted) {
    const fault = deps.fault();
    const ready =
      fault && ifAvailable(() => leasedApps().filter((app) => !running.has(app.name) && isReady(app, fault)));
    // The previous peer may have begun handovers.
    for (const name of [...(ready ?? []).map((app) => app.name), ...handovers.apps()]) {
      if (running.has(name)) continue;
      running.set(
        name,
        handOver(name).finally(() => running.delete(name)),
      );
    }
    await pause();
  }
  await Promise.all(running.values());
}
