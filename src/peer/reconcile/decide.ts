import { mountsDirectory } from '../../app/changes/mounted-release.ts';
import { balancedServicesOn, releaseNeedsOf } from '../../app/definition/balanced.ts';
import { hasPlainProject, isManagedContainer } from '../../app/plain-project.ts';
import { type AppRecord, deployDirectory } from '../../app/record.ts';
import { isAppStopped, isBalancingSuspended, isServiceStopped } from '../../app/stopped.ts';
import type { RecordedApp, ViewedApp } from '../../cluster/view.ts';
import type { Container } from '../../docker/containers.ts';

export interface ReconcileSituation {
  node: string;
  deployRoot: string;
  /** The app according to the records, or undefined if it has no record. */
  app: ViewedApp | undefined;
  /**
   * True once the records have been read from Consul. Until then they are this node's stored copy.
   */
  isCurrent: boolean;
  /** The peer is starting, so an app that runs here may have moved to another node long ago. */
  isBoot: boolean;
  /** The app had a record when this node last ran and has none now, while other apps have one. */
  isDestroyed: boolean;
  /**
   * The app has not run since the peer started, covey stopped it temporarily, or its recorded stop
   * has changed. An app that a user stopped through Docker is not due and stays stopped.
   */
  isDue: boolean;
  /** When the machine booted, in Unix milliseconds. */
  bootedAt: number;
  /** The containers of the app's Compose project, in any state. */
  containers: readonly Container[];
  /** The app's replicated volumes that are live on this node. */
  volumes: readonly string[];
  releaseDirs: readonly string[];
  /** The app runs on several nodes, and this one has been taken out of load balancing. */
  isOut: boolean;
  /**
   * The recorded release is complete on this node, or this node does not need it for a failover.
   */
  hasRelease: boolean;
  /** The app may run here only with the lease, and this node does not hold it. */
  isForbidden: boolean;
  /** The kinds of work whose retry delay has not passed yet. */
  inBackOff: Pick<ReadonlySet<ReconcileWork>, 'has'>;
  /**
   * The results of the queries that precede any work. They are undefined in the first call, whose
   * decision shows whether the queries are needed.
   */
  preconditions?: ReconcilePreconditions | undefined;
}

/**
 * The situation of an app that an uncommitted operation has started on this node. It takes
 * precedence over all other state of the app.
 */
export interface UncommittedSituation {
  node: string;
  app: ViewedApp | undefined;
  /** The operation's coordinator. `isReached` is true if this node can reach it. */
  by: string;
  isReached: boolean;
  /** Consul's leader has been unreachable for longer than an election takes. */
  isLeaderUnreachable: boolean;
  /** The leader has been unreachable for so long that the operation may soon lose its lock. */
  isLockAtRisk: boolean;
}

export interface ReconcilePreconditions {
  isLocked: boolean;
  /** The lock's holder has neither stopped the app nor changed its data so far. */
  isOnlyPreparing?: boolean;
  /** An interrupted operation must be undone on this node first. The undo then starts the app. */
  isToBeUndone: boolean;
  /**
   * The master according to Consul's leader. The key is absent if the app has no automatic
   * failover, and the value is undefined if the app has no record.
   */
  master?: string | undefined;
  /** Describes the data that the app has lost. Absent if its volumes exist. */
  lost?: string | undefined;
}

/**
 * The next action for an app on this node:
 * - `start`: start the recorded release. With `isLocked`, an operation is running meanwhile.
 * - `resume`: start the containers that a failover has left waiting for their dependencies.
 * - `stop`: stop `containers`, or all of the app's containers. They are not removed.
 * - `clear`: remove the leftovers of another master's app after snapshotting its data, or remove
 *   the unneeded release directories of this node's own app.
 * - `follow`: update the services that run here in addition to the master to the recorded release.
 * - `fetch`: fetch the complete release for a failover.
 * - `ask`: an operator has to decide.
 * - `wait`: do nothing yet. `soon` requests polling, because no event signals the end of the wait.
 * - `settled`: there is nothing to do.
 */
export type ReconcileDecision =
  | { verdict: 'start'; isLocked?: true }
  | { verdict: 'resume' | 'clear' | 'follow' | 'fetch' }
  | { verdict: 'stop'; containers?: readonly Container[]; why: string }
  | { verdict: 'wait'; soon: boolean; why: string }
  | { verdict: 'ask'; why: string }
  | { verdict: 'settled'; why?: string };

