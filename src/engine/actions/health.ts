import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:net';
import { z } from 'zod';
import { CLUSTER_NETWORK, proxiedOn } from '../../access/people.ts';
import { type Upstream, upstreamSchema } from '../../app/definition/sites.ts';
import { unnamedVolumes } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { healthCheckReport, logTail } from '../../docker/start-failure.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences, withOutput } from '../../lib/output-block.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';
import type { ActionOptions } from './action.ts';
import { patienceOf, untilHanging } from './hanging.ts';
import { deployment, onNode } from './kind.ts';
import { firstName } from './names.ts';

/** In milliseconds. */
export interface HealthTimes {
  /** How long containers may take to become healthy. */
  timeout: number;
  /** How long a container without a healthcheck must keep running. */
  steady: number;
}

/** In milliseconds. 0 disables the wait. */
export interface CutoverTimes {
  /** How long new requests are held while an app is stopped. */
  hold: number;
  /** How long in-flight requests may take before an app is stopped. */
  drain: number;
}

export interface HealthDeps {
  engine: Engine;
  health: HealthTimes;
}

/** Polls Docker this often, in milliseconds. */
const POLL = 100;

/** A service may end some times until another one that it needs is there. */
const PATIENCE = 5;

/** What ends at once has ended by then, in milliseconds. */
const AT_ONCE = 300;

/** Where the app's sites send requests. */
export const sites = z.array(upstreamSchema);

/** Service -> id of the image with which it is known to run; null: with whichever it has now. */
const known = z.record(z.string(), z.string().nullable());
export type Known = z.output<typeof known>;

/** `service:/path` of what the containers write to in volumes without a name. */
export const healthResult = z.object({ unnamed: z.array(z.string()) });

/**
 * Waits until containers are healthy, and those without a healthcheck answer their `sites`. One
 * that hangs while requests wait is given up in time for them. Result: `healthResult`.
 */
export const health = onNode({
  schema: z.object({
    kind: z.literal('health'),
    ...deployment,
    sites,
    /** Ids of containers that do not count. */
    except: z.array(z.string()).optional(),
    /** Those without a healthcheck need not run for as long as others. */
    known: known.optional(),
    /** Where requests wait: for how long, in milliseconds. Filled in by the coordinator. */
    waited: z.number().nonnegative().optional(),
  }),
  light: true,
  fill: (action, { waited }) => (waited === undefined ? action : { ...action, waited }),
  run: async (deps: HealthDeps & { cutover: CutoverTimes }, { waited, known = {}, ...action }, options) => {
    const { hold } = deps.cutover;
    const patience = patienceOf(hold, waited);
    const holdEnds = waited === undefined ? undefined : performance.now() + hold - waited;
    const isKnown = ({ service, imageId }: Container) =>
      known[service] === null || known[service] === imageId;
    const up = await untilUp(deps, { ...action, isKnown, patience, holdEnds }, options);
    return { unnamed: unnamedVolumes(up) };
  },
  undo: null,
});

/**
 * Waits until all containers of a project are up: healthy where they say so, answering where a site
 * sends requests there, else running without a restart, for a moment where they are known to run.
 * As long as `health.timeout`, or as a healthcheck itself allows. Gives all that there are, but for
 * those that others replace.
 * @param network on which Caddy reaches them; changed by tests
 * @throws CoveyError `failed` where one has ended, is not up in time, or hangs while requests wait
 */
