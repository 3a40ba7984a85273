import { z } from 'zod';
import { CLUSTER_NETWORK } from '../../access/people.ts';
import { type Upstream, upstreamSchema } from '../../app/entrances/upstreams.ts';
import { readReleaseModel } from '../../docker/compose/release-settings.ts';
import { hasExited, writableAnonymousVolumes } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { explainKill, healthCheckReport, lastRunLogTail, logTail } from '../../docker/start-failure.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences, withOutput } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { pollWithoutTimeout } from '../../lib/retry.ts';
import { createWarning, warningFields } from '../../lib/warnings.ts';
import { delayField, NOTABLE_DELAY_MS } from '../delays.ts';
import { warningsOfResult } from '../results.ts';
import type { ActionOptions } from './action.ts';
import { createCrashLoopFinder, findLongCrashLoop } from './crash-loops.ts';
import { hangTimeoutOf, waitUntilHanging } from './hanging.ts';
import { appTime, interruptedMs } from './interruptions.ts';
import { defineNodeStep, releaseLocationFields, serviceSubsetSchema } from './kind.ts';
import {
  type Baseline,
  baselineFieldOf,
  baselineSchema,
  measureBaseline,
  sitesOf,
} from './readiness/baseline.ts';
import {
  checkReadiness,
  type PendingContainer,
  pendingFor,
  type ReadinessOptions,
} from './readiness/container-readiness.ts';
import { type EarlierFaults, withoutEarlierFaults } from './readiness/earlier-faults.ts';
import { waitForFailoverStartup } from './readiness/failover-readiness.ts';
import type { OtherProtocol } from './readiness/probes.ts';
import { createStartupChecks } from './readiness/startup-checks.ts';
import { serviceContainers } from './service-containers.ts';

/** The durations for readiness checks, in milliseconds. */
export interface HealthTimes {
  /** How long containers may take to become healthy. */
  timeout: number;
  /** How long a container without a healthcheck must keep running. */
  steady: number;
}

/** The durations for a cutover, in milliseconds. 0 disables the wait. */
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

/** The interval for polling Docker. It grows, so that it adds at most a tenth to the wait. */
const pollIntervalAfter = (waitedMs: number): number => Math.min(100, Math.max(25, waitedMs / 10));

/** The shorter wait for a container that has run before. An immediate crash happens within it. */
const KNOWN_STEADY_MS = 300;

/** How long a site may return server errors after all other containers are up. It must leave time for an undo. */
const SERVER_ERROR_WAIT_MS = 10_000;

/** The containers and ports to which the app's sites send requests. */
export const siteUpstreamsSchema = z.array(upstreamSchema);

/** Service -> the ID of the image with which it is known to run. Null matches any image. */
const knownImagesSchema = z.record(z.string(), z.string().nullable());
export type KnownServiceImages = z.output<typeof knownImagesSchema>;

/** `unnamed` lists the containers' writable anonymous volumes, as `service:/path`. */
export const healthResult = z.object({ unnamed: z.array(z.string()) });

/**
 * Waits until the containers are healthy, and those without a healthcheck respond on their `sites`.
 * If the release hangs while requests are held, the step fails early enough for the previous
 * release to serve them. Result: `healthResult`.
 */
