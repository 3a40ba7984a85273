import { uptime } from 'node:os';
import { projectOf } from '../../app/identity.ts';
import { lockKey } from '../../app/keys.ts';
import { deployDirectory, hasUnderscores, type NamedRecord } from '../../app/record.ts';
import { onlyRunningField, runningServicesOf } from '../../app/stopped.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { Kv } from '../../consul/kv.ts';
import { mayBeFailingOver, parseLockHolder } from '../../consul/lock-holder.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { taskServicesOf } from '../../docker/compose/start-conditions.ts';
import type { Container } from '../../docker/engine.ts';
import { FAILOVER_STARTUP_MS } from '../../engine/actions/readiness/failover-readiness.ts';
import { serviceContainers } from '../../engine/actions/service-containers.ts';
import { restartRelease, startUnblockedContainers } from '../../engine/actions/start-dependents.ts';
import type { ExistingRelease } from '../../engine/actions/start-in-order.ts';
import type { StartReleaseDeps } from '../../engine/actions/start-release.ts';
import type { StepTurns } from '../../engine/guards/turns.ts';
import { readJournal, startedStepsOf } from '../../engine/journal.ts';
import { type Action, operationName } from '../../engine/plan.ts';
import type { LeaseKeeper } from '../../lease/keeper.ts';
import { CoveyError } from '../../lib/errors.ts';

export interface RestartDeps extends StartReleaseDeps, Pick<ClusterContext, 'node' | 'deployRoot'> {
  kv: Pick<Kv, 'get'>;
  turns: StepTurns;
  lease: Pick<LeaseKeeper, 'interruptionOf'>;
}

/** The steps that neither stop nor create a container of the app, and leave its data as it is. */
const HARMLESS_STEPS: ReadonlySet<Action['kind']> = new Set([
  'admit',
  'build',
  'certificates',
  'check',
  'command',
  'compare',
  'expect',
  'fetch',
  'file-conflicts',
  'image-volumes',
  'inspect',
  'keep',
  'retain',
  'send',
  'survey',
  'writes',
] as const);

/** Returns the recorded release of an app, without the services that are recorded as stopped. */
export function recordedReleaseOf(deployRoot: string, { name, record }: NamedRecord): ExistingRelease {
  const project = projectOf(name);
  const folder = deployDirectory(deployRoot, name, record);
  return { folder, project, underscores: hasUnderscores(project, record), ...onlyRunningField(record) };
}

/** Starts the recorded release of an app, except the tasks that have finished since the boot. */
export async function restartApp(deps: RestartDeps, app: NamedRecord, signal: AbortSignal): Promise<void> {
  const release = recordedReleaseOf(deps.deployRoot, app);
  const finished = await finishedTasksOf(deps, app.name, release, signal);
  const only = runningServicesOf(app.record).filter((service) => !finished.includes(service));
  await restartRelease(deps, finished.length === 0 ? release : { ...release, only }, { signal });
}

/**
 * Returns true if the app's lock belongs to an operation that has so far left the app alone, as during a
 * build. Errors: those of `Kv`, and `invalid` for an unreadable journal.
 */
export async function isOperationOnlyPreparing(
  { kv }: Pick<RestartDeps, 'kv'>,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  const lock = await kv.get(lockKey(app), { consistent: true, signal });
  const holder = lock && parseLockHolder(lock.value);
  // Other holders of the lock, such as `covey cp`, keep no journal.
  if (!operationName.safeParse(holder?.operation).success || mayBeFailingOver(holder)) return false;
  const entry = (await readJournal(kv, app, signal))?.entry;
  if (entry === undefined) return true;
  return !entry.committed && startedStepsOf(entry).every(({ step }) => HARMLESS_STEPS.has(step.action.kind));
}

/**
 * Like `restartApp`, while an operation is only preparing. It starts only containers that exist, and the
 * operation's next step on this node interrupts it and waits for it.
 * Errors: `locked` if the operation has gone further, `cancelled` if it interrupts the start.
 */
export function restartBesideOperation(
  deps: RestartDeps,
  app: NamedRecord,
  until: AbortSignal,
): Promise<void> {
  return deps.turns.take({ app: app.name, fence: 0, undoes: false }, until, async (signal) => {
    // A step is in the journal before it takes its turn, so this check cannot miss one.
    if (!(await isOperationOnlyPreparing(deps, app.name, signal)))
      throw new CoveyError('locked', `An operation is changing ${app.name}.`);
    const release = recordedReleaseOf(deps.deployRoot, app);
    const finished = await finishedTasksOf(deps, app.name, release, signal);
    const isWaiting = ({ state, service }: Container) => state === 'exited' && !finished.includes(service);
    if (!(await startUnblockedContainers(deps, release, { signal, isWaiting, waitMs: FAILOVER_STARTUP_MS })))
      throw new CoveyError('timeout', 'Some containers are still waiting for their dependencies.');
  });
}

/**
 * Returns the services that have done their work since the boot. A server also exits with status 0 if it
 * is stopped, so the status counts only for a declared task, or an exit before the lease killed the app.
 */
async function finishedTasksOf(
  { engine, lease }: RestartDeps,
  app: string,
  release: ExistingRelease,
  signal: AbortSignal,
): Promise<string[]> {
  const containers = await serviceContainers(engine, release, signal);
  const declared = taskServicesOf(await readPinnedModel(release.folder));
  const bootedAt = Date.now() - uptime() * 1000;
  const interruption = lease.interruptionOf(app);
  const killedAt = interruption?.isKilled ? interruption.since : Number.NEGATIVE_INFINITY;
  const isFinished = ({ service, exitCode, alwaysRestarted, startedAt, exitedAt }: Container) =>
    exitedAt !== undefined &&
    exitCode === 0 &&
    !alwaysRestarted &&
    startedAt.getTime() > bootedAt &&
    (declared.includes(service) || exitedAt.getTime() < killedAt);
  const byService = Map.groupBy(containers, ({ service }) => service);
  return [...byService].flatMap(([service, all]) => (all.every(isFinished) ? [service] : []));
}
