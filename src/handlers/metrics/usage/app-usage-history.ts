import { projectOf } from '../../../app/identity.ts';
import { parseDeployDate } from '../../../app/record.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Container } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { PastUse } from '../../../generated/covey/v1/PastUse.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import type { Fact } from '../../../observed/facts.ts';
import { type OwnedAppName, ownerIn, usageKeyOf } from './app-keys.ts';
import type { UsageRange } from './ranges.ts';
import { createSeriesStore, NO_DATA, type SeriesEntries } from './series-store.ts';

/** The interval is long, because a measurement needs one Docker request per container. */
const IDLE_INTERVAL_MS = 5 * MINUTE_MS;
/** A sample measures no further active apps once it has measured this many containers. */
const CONTAINER_BUDGET = 8;
const ACTIVE_AFTER_USE_MS = MINUTE_MS;
const ACTIVE_AFTER_DEPLOY_MS = 10 * MINUTE_MS;
const MAX_APPS = 1_000;

/** The resource usage of this node's apps, and the age of their replicas. */
interface AppUsageHistory {
  store: SeriesEntries;
  of(app: OwnedAppName, range: UsageRange, at: number): Required<PastUse>[];
  /** Has the app measured in each sample of the next minute, as far as the budget allows. */
  markActive(app: string): void;
  /** Records all running apps. An app that is not due for a measurement repeats its last one. */
  sample(signal: AbortSignal): Promise<void>;
}

interface Measurement {
  at: number;
  /** In percent of one core. It can only be computed from the second measurement on. */
  cpu: number;
  memoryMb: number;
  /** The total CPU time by container ID. Undefined if Docker cannot measure the container. */
  cpuMs: Map<string, number | undefined>;
}

interface RunningApp extends OwnedAppName {
  containerIds: string[];
  deployedAt: number;
  last: Measurement | undefined;
}

export function createAppUsageHistory(
  deps: {
    node: string;
    engine: Pick<Engine, 'usage'>;
    containers: () => readonly Container[];
    view: () => ClusterView | undefined;
    volumes: () => readonly Fact<'volume'>[];
  },
  now: () => number = Date.now,
): AppUsageHistory {
  const { node, engine, containers, view, volumes } = deps;
  const store = createSeriesStore(['cpu', 'memoryMb', 'lagS'], MAX_APPS, now);
  const measurements = new Map<string, Measurement>();
  const usedAt = new Map<string, number>();

  /** Returns the apps that run on this node, starting with the one whose measurement is oldest. */
  function runningApps(): RunningApp[] {
    const running = containers().filter(({ state, oneOff }) => state === 'running' && !oneOff);
    const byProject = Map.groupBy(running, ({ project }) => project);
    return recordedAppsIn(view() ?? { apps: [] })
      .flatMap(({ name: app, record }) => {
        const containerIds = byProject.get(projectOf(app))?.map(({ id }) => id);
        if (!containerIds) return [];
        const deployedAt = parseDeployDate(record.deploy_date) ?? Number.NEGATIVE_INFINITY;
        return [{ app, owner: ownerIn(record), containerIds, deployedAt, last: measurements.get(app) }];
      })
      .toSorted((a, b) => (a.last?.at ?? 0) - (b.last?.at ?? 0));
  }

  function isDue({ app, containerIds, deployedAt }: RunningApp, last: Measurement, budget: number): boolean {
    if (Math.floor(last.at / IDLE_INTERVAL_MS) !== Math.floor(now() / IDLE_INTERVAL_MS)) return true;
    if (containerIds.some((id) => !last.cpuMs.has(id))) return true;
    const awaitsCpu = last.cpu === NO_DATA && last.memoryMb > 0;
    return budget > 0 && (awaitsCpu || usedAt.has(app) || now() - deployedAt < ACTIVE_AFTER_DEPLOY_MS);
  }

  async function measure({ containerIds, last }: RunningApp, signal: AbortSignal): Promise<Measurement> {
    const next: Measurement = { at: now(), cpu: NO_DATA, memoryMb: 0, cpuMs: new Map() };
    for (const id of containerIds) {
      const usage = await engine.usage(id, { signal });
      next.cpuMs.set(id, usage?.cpu);
      if (!usage) continue;
      next.memoryMb += usage.memory / 1_000_000;
      const before = last?.cpuMs.get(id);
      if (last && before !== undefined && next.at > last.at)
        next.cpu = Math.max(0, next.cpu) + (Math.max(0, usage.cpu - before) / (next.at - last.at)) * 100;
    }
    return next;
  }

  async function sample(signal: AbortSignal): Promise<void> {
    for (const [app, at] of usedAt) if (now() - at > ACTIVE_AFTER_USE_MS) usedAt.delete(app);
    const apps = runningApps();
    const names = new Set(apps.map(({ app }) => app));
    for (const app of measurements.keys()) if (!names.has(app)) measurements.delete(app);
    const volumesByApp = Map.groupBy(volumes(), ({ app }) => app);
    let budget = CONTAINER_BUDGET;
    for (const running of apps) {
      const { app, last, containerIds } = running;
      const current = last && !isDue(running, last, budget) ? last : await measure(running, signal);
      if (current !== last) budget -= containerIds.length;
      measurements.set(app, current);
      const lagS = replicaLagSeconds(volumesByApp.get(app) ?? [], now());
      // CPU usage is stored in hundredths, because most apps use less than one percent.
      const cpu = current.cpu === NO_DATA ? NO_DATA : current.cpu * 100;
      store.recordPeaks(usageKeyOf(running), { cpu, memoryMb: current.memoryMb, lagS });
    }
  }

  return {
    store,
    sample,
    markActive: (app) => void usedAt.set(app, now()),
    of: (app, range, at) => {
      const key = usageKeyOf(app);
      if (!store.keys(range).includes(key)) return [];
      const cpuHundredths = store.series(key, 'cpu', range, at);
      const cpu = cpuHundredths.map((each) => (each === NO_DATA ? each : Math.round(each / 100)));
      const memoryMb = store.series(key, 'memoryMb', range, at);
      return [{ node, cpu, cpuHundredths, memoryMb, lagS: store.series(key, 'lagS', range, at) }];
    },
  };
}

function replicaLagSeconds(volumes: readonly Fact<'volume'>[], now: number): number {
  const replicated = volumes.filter(({ replicatedTo, replicatedAt }) => replicatedTo && replicatedAt > 0);
  return Math.max(NO_DATA, ...replicated.map(({ replicatedAt }) => Math.max(0, now - replicatedAt) / 1_000));
}
