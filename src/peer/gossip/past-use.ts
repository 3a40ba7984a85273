import { projectOf } from '../../app/identity.ts';
import { recordedIn, type View } from '../../cluster/view.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { PastUse } from '../../generated/covey/v1/PastUse.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Fact } from '../../observed/facts.ts';
import { createHeights } from './heights.ts';

/** Between two looks, in milliseconds: Docker is asked for each container. */
const PAUSE = 5 * 60_000;

/** What the apps of this node used in the last day, and how old the copies of their data were. */
export interface AppsPast {
  of(app: string): Required<PastUse>[];
  /** Looks now and then, until the signal. */
  run(signal: AbortSignal): Promise<void>;
}

export function createAppsPast(
  deps: {
    node: string;
    engine: Pick<Engine, 'usage'>;
    containers: () => readonly Container[];
    view: () => View | undefined;
    volumes: () => readonly Fact<'volume'>[];
    logger: Logger;
  },
  now: () => number = Date.now,
): AppsPast & { look(signal: AbortSignal): Promise<void> } {
  const { node, engine, containers, view, volumes, logger } = deps;
  const heights = createHeights(['cpu', 'memoryMb', 'lagS'], now);
  /** Container -> milliseconds of processors since it started, and when that was read. */
  let before = new Map<string, { cpu: number; at: number }>();

  async function look(signal: AbortSignal): Promise<void> {
    const running = containers().filter(({ state, oneOff }) => state === 'running' && !oneOff);
    const byProject = Map.groupBy(running, ({ project }) => project);
    const copies = Map.groupBy(volumes(), ({ app }) => app);
    const read: typeof before = new Map();
    for (const { name } of recordedIn(view() ?? { apps: [] })) {
      const own = byProject.get(projectOf(name));
      if (!own) continue;
      let [cpu, memory] = [0, 0];
      for (const { id } of own) {
        const used = await engine.usage(id, { signal });
        if (!used) continue;
        const at = now();
        const last = before.get(id);
        read.set(id, { cpu: used.cpu, at });
        if (last && at > last.at) cpu += (Math.max(0, used.cpu - last.cpu) / (at - last.at)) * 100;
        memory += used.memory;
      }
      const ages = (copies.get(name) ?? []).flatMap(({ replicatedTo, replicatedAt }) =>
        replicatedTo && replicatedAt > 0 ? [Math.max(0, now() - replicatedAt) / 1_000] : [],
      );
      // Of a processor, which it may have several of; before the second look nobody knows.
      const isKnown = own.some(({ id }) => before.has(id));
      heights.note(name, {
        cpu: isKnown ? cpu : -1,
        memoryMb: memory / 1_000_000,
        lagS: Math.max(-1, ...ages),
      });
    }
    before = read;
  }

  return {
    look,
    of: (app) => (heights.names().includes(app) ? [{ node, ...heights.lines(app) }] : []),
    run: async (signal) => {
      await poll(
        () => look(signal),
        {
          intervalMs: PAUSE,
          reportRepeats: true,
          onError: ({ message }) => logger.warn(`Cannot measure the resource usage of apps: ${message}`),
        },
        signal,
      );
    },
  };
}
