import { onTestFinished } from 'vitest';
import type { ClusterView } from '../../src/cluster/view.ts';
import type { WatchCallbacks } from '../../src/consul/blocking.ts';
import type { KvEntry } from '../../src/consul/kv.ts';
import type { JobKind } from '../../src/handlers/job.ts';
import { CoveyError } from '../../src/lib/errors.ts';
import { createLogger } from '../../src/lib/logger.ts';
import { createWatched } from '../../src/lib/watched.ts';
import { runScheduler } from '../../src/peer/scheduler.ts';
import { createFeed } from './feed.ts';

/**
 * Starts a scheduler over records, locks and volumes that the test can change.
 * @param locked the apps that an operation has locked initially
 */
export function startSchedule(
  kinds: readonly JobKind[],
  initialView: ClusterView | undefined,
  locked: readonly string[] = [],
) {
  const stopping = new AbortController();
  const locks = createFeed<KvEntry[]>();
  const volumes = createWatched<void>(undefined);
  const logLines: string[] = [];
  const view = createWatched(initialView);
  let callbacks: WatchCallbacks = {};
  let watchCount = 0;
  /** Sets the apps that are locked by an operation. */
  const lock = (...apps: string[]) =>
    locks.put(
      ['shop', 'blog'].map((app) => ({
        key: `lock/app/${app}`,
        value: '{}',
        modifyIndex: 1,
        createIndex: 1,
        ...(apps.includes(app) && { session: 's' }),
      })),
    );
  lock(...locked);
  const running = runScheduler(
    {
      kinds,
      view,
      volumes,
      kv: {
        async *watch(prefix, signal, watchCallbacks = {}) {
          watchCount += 1;
          if (prefix !== 'lock/app/') throw new Error(`no lock has its key below ${prefix}`);
          callbacks = watchCallbacks;
          for await (const entries of locks.watch(signal)) yield { index: 1, entries };
        },
      },
      logger: createLogger({ level: 'info' }, { write: (line: string) => logLines.push(line) }),
    },
    stopping.signal,
  );
  const stop = async () => {
    stopping.abort();
    await running;
  };
  onTestFinished(stop);
  return {
    logLines,
    stop,
    lock,
    /** Returns how many times the scheduler has started to watch the locks in Consul. */
    asked: () => watchCount,
    isConsulReachable: (isReachable: boolean) =>
      isReachable ? callbacks.onRecover?.() : callbacks.onError?.(new CoveyError('unavailable', 'no answer')),
    volumes: volumes.set,
    change: view.set,
  };
}
