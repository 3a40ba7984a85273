import { proxyNetworkOf } from '../../../access/people.ts';
import type { Upstream } from '../../../app/definition/sites.ts';
import type { Container } from '../../../docker/engine.ts';
import type { AppDelay } from '../../delays.ts';
import { type Baseline, isServerError, sitesOf, upstreamKeyOf } from './baseline.ts';
import { acceptsConnections, requestStatus } from './probes.ts';
import type { StartupChecks } from './startup-checks.ts';

/** A container that is not up yet. */
export interface PendingContainer {
  container: string;
  service: string;
  reason: AppDelay['reason'];
  /** Set if it runs, but does not serve a site on this port. */
  port?: number;
  /** Set if it responds there with a server error, which the previous release did not. */
  status?: number;
  /** Set if it does not accept database clients. */
  isDatabase?: boolean;
}

export const pendingFor = ({ name, service }: Container, reason: AppDelay['reason']): PendingContainer => ({
  container: name,
  service,
  reason,
});

export interface ReadinessOptions {
  sites: readonly Upstream[];
  network: string;
  /** Returns how long a container must have been running, in milliseconds. */
  steadyOf: (container: Container) => number;
  /** The IDs of the containers that were probed and have not responded. */
  silent: Set<string>;
  /** Absent for an app without settings, for which only Docker runs health checks. */
  startupChecks: StartupChecks | undefined;
  baseline: Baseline | undefined;
  signal: AbortSignal;
}

/** Returns why a container is not up yet, or undefined if it is. */
export async function checkReadiness(
  container: Container,
  options: ReadinessOptions,
): Promise<PendingContainer | undefined> {
  const { state, health, startedAt, exitCode } = container;
  const pending = pendingFor(container, 'slow-start');
  if (state === 'exited' && exitCode === 0) return undefined; // A task that has completed.
  if (state !== 'running') return pending;
  const { startupChecks, baseline } = options;
  const byDocker = health === 'none' || health === 'healthy' ? undefined : 'healthcheck';
  const failed = startupChecks ? await startupChecks(container) : byDocker;
  if (failed === 'database') return { ...pending, isDatabase: true };
  if (failed) return pendingFor(container, 'healthcheck');
  const sites = sitesOf(container, options.sites);
  // A health check may pass before the site works.
  if (health !== 'none')
    return probeSites(
      container,
      sites.filter((site) => baseline?.serving.includes(upstreamKeyOf(site))),
      options,
    );
  if (sites.length > 0) return probeSites(container, sites, options);
  const isSteady = Date.now() - startedAt.getTime() >= options.steadyOf(container);
  return isSteady ? undefined : pendingFor(container, 'no-healthcheck');
}

async function probeSites(
  container: Container,
  sites: readonly Upstream[],
  { network, silent, baseline, signal }: ReadinessOptions,
): Promise<PendingContainer | undefined> {
  const { id, networks } = container;
  for (const site of sites) {
    const { port, http } = site;
    const pending = { ...pendingFor(container, 'slow-start'), port };
    const host = networks[proxyNetworkOf(networks, network)];
    silent.add(id);
    if (host === undefined) return pending;
    const status = http ? await requestStatus({ host, port }, signal) : undefined;
    if (http ? status === undefined : !(await acceptsConnections({ host, port }, signal))) return pending;
    silent.delete(id);
    if (status && isServerError(status) && baseline?.serving.includes(upstreamKeyOf(site)))
      return { ...pending, status };
  }
  return undefined;
}
