import type { StartCondition } from '../../docker/compose/start-conditions.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pollUntil } from '../../lib/retry.ts';
import { appTime } from './interruptions.ts';
import { createStartupChecks } from './readiness/startup-checks.ts';
import { serviceContainers } from './service-containers.ts';
import {
  areConditionsMet,
  DEPLOY_START_RULES,
  findUnblockedContainers,
  type StartProgress,
} from './start-rules.ts';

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
  const started = new Set<string>();
  const progress: StartProgress = {
    rules: DEPLOY_START_RULES,
    conditions,
    checks: createStartupChecks(engine, undefined, signal),
    isPending: ({ service }) => !started.has(service),
  };
  // A service that is already running cannot wait for its task, so the caller has to.
  const tasks = [...conditions]
    .flatMap(([service, all]) => (only === undefined || only.includes(service) ? [] : all))
    .filter(({ condition }) => condition === 'service_completed_successfully');
  const deadline = appTime() + timeoutMs;
  let hasStarted = false;
  async function startNext(): Promise<boolean> {
    const containers = await serviceContainers(engine, { project, only }, signal);
    const waiting = containers.filter(progress.isPending);
    const starting = await findUnblockedContainers(progress, containers);
    const services = new Set(starting.map(({ service }) => service));
    if (starting.length > 0) await start(starting);
    for (const service of services) started.add(service);
    const isLast = starting.length === waiting.length;
    // The states in `containers` are from before this start.
    const mayBeDone = isLast && !tasks.some(({ service }) => services.has(service));
    if (mayBeDone && (await areConditionsMet(progress, tasks, containers))) return true;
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