export const healthStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('health'),
    ...releaseLocationFields,
    sites: siteUpstreamsSchema,
    /** The IDs of containers to ignore. */
    except: z.array(z.string()).optional(),
    /** The services to wait for. Absent means all. */
    only: serviceSubsetSchema,
    /** The services that a partial deploy has left running. */
    kept: serviceSubsetSchema,
    /** Services that have run before. Without a healthcheck, they get a shorter wait. */
    known: knownImagesSchema.optional(),
    /** How long requests have been held, in milliseconds. The coordinator fills it in. */
    waited: z.number().nonnegative().optional(),
    /** The app's usual startup time in ms. The hold is longer by twice this. The coordinator fills it in. */
    startup: z.number().nonnegative().optional(),
    /** The result of the operation's `hold` step. The coordinator fills it in. */
    baseline: baselineSchema.optional(),
    /** The wait is short, and a service that is not ready is only a warning. */
    isFailover: z.boolean().optional(),
  }),
  light: true,
  fill: (action, { waited, startup, results }) =>
    waited === undefined
      ? action
      : { ...action, waited, ...(startup && { startup }), ...baselineFieldOf(results) },
  warnings: warningsOfResult,
  run: async (
    deps: HealthDeps & { cutover: CutoverTimes },
    { waited, known: knownImages = {}, ...action },
    options,
  ) => {
    const { hold } = deps.cutover;
    const { startup = 0 } = action;
    // The second half of the extension is reserved for the start of the previous release.
    const hangTimeoutMs = hangTimeoutOf(hold + startup, waited);
    const holdEnds = waited === undefined ? undefined : performance.now() + hold + 2 * startup - waited;
    const isKnown = ({ service, imageId }: Container) =>
      knownImages[service] === null || knownImages[service] === imageId;
    const startedAt = performance.now();
    let last: PendingContainer | undefined;
    const onPending = (pending: PendingContainer) => {
      last = pending;
    };
    const { managesTraffic } = await readReleaseModel(action.folder);
    if (action.isFailover) {
      const started = await waitForFailoverStartup(deps.engine, { ...action, managesTraffic }, options);
      return { unnamed: writableAnonymousVolumes(started.containers), ...warningFields(started.warnings) };
    }
    const baseline =
      action.baseline ?? (managesTraffic ? await baselineOfReplaced(deps, action, options) : undefined);
    const target = { ...action, baseline, managesTraffic, isKnown, hangTimeoutMs, holdEnds, onPending };
    const warnings = new Map<Upstream, Problem>();
    const onOtherProtocol: ReadinessTarget['onOtherProtocol'] = (site, protocol) =>
      warnings.set(site, otherProtocolWarning(site, protocol));
    const up = await waitUntilUp(deps, managesTraffic ? { ...target, onOtherProtocol } : target, options);
    const delay = last && delayField(last.reason, [last.service], performance.now() - startedAt);
    return {
      unnamed: writableAnonymousVolumes(up),
      ...delay,
      ...(warnings.size > 0 && warningFields([...warnings.values()])),
    };
  },
  undo: null,
});

/** Measures the containers that a start-first deploy replaces. No `hold` step has done that. */
async function baselineOfReplaced(
  { engine }: HealthDeps,
  { project, sites, except = [] }: Pick<ReadinessTarget, 'project' | 'sites' | 'except'>,
  { signal }: ActionOptions,
): Promise<Baseline | undefined> {
  if (except.length === 0) return undefined;
  const old = (await engine.containers({ project, signal })).filter(({ id }) => except.includes(id));
  return measureBaseline(old, { sites, network: CLUSTER_NETWORK }, signal);
}

/**
 * Waits until all containers of a project are up. A container is up if its healthcheck passes.
 * Without a healthcheck, it must respond if a site sends requests to it, and otherwise keep running
 * for `health.steady`, or briefly if it has run before. The timeout is `health.timeout`, or longer
 * if a healthcheck allows more. It does not count the time in which the app is frozen or paused.
 *
 * Returns the project's containers, without those that are being replaced.
 * @param network the network on which Caddy reaches the containers; tests change it
 * @throws CoveyError `failed` if a container exits, times out, or hangs while requests are held
 */
