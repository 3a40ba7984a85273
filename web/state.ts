import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import type { App__Output as App } from '../src/generated/covey/v1/App.ts';
import type { AppsReply__Output as AppsReply } from '../src/generated/covey/v1/AppsReply.ts';
import type { Node__Output as Node } from '../src/generated/covey/v1/Node.ts';
import type { NodesReply__Output as NodesReply } from '../src/generated/covey/v1/NodesReply.ts';
import type { StatusReply__Output as Status } from '../src/generated/covey/v1/StatusReply.ts';
import type { UiOperation } from '../src/ui/operations.ts';
import { type ApiError, CONNECTION_LOST, callApi, streamApi } from './api.ts';
import { type AppFacts, indexAppFacts } from './facts.ts';
import { parseRoute } from './format.ts';

/** The most recently fetched state of the cluster. */
export interface ClusterState {
  apps: readonly App[];
  nodes: readonly Node[];
  status: Status;
  facts: AppFacts;
}

const EMPTY_STATUS: Status = {
  nodes: [],
  problems: [],
  notices: [],
  balanced: [],
  owners: {},
  times: [],
  kinds: [],
  proofs: [],
  failoverTests: [],
  details: [],
  risks: [],
  ifLost: null,
  backedUpAt: {},
};

/** Replaces the state of the cluster if it has never been fetched successfully. */
export const UNKNOWN_CLUSTER: ClusterState = {
  apps: [],
  nodes: [],
  status: EMPTY_STATUS,
  facts: indexAppFacts(EMPTY_STATUS),
};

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
  operations: readonly UiOperation[];
}

let operations: readonly UiOperation[] = [];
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
export async function followStream<Reply>(
  { path, request, signal }: { path: string; request: object; signal: AbortSignal },
  handlers: { start?: () => void; reply: (reply: Reply) => void; end: (error?: ApiError) => void },
): Promise<void> {
  while (!signal.aborted) {
    await waitUntilVisible(signal, () => true);
    const hidden = new AbortController();
    const onChange = () => document.hidden && hidden.abort();
    document.addEventListener('visibilitychange', onChange);
    const combined = AbortSignal.any([signal, hidden.signal]);
    try {
      handlers.start?.();
      for await (const reply of streamApi<Reply>(path, request, combined)) handlers.reply(reply);
      handlers.end();
    } catch (thrown) {
      if (!combined.aborted) handlers.end(thrown as ApiError);
    }
    document.removeEventListener('visibilitychange', onChange);
    if (!combined.aborted) await pause(RETRY_DELAY_MS);
  }
}

/** Refetches everything that the page shows, after a change in the cluster. */
export function refreshAll(): void {
  changeCount += 1;
  for (const listener of listeners) listener();
}

/** Subscribes to live updates. All components of the page share this one connection. */
export function followLive(signal: AbortSignal): Promise<void> {
  let previous = '';
  return followStream<LiveUpdate>(
    { path: 'live', request: {}, signal },
    {
      start: () => {
        previous = '';
      },
      reply: (update) => {
        operations = update.operations;
        isOutdated =
          update.version !== document.querySelector<HTMLMetaElement>('meta[name=version]')?.content;
        const fingerprint = fingerprintOf(update);
        if (fingerprint !== previous) refreshAll();
        else for (const listener of listeners) listener();
        previous = fingerprint;
      },
      end: refreshAll, // The refetch reports the error.
    },
  );
}

/** Returns a value that the live stream updates. */
function useLive<T>(read: () => T, key = ''): T {
  const [value, setValue] = useState(read);
  useEffect(() => {
    const listener = () => setValue(read);
    listener();
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }, [key]);
  return value;
}

/** Resolves with an operation of this web UI once it has finished. */
export function waitForOperation(id: string): Promise<UiOperation> {
  const { promise, resolve } = Promise.withResolvers<UiOperation>();
  const check = () => {
    const operation = operations.find((each) => each.id === id);
    if (operation?.ended !== undefined) resolve(operation);
  };
  listeners.add(check);
  check();
  return promise.finally(() => listeners.delete(check));
}

/** Returns the operations that were started from this web UI, even while no page was open. */
export const useOperations = (): readonly UiOperation[] => useLive(() => operations);

/** Returns the type of the operation that this web UI is running on an app, if there is one. */
export const useRunningOperationOf = (app: string): string | undefined =>
  useLive(
    () => operations.find(({ plan, ended }) => plan?.app === app && ended === undefined)?.plan?.operation,
    app,
  );

/** Returns whether the page needs a reload because covey was upgraded. */
export const useIsOutdated = (): boolean => useLive(() => isOutdated);

export interface Fetched<T> {
  data?: T;
  /** The error of the last fetch. The fetch is retried, and `data` may be stale until then. */
  error?: ApiError;
}

/**
 * Fetches a value immediately, after each change in the cluster, and periodically. Fetching pauses
 * while the page is hidden.
 * @param key identifies the value; a new key discards the value and starts over
 */
export function useFetched<T>(load: (signal: AbortSignal) => Promise<T>, key = ''): Fetched<T> {
  const [result, setResult] = useState<Fetched<T> & { key: string }>({ key });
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
          (error: ApiError) => {
            if (error.code === CONNECTION_LOST && !hasRetried) {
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

/**
 * Fetches a value once, and again on `reload`. Use it instead of `useFetched` for an expensive call.
 * @param key identifies the value; a new key discards the value and starts over
 */
export function useFetchedOnce<T>(
  load: (signal: AbortSignal) => Promise<T>,
  key = '',
): Fetched<T> & { isLoading: boolean; reload: () => void } {
  const [attempt, setAttempt] = useState(0);
  const [result, setResult] = useState<Fetched<T> & { key: string; attempt: number }>();
  useEffect(() => {
    const controller = new AbortController();
    const finish = (fetched: Fetched<T>) =>
      controller.signal.aborted || setResult({ ...fetched, key, attempt });
    load(controller.signal).then(
      (data) => finish({ data }),
      (error: ApiError) => finish({ error }),
    );
    return () => controller.abort();
  }, [key, attempt]);
  const current = result?.key === key ? result : undefined;
  return {
    ...current,
    isLoading: current?.attempt !== attempt,
    reload: () => setAttempt((last) => last + 1),
  };
}

export const useCluster = (): Fetched<ClusterState> =>
  useFetched(async (signal) => {
    const [{ apps }, { nodes }, status] = await Promise.all([
      callApi<AppsReply>('Apps', {}, signal),
      callApi<NodesReply>('Nodes', {}, signal),
      callApi<Status>('Status', {}, signal),
    ]);
    return {
      apps,
      nodes: nodes.filter(({ state }) => state !== 'left'),
      status,
      facts: indexAppFacts(status),
    };
  });

/** Returns the segments of the URL fragment: the page, followed by its parameters. */
export function useRoute(): readonly string[] {
  const [route, setRoute] = useState(() => parseRoute(location.hash));
  // A plain effect would run after the first paint, and miss a navigation before it.
  useLayoutEffect(() => {
    const onChange = () => setRoute(parseRoute(location.hash));
    window.addEventListener('hashchange', onChange);
    return () => window.removeEventListener('hashchange', onChange);
  }, []);
  return route;
}
