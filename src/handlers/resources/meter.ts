import { projectOf } from '../../app/identity.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import { type FreezerCgroup, findFreezerCgroups } from '../../docker/cgroup-freezer.ts';
import { type CgroupUsage, readCgroupUsage, readSharedTasks } from '../../docker/cgroup-usage.ts';
import type { Container } from '../../docker/containers.ts';
import { ignoreCode } from '../../lib/errors.ts';

/** A container of an app on this node. */
export interface AppContainer extends Pick<Container, 'id' | 'service' | 'state' | 'restarts'> {
  app: string;
}

interface MeasuredContainer extends AppContainer, CgroupUsage {
  /** In percent of one core. Undefined in the first sample of a container. */
  cpuPercent: number | undefined;
  newOomKills: number;
}

export interface ResourceSample {
  containers: readonly MeasuredContainer[];
  /** The share of the node's limit of processes and threads that is in use. */
  taskShare: number;
  tasks: number;
}

/** What an app's containers use on this node. */
export interface AppUsage {
  cpuPercent: number | undefined;
  memoryBytes: number;
  tasks: number;
}

export const NO_SAMPLE: ResourceSample = { containers: [], taskShare: 0, tasks: 0 };

export function appContainersOf(
  containers: readonly Container[],
  view: ClusterView | undefined,
): AppContainer[] {
  const apps = new Map(recordedAppsIn(view ?? { apps: [] }).map(({ name }) => [projectOf(name), name]));
  return containers.flatMap(({ id, project, service, state, restarts }) => {
    const app = apps.get(project);
    return app === undefined ? [] : { id, app, service, state, restarts };
  });
}

/** Returns a function that measures the running containers. Without access to cgroups, it finds none. */
export function createResourceMeter(
  root: string,
  now: () => number = () => performance.now(),
): (containers: readonly AppContainer[]) => Promise<ResourceSample> {
  let cgroups = new Map<string, FreezerCgroup>();
  let last = { at: 0, byId: new Map<string, MeasuredContainer>() };
  return async (all) => {
    const running = all.filter(({ state }) => state === 'running' || state === 'paused');
    const ids = running.map(({ id }) => id);
    if (ids.some((id) => !cgroups.has(id)))
      cgroups = (await findFreezerCgroups(root, ids).catch(ignoreCode('unavailable'))) ?? new Map();
    const at = now();
    const containers = running.flatMap((container): MeasuredContainer[] => {
      const cgroup = cgroups.get(container.id);
      const usage = cgroup && readCgroupUsage(cgroup);
      if (!usage?.cpuMs) return [];
      const before = last.byId.get(container.id);
      // A restart resets the counters.
      const added = (key: 'cpuMs' | 'oomKills') =>
        usage[key] - (before && before.cpuMs <= usage.cpuMs ? before[key] : 0);
      const cpuPercent = before && (100 * added('cpuMs')) / Math.max(1, at - last.at);
      // The kills before this peer's start may be weeks old.
      return [{ ...container, ...usage, cpuPercent, newOomKills: last.at > 0 ? added('oomKills') : 0 }];
    });
    last = { at, byId: new Map(containers.map((each) => [each.id, each])) };
    const any = cgroups.get(containers[0]?.id ?? '');
    if (!any) return NO_SAMPLE;
    const { tasks, limit } = readSharedTasks(root, any);
    return { containers, tasks, taskShare: tasks / limit };
  };
}

export function usageByApp({ containers }: ResourceSample): Map<string, AppUsage> {
  const totals = [...Map.groupBy(containers, ({ app }) => app)].map(([app, own]) => {
    const sum = (key: keyof AppUsage) => own.reduce((total, each) => total + (each[key] ?? 0), 0);
    const hasCpu = own.some(({ cpuPercent }) => cpuPercent !== undefined);
    const cpuPercent = hasCpu ? sum('cpuPercent') : undefined;
    return [app, { cpuPercent, memoryBytes: sum('memoryBytes'), tasks: sum('tasks') }] as const;
  });
  return new Map(totals);
}
