import { z } from 'zod';
import { CLUSTER_NETWORK, proxiedOn } from '../../access/people.ts';
import { upstreamName } from '../../app/stand-ins.ts';
import { connectionsTo } from '../../docker/connections.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';
import type { Requests } from '../../proxy/caddy/requests.ts';
import type { Store } from '../../volumes/store.ts';
import type { ActionOptions } from './action.ts';
import { type CutoverTimes, type HealthDeps, sites, untilUp } from './health.ts';
import { onNode } from './kind.ts';

/** Dependencies for waiting until Caddy has no requests in flight to an app. */
export interface InFlightDeps {
  engine: Engine;
  cutover: CutoverTimes;
  /** The name of Caddy's container. */
  caddyContainer: string;
  /** Resolves once Caddy has released its previous configuration. */
  proxiesIdle(): Promise<void>;
  /** Returns Caddy's in-flight requests. @throws CoveyError `unavailable` */
  caddyRequests(signal: AbortSignal): Promise<Requests[]>;
}

/** From one look to the next, in milliseconds. */
const POLL = 50;

/**
 * In milliseconds. `held`: so long after requests are held back what Caddy had taken before has
 * reached its site, and is counted. `closing`: so long nothing may be under way, since what comes
 * over a connection that was just being closed is still served.
 */
const QUIET = { held: 200, closing: 300 };

/** @param network on which Caddy reaches the containers; changed by tests */
export const drainOn = (network: string) =>
  onNode({
    schema: z.object({
      kind: z.literal('drain'),
      project: z.string(),
      sites,
      /** The kernel writes volumes out meanwhile: a snapshot after the stop would wait for it. */
      flush: z.boolean().optional(),
      /** For how long requests are held back, in ms; filled in, but not by version 0.1.0. */
      aside: z.number().nonnegative().optional(),
    }),
    light: true,
    // Without a hold requests go on coming, and to wait for their end would only take time.
    fill: (action, { heldFor }) => (heldFor === undefined ? undefined : { ...action, aside: heldFor }),
    run: async (
      deps: InFlightDeps & HealthDeps & { store: Store },
      { project, flush, aside: heldFor = 0 },
      options,
    ) => {
      const ended = new AbortController();
      if (flush) flushMeanwhile(deps.store, options, ended.signal);
      try {
        await untilAnswered(deps, { project, network, heldFor }, options);
      } finally {
        ended.abort();
      }
    },
    undo: async (deps, action, _result, options) => {
      try {
        // The very containers ran before.
        await untilUp(deps, { ...action, isKnown: () => true, isUrgent: true }, options, network);
      } catch (thrown) {
        options.signal.throwIfAborted();
        options.report(-1, asCoveyError(thrown).message); // those who wait must get an answer, whatever it is
      }
    },
  });

/**
 * Waits, no longer than its bound, until Caddy has nothing under way to the project. Requests are
 * held by then; who takes longer is cut off by the stop. Undo: waits until the release before
 * answers its `sites` again, so that those who wait do not come too early.
 */
export const drain = drainOn(CLUSTER_NETWORK);

/** Nobody waits for its end: the less is left when the stop comes the better. */
function flushMeanwhile(
  store: Store,
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
  ended: AbortSignal,
): void {
  const stopped = AbortSignal.any([signal, ended]);
  store.flush({ signal: stopped }).catch((thrown: unknown) => {
    if (!stopped.aborted) report(-1, asCoveyError(thrown).message);
  });
}

/**
 * Waits, no longer than `cutover.drain`, until Caddy has nothing under way to the containers, but
 * for streams: they would go on for hours, and open again by themselves. Caddy's configuration has
 * to be the one that asks for them.
 */
async function untilAnswered(
  { engine, caddyRequests, cutover }: InFlightDeps,
  { project, network, heldFor }: { project: string; network: string; heldFor: number },
  options: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  const since = performance.now() - heldFor;
  let hosts: string[] | undefined;
  const underWay = async (signal: AbortSignal) => {
    hosts ??= (await engine.containers({ project, signal })).flatMap((each) => namesOf(each, network));
    return requestsFor(hosts, await caddyRequests(signal));
  };
  await untilNone(underWay, { within: cutover.drain, quiet: QUIET.held, since }, options);
}

/**
 * The same where Caddy has another configuration by now, for the ids in `only`, or for all: until
 * it has no connection to them either. Those that it keeps it closes with the configuration before.
 */
