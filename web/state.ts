import { useEffect, useState } from 'preact/hooks';
import type { App__Output as App } from '../src/generated/covey/v1/App.ts';
import type { AppsReply__Output as AppsReply } from '../src/generated/covey/v1/AppsReply.ts';
import type { Node__Output as Node } from '../src/generated/covey/v1/Node.ts';
import type { NodesReply__Output as NodesReply } from '../src/generated/covey/v1/NodesReply.ts';
import type { StatusReply__Output as Status } from '../src/generated/covey/v1/StatusReply.ts';
import type { Operation } from '../src/ui/operations.ts';
import { ask, GONE, type Refusal, stream } from './api.ts';
import { placeOf } from './words.ts';

/** The most recently fetched state of the cluster. */
export interface Cluster {
  apps: readonly App[];
  nodes: readonly Node[];
  status: Status;
}

/**
 * The minimum time between two fetches, the delay after an error, and the interval while nothing
 * changes.
 */
const [MIN_INTERVAL_MS, RETRY_DELAY_MS, IDLE_REFRESH_MS] = [1_500, 3_000, 15_000];
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

interface LiveUpdate {
  changes: number;
  /** The version of the web UI that the server currently serves. */
  version: string;
  operations: readonly Operation[];
}

let operations: readonly Operation[] = [];
/** True if the server now serves a different version of the web UI than the loaded one. */
let isOutdated = false;
/** Counts the changes in the cluster that were reported to this page. */
let changeCount = 0;
const listeners = new Set<() => void>();

/**
 * Returns a value that changes if the cluster may have changed. The progress of a running operation
 * does not affect it.
 */
const fingerprintOf = ({ changes, operations: all }: LiveUpdate) =>
  [changes, ...all.map(({ id, plan, ended }) => `${id} ${plan != null} ${ended}`)].join();

/**
 * Resolves once the page is visible and `condition` is true, or when `signal` aborts. The condition
 * is checked after each change, and after `recheckMs`.
 */
async function waitUntilVisible(
  signal: AbortSignal,
  condition: () => boolean,
  recheckMs = Number.POSITIVE_INFINITY,
) {
  const { promise, resolve } = Promise.withResolvers<void>();
  const check = () => (signal.aborted || (!document.hidden && condition())) && resolve();
  const timer = Number.isFinite(recheckMs) ? setTimeout(check, recheckMs) : undefined;
  listeners.add(check);
  document.addEventListener('visibilitychange', check);
  signal.addEventListener('abort', check);
  check();
  await promise;
  clearTimeout(timer);
  listeners.delete(check);
  document.removeEventListener('visibilitychange', check);
  signal.removeEventListener('abort', check);
}

/**
 * Reads a stream, and reconnects whenever it closes. The stream is open only while the page is
 * visible, because all tabs share the browser's few connections.
 */
export async function follow<Reply>(
  { path, request, signal }: { path: string; request: object; signal: AbortSignal },
  handlers: { start?: () => void; reply: (reply: Reply) => void; end: (error?: Refusal) => void },
): Promise<void> {
  while (!signal.aborted) {
    await waitUntilVisible(signal, () => true);
    const hidden = new AbortController();
    const onChange = () => document.hidden && hidden.abort();
    document.addEventListener('visibilitychange', onChange);
    const combined = AbortSignal.any([signal, hidden.signal]);
    try {
      handlers.start?.();
      for await (const reply of stream<Reply>(path, request, combined)) handlers.reply(reply);
      handlers.end();
    } catch (thrown) {
      if (!combined.aborted) handlers.end(thrown as Refusal);
    }
    document.removeEventListener('visibilitychange', onChange);
    if (!combined.aborted) await pause(RETRY_DELAY_MS);
  }
}

/** Refetches everything that the page shows, after a change in the cluster. */
export function lookAgain(): void {
  changeCount += 1;
  for (const listener of listeners) listener();
}

/** Subscribes to live updates. All components of the page share this one connection. */
export function followLive(): Promise<void> {
  let previous = '';
  return follow<LiveUpdate>(
    { path: 'live', request: {}, signal: new AbortController().signal },
    {
      start: () => {
        previous = '';
      },
      reply: (update) => {
        operations = update.operations;
        isOutdated =
          update.version !== document.querySelector<HTMLMetaElement>('meta[name=version]')?.content;
        const fingerprint = fingerprintOf(update);
        if (fingerprint !== previous) lookAgain();
        else for (const listener of listeners) listener();
        previous = fingerprint;
      },
      end: lookAgain, // The refetch reports the error.
    },
  );
}

/** Returns a value that the live stream updates. */
function useLive<T>(read: () => T): T {
  const [value, setValue] = useState(read);
  useEffect(() => {
    const listener = () => setValue(read);
    listener();
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }, []);
  return value;
}

/** Returns the operations that were started from this web UI, even while no page was open. */
export const useOperations = (): readonly Operation[] => useLive(() => operations);

/** Returns whether the page needs a reload because covey was upgraded. */
export const useIsOld = (): boolean => useLive(() => isOutdated);

export interface Followed<T> {
  data?: T;
  /** The error of the last fetch. The fetch is retried, and `data` may be stale until then. */
  error?: Refusal;
}

/**
 * Fetches a value immediately, after each change in the cluster, and periodically. Fetching pauses
 * while the page is hidden.
 * @param key identifies the value; a new key discards the value and starts over
 */
export function useFollowed<T>(load: (signal: AbortSignal) => Promise<T>, key = ''): Followed<T> {
  const [result, setResult] = useState<Followed<T> & { key: string }>({ key });
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    // A browser aborts its requests if the machine's networks change, so retry a lost connection
    // once before reporting it.
    let hasRetried = false;
    const poll = async () => {
      while (!signal.aborted) {
        const before = changeCount;
        const waitMs = await load(signal).then(
          (data) => {
            hasRetried = false;
            if (!signal.aborted) setResult({ key, data });
            return IDLE_REFRESH_MS;
          },
          (error: Refusal) => {
            if (error.code === GONE && !hasRetried) {
              hasRetried = true;
              return 0;
            }
            if (!signal.aborted) setResult((last) => ({ ...(last.key === key ? last : { key }), error }));
            return RETRY_DELAY_MS;
          },
        );
        const due = Date.now() + waitMs;
        await pause(MIN_INTERVAL_MS);
        await waitUntilVisible(signal, () => changeCount !== before || Date.now() >= due, waitMs);
      }
    };
    void poll();
    return () => controller.abort();
  }, [key]);
  // Never return the value that was fetched for a previous key.
  return result.key === key ? result : {};
}

export const useCluster = (): Followed<Cluster> =>
  useFollowed(async (signal) => {
    const [{ apps }, { nodes }, status] = await Promise.all([
      ask<AppsReply>('Apps', {}, signal),
      ask<NodesReply>('Nodes', {}, signal),
      ask<Status>('Status', {}, signal),
    ]);
    return { apps, nodes: nodes.filter(({ state }) => state !== 'left'), status };
  });

/** Returns the segments of the URL fragment: the page, followed by its parameters. */
export function usePlace(): readonly string[] {
  const [route, setRoute] = useState(() => placeOf(location.hash));
  useEffect(() => {
    const onChange = () => setRoute(placeOf(location.hash));
    window.addEventListener('hashchange', onChange);
    return () => window.removeEventListener('hashchange', onChange);
  }, []);
  return route;
}
