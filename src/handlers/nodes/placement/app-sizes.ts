import { balancedServicesOn } from '../../../app/definition/balanced.ts';
import { projectOf } from '../../../app/identity.ts';
import { appsOfMaster } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { ClusterView, RecordedApp } from '../../../cluster/view.ts';
import type { Container } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Fact } from '../../../observed/facts.ts';
import type { FactPublisher } from '../../../observed/node-facts.ts';

const MIN_INTERVAL_MS = 60_000;
const MAX_INTERVAL_MS = 60 * 60_000;
/** A measurement is repeated after this multiple of its duration, which limits the load of `du`. */
const PAUSE_FACTOR = 200;
/** The same for data that is watched. */
const URGENT = { minIntervalMs: 9_000, pauseFactor: 20 };

interface AppSizeDeps extends FactPublisher, Pick<ClusterContext, 'node' | 'logger'> {
  view: () => ClusterView | undefined;
  containers: () => readonly Container[];
  engine: Pick<Engine, 'usage'>;
  /** Returns the total size of the volumes in bytes. */
  dataSize: (volumes: readonly string[], signal: AbortSignal, isUrgent: boolean) => Promise<number>;
  /** Whether the app has a disk limit, or the store is nearly full. */
  isDataWatched?: (app: string) => boolean;
}

/** The last measurement of an app, made for generation `index` of its record. */
interface Measurement {
  bytes: number | undefined;
  index: number;
  dueAt: number;
  /** The earliest time at which a change of the record causes a new measurement. */
  dueAfterChangeAt: number;
  dueIfUrgentAt: number;
}

/** Rounds up to the bits or to a MiB, so that small changes cause no gossip. */
function roundUp(bytes: number, significantBits: number): number {
  const step = 2 ** Math.max(20, Math.floor(Math.log2(Math.max(1, bytes))) - significantBits);
  return Math.ceil(bytes / step) * step;
}

/** Returns a function that measures this master's apps if they are due, and publishes their sizes. */
export function createAppSizeMeter(
  { node, view, containers, engine, dataSize, isDataWatched, publish, logger }: AppSizeDeps,
  now: () => number = () => performance.now(),
): (signal: AbortSignal) => Promise<void> {
  const memory = new Map<string, Measurement>();
  const data = new Map<string, Measurement>();

  /** Services that already run on the slave need no extra memory after a failover. */
  async function memoryOf({ name, record }: RecordedApp, signal: AbortSignal): Promise<number> {
    const onSlave = record.slave ? balancedServicesOn(record.slave, record) : [];
    const own = projectOf(name);
    let total = 0;
    for (const { id, project, service, state, oneOff } of containers()) {
      if (project !== own || oneOff || onSlave.includes(service)) continue;
      // A container is paused while its volumes are snapshotted.
      if (state === 'running' || state === 'paused')
        total += (await engine.usage(id, { signal }))?.workingMemory ?? 0;
    }
    return total;
  }

  /**
   * A failed measurement retains the previous value.
   * @param isCostly a changed record does not shorten the pause after a slow measurement
   */
  async function refresh(
    results: Map<string, Measurement>,
    { name: app, index }: RecordedApp,
    measure: () => Promise<number>,
    { signal, isCostly, isUrgent }: { signal: AbortSignal; isCostly?: boolean; isUrgent?: boolean },
  ): Promise<void> {
    const last = results.get(app);
    const startedAt = now();
    const dueAt = last?.index === index ? last.dueAt : (last?.dueAfterChangeAt ?? 0);
    if (last && startedAt < (isUrgent ? Math.min(dueAt, last.dueIfUrgentAt) : dueAt)) return;
    const bytes = await measure().then(
      (exact) => roundUp(exact, isCostly ? 10 : 4),
      (thrown) => {
        signal.throwIfAborted();
        logger.warn({ app }, `Cannot measure the size of the app: ${asCoveyError(thrown).message}`);
        return last?.bytes;
      },
    );
    const pauseMs = Math.min(MAX_INTERVAL_MS, (now() - startedAt) * PAUSE_FACTOR);
    const dueAfterChangeAt = isCostly ? now() + pauseMs : 0;
    const dueIfUrgentAt = now() + Math.max(URGENT.minIntervalMs, (now() - startedAt) * URGENT.pauseFactor);
    results.set(app, {
      bytes,
      index,
      dueAt: now() + Math.max(MIN_INTERVAL_MS, pauseMs),
      dueAfterChangeAt,
      dueIfUrgentAt,
    });
  }

  return async (signal) => {
    const apps = appsOfMaster(node, view());
    const names = new Set(apps.map(({ name }) => name));
    for (const results of [memory, data])
      for (const name of results.keys()) if (!names.has(name)) results.delete(name);
    const facts = new Map<string, Fact<'size'>>();
    for (const app of apps) {
      await refresh(memory, app, () => memoryOf(app, signal), { signal });
      // Running `du` on a large volume after every start, stop or deploy would slow the next operation.
      const isUrgent = isDataWatched?.(app.name) ?? false;
      await refresh(data, app, () => dataSize(app.record.volumes, signal, isUrgent), {
        signal,
        isCostly: true,
        isUrgent,
      });
      const memoryBytes = memory.get(app.name)?.bytes;
      const dataBytes = data.get(app.name)?.bytes;
      if (memoryBytes !== undefined && dataBytes !== undefined)
        facts.set(app.name, { app: app.name, memoryBytes, dataBytes });
    }
    publish('size', facts);
  };
}
