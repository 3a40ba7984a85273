import type { StartCondition } from '../../docker/compose/start-conditions.ts';
import { hasExited } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pollUntil } from '../../lib/retry.ts';
import { appTime } from './interruptions.ts';
import { createStartupChecks, type StartupChecks } from './readiness/startup-checks.ts';
import { serviceContainers } from './service-containers.ts';

const POLL_INTERVAL_MS = 50;

interface ConditionalStart {
  project: string;
  /** The services to start. Absent means all that have a container. */
  only: readonly string[] | undefined;
  conditions: ReadonlyMap<string, readonly StartCondition[]>;
  timeoutMs: number;
  /** Starts those of the containers that are not running. */
  start(containers: readonly Container[]): Promise<void>;
}

/**
 * Starts existing containers as soon as their `depends_on` conditions are met. Compose does the same,
 * but waits for Docker's next health check.
 * @throws CoveyError `failed` if a required dependency exits or becomes unhealthy, or after `timeoutMs`
 */
export async function startWhenConditionsAreMet(
  engine: Pick<Engine, 'containers' | 'checkHealthNow' | 'exec'>,
  { project, only, conditions, timeoutMs, start }: ConditionalStart,
  signal: AbortSignal,
): Promise<void> {
  const checks = createStartupChecks(engine, undefined, signal);
  const started = new Set<string>();
  // A service that is already running cannot wait for its task, so the caller has to.
  const tasks = [...conditions]
    .flatMap(([service, all]) => (only === undefined || only.includes(service) ? [] : all))
    .filter(({ condition }) => condition === 'service_completed_successfully');
  const deadline = appTime() + timeoutMs;
  let hasStarted = false;
  async function startNext(): Promise<boolean> {
    const containers = await serviceContainers(engine, { project, only }, signal);
    const isMet = async (condition: StartCondition): Promise<boolean> => {
      const awaited = containers.filter(({ service }) => service === condition.service);
      if (awaited.length > 0 && !started.has(condition.service)) return false;
      return (await Promise.all(awaited.map((each) => meetsCondition(each, condition, checks)))).every(
        Boolean,
      );
    };
    const waiting = containers.filter(({ service }) => !started.has(service));
    const next: Container[] = [];
    for (const container of waiting) {
      const results = await Promise.all((conditions.get(container.service) ?? []).map(isMet));
      if (results.every(Boolean)) next.push(container);
    }
    // All containers of a service start together.
    const services = new Set(next.map(({ service }) => service));
    const starting = waiting.filter(({ service }) => services.has(service));
    if (starting.length > 0) await start(starting);
    for (const service of services) started.add(service);
    const isLast = starting.length === waiting.length;
    // The states in `containers` are from before this start.
    const mayBeDone = isLast && !tasks.some(({ service }) => services.has(service));
    if (mayBeDone && (await Promise.all(tasks.map(isMet))).every(Boolean)) return true;
    hasStarted = starting.length > 0;
    if (!hasStarted && appTime() > deadline) {
      const names = [...new Set(waiting.map(({ service }) => service))].join(', ') || 'the running services';
      throw new CoveyError('failed', `The conditions in \`depends_on\` of ${names} were not met in time.`, {
        hint: 'Check the logs of the services that they name. A one-shot task must exit.',
      });
    }
    return false;
  }
  await pollUntil(startNext, { intervalMs: () => (hasStarted ? 0 : POLL_INTERVAL_MS) }, signal);
}

async function meetsCondition(
  container: Container,
  { service, condition, required }: StartCondition,
  checks: StartupChecks,
): Promise<boolean> {
  const { state, health, exitCode } = container;
  const fail = (reason: string): true => {
    if (required) throw new CoveyError('failed', `Service ${service}, on which others depend, ${reason}.`);
    return true;
  };
  if (condition === 'service_completed_successfully')
    return hasExited({ state }) && (exitCode === 0 || fail(`exited with status ${exitCode}`));
  if (condition !== 'service_healthy') return true;
  if (hasExited({ state })) return fail(`exited with status ${exitCode}`);
  if (health === 'none') return fail('has no health check');
  if (health === 'unhealthy') return fail('is unhealthy');
  return state === 'running' && (await checks(container)) === undefined;
}