export type ReconcileWork = 'start' | 'resume' | 'stop' | 'clear' | 'follow' | 'fetch';
export type WorkDecision = Extract<ReconcileDecision, { verdict: ReconcileWork }>;

export const isWorkDecision = (decision: ReconcileDecision): decision is WorkDecision =>
  !['wait', 'ask', 'settled'].includes(decision.verdict);

/** Decides the next action for one app on this node. This is the only function that does so. */
export function decideReconciliation(
  situation: ReconcileSituation | UncommittedSituation,
): ReconcileDecision {
  if ('by' in situation) return decideUncommitted(situation);
  const { node, app, isBoot, isDestroyed, preconditions } = situation;
  if (app === undefined) {
    // An app that this node has never seen may be in its first deploy. If there are no records at
    // all, Consul has lost them. `isDestroyed` is false in both cases.
    const running = isBoot && isDestroyed ? situation.containers.filter(isActiveIn(situation)) : [];
    if (running.length === 0) return { verdict: 'settled' };
    return preconditions?.isLocked
      ? WAIT_FOR_OPERATION
      : stop(running, 'the app was destroyed while this node was offline');
  }
  // `covey status` reports the unreadable record. An app that is due starts once it is fixed.
  if ('error' in app)
    return situation.isDue && !isUp(situation)
      ? { verdict: 'wait', soon: false, why: "the app's record cannot be read" }
      : { verdict: 'settled' };
  const unwanted = runningDespiteStop(situation, app);
  if (unwanted.length > 0) {
    if (situation.inBackOff.has('stop')) return WAIT_FOR_RETRY;
    return preconditions?.isLocked
      ? WAIT_FOR_OPERATION
      : stop(unwanted, 'its service is recorded as stopped');
  }
  if (app.record.master === node) return decideAsMaster(situation, app);
  return decideForOtherMaster({ ...situation, containers: containersOfApp(situation, app) }, app);
}

/**
 * Returns the active containers of stopped services. The node may have missed the stop, or a user
 * may have started them through Docker. One-off containers may run while an app is stopped.
 */
function runningDespiteStop(situation: ReconcileSituation, { record }: RecordedApp): Container[] {
  return situation.containers
    .filter(({ oneOff, service, state }) => !oneOff && state !== 'dead' && isServiceStopped(record, service))
    .filter(isActiveIn(situation));
}

/** Omits the containers of a compose project that only has the same name as the app. */
function containersOfApp(
  { containers, deployRoot }: ReconcileSituation,
  { record }: RecordedApp,
): readonly Container[] {
  if (!hasPlainProject(record)) return containers;
  return containers.filter((container) => isManagedContainer(container, deployRoot));
}

/**
 * If an operation cannot reach this node, it is undone without it, which restarts the app on its
 * previous master. An app with another master must therefore stop here. An app whose master is this
 * node runs nowhere else and keeps running, with a logged error that the undo will revert its new
 * data.
 */
function decideUncommitted({
  node,
  app,
  by: coordinator,
  isReached,
  isLeaderUnreachable,
  isLockAtRisk,
}: UncommittedSituation): ReconcileDecision {
  const master = masterOfViewedApp(app);
  const isCutOff = isLeaderUnreachable && coordinator !== node && !isReached;
  // A coordinator that is cut off together with this node cannot undo anything, but the other nodes can.
  if (master !== undefined && master !== node && (isCutOff || isLockAtRisk))
    return {
      verdict: 'stop',
      why:
        `the move to this node is not committed, so the app's master is still ${master}, and ` +
        (isCutOff
          ? `neither Consul's leader nor the coordinator ${coordinator} is reachable`
          : "Consul's leader is unreachable"),
    };
  // A new app runs nowhere else.
  if (master === undefined || !isCutOff)
    return { verdict: 'wait', soon: true, why: 'an operation has not finished' };
  return {
    verdict: 'ask',
    why:
      'The app was started by an uncommitted operation, ' +
      `and neither Consul's leader nor the coordinator ${coordinator} is reachable. The app keeps running. ` +
      'When they are reachable again, the operation is undone, ' +
      'and the data written since it started is saved as a safety snapshot.',
  };
}

