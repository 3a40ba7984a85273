import { z } from 'zod';
import { CLUSTER_NETWORK, proxyNetworkOf } from '../../access/people.ts';
import { upstreamName } from '../../app/upstream-name.ts';
import { countConnectionsTo } from '../../docker/connections.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { pollWithoutTimeout } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import type { UpstreamRequests } from '../../proxy/caddy/requests.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import type { ActionOptions } from './action.ts';
import { type CutoverTimes, type HealthDeps, siteUpstreamsSchema, waitUntilUp } from './health.ts';
import { defineNodeStep, serviceSubsetSchema } from './kind.ts';
import { baselineFieldOf, baselineOf, baselineSchema, sitesThatListened } from './readiness/baseline.ts';
import { earlierFaultsOf, faultsFieldOf } from './readiness/earlier-faults.ts';

/** Dependencies for waiting until Caddy has no requests in flight to an app. */
export interface InFlightDeps {
  engine: Engine;
  cutover: CutoverTimes;
  /** The name of Caddy's container. */
  caddyContainer: string;
  /** Resolves once Caddy has released its previous configuration. */
  proxiesIdle(): Promise<void>;
  /** Returns Caddy's in-flight requests. @throws CoveyError `unavailable` */
  caddyRequests(signal: AbortSignal): Promise<UpstreamRequests[]>;
}

interface DrainDeps extends InFlightDeps, HealthDeps {
  store: VolumeStore;
  /** Closes Caddy's idle connections to these hosts. @throws CoveyError `unavailable` */
  closeIdleConnections(hosts: readonly string[], signal: AbortSignal): Promise<void>;
}

const POLL_INTERVAL_MS = 50;

/** The stop waits this long for Caddy to close its idle connections, which then continues meanwhile. */
const CLOSE_IDLE_WAIT_MS = 50;
const CLOSE_IDLE_TIMEOUT_MS = 10_000;

/**
 * The minimum waits before an app is treated as drained.
 * - `held`: the time from the start of a hold until the requests that Caddy had already accepted
 *   have reached their site and are counted.
 * - `direct`: the same if Caddy waits for nothing between accepting a request and counting it.
 * - `closing`: the time for which nothing may be in flight, because Caddy still serves a request
 *   that arrives on a connection that is being closed.
 */
const QUIET_MS = { held: 200, direct: 40, closing: 300 };

/** Creates the `drain` step. Tests change `network`, on which Caddy reaches the containers. */
export const createDrainStep = (network: string) =>
  defineNodeStep({
    schema: z.object({
      kind: z.literal('drain'),
      project: z.string(),
      sites: siteUpstreamsSchema,
      /** The services that the undo waits for. Absent means all. */
      only: serviceSubsetSchema,
      /**
       * Flush the volumes to disk meanwhile, or the snapshot after the stop would wait for that.
       */
      flush: z.boolean().optional(),
      /** The sites neither check access nor buffer bodies before they proxy a request. */
      direct: z.boolean().optional(),
      /** `AppModel.managesTraffic`: Caddy's idle connections to the containers are closed too. */
      hasSettings: z.boolean().optional(),
      /** The result of the `hold` step. The coordinator fills it in, and the undo needs it. */
      baseline: baselineSchema.optional(),
      /** How long requests have been held, in ms. The coordinator fills it in. */
      aside: z.number().nonnegative().optional(),
      /** New requests get the maintenance page instead of being held. */
      isMaintenance: z.boolean().optional(),
    }),
    light: true,
    // Without a hold, new requests keep arriving, and waiting would only waste time.
    fill: (action, { heldFor, results }) => {
      if (action.isMaintenance) return action;
      return heldFor === undefined ? undefined : { ...action, aside: heldFor, ...baselineFieldOf(results) };
    },
    run: async (
      deps: DrainDeps,
      { project, hasSettings, baseline, flush, direct, aside: heldFor = 0, isMaintenance },
      options,
    ) => {
      if (isMaintenance) return waitUntilDrained(deps, { project, network }, options);
      const finished = new AbortController();
      if (flush) flushInBackground(deps.store, options, finished.signal);
      try {
        let listed: Promise<readonly Container[]> | undefined;
        const list = (signal: AbortSignal) => {
          listed ??= deps.engine.containers({ project, signal });
          return listed;
        };
        const hostsOf = async (signal: AbortSignal) =>
          (await list(signal)).flatMap((each) => containerHostNames(each, network));
        await waitForRequests(deps, { hostsOf, heldFor, direct }, options);
        if (hasSettings) await closeIdleConnections(deps, hostsOf, options);
        // If Docker cannot list the containers, the stop reports that.
        const faults = faultsFieldOf(await list(options.signal).catch(() => []));
        return baseline ? { baseline, ...faults } : faults;
      } finally {
        finished.abort();
      }
    },
    undo: async (deps, action, result, options) => {
      try {
        const baseline = baselineOf(result);
        const before = {
          baseline,
          sites: sitesThatListened(action.sites, baseline),
          faults: earlierFaultsOf(result),
        };
        // These same containers were running before.
        const target = { ...action, ...before, isKnown: () => true, isUrgent: true };
        // Clients would otherwise wait for Docker's next health check.
        const managesTraffic = action.hasSettings || action.isMaintenance;
        await waitUntilUp(deps, { ...target, managesTraffic }, options, network);
      } catch (thrown) {
        options.signal.throwIfAborted();
        // The held requests must be released even if the app is down.
        options.report(asCoveyError(thrown).message);
      }
    },
  });

