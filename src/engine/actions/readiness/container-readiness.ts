import type { Upstream } from '../../../app/entrances/upstreams.ts';
import type { Container } from '../../../docker/engine.ts';
import type { AppDelay } from '../../delays.ts';
import { type Baseline, isServerError, probeAddressOf, sitesOf, upstreamKeyOf } from './baseline.ts';
import { acceptsConnections, detectOtherProtocol, type OtherProtocol, requestStatus } from './probes.ts';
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
  /** Called if a site sends plain HTTP to a port that responds only to another protocol. */
  onOtherProtocol?: ((site: Upstream, protocol: OtherProtocol) => void) | undefined;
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
  options: ReadinessOptions,
): Promise<PendingContainer | undefined> {
  const { network, silent, baseline, signal } = options;
  const { id } = container;
  for (const site of sites) {
    const { port, http } = site;
    const wasServing = baseline?.serving.includes(upstreamKeyOf(site));
    const pending = { ...pendingFor(container, 'slow-start'), port };
    const host = probeAddressOf(container, site, network);
    silent.add(id);
    if (host === undefined) return pending;
    // A TLS port may require a client certificate, so it must respond only if it did before.
    const needsStatus = http || wasServing;
    const status = needsStatus ? await requestStatus({ ...site, host }, signal) : undefined;
    const isOther =
      http && !wasServing && isRejection(status) && (await usesOtherProtocol(site, host, options));
    const responds = needsStatus ? status !== undefined : await acceptsConnections({ host, port }, signal);
    if (!responds && !isOther) return pending;
    silent.delete(id);
    if (status && isServerError(status) && wasServing) return { ...pending, status };
  }
  return undefined;
}

/** A TLS or h2c server closes the connection of a plain HTTP request, or responds with status 400. */
const isRejection = (status: number | undefined): boolean => status === undefined || status === 400;

async function usesOtherProtocol(
  site: Upstream,
  host: string,
  { onOtherProtocol, signal }: ReadinessOptions,
): Promise<boolean> {
  const target = { host, port: site.port };
  const protocol = onOtherProtocol && (await detectOtherProtocol(target, signal));
  if (protocol === undefined) return false;
  // A server for several protocols may have finished its startup between the probes.
  const status = await requestStatus(target, signal);
  if (status === undefined || (status === 400 && protocol === 'https')) onOtherProtocol?.(site, protocol);
  return true;
}