/** Decides for an app whose master is this node. All of it must run, unless a user stopped it. */
function decideAsMaster(situation: ReconcileSituation, app: RecordedApp): ReconcileDecision {
  const { node, isDue, isForbidden, inBackOff, preconditions } = situation;
  const resumes = !isDue && hasWaitingContainers(situation, app);
  if (!isDue && !resumes && hasUnusedReleaseDirs(situation, app)) {
    if (inBackOff.has('clear')) return WAIT_FOR_RETRY;
    return preconditions?.isLocked ? WAIT_FOR_OPERATION : { verdict: 'clear' };
  }
  const containers = situation.containers.filter(({ service }) => !isServiceStopped(app.record, service));
  const isSettled = !isDue || isAppStopped(app.record) || isUp({ ...situation, containers });
  if (isSettled && !resumes) return { verdict: 'settled' };
  if (isForbidden)
    return { verdict: 'wait', soon: true, why: 'the lease is not held, so the app may have failed over' };
  const hasExited = containers.some(({ state, oneOff }) => state === 'exited' && !oneOff);
  if (preconditions?.isLocked && !(preconditions.isOnlyPreparing && hasExited && !resumes))
    return WAIT_FOR_OPERATION;
  if (preconditions?.isToBeUndone)
    return { verdict: 'wait', soon: true, why: 'an interrupted operation must be undone first' };
  if (preconditions && 'master' in preconditions && preconditions.master !== node)
    return {
      verdict: 'settled',
      why: `Not starting the app because ${preconditions.master === undefined ? 'it has no record' : `its master is ${preconditions.master}`}`,
    };
  if (preconditions?.lost !== undefined) return { verdict: 'ask', why: preconditions.lost };
  if (!resumes && inBackOff.has('start')) return WAIT_FOR_RETRY;
  if (!resumes) return { verdict: 'start', ...(preconditions?.isLocked && { isLocked: true }) };
  return inBackOff.has('resume')
    ? { verdict: 'wait', soon: true, why: 'containers are waiting for their dependencies' }
    : { verdict: 'resume' };
}

/** Returns true if the recorded release has been started, except for some of its containers. */
function hasWaitingContainers(
  { containers, deployRoot }: ReconcileSituation,
  { name, record }: RecordedApp,
): boolean {
  const directory = deployDirectory(deployRoot, name, record);
  const expected = containers.filter(({ oneOff, service }) => !oneOff && !isServiceStopped(record, service));
  return (
    expected.some((each) => isNeverStarted(each, directory)) &&
    expected.some(({ state }) => state !== 'created')
  );
}

export const isNeverStarted = ({ state, workingDir }: Container, releaseDirectory: string): boolean =>
  state === 'created' && workingDir === releaseDirectory;

/**
 * Decides for an app of another master. This node keeps only the parts that the record assigns it.
 */
function decideForOtherMaster(
  situation: ReconcileSituation,
  { name, record }: RecordedApp,
): ReconcileDecision {
  const { node, deployRoot, isBoot, isCurrent, inBackOff, preconditions } = situation;
  const directory = deployDirectory(deployRoot, name, record);
  const services = balancedServicesOn(node, record);
  // Services of an older release would serve outdated responses.
  const running = situation.containers
    .filter(isActiveIn(situation))
    .filter((container) => !services.includes(container.service) || container.workingDir !== directory);
  if (isBoot && running.length > 0)
    return preconditions?.isLocked
      ? WAIT_FOR_OPERATION
      : stop(running, `the app's master is ${record.master}`);
  // Never remove anything based on the stored copy of the records.
  if (!isCurrent) return { verdict: 'wait', soon: false, why: 'the records have not been read yet' };
  // The original Python deployer wrote this record. Its nodes are left as they are until the next
  // deploy.
  if (record.commit === undefined) return { verdict: 'settled' };

  const foreign = situation.containers.filter(({ service }) => !services.includes(service));
  // A new master always gets a new release directory, so this record was edited manually.
  if (foreign.some(({ workingDir }) => workingDir === directory))
    return {
      verdict: 'ask',
      why:
        `Leaving the app unchanged: its record names ${record.master} as the master, ` +
        'but the current release and its data are on this node. If you edited the record manually, ' +
        `set the master back to ${node}, then move the app.`,
    };
  const hasLeftovers = foreign.length > 0 || situation.volumes.length > 0;
  const todo: ReconcileWork[] = [];
  if (hasLeftovers || (services.length === 0 && hasOldReleaseDirs(situation, record, directory)))
    todo.push('clear');
  // Leftovers from the time when this node was the master must be removed first.
  if (
    services.length > 0 &&
    !foreign.some(({ oneOff }) => !oneOff) &&
    !isAsRecorded(situation, record, directory)
  )
    todo.push('follow');
  if (releaseNeedsOf(node, record)?.images === 'all' && !situation.hasRelease) todo.push('fetch');
  const next = todo.find((work) => !inBackOff.has(work));
  if (next === undefined) return todo.length === 0 ? { verdict: 'settled' } : WAIT_FOR_RETRY;
  return preconditions?.isLocked ? WAIT_FOR_OPERATION : ({ verdict: next } as ReconcileDecision);
}