/**
 * Waits at most `cutover.drain` until Caddy has no requests in flight to the project. New requests
 * are held by then, and the stop interrupts any that take longer.
 *
 * Undo: waits until the previous release responds on its `sites` again, so that the held requests
 * do not arrive too early. It waits only for what worked before.
 */
export const drainStep = createDrainStep(CLUSTER_NETWORK);

type HostsOf = (signal: AbortSignal) => Promise<string[]>;

/** A graceful stop, such as Apache's, waits for idle connections until they time out. */
async function closeIdleConnections(
  deps: DrainDeps,
  hostsOf: HostsOf,
  { report }: Pick<ActionOptions, 'report'>,
): Promise<void> {
  const signal = AbortSignal.timeout(CLOSE_IDLE_TIMEOUT_MS);
  const closing = hostsOf(signal).then((hosts) => deps.closeIdleConnections(hosts, signal));
  // A failure only makes the stop slower.
  await Promise.race([closing, sleep(CLOSE_IDLE_WAIT_MS)]).catch((thrown: unknown) =>
    report(asCoveyError(thrown).message),
  );
}

/** Starts a flush without waiting for it. Even a partial flush leaves less to write at the stop. */
function flushInBackground(
  store: VolumeStore,
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
  finished: AbortSignal,
): void {
  const stopped = AbortSignal.any([signal, finished]);
  store.flush({ signal: stopped }).catch((thrown: unknown) => {
    if (!stopped.aborted) report(asCoveyError(thrown).message);
  });
}

/**
 * Waits at most `cutover.drain` until Caddy has no requests in flight to the containers. Streams
 * are ignored, because they can last for hours and reconnect automatically. Caddy's current
 * configuration must still route to the containers.
 */
export async function waitForRequests(
  { caddyRequests, cutover }: Pick<InFlightDeps, 'caddyRequests' | 'cutover'>,
  { hostsOf, heldFor, direct }: { hostsOf: HostsOf; heldFor: number; direct: boolean | undefined },
  options: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  const since = performance.now() - heldFor;
  const countInFlight = async (signal: AbortSignal) =>
    countInFlightRequests(await hostsOf(signal), await caddyRequests(signal));
  // The short wait starts at Caddy's first response, so that it grows if Caddy is short of CPU time.
  const timing = direct ? { quiet: QUIET_MS.direct } : { quiet: QUIET_MS.held, since };
  await pollUntilZero(countInFlight, { within: cutover.drain, ...timing }, options);
}

/**
 * Like `waitForRequests`, for use after Caddy has loaded another configuration. It also waits until
 * Caddy has no connections to the containers: those in `only`, or all of them. Caddy closes its
 * idle connections when it releases the previous configuration.
 */
export async function waitUntilDrained(
  { engine, caddyContainer, proxiesIdle, caddyRequests, cutover }: InFlightDeps,
  target: { project: string; network?: string; only?: readonly string[] },
  options: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  const { project, only, network = CLUSTER_NETWORK } = target;
  const countInFlight = async (signal: AbortSignal): Promise<number> => {
    const all = await engine.containers({ project, signal });
    const containers = all.filter(({ id }) => only?.includes(id) ?? true);
    const addresses = containers.flatMap(({ networks }) => networks[proxyNetworkOf(networks, network)] ?? []);
    // The IPv6 file is missing if the kernel has no IPv6.
    const argv = ['cat', '/proc/net/tcp', '/proc/net/tcp6'];
    const { stdout } = await engine.exec(caddyContainer, argv, { signal });
    const connections = countConnectionsTo(stdout, addresses);
    // A container on the host network has no address of its own, so only Caddy can count its requests.
    if (connections === 0 && !containers.some(({ hostNetwork }) => hostNetwork)) return 0;
    const requests = await caddyRequests(signal).catch(() => []); // On failure, wait for streams too.
    const hosts = containers.flatMap(({ id, name }) => [name, upstreamName(id)]);
    return countNonStreamTraffic(connections, requests, hosts);
  };
  // The servers of the previous configuration still forward the requests that reach them.
  await pollUntilZero(
    countInFlight,
    { within: cutover.drain, quiet: QUIET_MS.closing, idle: proxiesIdle },
    options,
  );
}