export async function waitUntilUp(
  { engine, health: { timeout, steady } }: HealthDeps,
  target: ReadinessTarget,
  { signal, report }: Pick<ActionOptions, 'signal' | 'report'>,
  network = CLUSTER_NETWORK,
): Promise<Container[]> {
  const { project, sites, except = [], only, isKnown, hangTimeoutMs, isUrgent = false } = target;
  const waitStartedAt = appTime();
  using deadline = createDeadline(timeout);
  const { signal: timedOut } = deadline;
  const hanging = new AbortController();
  const finished = new AbortController();
  const expired = AbortSignal.any([timedOut, hanging.signal]);
  const probeSignal = AbortSignal.any([signal, expired]);
  const unresponsive = new Set<string>();
  if (hangTimeoutMs !== undefined) {
    const options = { project, except, hangTimeoutMs, isSilent: () => unresponsive.size > 0 };
    waitUntilHanging(engine, options, AbortSignal.any([signal, finished.signal])).then(
      () => hanging.abort(),
      () => undefined, // The watch is aborted when this function returns.
    );
  }
  const { baseline } = target;
  const startupChecks = target.managesTraffic ? createStartupChecks(engine, baseline, signal) : undefined;
  const findCrashLoop = target.managesTraffic ? createCrashLoopFinder(target.kept ?? []) : findLongCrashLoop;
  let lastMessage = '';
  let lastWaiting: readonly PendingContainer[] = [];
  let failingSince: number | undefined;
  async function findReady(): Promise<Container[] | undefined> {
    signal.throwIfAborted();
    // The outcome of a one-off container (`docker compose run`) is irrelevant to the release.
    const all = await serviceContainers(engine, { project }, signal);
    // An undo does not start the containers that the new release has created in advance.
    const isAwaited = ({ id, service, state }: Container) =>
      !except.includes(id) && (only?.includes(service) ?? true) && !(isUrgent && state === 'created');
    const containers = withoutEarlierFaults(all.filter(isAwaited), target.faults);
    if (!isUrgent) deadline.extend(containers);
    const failedError = (container: Container) =>
      containerFailedError(engine, container, { isAsked: sitesOf(container, sites).length > 0, signal });
    const exited = containers.find((each) => hasFailed(each, sites));
    if (exited) throw await failedError(exited);
    const steadyOf = (container: Container) =>
      interruptedMs() +
      (isKnown?.(container) && container.restarts === 0 ? Math.min(steady, KNOWN_STEADY_MS) : steady);
    const options = {
      sites,
      network,
      steadyOf,
      silent: unresponsive,
      startupChecks,
      baseline,
      onOtherProtocol: target.onOtherProtocol,
      signal: probeSignal,
    };
    const check = async (container: Container) => {
      const checkedAt = appTime();
      const pending = await checkReadiness(container, options);
      // A server may accept the probe's connection long before it responds.
      const wasSlow = appTime() - checkedAt >= NOTABLE_DELAY_MS;
      if (pending || wasSlow) target.onPending?.(pending ?? pendingFor(container, 'slow-start'));
      return pending;
    };
    const results = await Promise.all(containers.map(check));
    const waiting = results.flatMap((pending) => pending ?? []);
    const looping = findCrashLoop(
      containers,
      waiting.map(({ container }) => container),
    );
    if (looping) throw await failedError(looping);
    if ((all.some(isAwaited) || only?.length === 0) && waiting.length === 0) {
      const replaced = new Set(containers.map(({ service }) => service));
      return [...containers, ...all.filter((each) => !isAwaited(each) && !replaced.has(each.service))];
    }
    signal.throwIfAborted();
    if (expired.aborted) {
      // The expiry aborts all probes, including those of containers that have responded until now.
      const late = lastWaiting.filter((last) => waiting.some((each) => each.container === last.container));
      const after = timedOut.aborted ? deadline.totalMs() : appTime() - waitStartedAt;
      const details = { after, isEarly: !timedOut.aborted, containers };
      throw await timeoutError(engine, late.length > 0 ? late : waiting, { ...details, signal });
    }
    // Status 503 announces that the app is starting. Other errors are final once nothing else is.
    const isFailing = waiting.length > 0 && waiting.every(({ status }) => status && status !== 503);
    failingSince = isFailing ? (failingSince ?? appTime()) : undefined;
    const errorWaitMs = SERVER_ERROR_WAIT_MS + (target.startup ?? 0);
    if (failingSince !== undefined && appTime() - failingSince >= errorWaitMs) {
      const after = appTime() - waitStartedAt;
      throw await timeoutError(engine, waiting, { after, isEarly: true, containers, signal });
    }
    lastWaiting = waiting;
    const names = namesOf(waiting);
    const hasHoldEnded = target.holdEnds !== undefined && performance.now() >= target.holdEnds;
    const message = `waiting for ${names}${hasHoldEnded ? HOLD_EXPIRED_SUFFIX : ''}`;
    if (message !== lastMessage) report(message);
    lastMessage = message;
    return undefined;
  }
  try {
    return await pollWithoutTimeout(findReady, () => pollIntervalAfter(appTime() - waitStartedAt), signal);
  } finally {
    finished.abort();
  }
}

