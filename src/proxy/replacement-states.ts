import type { AppRecord } from '../app/record.ts';
import { type ClusterView, type ContainerReplacements, recordOf } from '../cluster/view.ts';
import { findAmbiguousContainers, findServiceReplicas, type RoutableContainer } from './replicas.ts';

/** Tracks the hosts that replace container names on this node. */
export interface ReplacementStates {
  /** Sets the replacements of an app. Undefined clears them. */
  set(app: string, standIns: ContainerReplacements | undefined): void;
  /**
   * Updates the list of this node's containers. Apps without replacements from `set` derive theirs
   * from it.
   */
  setContainers(containers: readonly RoutableContainer[]): void;
  /**
   * Returns the view with the replacements added, and drops those of apps that have left this node.
   */
  addTo(view: ClusterView): ClusterView;
}

type Counts = Readonly<Record<string, number>>;

export function createReplacementStates(node: string): ReplacementStates {
  const all = new Map<string, ContainerReplacements>();
  /** The highest number of containers that each service has had since its app's record changed. */
  const peaks = new Map<string, { record: AppRecord; counts: Counts }>();
  /**
   * Returns the peak counts. Recreated containers disappear and return one by one. HAProxy keeps
   * their servers meanwhile, because each removal would cause a reload and delay the next change.
   */
  function peakCounts(view: ClusterView, now: ReadonlyMap<string, Counts>): Map<string, Counts> {
    for (const [name, { record }] of peaks) if (record !== recordOf(view, name)) peaks.delete(name);
    for (const [name, current] of now) {
      const record = recordOf(view, name);
      const counts = { ...peaks.get(name)?.counts };
      for (const [container, count] of Object.entries(current))
        counts[container] = Math.max(count, counts[container] ?? 0);
      if (record) peaks.set(name, { record, counts });
    }
    return new Map([...peaks].map(([name, { counts }]) => [name, counts]));
  }
  let containers = findAmbiguousContainers([]);
  const stillApplies = (view: ClusterView, name: string) =>
    view.apps.some((app) => app.name === name && (!('record' in app) || app.record.master === node));
  return {
    set: (app, standIns) => {
      if (standIns === undefined) all.delete(app);
      else all.set(app, standIns);
    },
    setContainers: (now) => {
      containers = findAmbiguousContainers(now);
    },
    addTo: (view) => {
      for (const name of all.keys()) if (!stillApplies(view, name)) all.delete(name);
      const { standIns: _, replicas: __, ...rest } = view;
      const found = findServiceReplicas(view, containers);
      const standIns = new Map([...found.standIns, ...all]);
      const replicas = peakCounts(view, found.counts);
      const isPlain = !view.standIns && !view.replicas && standIns.size === 0 && replicas.size === 0;
      if (isPlain) return view;
      return {
        ...rest,
        ...(standIns.size > 0 && { standIns }),
        ...(replicas.size > 0 && { replicas }),
      };
    },
  };
}
