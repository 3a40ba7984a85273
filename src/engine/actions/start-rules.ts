// Evaluates `depends_on`. A deploy and a recovery differ only in their `StartRules`.

import type { StartCondition } from '../../docker/compose/start-conditions.ts';
import { hasExited } from '../../docker/containers.ts';
import type { Container } from '../../docker/engine.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { StartupChecks } from './readiness/startup-checks.ts';

/** A task that Docker has restarted this often is treated as failed. */
export const MAX_TASK_RETRIES = 3;

/** A state in which a dependency may never meet its condition. */
type Fault = 'taskFailed' | 'taskLoops' | 'exited' | 'noHealthCheck' | 'unhealthy' | 'notRunning';

/** The effect of a fault on the dependent service. With `ignore`, the other faults and the checks decide. */
type Reaction = 'start' | 'wait' | 'fail' | 'ignore';

interface StartRules {
  reactions: Record<Fault, Record<'required' | 'optional', Reaction>>;
  /** Whether all dependencies of a service are checked at once, or only up to the first that blocks it. */
  checksAllAtOnce: boolean;
}

/** As in Compose, a broken dependency fails the start, so that the operation is undone early. */
export const DEPLOY_START_RULES: StartRules = {
  reactions: {
    taskFailed: { required: 'fail', optional: 'start' },
    taskLoops: { required: 'wait', optional: 'wait' },
    exited: { required: 'fail', optional: 'start' },
    noHealthCheck: { required: 'fail', optional: 'start' },
    unhealthy: { required: 'fail', optional: 'start' },
    notRunning: { required: 'wait', optional: 'wait' },
  },
  checksAllAtOnce: true,
};

/**
 * For a release that has run before, no state of a dependency is an error. An unhealthy one may be a
 * database that is still recovering, so its dependents keep waiting. A task that has failed blocks
 * nothing, because it succeeded when the release was deployed.
 */
export const RECOVERY_START_RULES: StartRules = {
  reactions: {
    taskFailed: { required: 'start', optional: 'start' },
    taskLoops: { required: 'start', optional: 'start' },
    exited: { required: 'wait', optional: 'start' },
    noHealthCheck: { required: 'ignore', optional: 'ignore' },
    unhealthy: { required: 'wait', optional: 'start' },
    notRunning: { required: 'wait', optional: 'start' },
  },
  checksAllAtOnce: false,
};

/** A start in progress. */
export interface StartProgress {
  rules: StartRules;
  /** The conditions of each service. */
  conditions: ReadonlyMap<string, readonly StartCondition[]>;
  /** Absent if only Docker runs health checks. */
  checks: StartupChecks | undefined;
  /** Returns whether a container has yet to be started. Until then, it meets no condition. */
  isPending(container: Container): boolean;
}

/**
 * Returns the containers of the pending services whose conditions are met. They include those that are not
 * pending themselves, because Compose would remove the containers of a service that a start leaves out.
 * @throws CoveyError `failed` if the rules do not tolerate the state of a dependency
 */
export async function findUnblockedContainers(
  progress: StartProgress,
  containers: readonly Container[],
): Promise<Container[]> {
  const unblocked = new Set<string>();
  for (const service of new Set(containers.filter(progress.isPending).map((each) => each.service)))
    if (await areConditionsMet(progress, progress.conditions.get(service) ?? [], containers))
      unblocked.add(service);
  return containers.filter(({ service }) => unblocked.has(service));
}

/**
 * Returns whether `containers` meet the conditions. A dependency without a container blocks nothing.
 * @throws CoveyError `failed` if the rules do not tolerate the state of a dependency
 */
export async function areConditionsMet(
  progress: StartProgress,
  conditions: readonly StartCondition[],
  containers: readonly Container[],
): Promise<boolean> {
  const evaluations = conditions.flatMap((condition) =>
    containers
      .filter(({ service }) => service === condition.service)
      .map((dependency) => () => meetsCondition(progress, condition, dependency)),
  );
  if (progress.rules.checksAllAtOnce)
    return (await Promise.all(evaluations.map((evaluate) => evaluate()))).every(Boolean);
  for (const evaluate of evaluations) if (!(await evaluate())) return false;
  return true;
}

async function meetsCondition(
  { rules, checks, isPending }: StartProgress,
  { service, condition, required }: StartCondition,
  dependency: Container,
): Promise<boolean> {
  if (isPending(dependency)) return false;
  for (const { fault, isPresent, description } of faultsOf(condition, dependency)) {
    const reaction = isPresent ? rules.reactions[fault][required ? 'required' : 'optional'] : 'ignore';
    if (reaction === 'fail')
      throw new CoveyError('failed', `Service ${service}, on which others depend, ${description}.`);
    if (reaction !== 'ignore') return reaction === 'start';
  }
  if (condition === 'service_completed_successfully') return hasExited(dependency);
  if (condition !== 'service_healthy') return true;
  if (checks) return (await checks(dependency)) === undefined;
  return dependency.health === 'healthy' || dependency.health === 'none';
}

/** Returns the faults that matter for a condition, in their order of precedence. */
function faultsOf(
  condition: string,
  { state, health, exitCode, restarts }: Container,
): { fault: Fault; isPresent: boolean; description: string }[] {
  const isExited = hasExited({ state });
  const exit = `exited with status ${exitCode}`;
  if (condition === 'service_completed_successfully')
    return [
      { fault: 'taskFailed', isPresent: isExited && exitCode !== 0, description: exit },
      {
        fault: 'taskLoops',
        isPresent: !isExited && restarts >= MAX_TASK_RETRIES,
        description: 'keeps failing',
      },
    ];
  if (condition !== 'service_healthy') return [];
  return [
    { fault: 'exited', isPresent: isExited, description: exit },
    { fault: 'noHealthCheck', isPresent: health === 'none', description: 'has no health check' },
    { fault: 'unhealthy', isPresent: health === 'unhealthy', description: 'is unhealthy' },
    { fault: 'notRunning', isPresent: state !== 'running', description: 'is not running' },
  ];
}
