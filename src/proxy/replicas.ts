import { basename } from 'node:path';
import { projectOf } from '../app/identity.ts';
import { deployDirectory } from '../app/record.ts';
import { hasUpstreamName, upstreamName } from '../app/upstream-name.ts';
import type { ClusterView, ContainerReplacements } from '../cluster/view.ts';

/** The fields of a container that are needed to route requests to it. */
export interface RoutableContainer {
  id: string;
  name: string;
  project: string;
  service: string;
  number: number;
  workingDir: string;
  oneOff: boolean;
  state: string;
  health: string;
  /** Network -> aliases on that network. */
  aliases: Readonly<Record<string, readonly string[]>>;
}

/**
 * The containers of the projects in which a container name does not identify exactly the containers
 * of its service. `taken` has the names that other projects use as an alias.
 */
export interface AmbiguousContainers {
  projects: ReadonlyMap<string, readonly RoutableContainer[]>;
  taken: ReadonlySet<string>;
}

/**
 * Finds the projects with ambiguous container names. A service can have several containers, its
 * only container can have a number other than 1, and a `container_name` can equal another app's
 * service name on the network. Most projects have none of these, and cost only this scan on each
 * container change.
 */
export function findAmbiguousContainers(containers: readonly RoutableContainer[]): AmbiguousContainers {
  const services = new Set<string>();
  const found = new Set<string>();
  const customNames = new Map<string, RoutableContainer>();
  for (const each of containers) {
    const { name, project, service, number, oneOff } = each;
    if (project === '' || oneOff) continue;
    const key = `${project}/${service}`;
    if (number > 1 || services.has(key)) found.add(project);
    services.add(key);
    if (!name.startsWith(project)) customNames.set(name.toLowerCase(), each);
  }
  const taken = new Set<string>();
  for (const { project, aliases } of customNames.size > 0 ? containers : [])
    for (const [network, names] of Object.entries(aliases))
      for (const alias of names) {
        const own = customNames.get(alias.toLowerCase());
        if (own === undefined || own.project === project || !(network in own.aliases)) continue;
        taken.add(own.name);
        found.add(own.project);
      }
  const all = containers.filter(({ project, oneOff }) => !oneOff && found.has(project));
  return { projects: Map.groupBy(all, ({ project }) => project), taken };
}

/** The containers of the apps on this node, by the container names in their records. */
export interface ServiceReplicas {
  /** The hosts to use instead of those names, by app. */
  standIns: Map<string, ContainerReplacements>;
  /** The number of containers, healthy or not, of each service that has several, by app. */
  counts: Map<string, Readonly<Record<string, number>>>;
}

export function findServiceReplicas(
  { apps }: Pick<ClusterView, 'apps'>,
  { projects, taken }: AmbiguousContainers,
): ServiceReplicas {
  const found: ServiceReplicas = { standIns: new Map(), counts: new Map() };
  for (const app of projects.size > 0 ? apps : []) {
    const containers = projects.get(projectOf(app.name));
    if (containers === undefined || !('record' in app)) continue;
    const release = basename(deployDirectory('/', app.name, app.record));
    const names: Record<string, readonly string[]> = {};
    const counts: Record<string, number> = {};
    for (const [service, name] of Object.entries(app.record.ct)) {
      const all = containers.filter((each) => each.service === service);
      const own = containersOfRelease(all, { release, name });
      if (own.length > 1) counts[name] = own.length;
      const hosts = hostsOf(own, { name, isShared: taken.has(name) });
      if (hosts.length > 1 || (hosts.length === 1 && hosts[0] !== name)) names[name] = hosts;
    }
    if (Object.keys(names).length > 0) found.standIns.set(app.name, { names, after: -1 });
    if (Object.keys(counts).length > 0) found.counts.set(app.name, counts);
  }
  return found;
}

/**
 * Returns the containers of the current release. A release that is starting next to it must get no
 * requests yet.
 */
function containersOfRelease(
  containers: readonly RoutableContainer[],
  { release, name }: { release: string; name: string },
): readonly RoutableContainer[] {
  const recorded = containers.filter(({ workingDir }) => basename(workingDir) === release);
  if (recorded.length > 0) return recorded;
  const named = containers.find((each) => each.name === name) ?? containers[0];
  return containers.filter(({ workingDir }) => workingDir === named?.workingDir);
}

/**
 * Returns the hosts that Caddy uses for the containers. Omits stopped and unhealthy containers
 * while better ones exist.
 */
function hostsOf(
  containers: readonly RoutableContainer[],
  { name, isShared }: { name: string; isShared: boolean },
): string[] {
  const [only] = containers;
  // A deploy renames a new container before it starts it. Following that would reload Caddy twice.
  if (only?.state === 'created' && containers.length === 1 && !isShared) return [name];
  // The container is about to be renamed, or its name is ambiguous. Its ID is stable and unique.
  if (only && containers.length === 1 && (isShared || only.name !== name))
    return [hasUpstreamName(only.id) ? upstreamName(only.id) : only.name];
  const running = containers.filter(({ state }) => state === 'running');
  const healthy = running.filter(({ health }) => health === 'none' || health === 'healthy');
  const usable = [healthy, running, containers].find(({ length }) => length > 0) ?? [];
  return usable.toSorted((a, b) => a.number - b.number).map((each) => each.name);
}
