import { joinSentences } from '../lib/output-block.ts';
import { createWatched } from '../lib/watched.ts';
import { appIn, type ClusterView, isHoldAheadOfRecord, type ViewedApp } from './view.ts';

/** A rejected part of an app's configuration. The last working version of the part stays active. */
export interface QuarantinedPart {
  /** The app's name, or `swarm/<key>`. */
  app: string;
  /** `swarm` means that no node can serve the content of a swarm key. */
  part: 'record' | 'caddy' | 'haproxy' | 'swarm';
  error: string;
}

/** Tracks which generations this node's proxies currently serve. */
export interface ServedRoutes {
  applied(view: ClusterView, quarantines: readonly QuarantinedPart[]): void;
  /**
   * Resolves once the node serves the app's record or hold at `generation` or later. Generation 0
   * waits until the record is gone. The result describes the app's quarantined parts, and is empty
   * if there are none.
   * @throws the signal's reason
   */
  await(app: string, generation: number, signal: AbortSignal): Promise<string>;
  quarantines(): readonly QuarantinedPart[];
  /** Returns the highest generation among all served apps. */
  generation(): number;
}

export function createServedRoutes(): ServedRoutes {
  const state = createWatched<
    { view: ClusterView; generation: number; quarantines: readonly QuarantinedPart[] } | undefined
  >(undefined);

  return {
    applied: (view, quarantines) => {
      const generation = view.apps.reduce((highest, app) => Math.max(highest, generationOf(view, app)), 0);
      state.set({ view, generation, quarantines });
    },
    await: (app, generation, signal) =>
      state.until((served) => {
        if (served === undefined) return undefined;
        const found = appIn(served.view, app);
        const reached = found && generationOf(served.view, found);
        if (generation === 0 ? reached !== undefined : !(reached !== undefined && reached >= generation))
          return undefined;
        const quarantined = served.quarantines.filter((each) => each.app === app);
        return joinSentences(quarantined.map(({ error }) => error));
      }, signal),
    quarantines: () => state.get()?.quarantines ?? [],
    generation: () => state.get()?.generation ?? 0,
  };
}

function generationOf({ holds }: ClusterView, { name, index }: ViewedApp): number {
  const hold = holds?.get(name);
  // An open hold is not served until the record that was committed with it has arrived.
  return hold === undefined || isHoldAheadOfRecord(hold, index) ? index : Math.max(index, hold.index);
}

/**
 * Combines the unreadable records, the errors `found` in the parts themselves, and the parts that
 * the proxies rejected. Each part is listed once, and an unreadable record hides the app's other
 * parts.
 */
export function listQuarantinedParts(
  { apps }: ClusterView,
  found: readonly QuarantinedPart[],
  quarantines: readonly QuarantinedPart[],
  app: string | undefined,
): QuarantinedPart[] {
  const unreadable = apps.flatMap((each): QuarantinedPart[] =>
    'error' in each ? [{ app: each.name, part: 'record', error: each.error }] : [],
  );
  const all = [...unreadable, ...found, ...quarantines].filter(
    (each) => app === undefined || each.app === app,
  );
  return all.filter(
    (each, index) =>
      all.findIndex(
        (other) => other.app === each.app && (other.part === each.part || other.part === 'record'),
      ) === index,
  );
}

/**
 * Counts this node's local route changes, which are not in any record, and tracks which are served.
 */
export function createLocalRevisions() {
  let newest = 0;
  const reached = createWatched(0);
  const marked = new WeakMap<ClusterView, number>();

  return {
    /** Registers a change that takes effect with the next view. */
    begin: (): void => {
      newest += 1;
    },
    /** Marks the view as containing all changes registered so far. */
    mark: (view: ClusterView) => void marked.set(view, newest),
    /** Reports that the proxies now serve a marked view. */
    applied: (view: ClusterView) => reached.set(Math.max(reached.get(), marked.get(view) ?? 0)),
    /** Resolves once all changes registered so far are served. Errors: the signal's reason. */
    served: async (signal: AbortSignal): Promise<void> => {
      const target = newest;
      await reached.until((count) => count >= target || undefined, signal);
    },
  };
}
