import { CLUSTER_NETWORK } from '../../../access/people.ts';
import type { Upstream } from '../../../app/entrances/upstreams.ts';
import { hasExited } from '../../../docker/containers.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import type { Problem } from '../../../lib/problem.ts';
import { pollUntil } from '../../../lib/retry.ts';
import { timeoutSignal } from '../../../lib/timeout.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ActionOptions } from '../action.ts';
import { serviceContainers } from '../service-containers.ts';
import { sitesOf, UNMEASURED_BASELINE } from './baseline.ts';
import { checkReadiness } from './container-readiness.ts';
import { createStartupChecks } from './startup-checks.ts';

/**
 * How long after the start of its first container a failover commits at the latest. The commit sends
 * requests to the containers, including the held ones, so an app that starts normally gets this time.
 */
export const FAILOVER_STARTUP_MS = 20_000;

/** The time for the containers that were started last. */
const MIN_WAIT_MS = 3_000;

/** The interval grows with the wait, because many apps may fail over to this node at once. */
const POLL_INTERVAL_MS = { first: 50, longest: 500, shareOfWait: 0.1 };

/** An immediate crash happens within this time. */
const STEADY_MS = 300;

interface FailoverTarget {
  folder: string;
  project: string;
  sites: readonly Upstream[];
  only?: readonly string[] | undefined;
  managesTraffic: boolean;
}

/**
 * Waits for the containers of a failover that are still starting, for a limited time. Returns all
 * containers, and a warning for each service that is not ready. No state of a container is an error.
 */
export async function waitForFailoverStartup(
  engine: Pick<Engine, 'containers' | 'checkHealthNow' | 'exec'>,
  target: FailoverTarget,
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<{ containers: Container[]; warnings: Problem[] }> {
  const { folder, sites, managesTraffic } = target;
  let containers = await serviceContainers(engine, target, signal);
  const startTimes = containers
    .filter(({ state, workingDir }) => state !== 'created' && workingDir === folder)
    .map(({ startedAt }) => startedAt.getTime());
  const elapsedMs = Date.now() - Math.min(Date.now(), ...startTimes);
  const expired = timeoutSignal(Math.max(MIN_WAIT_MS, FAILOVER_STARTUP_MS - elapsedMs));
  const options = {
    sites,
    network: CLUSTER_NETWORK,
    steadyOf: () => STEADY_MS,
    silent: new Set<string>(),
    startupChecks: managesTraffic ? createStartupChecks(engine, UNMEASURED_BASELINE, signal) : undefined,
    baseline: undefined,
    signal: AbortSignal.any([signal, expired]),
  };
  // A server may exit until its database is up, so a site's container is awaited across restarts.
  const isStarting = (container: Container): boolean => {
    const { state, health, restarts } = container;
    if (sitesOf(container, sites).length > 0) return state === 'running' || state === 'restarting';
    return state === 'running' && health !== 'unhealthy' && restarts === 0;
  };
  let unready = containers;
  let lastMessage = '';
  const startedAt = performance.now();
  let isListed = true;
  async function isSettled(): Promise<boolean> {
    if (!isListed) containers = await serviceContainers(engine, target, signal);
    isListed = false;
    const results = await Promise.all(containers.map((each) => checkReadiness(each, options)));
    signal.throwIfAborted();
    // The expiry aborts all probes, including those of containers that have responded until now.
    if (expired.aborted) return true;
    unready = containers.filter((_, index) => results[index] !== undefined);
    const starting = unready.filter(isStarting).map(({ name }) => name);
    if (starting.length === 0) return true;
    const message = `waiting for ${starting.join(', ')}`;
    if (message !== lastMessage) report(message);
    lastMessage = message;
    return false;
  }
  const { first, longest, shareOfWait } = POLL_INTERVAL_MS;
  const intervalMs = () => Math.min(longest, first + (performance.now() - startedAt) * shareOfWait);
  await pollUntil(isSettled, { intervalMs }, signal);
  const byService = new Map(unready.map((container) => [container.service, container]));
  return { containers, warnings: [...byService.values()].map(notReadyWarning) };
}

function notReadyWarning(container: Container): Problem {
  return createWarning('failover-service-not-ready', {
    subject: container.service,
    message: `Service ${container.service} ${describeState(container)}.`,
    fix: 'The failover does not wait for it. Run `covey status` to see whether it has recovered.',
  });
}

function describeState({ state, health, exitCode, restarts }: Container): string {
  if (state === 'created') return 'starts as soon as the services in its `depends_on` are ready';
  if (hasExited({ state })) return `has exited with status ${exitCode}`;
  if (state === 'restarting' || restarts > 0) return 'keeps exiting';
  return health === 'unhealthy' ? 'is unhealthy' : 'is still starting';
}