/** Appended to the progress message once the hold has timed out. */
const HOLD_EXPIRED_SUFFIX = '; held requests have timed out and now get the maintenance page';

/** The project to wait for, and the sites that send requests to it. */
interface ReadinessTarget {
  project: string;
  sites: readonly Upstream[];
  /** The IDs of containers to ignore. */
  except?: readonly string[] | undefined;
  /** The services to wait for. Absent means all. */
  only?: readonly string[] | undefined;
  /** The services that have been running since an earlier release. */
  kept?: readonly string[] | undefined;
  /**
   * Returns whether a container has run before, and so is expected to work. Absent means none has.
   */
  isKnown?: ((container: Container) => boolean) | undefined;
  /**
   * These two are set if requests are held. `hangTimeoutMs` is how long the release may hang, in
   * milliseconds, and `holdEnds` is the time at which the requests get the maintenance page.
   */
  hangTimeoutMs?: number | undefined;
  holdEnds?: number | undefined;
  /** covey runs the app's health checks early and waits for its databases. */
  managesTraffic?: boolean | undefined;
  baseline?: Baseline | undefined;
  /** The faults from before the operation, which an undo ignores. */
  faults?: EarlierFaults;
  /** The app's usual startup time in milliseconds, during which it may return server errors. */
  startup?: number | undefined;
  onOtherProtocol?: ReadinessOptions['onOtherProtocol'];
  /** Time out after `health.timeout`, even if a healthcheck allows more. */
  isUrgent?: boolean;
  /** Called whenever a container delays the result. */
  onPending?: (pending: PendingContainer) => void;
}

/** Exit status 0 is a failure only if a site needs the container. */
export function hasFailed(container: Container, sites: readonly Upstream[]): boolean {
  const { state, exitCode } = container;
  return hasExited(container) && (exitCode !== 0 || state === 'dead' || sitesOf(container, sites).length > 0);
}

/** The deadline for the containers to be up. */
interface ReadinessDeadline extends Disposable {
  /** Aborted when the deadline passes. */
  signal: AbortSignal;
  /**
   * Extends the deadline to the time that a starting container's healthcheck allows. Once it is
   * healthy, the containers that waited for it get the full timeout.
   */
  extend(containers: readonly Container[]): void;
  /** Returns the total time allowed, in milliseconds. */
  totalMs(): number;
}

/** @param timeoutMs the time allowed unless a healthcheck allows more */
function createDeadline(timeoutMs: number): ReadinessDeadline {
  const waitStartedAt = appTime();
  const expiry = new AbortController();
  let totalMs = timeoutMs;
  let timer = setTimeout(expireIfDue, totalMs);
  function expireIfDue(): void {
    const remainingMs = totalMs - (appTime() - waitStartedAt);
    if (remainingMs > 0) timer = setTimeout(expireIfDue, remainingMs);
    else expiry.abort();
  }
  let isStarting = false;
  const extendTo = (newTotalMs: number) => {
    if (!expiry.signal.aborted) totalMs = Math.max(totalMs, newTotalMs);
  };
  return {
    signal: expiry.signal,
    totalMs: () => totalMs,
    extend: (containers) => {
      const elapsedMs = appTime() - waitStartedAt;
      const healthDeadlines = containers
        .filter(({ state, health }) => state === 'running' && health === 'starting')
        .map(
          ({ startedAt, healthTimeoutMs }) => elapsedMs + startedAt.getTime() + healthTimeoutMs - Date.now(),
        )
        .filter((due) => due > elapsedMs);
      if (healthDeadlines.length > 0) extendTo(Math.max(...healthDeadlines));
      else if (isStarting && containers.every(({ health }) => ['healthy', 'none'].includes(health)))
        extendTo(elapsedMs + timeoutMs);
      isStarting = healthDeadlines.length > 0;
    },
    [Symbol.dispose]: () => clearTimeout(timer),
  };
}