/**
 * Polls until nothing is in flight, or until the timeout. Throws only if `signal` is aborted.
 * @param timing.within the timeout, in milliseconds
 * @param timing.quiet how long the count must stay at 0, in milliseconds
 * @param timing.since the time since which no new request has arrived, if known
 * @param timing.idle more requests may arrive until this has resolved
 */
async function pollUntilZero(
  countInFlight: (signal: AbortSignal) => Promise<number>,
  timing: { within: number; quiet: number; since?: number; idle?: () => Promise<void> },
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  const { within, quiet, since, idle } = timing;
  if (within === 0) return;
  const withDeadline = AbortSignal.any([signal, AbortSignal.timeout(within)]);
  let lastCount = 0;
  try {
    let isIdle = idle === undefined;
    idle?.().then(
      () => {
        isIdle = true;
      },
      () => undefined, // The loop then runs until its timeout.
    );
    let quietSince: number | undefined;
    let delayMs = POLL_INTERVAL_MS;
    const check = async (): Promise<true | undefined> => {
      const polledAt = performance.now();
      const wasIdle = isIdle;
      const count = await countInFlight(withDeadline);
      quietSince = count === 0 ? (quietSince ?? since ?? performance.now()) : undefined;
      if (wasIdle && quietSince !== undefined && polledAt - quietSince >= quiet) return true;
      if (count > 0 && count !== lastCount) report(`${count} in flight`);
      lastCount = count;
      const remainingMs =
        quietSince === undefined || !wasIdle ? POLL_INTERVAL_MS : quietSince + quiet - performance.now();
      delayMs = Math.max(1, Math.min(POLL_INTERVAL_MS, remainingMs));
      return undefined;
    };
    await pollWithoutTimeout(check, () => delayMs, withDeadline);
  } catch (thrown) {
    signal.throwIfAborted();
    // The wait timed out, or counting failed. The containers must be stopped in either case.
    if (!withDeadline.aborted) report(asCoveyError(thrown).message);
    else if (lastCount > 0) report(`timed out with ${lastCount} still in flight`);
  }
}

/** Returns a container's DNS names and its address on the common network or on its tenant's. */
export function containerHostNames(
  { id, name, service, networks, aliases }: NamedContainer,
  commonNetwork: string,
): string[] {
  const network = proxyNetworkOf(networks, commonNetwork);
  const address = networks[network];
  return [name, upstreamName(id), service, ...(aliases[network] ?? []), ...(address ? [address] : [])];
}

type NamedContainer = Pick<Container, 'id' | 'name' | 'service' | 'networks' | 'aliases'>;

/** Returns the number of requests in flight to these hosts according to Caddy, without streams. */
export function countInFlightRequests(
  hosts: readonly string[],
  requests: readonly UpstreamRequests[],
): number {
  const { plain, streams, both } = countsOf(hosts, requests);
  return Math.max(plain, both - streams);
}

/**
 * Returns how many connections or requests still have to finish, without streams.
 *
 * It uses the higher of two counts, because each can miss something: the kernel's connections minus
 * one per stream, and the requests that Caddy reports.
 * @param connections the number of connections to the containers
 * @param hosts the names by which Caddy may address the containers
 */
export function countNonStreamTraffic(
  connections: number,
  requests: readonly UpstreamRequests[],
  hosts: readonly string[],
): number {
  const { plain, streams } = countsOf(hosts, requests);
  return Math.max(plain, connections - streams);
}

function countsOf(hosts: readonly string[], requests: readonly UpstreamRequests[]) {
  const names = new Set(hosts.map((host) => host.toLowerCase()));
  const own = requests.filter(({ host }) => host === undefined || names.has(host));
  const sum = (counted: UpstreamRequests['kind']) =>
    own.filter(({ kind }) => kind === counted).reduce((total, { count }) => total + count, 0);
  return { plain: sum('requests'), streams: sum('streams'), both: sum('both') };
}
