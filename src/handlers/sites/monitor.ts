import { appNodesOf } from '../../app/definition/balanced.ts';
import { lockKey } from '../../app/keys.ts';
import { createNodeFilter } from '../../cluster/app-queries.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Locks } from '../../consul/lock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import type { FactPublisher } from '../../observed/node-facts.ts';
import type { SiteProbe, SiteProbeResult } from './probe.ts';
import { isSiteFailureExpected } from './problems.ts';
import { appServingUrl, monitoredUrlsOf } from './targets.ts';

/** A healthy app is checked once in this many rounds, and a failing one in every round. */
export const SITE_ROUNDS_PER_INTERVAL = 3;

const FAILURES_UNTIL_ALARM = 3;
const PASSES_UNTIL_RECOVERY = 2;
const APP_SPACING_MS = 10;
const LOCK_QUERY_TIMEOUT_MS = 3_000;

/** These lock an app while it keeps serving. `snapshot` includes backups, and `follow` replicates. */
const BACKGROUND_OPERATIONS = ['snapshot', 'clone', 'follow', 'leave', 'cp', 'configure', 'replica'];

interface UrlState {
  /** The URL without its credentials and its query, which may be secrets. */
  url: string;
  /** The numbers of consecutive results. */
  failures: number;
  passes: number;
  /** Set while the URL is reported as failing. */
  cause: string | undefined;
}

interface MonitoredApp {
  urls: Map<string, UrlState>;
  nextRound: number;
  /** The URLs that were failing before a `reset`. One more failure confirms that they still are. */
  suspects: Set<string>;
}

export interface MonitoredSite {
  app: string;
  url: string;
  /** Why the URL is failing. Undefined if it is not. */
  cause: string | undefined;
}

/** Checks the sites that this node serves, and publishes the failing ones by gossip. */
export interface SiteMonitor {
  /** Checks the apps that are due. */
  runRound(signal: AbortSignal): Promise<void>;
  /** Discards an app's results, including those of requests in flight, because the app is changing. */
  reset(app: string): void;
  sites(): MonitoredSite[];
}

interface SiteMonitorDeps extends FactPublisher, Pick<ClusterContext, 'node' | 'logger' | 'memory'> {
  locks: Pick<Locks, 'holder'>;
  probe: SiteProbe;
}

export function createSiteMonitor(deps: SiteMonitorDeps): SiteMonitor {
  const { node, memory, probe } = deps;
  const monitored = new Map<string, MonitoredApp>();
  let round = 0;

  const sites = (): MonitoredSite[] =>
    [...monitored].flatMap(([app, { urls }]) =>
      [...urls.values()].map(({ url, cause }) => ({ app, url, cause })),
    );

  function publish(): void {
    const failing = sites().flatMap(({ app, url, cause }) => (cause ? [{ app, url, cause }] : []));
    const byApp = Map.groupBy(failing, ({ app }) => app);
    deps.publish('site', new Map([...byApp].map(([app, urls]) => [app, { app, urls }])));
  }

  function reset(app: string): void {
    const state = monitored.get(app);
    if (state === undefined) return;
    const failing = [...state.urls].flatMap(([href, { cause }]) => (cause ? [href] : []));
    monitored.set(app, { urls: new Map(), nextRound: 0, suspects: new Set([...state.suspects, ...failing]) });
    if (failing.length > 0) publish();
  }

  async function checkApp(app: ExistingRecord, view: ClusterView, signal: AbortSignal): Promise<void> {
    const { name, record } = app;
    const state: MonitoredApp = monitored.get(name) ?? { urls: new Map(), nextRound: 0, suspects: new Set() };
    monitored.set(name, state);
    const isOwn = (target: URL): boolean => appServingUrl(view, target) === name;
    const results = await Promise.all(
      monitoredUrlsOf(view, app).map(async (url) => ({ url, result: await probe(url, isOwn, signal) })),
    );
    const hasFailure = results.some(({ result }) => result.state === 'failed');
    const isPlanned = hasFailure && (await isOperationRunning(deps, name, signal));
    if (signal.aborted || monitored.get(name) !== state) return;
    const urls = new Map<string, UrlState>();
    for (const { url, result } of results) {
      const previous = state.urls.get(url.href);
      if (result.state === 'unknown') continue;
      // A site that has not worked since a service was stopped depends on that service.
      if (result.state === 'failed' && (isPlanned || (record.stopped && previous === undefined))) {
        if (previous) urls.set(url.href, { ...previous, failures: 0, passes: 0 });
        continue;
      }
      const failures = state.suspects.delete(url.href) ? FAILURES_UNTIL_ALARM - 1 : 0;
      const initial = { url: `${url.origin}${url.pathname}`, failures, passes: 0, cause: undefined };
      urls.set(url.href, withResult(previous ?? initial, result));
    }
    const isSettled =
      !isPlanned && [...urls.values()].every(({ failures, cause }) => failures === 0 && !cause);
    state.urls = urls;
    state.nextRound = round + (isSettled ? SITE_ROUNDS_PER_INTERVAL : 1);
  }

  async function runRound(signal: AbortSignal): Promise<void> {
    const view = ifAvailable(() => memory.view());
    if (view === undefined) return;
    round += 1;
    const apps = appsRunningOn(node, view);
    const names = new Set(apps.map(({ name }) => name));
    for (const name of monitored.keys()) if (!names.has(name)) monitored.delete(name);
    const due = apps.filter(({ name }) => (monitored.get(name)?.nextRound ?? 0) <= round);
    const nodes = due.length === 0 ? [] : memory.nodes();
    const outcomes = await Promise.allSettled(
      due.map(async (app, position) => {
        if (isSiteFailureExpected(app, view, nodes)) return reset(app.name);
        await sleep(position * APP_SPACING_MS, signal); // Spreads the requests of a node with many apps.
        await checkApp(app, view, signal);
      }),
    );
    // An app with an invalid record must not keep the results of the others from being published.
    publish();
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  return { runRound, reset, sites };
}

const appsRunningOn = createNodeFilter(({ record }, node) => appNodesOf(record).includes(node));

function withResult({ url, failures, passes, cause }: UrlState, result: SiteProbeResult): UrlState {
  if (result.state !== 'failed')
    return {
      url,
      failures: 0,
      passes: passes + 1,
      cause: passes + 1 < PASSES_UNTIL_RECOVERY ? cause : undefined,
    };
  const isConfirmed = cause !== undefined || failures + 1 >= FAILURES_UNTIL_ALARM;
  return { url, failures: failures + 1, passes: 0, cause: isConfirmed ? result.cause : undefined };
}

/** Whether an operation that can interrupt the app holds its lock. */
async function isOperationRunning(
  { locks, logger }: SiteMonitorDeps,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(LOCK_QUERY_TIMEOUT_MS)]);
    const holder = await locks.holder(lockKey(app), deadline);
    if (holder === undefined || holder === 'unknown') return false;
    return !holder.givesWay && !BACKGROUND_OPERATIONS.includes(holder.operation);
  } catch (thrown) {
    // Operations cannot run without Consul, and its outage must not hide that of a site.
    logger.debug({ app }, `Cannot read the lock of ${app}: ${asCoveyError(thrown).message}`);
    return false;
  }
}
