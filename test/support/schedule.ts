import { onTestFinished } from 'vitest';
import type { View } from '../../src/cluster/view.ts';
import type { WatchCallbacks } from '../../src/consul/blocking.ts';
import type { KvEntry } from '../../src/consul/kv.ts';
import { CoveyError } from '../../src/lib/errors.ts';
import { createLogger } from '../../src/lib/logger.ts';
import { createWatched } from '../../src/lib/watched.ts';
import { type Kind, runSchedule } from '../../src/peer/schedule/schedule.ts';
import { createFeed } from './feed.ts';

/**
 * A schedule over records, locks and volumes that a test changes. @param locked apps that an
 * operation works on at first
 */
export function startSchedule(
  kinds: readonly Kind[],
  first: View | undefined,
  locked: readonly string[] = [],
) {
  const stopping = new AbortController();
  const locks = createFeed<KvEntry[]>();
  const volumes = createWatched<void>(undefined);
  const said: string[] = [];
  const view = createWatched(first);
  let callbacks: WatchCallbacks = {};
  let asked = 0;
  /** Which apps an operation works on now. */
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
  const ended = runSchedule(
    {
      kinds,
      view,
      volumes,
      kv: {
        async *watch(prefix, signal, given = {}) {
          asked += 1;
          if (prefix !== 'lock/app/') throw new Error(`no lock has its key below ${prefix}`);
          callbacks = given;
          for await (const entries of locks.watch(signal)) yield { index: 1, entries };
        },
      },
      logger: createLogger({ level: 'info' }, { write: (line: string) => said.push(line) }),
    },
    stopping.signal,
  );
  const stop = async () => {
    stopping.abort();
    await ended;
  };
  onTestFinished(stop);
  return {
    said,
    stop,
    lock,
    /** How often Consul was asked who holds locks. */
    asked: () => asked,
    consulAnswers: (answers: boolean) =>
      answers ? callbacks.onRecover?.() : callbacks.onError?.(new CoveyError('unavailable', 'no answer')),
    volumes: volumes.set,
    change: view.set,
  };
}
