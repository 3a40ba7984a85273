import { isDeepStrictEqual } from 'node:util';
import type { LastKnown } from '../cluster/follow.ts';
import { createRevisions, type Served } from '../cluster/served.ts';
import { type BalanceState, createViewer, type Sources, type View } from '../cluster/view.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { backoffDelay } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import { createWatched } from '../lib/watched.ts';
import type { Applier } from './applier.ts';
import { createBalanceStates } from './balance-states.ts';
import type { Replica } from './replicas.ts';
import { createStandIns } from './stand-in-states.ts';
import type { StandIn } from './stand-ins.ts';

/** Keeps the node's proxies in step with what the records say. */
export interface Routes {
  /** Takes new sources; the newest wins. */
  update(sources: Sources): void;
  /** Applies the present view again: a proxy was started. */
  again(): void;
  /**
   * Says what this node knows better than an app's record, and resolves once it is served. @throws
   * the signal's reason
   */
  balance(app: string, state: BalanceState | undefined, signal: AbortSignal): Promise<void>;
  /**
   * Says what stands in for containers of an app, and resolves once that is served. @throws the
   * signal's reason
   */
  standIn: StandIn;
  /** Takes the containers of this node, as they are now. */
  containers(containers: readonly Replica[]): void;
  /** The newest view, or what was remembered before the first. */
  view(): View | undefined;
  progress(): Progress;
  /** Resolves once nothing is applied any more, after the signal. */
  idle(): Promise<void>;
}

/** How far the proxies have come. */
interface Progress {
  /** Whether any view has been applied since the start. */
  hasApplied: boolean;
  /**
   * Since when the newest view waits, in unix ms; each that is applied meanwhile begins it anew.
   * Undefined: it does not.
   */
  behindSince: number | undefined;
}

/** Waits between two tries while a proxy does not answer, in milliseconds. */
const RETRY = { first: 200, longest: 5_000 };

export function createRoutes(deps: {
  node: string;
  applier: Pick<Applier, 'apply' | 'forget'>;
  served: Served;
  lastKnown: LastKnown;
  logger: Logger;
  signal: AbortSignal;
  /** What this node knew when it last ran: it is not applied, since the proxies have it. */
  remembered?: View | undefined;
  /** There are other records, or they are served now. */
  onChange?: () => void;
}): Routes {
  const { applier, served, lastKnown, logger, signal, onChange } = deps;
  let { remembered } = deps;
  const viewOf = createViewer();
  const states = createBalanceStates(deps.node);
  const standIns = createStandIns(deps.node);
  const revisions = createRevisions();
  /** The newest view, and what aborts when there is another one. */
  const newest = createWatched<{ view: View | undefined; outdated: AbortController }>({
    view: undefined,
    outdated: new AbortController(),
  });
  const logFilter = createLogFilter();
  let progress: Progress = { hasApplied: false, behindSince: undefined };

  const attempt = async (view: View, ended: AbortSignal): Promise<boolean> => {
    try {
      const quarantines = await applier.apply(view, signal, ended);
      served.applied(view, quarantines);
      revisions.applied(view);
      progress = { hasApplied: true, behindSince: view === newest.get().view ? undefined : Date.now() };
      onChange?.();
      if (logFilter.isNew(JSON.stringify(quarantines)))
        for (const { app, part, error } of quarantines)
          logger.error({ app, part }, `The configuration of ${app} is in quarantine: ${error}`);
      return true;
    } catch (thrown) {
      if (!ended.aborted) logger.warn(`Cannot apply the routes, will retry: ${asCoveyError(thrown).message}`);
      return false;
    }
  };

  async function apply(view: View, ended: AbortSignal): Promise<void> {
    for (let failures = 1; !ended.aborted; failures++) {
      if (await attempt(view, ended)) return;
      await sleep(backoffDelay(failures, RETRY), ended);
    }
  }

  const applying = (async () => {
    for await (const { view, outdated } of newest.changes(signal))
      if (view) await apply(view, AbortSignal.any([signal, outdated.signal]));
  })();

  const push = (base: View) => {
    const view = states.added(standIns.added(base));
    revisions.mark(view);
    progress = { ...progress, behindSince: progress.behindSince ?? Date.now() };
    const before = newest.get();
    newest.set({ view, outdated: new AbortController() });
    before.outdated.abort();
    onChange?.();
  };

  const pushAgain = () => {
    const { view } = newest.get();
    if (view) push(view);
  };

  /** Resolves once this node serves what it knows now. */
  const changed = async (until: AbortSignal): Promise<void> => {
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
    again: () => {
      applier.forget();
      pushAgain();
    },
    balance: async (app, state, until) => {
      states.set(app, state);
      await changed(until);
    },
    standIn: async (app, those, until) => {
      standIns.set(app, those);
      await changed(until);
    },
    containers: (now) => {
      standIns.see(now);
      remembered = remembered && standIns.added(remembered);
      const { view: current } = newest.get();
      if (current === undefined) return;
      const next = standIns.added(current);
      const isSame = isDeepStrictEqual([next.standIns, next.replicas], [current.standIns, current.replicas]);
      if (!isSame) push(current);
    },
    view: () => newest.get().view ?? remembered,
    progress: () => progress,
    idle: () => applying,
  };
}
