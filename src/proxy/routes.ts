import { isDeepStrictEqual } from 'node:util';
import { createLocalRevisions, type ServedRoutes } from '../cluster/served.ts';
import type { SourcesCache } from '../cluster/sources.ts';
import { type BalanceState, type ClusterView, createViewBuilder, type ViewSources } from '../cluster/view.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { backoffDelay, pollFor } from '../lib/retry.ts';
import { createWatched } from '../lib/watched.ts';
import type { Applier } from './applier.ts';
import { createBalanceStates } from './balance-states.ts';
import { withNextSites } from './cutover/next-sites.ts';
import { type PauseState, withPauses } from './cutover/pauses.ts';
import { withHoldsOfRenamedApps } from './cutover/renamed-apps.ts';
import { createReplacementStates } from './replacement-states.ts';
import type { SetReplacements } from './replacements.ts';
import type { RoutableContainer } from './replicas.ts';

/** Keeps this node's proxies in sync with the app records. */
export interface ProxyRoutes {
  /** Applies new sources. They supersede any that are still being applied. */
  update(sources: ViewSources): void;
  /** Applies the current view again. Call it after a proxy has started. */
  reapply(): void;
  /** Renders the current view again, and reloads only a proxy whose configuration has changed. */
  refresh(): void;
  /**
   * Overrides an app's record with this node's more recent balancing state, and resolves once the
   * proxies serve it.
   * @throws the signal's reason
   */
  balance(app: string, state: BalanceState | undefined, signal: AbortSignal): Promise<void>;
  /**
   * Sets the replacement containers of an app, and resolves once the proxies serve them.
   * @throws the signal's reason
   */
  standIn: SetReplacements;
  /**
   * Holds or releases an app's requests on this node without an operation, and resolves once the proxies
   * do so. Undefined removes the pause.
   * @throws the signal's reason
   */
  pause(app: string, state: PauseState | undefined, signal: AbortSignal): Promise<void>;
  /** Updates the list of this node's containers. */
  containers(containers: readonly RoutableContainer[]): void;
  /** Returns the newest view, or the stored one from the last run until the first update. */
  view(): ClusterView | undefined;
  progress(): Progress;
  /** After the signal has aborted, resolves once the last update of the proxies has finished. */
  idle(): Promise<void>;
}

/** How up to date the proxies are. */
interface Progress {
  /** Whether any view has been applied since the peer started. */
  hasApplied: boolean;
  /**
   * Since when the proxies have lagged behind the newest view, in Unix milliseconds. Applying an
   * intermediate view resets it. It is undefined if the proxies are up to date.
   */
  behindSince: number | undefined;
}

/** The backoff between attempts while a proxy is unreachable, in milliseconds. */
const RETRY_BACKOFF = { first: 200, longest: 5_000 };

export function createProxyRoutes(deps: {
  node: string;
  applier: Pick<Applier, 'apply' | 'invalidate'>;
  served: ServedRoutes;
  lastKnown: SourcesCache;
  logger: Logger;
  signal: AbortSignal;
  /** The view from this node's last run. It is not applied, because the proxies already have it. */
  remembered?: ClusterView | undefined;
  /** Called when the view changes, and when a view has been applied. */
  onChange?: () => void;
}): ProxyRoutes {
  const { applier, served, lastKnown, logger, signal, onChange } = deps;
  let { remembered } = deps;
  const viewOf = createViewBuilder();
  const states = createBalanceStates(deps.node);
  const standIns = createReplacementStates(deps.node);
  const revisions = createLocalRevisions();
  const pauses = new Map<string, PauseState>();
  /** The newest view, with a controller that aborts when another view supersedes it. */
  const newest = createWatched<{ view: ClusterView | undefined; outdated: AbortController }>({
    view: undefined,
    outdated: new AbortController(),
  });
  const logFilter = createLogFilter();
  let progress: Progress = { hasApplied: false, behindSince: undefined };

  const attempt = async (view: ClusterView, superseded: AbortSignal): Promise<boolean> => {
    try {
      const routed = withNextSites(view);
      const held = withPauses(withHoldsOfRenamedApps(routed), pauses, deps.node);
      const quarantines = await applier.apply(held, signal, superseded);
      served.applied(routed, quarantines);
      revisions.applied(view);
      progress = { hasApplied: true, behindSince: view === newest.get().view ? undefined : Date.now() };
      onChange?.();
      if (logFilter.isNew(JSON.stringify(quarantines)))
        for (const { app, part, error } of quarantines)
          logger.error({ app, part }, `The configuration of ${app} is in quarantine: ${error}`);
      return true;
    } catch (thrown) {
      if (!superseded.aborted)
        logger.warn(`Cannot apply the routes, will retry: ${asCoveyError(thrown).message}`);
      return false;
    }
  };

  async function apply(view: ClusterView, superseded: AbortSignal): Promise<void> {
    if (superseded.aborted) return;
    let failures = 0;
    const intervalMs = () => backoffDelay(++failures, RETRY_BACKOFF);
    await pollFor(async () => (await attempt(view, superseded)) || undefined, { intervalMs }, superseded);
  }

  const applying = (async () => {
    for await (const { view, outdated } of newest.changes(signal))
      if (view) await apply(view, AbortSignal.any([signal, outdated.signal]));
  })();

  const push = (base: ClusterView) => {
    // Adding the replacements to an outdated view would drop those of the apps that it lacks.
    remembered = undefined;
    const view = states.addTo(standIns.addTo(base));
    revisions.mark(view);
    progress = { ...progress, behindSince: progress.behindSince ?? Date.now() };
    const previous = newest.get();
    newest.set({ view, outdated: new AbortController() });
    previous.outdated.abort();
    onChange?.();
  };

  const pushAgain = () => {
    const { view } = newest.get();
    if (view) push(view);
  };

  /** Rebuilds the view, and resolves once the proxies serve it. */
  const pushAndWait = async (until: AbortSignal): Promise<void> => {
    revisions.begin();
    pushAgain();
    await revisions.served(until);
  };

  return {
    update: (sources) => {
      lastKnown
        .save(sources)
        .catch((thrown) =>
          logger.error(`Cannot save the last known cluster state to disk: ${asCoveyError(thrown).message}`),
        );
      push(viewOf(sources));
    },
    reapply: () => {
      applier.invalidate();
      pushAgain();
    },
    refresh: pushAgain,
    balance: async (app, state, until) => {
      states.set(app, state);
      await pushAndWait(until);
    },
    standIn: async (app, replacements, until) => {
      standIns.set(app, replacements);
      await pushAndWait(until);
    },
    pause: async (app, state, until) => {
      if (state === undefined) pauses.delete(app);
      else pauses.set(app, state);
      await pushAndWait(until);
    },
    containers: (containers) => {
      standIns.setContainers(containers);
      remembered = remembered && standIns.addTo(remembered);
      const { view: current } = newest.get();
      if (current === undefined) return;
      const next = standIns.addTo(current);
      const isSame = isDeepStrictEqual([next.standIns, next.replicas], [current.standIns, current.replicas]);
      if (!isSame) push(current);
    },
    view: () => newest.get().view ?? remembered,
    progress: () => progress,
    idle: () => applying,
  };
}