export async function untilUp(
  { engine, health: { timeout, steady } }: HealthDeps,
  awaited: Awaited,
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
  network = CLUSTER_NETWORK,
): Promise<Container[]> {
  const { project, sites, except = [], isKnown, patience, isUrgent = false } = awaited;
  const { holdEnds = Number.POSITIVE_INFINITY } = awaited;
  const begun = performance.now();
  using bounds = newBounds(timeout);
  const { late } = bounds;
  const hangs = new AbortController();
  const ended = new AbortController();
  const bound = AbortSignal.any([late, hangs.signal]);
  const asking = AbortSignal.any([signal, bound]);
  const silent = new Set<string>();
  if (patience !== undefined) {
    const about = { project, except, patience, isSilent: () => silent.size > 0 };
    untilHanging(engine, about, AbortSignal.any([signal, ended.signal])).then(
      () => hangs.abort(),
      () => undefined, // it ends with the gate
    );
  }
  let told = '';
  try {
    for (;;) {
      signal.throwIfAborted();
      // How a task ends that somebody runs by hand says nothing of the release.
      const all = (await engine.containers({ project, signal })).filter(({ oneOff }) => !oneOff);
      const containers = all.filter(({ id }) => !except.includes(id));
      if (!isUrgent) bounds.extend(containers);
      const broken = containers.find((each) => isBroken(each, sites));
      if (broken) throw await broke(engine, broken, { isAsked: sitesOf(broken, sites).length > 0, signal });
      const steadyOf = (container: Container) =>
        isKnown?.(container) && container.restarts === 0 ? Math.min(steady, AT_ONCE) : steady;
      const about = { sites, network, steadyOf, silent, signal: asking };
      const waits = await Promise.all(containers.map((container) => waitsFor(container, about)));
      const waiting = waits.flatMap((wait) => wait ?? []);
      if (containers.length > 0 && waiting.length === 0) {
        const replaced = new Set(containers.map(({ service }) => service));
        return [
          ...containers,
          ...all.filter(({ id, service }) => except.includes(id) && !replaced.has(service)),
        ];
      }
      signal.throwIfAborted();
      const names = waiting.map(({ container }) => container).join(', ') || 'the first container';
      const unanswered = waiting.find(({ port }) => port !== undefined);
      if (bound.aborted) {
        const after = late.aborted ? bounds.within() : performance.now() - begun;
        throw tooLate(names, unanswered, { after, isEarly: !late.aborted, containers });
      }
      const now = `waiting for ${names}${performance.now() >= holdEnds ? OVER : ''}`;
      if (now !== told) report(-1, now);
      told = now;
      await sleepOrThrow(POLL, signal);
    }
  } finally {
    ended.abort();
  }
}

/** What visitors get by now. */
const OVER = '; held requests have timed out and now get the maintenance page';

/** What has to be up, and by which sites it is asked. */
interface Awaited {
  project: string;
  sites: readonly Upstream[];
  /** Ids of containers that do not count. */
  except?: readonly string[] | undefined;
  /** Whether the same has run before, so that it will now; absent: none has. */
  isKnown?: ((container: Container) => boolean) | undefined;
  /** Where requests wait: how long it may hang, in ms, and when they get the maintenance page. */
  patience?: number | undefined;
  holdEnds?: number | undefined;
  /** `health.timeout` is the limit, whatever healthchecks allow. */
  isUrgent?: boolean;
}

async function waitsFor(
  container: Container,
  about: {
    sites: readonly Upstream[];
    network: string;
    /** How long it has to run, in milliseconds. */
    steadyOf: (container: Container) => number;
    /** Ids of those that have been asked, and have not answered. */
    silent: Set<string>;
    signal: AbortSignal;
  },
): Promise<Wait | undefined> {
  const { id, name, state, health: said, networks, startedAt, exitCode } = container;
  const wait = { container: name };
  const own = sitesOf(container, about.sites);
  if (state === 'exited' && exitCode === 0) return undefined; // a task that did its work
  if (state !== 'running') return wait;
  if (said !== 'none') return said === 'healthy' ? undefined : wait;
  if (own.length === 0)
    return Date.now() - startedAt.getTime() >= about.steadyOf(container) ? undefined : wait;
  const address = networks[proxiedOn(networks, about.network)];
  about.silent.add(id);
  for (const { port, http } of own) {
    const isUp = address !== undefined && (await answers({ address, port, http }, about.signal));
    if (!isUp) return { ...wait, port };
  }
  about.silent.delete(id);
  return undefined;
}

/** Those that send requests to the container. */
function sitesOf(container: Container, sites: readonly Upstream[]): Upstream[] {
  return sites.filter((site) => site.container === firstName(container));
}

function isBroken(container: Container, sites: readonly Upstream[]): boolean {
  const { state, exitCode, restarts } = container;
  // What has done its work is no server.
  if (hasEnded(container)) return exitCode !== 0 || state === 'dead' || sitesOf(container, sites).length > 0;
  return restarts > PATIENCE;
}

/** In milliseconds; then it is asked anew, since what came too early may never be answered. */
const LONGEST = 30_000;

/** `http`: it has to answer a request, with whatever status, else to take a connection. */
interface Asked {
  address: string;
  port: number;
  http: boolean;
}

