import type { Memory } from '../../src/cluster/memory.ts';
import type { WatchCallbacks } from '../../src/consul/blocking.ts';
import type { Kv, KvEntry } from '../../src/consul/kv.ts';
import { CoveyError } from '../../src/lib/errors.ts';
import { createWatched } from '../../src/lib/watched.ts';
import { createFeed, type Feed } from './feed.ts';
import { fakeMemory, type MemoryState } from './memory.ts';

/**
 * Returns a fake `Memory` whose state a test replaces with `becomes`, which also notifies watchers.
 */
export function mutableMemory(initial: MemoryState): Memory & { becomes(next: MemoryState): void } {
  const changed = createWatched<void>(undefined);
  let current = fakeMemory(initial);
  return {
    nodes: () => current.nodes(),
    members: () => current.members(),
    view: () => current.view(),
    isConsulReachable: () => current.isConsulReachable(),
    consulHasLeader: () => current.consulHasLeader(),
    lease: (node) => current.lease(node),
    operation: (app) => current.operation(app),
    waitingOrders: (node) => current.waitingOrders(node),
    faultyCertificates: (node) => current.faultyCertificates(node),
    pausedApps: (node) => current.pausedApps(node),
    failingSites: (node) => current.failingSites(node),
    changes: changed.changes,
    becomes: (next) => {
      current = fakeMemory(next);
      changed.set();
    },
  };
}

/**
 * Returns a fake of Consul's `watch`. The values that a test puts under a prefix are delivered to
 * the watchers of that prefix.
 */
export function watchableKeys(): Pick<Kv, 'watch'> & {
  put(prefix: string, values: Record<string, string>): void;
  /** Makes Consul unreachable for all watches that start from now on. */
  fail(): void;
} {
  const feeds = new Map<string, Feed<KvEntry[]>[]>();
  const last = new Map<string, Record<string, string>>();
  let isUnreachable = false;
  const entriesOf = (values: Record<string, string>): KvEntry[] =>
    Object.entries(values).map(([key, value]) => ({ key, value, modifyIndex: 1, createIndex: 1 }));
  return {
    put: (prefix, values) => {
      last.set(prefix, values);
      for (const feed of feeds.get(prefix) ?? []) feed.put(entriesOf(values));
    },
    fail: () => {
      isUnreachable = true;
    },
    async *watch(prefix: string, signal: AbortSignal, callbacks?: WatchCallbacks) {
      const feed = createFeed<KvEntry[]>();
      feeds.set(prefix, [...(feeds.get(prefix) ?? []), feed]);
      if (isUnreachable) callbacks?.onError?.(new CoveyError('unavailable', 'Consul does not answer'));
      else feed.put(entriesOf(last.get(prefix) ?? {}));
      for await (const entries of feed.watch(signal)) yield { index: 1, entries };
    },
  };
}