/** A running operation manages its own nodes, and may be moving the app to this one. */
const WAIT_FOR_OPERATION: ReconcileDecision = {
  verdict: 'wait',
  soon: true,
  why: 'an operation is running on the app',
};

/** The loop sets a timer for the retry when the work fails, so there is no need to poll. */
const WAIT_FOR_RETRY: ReconcileDecision = {
  verdict: 'wait',
  soon: false,
  why: 'waiting to retry after a failure',
};

const stop = (containers: readonly Container[], why: string): ReconcileDecision => {
  return { verdict: 'stop', containers, why };
};

export const masterOfViewedApp = (app: ViewedApp | undefined): string | undefined =>
  app && 'record' in app ? app.record.master : undefined;

/**
 * Matches active containers of releases in the deploy directory. Other containers belong to users.
 */
const isActiveIn =
  ({ deployRoot }: ReconcileSituation) =>
  (container: Container): boolean =>
    isManagedContainer(container, deployRoot) && !['exited', 'created'].includes(container.state);

/** Returns true if some container runs, and all others are tasks that have succeeded since boot. */
function isUp({ containers: all, bootedAt }: ReconcileSituation): boolean {
  const containers = all.filter(({ temporaryOn }) => temporaryOn === undefined);
  const isDone = ({ state, exitCode, restartable, startedAt }: Container) =>
    state === 'exited' && exitCode === 0 && !restartable && startedAt.getTime() > bootedAt;
  const running = containers.filter(({ state }) => state === 'running');
  return running.length > 0 && running.length + containers.filter(isDone).length === containers.length;
}

/**
 * Returns true if the services of the release in `directory` are here. Ignores one-off containers.
 */
function isAsRecorded(
  { node, containers, isOut, isDue }: ReconcileSituation,
  record: AppRecord,
  directory: string,
): boolean {
  const serviceContainers = containers.filter(({ oneOff }) => !oneOff);
  if (isOut && !isBalancingSuspended(record)) return false;
  if (serviceContainers.some(({ workingDir }) => workingDir !== directory)) return false;
  return balancedServicesOn(node, record).every((service) => {
    const mustRun = isDue && !isServiceStopped(record, service);
    return serviceContainers.some(
      (each) => each.service === service && (!mustRun || each.state === 'running'),
    );
  });
}

/**
 * Returns true if directories of other releases exist, and no container comes from them or mounts them.
 * An operation removes its own directories, unless its journal was lost with Consul's data.
 */
function hasUnusedReleaseDirs(situation: ReconcileSituation, { name, record }: RecordedApp): boolean {
  const { deployRoot, isCurrent, containers, releaseDirs } = situation;
  const recordedDir = deployDirectory(deployRoot, name, record);
  if (
    !isCurrent ||
    record.commit === undefined ||
    releaseDirs.length < 2 ||
    !releaseDirs.includes(recordedDir)
  )
    return false;
  // Compose reuses an unchanged container in a redeploy, so its directory may no longer exist.
  const others = releaseDirs.filter((releaseDir) => releaseDir !== recordedDir);
  const usesOther = (container: Container) =>
    others.some((dir) => container.workingDir === dir || mountsDirectory(container, dir));
  return containers.length > 0 && !containers.some(usesOther);
}

/** Returns true if there are directories to remove. A slave keeps its only one, of any release. */
function hasOldReleaseDirs(
  { node, releaseDirs }: ReconcileSituation,
  { slave }: AppRecord,
  recordedDir: string,
): boolean {
  if (slave !== node) return releaseDirs.length > 0;
  return releaseDirs.length > 1 && releaseDirs.includes(recordedDir);
}