/** Whether something answers there; false also when the signal ends the question. */
async function answers({ address: host, port, http }: Asked, signal: AbortSignal): Promise<boolean> {
  // No agent: a connection that stays would be one more under way to the container.
  const asked = http ? request({ host, port, path: '/', agent: false }).end() : connect({ host, port });
  asked.on('error', () => undefined); // the first one ends the waiting below; that nobody wants the rest of the answer is none
  try {
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(LONGEST)]);
    await once(asked, http ? 'response' : 'connect', { signal: bounded });
    return true;
  } catch {
    return false; // refused, cut or silent: all that is asked is whether it answers
  } finally {
    asked.destroy();
  }
}

/** By when containers have to be up. */
interface Bounds extends Disposable {
  /** Aborted when the time is over. */
  late: AbortSignal;
  /** One that starts has the time of its healthcheck, and what waits for it all of its own then. */
  extend(containers: readonly Container[]): void;
  /** How long it is in all, in milliseconds. */
  within(): number;
}

/** @param timeout of those that say nothing themselves, in milliseconds */
function newBounds(timeout: number): Bounds {
  const begun = performance.now();
  const late = new AbortController();
  const end = () => late.abort();
  let within = timeout;
  let timer = setTimeout(end, within);
  let isStarting = false;
  const until = (longer: number) => {
    if (late.signal.aborted || longer <= within) return;
    within = longer;
    clearTimeout(timer);
    timer = setTimeout(end, Math.max(0, within - (performance.now() - begun)));
  };
  return {
    late: late.signal,
    within: () => within,
    extend: (containers) => {
      const now = performance.now() - begun;
      const own = containers
        .filter(({ state, health }) => state === 'running' && health === 'starting')
        .map(({ startedAt, healthWithin }) => now + startedAt.getTime() + healthWithin - Date.now())
        .filter((due) => due > now);
      if (own.length > 0) until(Math.max(...own));
      else if (isStarting && containers.every(({ health }) => ['healthy', 'none'].includes(health)))
        until(now + timeout);
      isStarting = own.length > 0;
    },
    [Symbol.dispose]: () => clearTimeout(timer),
  };
}

/** What is not up yet; with the port, where it runs and does not answer there. */
interface Wait {
  container: string;
  port?: number;
}

const hasEnded = ({ state }: Container): boolean => state === 'exited' || state === 'dead';

/** Of a container that will not come up. `isAsked`: a site sends requests there. */
async function broke(
  engine: Pick<Engine, 'logs'>,
  container: Container,
  { isAsked, signal }: { isAsked: boolean; signal: AbortSignal },
): Promise<CoveyError> {
  const { id, name, exitCode, restarts } = container;
  const said = await logTail(engine, id, { signal });
  const how = hasEnded(container)
    ? `exited with status ${exitCode}`
    : `keeps exiting (Docker restarted it ${restarts} times)`;
  const why =
    hasEnded(container) && exitCode === 0 && isAsked
      ? 'A site sends requests to this container, so it must keep running. '
      : '';
  return new CoveyError('failed', withOutput(`Container ${name} ${how}.`, said), {
    hint: `${why}Fix the release and deploy again.`,
  });
}

/** Of what is not up `after` so many ms. `isEarly`: it hangs while requests wait. */
function tooLate(
  names: string,
  silent: Wait | undefined,
  { after, isEarly, containers }: { after: number; isEarly: boolean; containers: readonly Container[] },
): CoveyError {
  const seconds = isEarly ? Math.round(after / 1000) : Math.round(after / 100) / 10;
  if (silent === undefined) {
    const message =
      containers.length === 0
        ? `No container started within ${seconds} s.`
        : `${names} did not become healthy within ${seconds} s.`;
    return new CoveyError('failed', joinSentences([message, ...containers.map(healthCheckReport)]), {
      hint: "Check the container's healthcheck and logs. If it needs longer to start, set `start_period` in the healthcheck.",
    });
  }
  const look =
    "A site sends requests to this port. Check the container's logs, the port in CADDYFILE, and that the app listens on all addresses.";
  const { container, port } = silent;
  if (isEarly) {
    const message = `Container ${container} did not respond on port ${port} within ${seconds} s, and is idle while requests are held.`;
    const hint = `${look} If the container only needs longer to start, give it a healthcheck, or increase \`cutover.hold\`.`;
    return new CoveyError('failed', message, { hint });
  }
  return new CoveyError(
    'failed',
    `Container ${container} did not respond on port ${port} within ${seconds} s.`,
    {
      hint: look,
    },
  );
}
