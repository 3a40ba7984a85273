// Compares a copy that has become ready with the running app, and checks that it stays ready.

import { type Upstream, upstreamsOf } from '../../../app/entrances/upstreams.ts';
import { type AppRecord, siteUrls } from '../../../app/record.ts';
import { COPY_PROJECT } from '../../../docker/compose/isolated-copy.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { lastRunLogTail, logTail } from '../../../docker/start-failure.ts';
import { selectDrillSites } from '../../../drill/sites.ts';
import { containerFailedError, hasFailed } from '../../../engine/actions/health.ts';
import {
  type Baseline,
  isServerError,
  requestUpstreams,
  sitesOf,
  upstreamKeyOf,
} from '../../../engine/actions/readiness/baseline.ts';
import { serviceContainers } from '../../../engine/actions/service-containers.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { withOutput } from '../../../lib/output-block.ts';
import { pollUntil } from '../../../lib/retry.ts';
import type { CopyContents } from './copy.ts';

/** Long enough for a first background job or a lazy connection, which a deploy does not wait for. */
export const OBSERVATION_MS = 20_000;
const POLL_INTERVAL_MS = 1_000;

/** A site may miss a single request, for example while it fills a cache. */
const MAX_FAILED_ROUNDS = 5;

/** An upstream of the copy. `original` is its key in the app's baseline. */
export type CopyUpstream = Upstream & { service: string; original: string };

/** Returns the upstreams of the app's sites, with the container names of the copy. */
export function copyUpstreamsOf(
  { record, stoppedServices = [] }: CopyContents,
  project: string,
): CopyUpstream[] {
  const services = new Map(Object.entries(record.ct).map(([service, name]) => [name, service]));
  return upstreamsOf(record).flatMap((site) => {
    const service = services.get(site.container);
    if (service === undefined || stoppedServices.includes(service)) return [];
    return [{ ...site, service, container: `${project}-${service}-1`, original: upstreamKeyOf(site) }];
  });
}

/** Returns the headers that the proxies send to an app. Many apps reject or redirect requests without them. */
export function siteHeadersOf(record: AppRecord): Record<string, string> {
  const site = selectDrillSites(siteUrls(record)).at(-1);
  return site ? { host: site.host, 'x-forwarded-proto': site.scheme } : {};
}

/** Returns the app's baseline with the container names of the copy. */
export function baselineForCopy(baseline: Baseline, sites: readonly CopyUpstream[]): Baseline {
  const served = sites.filter(({ original }) => baseline.serving.includes(original));
  const statuses = sites.flatMap((site) => {
    const status = baseline.statuses?.[site.original];
    return status === undefined ? [] : [[upstreamKeyOf(site), status] as const];
  });
  return { ...baseline, serving: served.map(upstreamKeyOf), statuses: Object.fromEntries(statuses) };
}

/** Returns how long ago the first container of these services started, or 0 if there is none. */
export function timeSinceStart(containers: readonly Container[], services: readonly string[]): number {
  const starts = containers.flatMap(({ service, startedAt }) =>
    services.includes(service) ? [startedAt.getTime()] : [],
  );
  return Date.now() - Math.min(Date.now(), ...starts);
}

interface Observation {
  /** The containers at the time when the copy became ready. */
  ready: readonly Container[];
  sites: readonly CopyUpstream[];
  baseline: Baseline;
  headers: Readonly<Record<string, string>>;
}

/**
 * Watches the copy for `OBSERVATION_MS`, and longer while a site fails.
 * @throws CoveyError `failed` if a container exits or turns unhealthy, or a site responds worse than the app's
 */
export async function observeCopy(
  engine: Engine,
  observation: Observation,
  signal: AbortSignal,
): Promise<void> {
  const startedAt = performance.now();
  let failedRounds = 0;
  async function hasPassed(): Promise<boolean> {
    const containers = await serviceContainers(engine, { project: COPY_PROJECT }, signal);
    for (const container of containers) await assertStillUp(engine, container, observation, signal);
    const failure = await findWorseSite(containers, observation, signal);
    if (failure === undefined) {
      failedRounds = 0;
      return performance.now() - startedAt >= OBSERVATION_MS;
    }
    if (++failedRounds < MAX_FAILED_ROUNDS) return false;
    const logs = failure.container ? await lastRunLogTail(engine, failure.container, { signal }) : '';
    throw new CoveyError('failed', withOutput(failure.message, logs));
  }
  await pollUntil(hasPassed, { intervalMs: POLL_INTERVAL_MS }, signal);
}

async function assertStillUp(
  engine: Engine,
  container: Container,
  { ready, sites }: Observation,
  signal: AbortSignal,
): Promise<void> {
  const { id, name, state, restarts, health } = container;
  if (hasFailed(container, sites))
    throw await containerFailedError(engine, container, {
      isAsked: sitesOf(container, sites).length > 0,
      signal,
    });
  const hasCrashed =
    state === 'restarting' || restarts > (ready.find((each) => each.id === id)?.restarts ?? 0);
  if (!hasCrashed && !(state === 'running' && health === 'unhealthy')) return;
  const logs = await logTail(engine, id, { signal });
  const what = hasCrashed ? 'crashed' : 'became unhealthy';
  throw new CoveyError('failed', withOutput(`Container ${name} ${what} after it had become ready.`, logs));
}

/** Returns a site that the app serves, and that the copy does not serve or responds to with a new error. */
async function findWorseSite(
  containers: readonly Container[],
  { sites, baseline, headers }: Observation,
  signal: AbortSignal,
): Promise<{ message: string; container: Container | undefined } | undefined> {
  const statuses = await requestUpstreams(containers, { sites, network: COPY_PROJECT, headers }, signal);
  for (const site of sites) {
    const before = baseline.statuses?.[upstreamKeyOf(site)];
    const now = statuses[upstreamKeyOf(site)];
    if (before === undefined || isServerError(before)) continue;
    if (now !== undefined && now < (before < 400 ? 400 : 500)) continue;
    const response = now === undefined ? 'does not respond' : `responds with HTTP ${now}`;
    return {
      message: `${site.service}:${site.port} ${response}, but the running release responds with HTTP ${before}.`,
      container: containers.find(({ name }) => name === site.container),
    };
  }
  return undefined;
}
