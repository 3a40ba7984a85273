// Work that follows each change of a record uses these queries instead of reading all records. A
// query evaluates only the apps that have changed since its last call, and returns the same array
// while its results are the same. Create it once, from a function that depends only on its arguments.
import { projectOf } from '../app/identity.ts';
import { findSharedHosts, siteHosts } from '../app/shared-hosts.ts';
import { incrementalFlatMap } from '../lib/incremental.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import { isWildcardHost } from '../render/wildcards.ts';
import { type RecordedApp, recordedAppsIn, type ViewedApp } from './view.ts';

interface Apps {
  apps: readonly ViewedApp[];
}

/** Returns the results for all apps with a readable record, in the view's order. */
type AppQuery<R> = (view: Apps | undefined) => readonly R[];

type NodeQuery<R> = (node: string, view: Apps | undefined) => readonly R[];

export function createAppQuery<R>(compute: (app: RecordedApp) => readonly R[]): AppQuery<R> {
  const query = incrementalFlatMap((app: ViewedApp) => ('record' in app ? compute(app) : []));
  return (view) => query(view?.apps ?? []);
}

export const createAppFilter = (matches: (app: RecordedApp) => unknown): AppQuery<RecordedApp> =>
  createAppQuery((app) => (matches(app) ? [app] : []));

/** Like `createAppQuery`, for results that also depend on the name of this node. */
export function createNodeQuery<R>(compute: (app: RecordedApp, node: string) => readonly R[]): NodeQuery<R> {
  let last: { node: string; query: AppQuery<R> } | undefined;
  return (node, view) => {
    if (last?.node !== node) last = { node, query: createAppQuery((app) => compute(app, node)) };
    return last.query(view);
  };
}

export const createNodeFilter = (
  matches: (app: RecordedApp, node: string) => unknown,
): NodeQuery<RecordedApp> => createNodeQuery((app, node) => (matches(app, node) ? [app] : []));

export const appsOfMaster = createNodeFilter(({ record }, node) => record.master === node);

export const appsWithWildcardIn = createAppFilter(({ record }) => record.domains.some(isWildcardHost));

const namesOf = incrementalFlatMap(({ name }: ViewedApp) => [name]);

const groupByProject = memoizeByObject((names: readonly string[]) => Map.groupBy(names, projectOf));

/** Returns the names of the apps by Compose project, including those with an unreadable record. */
export const appNamesByProject = (view: Apps | undefined): ReadonlyMap<string, readonly string[]> =>
  groupByProject(namesOf(view?.apps ?? []));

const siteHostsIn = createAppQuery(siteHosts);

/** Returns the hosts that are in the list more than once. */
export const repeatedHosts = memoizeByObject((hosts: readonly string[]): ReadonlySet<string> => {
  const seen = new Set<string>();
  const repeated = new Set<string>();
  for (const host of hosts) (seen.has(host) ? repeated : seen).add(host);
  return repeated;
});

/** Returns each host that several apps serve, with those apps. */
export function sharedHostsIn(view: Apps): [host: string, apps: RecordedApp[]][] {
  const shared = repeatedHosts(siteHostsIn(view));
  if (shared.size === 0) return [];
  return findSharedHosts(
    recordedAppsIn(view).filter((app) => siteHosts(app).some((host) => shared.has(host))),
  );
}
