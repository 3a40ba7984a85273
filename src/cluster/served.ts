import { joinSentences } from '../lib/output-block.ts';
import { createWatched } from '../lib/watched.ts';
import { isEarly, type View } from './view.ts';

/** What was refused, and why; the last good part stays live. */
export interface Quarantined {
  /** Its name, or `swarm/<key>`. */
  app: string;
  /** `swarm`: what a swarm key says cannot be served by any node. */
  part: 'record' | 'caddy' | 'haproxy' | 'swarm';
  error: string;
}

/** What the node's proxies serve now. */
export interface Served {
  applied(view: View, quarantines: readonly Quarantined[]): void;
  /**
   * Resolves once the node serves the app's record, or its hold, at `generation` or a later one (0:
   * the record is gone), with what was refused of it, empty when all is served.
   * @throws the signal's reason
   */
  await(app: string, generation: number, signal: AbortSignal): Promise<string>;
  quarantines(): readonly Quarantined[];
  /** The highest generation of all apps that are served. */
  generation(): number;
}

export function createServed(): Served {
  const now = createWatched<
    { generations: ReadonlyMap<string, number>; quarantines: readonly Quarantined[] } | undefined
  >(undefined);

  return {
    applied: (view, quarantines) => {
      const generationOf = ({ name, index }: View['apps'][number]) => {
        const hold = view.holds?.get(name);
        // Until the record that was committed with it is here nothing of it is served.
        return hold === undefined || isEarly(hold, index) ? index : Math.max(index, hold.index);
      };
      const generations = new Map(view.apps.map((app) => [app.name, generationOf(app)]));
      now.set({ generations, quarantines });
    },
    await: (app, generation, signal) =>
      now.until((served) => {
        if (served === undefined) return undefined;
        const reached = served.generations.get(app);
        if (generation === 0 ? reached !== undefined : !(reached !== undefined && reached >= generation))
          return undefined;
        const refused = served.quarantines.filter((each) => each.app === app);
        return joinSentences(refused.map(({ error }) => error));
      }, signal),
    quarantines: () => now.get()?.quarantines ?? [],
    generation: () => Math.max(0, ...(now.get()?.generations.values() ?? [])),
  };
}

/** What the parts show themselves, and what the proxies said; an unreadable record is told once. */
export function allRefused(
  { apps }: View,
  found: readonly Quarantined[],
  quarantines: readonly Quarantined[],
  app: string | undefined,
): Quarantined[] {
  const unreadable = apps.flatMap((each): Quarantined[] =>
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

/** Counts what changes on this node beside the records, and tells when that is served. */
export function createRevisions() {
  let newest = 0;
  const reached = createWatched(0);
  const marked = new WeakMap<View, number>();

  return {
    /** Something is another way from the next view on. */
    begin: (): void => {
      newest += 1;
    },
    /** The view has all that was begun. */
    mark: (view: View) => void marked.set(view, newest),
    /** Such a view is served. */
    applied: (view: View) => reached.set(Math.max(reached.get(), marked.get(view) ?? 0)),
    /** Resolves once all is served that was begun by now. Errors: the signal's reason. */
    served: async (signal: AbortSignal): Promise<void> => {
      const wanted = newest;
      await reached.until((count) => count >= wanted || undefined, signal);
    },
  };
}