export async function untilQuiet(
  { engine, caddyContainer, proxiesIdle, caddyRequests, cutover }: InFlightDeps,
  about: { project: string; network?: string; only?: readonly string[] },
  options: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  const { project, only, network = CLUSTER_NETWORK } = about;
  const underWay = async (signal: AbortSignal): Promise<number> => {
    const all = await engine.containers({ project, signal });
    const containers = all.filter(({ id }) => only?.includes(id) ?? true);
    const addresses = containers.flatMap(({ networks }) => networks[proxiedOn(networks, network)] ?? []);
    // There is no file for IPv6 where the kernel has none.
    const argv = ['cat', '/proc/net/tcp', '/proc/net/tcp6'];
    const { stdout } = await engine.exec(caddyContainer, argv, { signal });
    const connections = connectionsTo(stdout, addresses);
    if (connections === 0) return 0;
    const requests = await caddyRequests(signal).catch(() => []); // then it waits for streams as well
    const hosts = containers.flatMap(({ id, name }) => [name, upstreamName(id)]);
    return withoutStreams(connections, requests, hosts);
  };
  // The servers of the configuration before still send to the app what reaches them.
  await untilNone(underWay, { within: cutover.drain, quiet: QUIET.closing, idle: proxiesIdle }, options);
}

/**
 * @param underWay what there is now
 * @param about how long it may take, and there has to be nothing, in milliseconds; `since`: nothing
 * new has come since then; `idle`: until this has resolved there may be more
 */
async function untilNone(
  underWay: (signal: AbortSignal) => Promise<number>,
  about: { within: number; quiet: number; since?: number; idle?: () => Promise<void> },
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
): Promise<void> {
  const { within, quiet, since, idle } = about;
  if (within === 0) return;
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(within)]);
  let told = 0;
  try {
    let isIdle = idle === undefined;
    idle?.().then(
      () => {
        isIdle = true;
      },
      () => undefined, // then it waits until its time is over
    );
    let quietSince: number | undefined;
    for (;;) {
      const looked = performance.now();
      const isLast = isIdle;
      const count = await underWay(bounded);
      quietSince = count === 0 ? (quietSince ?? since ?? looked) : undefined;
      if (isLast && quietSince !== undefined && looked - quietSince >= quiet) return;
      if (count > 0 && count !== told) report(-1, `${count} in flight`);
      told = count;
      const left = quietSince === undefined || !isLast ? POLL : quietSince + quiet - performance.now();
      await sleepOrThrow(Math.max(1, Math.min(POLL, left)), bounded);
    }
  } catch (thrown) {
    signal.throwIfAborted();
    // The time is over, or nobody can look: what is stopped next has to be stopped all the same.
    if (!bounded.aborted) report(-1, asCoveyError(thrown).message);
    else if (told > 0) report(-1, `timed out with ${told} still in flight`);
  }
}

/**
 * All by which Docker's DNS knows a container on that network, or on its tenant's, and its address.
 */
export function namesOf({ id, name, service, networks, aliases }: Named, common: string): string[] {
  const network = proxiedOn(networks, common);
  const address = networks[network];
  return [name, upstreamName(id), service, ...(aliases[network] ?? []), ...(address ? [address] : [])];
}

type Named = Pick<Container, 'id' | 'name' | 'service' | 'networks' | 'aliases'>;

/** How many requests Caddy has under way to these hosts, as it tells itself, without streams. */
export function requestsFor(hosts: readonly string[], requests: readonly Requests[]): number {
  const { asked, streams, both } = countsOf(hosts, requests);
  return Math.max(asked, both - streams);
}

/**
 * How much of what leads to containers has to come to its end, without streams. Two counts have to
 * agree, of which each sees what the other one may not: connections of the kernel's, of which each
 * stream has one, and requests as Caddy counts them. Where they do not, it is the higher one.
 * @param connections to the containers
 * @param hosts by which Caddy may ask for them
 */
export function withoutStreams(
  connections: number,
  requests: readonly Requests[],
  hosts: readonly string[],
): number {
  const { asked, streams } = countsOf(hosts, requests);
  return Math.max(asked, connections - streams);
}

function countsOf(hosts: readonly string[], requests: readonly Requests[]) {
  const names = new Set(hosts.map((host) => host.toLowerCase()));
  const own = requests.filter(({ host }) => host === undefined || names.has(host));
  const sum = (of: Requests['kind']) =>
    own.filter(({ kind }) => kind === of).reduce((total, { count }) => total + count, 0);
  return { asked: sum('requests'), streams: sum('streams'), both: sum('both') };
}
