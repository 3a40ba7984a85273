import { projectOf } from '../../app/identity.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { PastUse } from '../../generated/covey/v1/PastUse.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Fact } from '../../observed/facts.ts';
import { createPeakHistory } from './peak-history.ts';

/** The interval is long, because each sample needs one Docker request per container. */
const SAMPLE_INTERVAL_MS = 5 * 60_000;

/** The resource usage of this node's apps over the last day, and the age of their replicas. */
export interface AppUsageHistory {
  of(app: string): Required<PastUse>[];
  /** Takes samples periodically, until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

export function createAppUsageHistory(
  deps: {
    node: string;
    engine: Pick<Engine, 'usage'>;
    containers: () => readonly Container[];
    view: () => ClusterView | undefined;
    volumes: () => readonly Fact<'volume'>[];
    logger: Logger;
  },
  now: () => number = Date.now,
): AppUsageHistory & { sample(signal: AbortSignal): Promise<void> } {
  const { node, engine, containers, view, volumes, logger } = deps;
  const peaks = createPeakHistory(['cpu', 'memoryMb', 'lagS'], now);
  /** For each container, its total CPU time in milliseconds and when that was read. */
  let previous = new Map<string, { cpu: number; at: number }>();

  async function sample(signal: AbortSignal): Promise<void> {
    const running = containers().filter(({ state, oneOff }) => state === 'running' && !oneOff);
    const byProject = Map.groupBy(running, ({ project }) => project);
    const volumesByApp = Map.groupBy(volumes(), ({ app }) => app);
    const current: typeof previous = new Map();
    for (const { name } of recordedAppsIn(view() ?? { apps: [] })) {
      const own = byProject.get(projectOf(name));
      if (!own) continue;
      let [cpu, memory] = [0, 0];
      for (const { id } of own) {
        const usage = await engine.usage(id, { signal });
        if (!usage) continue;
        const at = now();
        const last = previous.get(id);
        current.set(id, { cpu: usage.cpu, at });
        if (last && at > last.at) cpu += (Math.max(0, usage.cpu - last.cpu) / (at - last.at)) * 100;
        memory += usage.memory;
      }
      const ages = (volumesByApp.get(name) ?? []).flatMap(({ replicatedTo, replicatedAt }) =>
        replicatedTo && replicatedAt > 0 ? [Math.max(0, now() - replicatedAt) / 1_000] : [],
      );
      // CPU usage is a percentage of one core. It can only be computed from the second sample on.
      const hasPreviousSample = own.some(({ id }) => previous.has(id));
      peaks.record(name, {
        cpu: hasPreviousSample ? cpu : -1,
        memoryMb: memory / 1_000_000,
        lagS: Math.max(-1, ...ages),
      });
    }
    previous = current;
  }

  return {
    sample,
    of: (app) => (peaks.names().includes(app) ? [{ node, ...peaks.series(app) }] : []),
    run: async (signal) => {
      await poll(
        () => sample(signal),
        {
          intervalMs: SAMPLE_INTERVAL_MS,
          reportRepeats: true,
          onError: ({ message }) => logger.warn(`Cannot measure the resource usage of apps: ${message}`),
        },
        signal,
      );
    },
  };
}