const namesOf = (waiting: readonly PendingContainer[]): string =>
  waiting.map(({ container }) => container).join(', ') || 'the first container';

/** Returns the error for a failed container. `isAsked` is true if a site sends requests to it. */
export async function containerFailedError(
  engine: Pick<Engine, 'logs'>,
  container: Container,
  { isAsked, signal }: { isAsked: boolean; signal: AbortSignal },
): Promise<CoveyError> {
  const { name, exitCode, restarts } = container;
  const logs = await lastRunLogTail(engine, container, { signal });
  const how = hasExited(container)
    ? `exited with status ${exitCode}`
    : `keeps exiting (Docker restarted it ${restarts} times)`;
  const why =
    hasExited(container) && exitCode === 0 && isAsked
      ? 'A site sends requests to this container, so it must keep running. '
      : '';
  const kill = explainKill(container);
  const message = joinSentences([`Container ${name} ${how}.`, kill?.cause ?? '']);
  return new CoveyError('failed', withOutput(message, logs), {
    hint: kill?.hint ?? `${why}Fix the release and deploy again.`,
  });
}

/**
 * Returns the error for containers that are not up after `after` milliseconds. `isEarly` is true if
 * the release hangs while requests are held.
 */
async function timeoutError(
  engine: Pick<Engine, 'logs'>,
  waiting: readonly PendingContainer[],
  {
    after,
    isEarly,
    containers,
    signal,
  }: { after: number; isEarly: boolean; containers: readonly Container[]; signal: AbortSignal },
): Promise<CoveyError> {
  const seconds = isEarly ? Math.round(after / 1000) : Math.round(after / 100) / 10;
  const failing = waiting.find(({ isDatabase }) => isDatabase) ?? waiting.find(({ status }) => status);
  if (failing) {
    const { container, port, status } = failing;
    const message = status
      ? `Container ${container} still responds to GET / on port ${port} with status ${status} after ${seconds} s. The previous release had no such error.`
      : `Container ${container} did not accept database connections within ${seconds} s.`;
    return new CoveyError('failed', withOutput(message, await logTail(engine, container, { signal })), {
      hint: 'Fix the cause and try again. To skip this check, stop the app first with `covey stop APP`, and start it afterwards.',
    });
  }
  const names = namesOf(waiting);
  const unresponsive = waiting.find(({ port }) => port !== undefined);
  if (unresponsive === undefined) {
    const message =
      containers.length === 0
        ? `No container started within ${seconds} s.`
        : `${names} did not become healthy within ${seconds} s.`;
    return new CoveyError('failed', joinSentences([message, ...containers.map(healthCheckReport)]), {
      hint: "Check the container's healthcheck and logs. If it needs longer to start, set `start_period` in the healthcheck.",
    });
  }
  const portHint =
    "A site sends requests to this port. Check the container's logs, the port in CADDYFILE, and that the app listens on all addresses.";
  const { container, port } = unresponsive;
  if (isEarly) {
    const message = `Container ${container} did not respond on port ${port} within ${seconds} s, and is idle while requests are held.`;
    const hint = `${portHint} If the container only needs longer to start, give it a healthcheck, or increase \`cutover.hold\`.`;
    return new CoveyError('failed', message, { hint });
  }
  return new CoveyError(
    'failed',
    `Container ${container} did not respond on port ${port} within ${seconds} s.`,
    {
      hint: portHint,
    },
  );
}

/** Returns the warning for a site that sends plain HTTP to a port that needs another protocol. */
function otherProtocolWarning({ container, port }: Upstream, protocol: OtherProtocol): Problem {
  const name = protocol === 'https' ? 'TLS' : 'HTTP/2 without TLS (h2c)';
  return createWarning('upstream-protocol', {
    subject: `${container}:${port}`,
    message: `Container ${container} accepts only ${name} on port ${port}, but its site sends plain HTTP, so requests will fail.`,
    fix: `Use a port that serves plain HTTP, or replace the domain with a CADDYFILE that has \`reverse_proxy ${protocol}://$CONTAINER:${port}\`.`,
  });
}
