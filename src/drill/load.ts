import { unlessAborted } from '../lib/unless-aborted.ts';
import { describeRequestError, describeRequestTimeout, describeResponseMismatch } from './expected.ts';
import type { DrillLane } from './lanes.ts';
import type { DrillSample } from './report.ts';

export const MAX_DRILL_RATE = 1_000;

/** Exceeds the default hold time of 30 s, plus the time before and after the hold. */
const RESPONSE_TIMEOUT_MS = 60_000;

/** Each pending request uses a connection or an HTTP/2 stream. */
const MAX_PENDING_REQUESTS = 10_000;

/** The shortest interval at which the timer sends requests. */
const MIN_TICK_MS = 5;

export interface DrillLoadOptions {
  lanes: readonly DrillLane[];
  /** Requests per second across all lanes, regardless of how long earlier requests take. */
  rate: number;
  onSample: (sample: DrillSample) => void;
  /** The time limit for each response. */
  timeoutMs?: number;
  maxPending?: number;
}

export interface DrillLoad {
  /** Assigns all requests that start from now on to this phase. */
  mark(phase: string): void;
  /**
   * Resolves once a request has finished on each lane, successfully or not. Errors: the signal's
   * reason.
   */
  waitForAllLanes(signal: AbortSignal): Promise<void>;
  /**
   * Stops sending, waits for the pending requests (or aborts them if `drop` is set), and closes the
   * lanes.
   */
  stop(options?: { drop: boolean }): Promise<void>;
}

export function startDrillLoad(options: DrillLoadOptions, phase: string): DrillLoad {
  const {
    lanes,
    rate,
    onSample,
    timeoutMs = RESPONSE_TIMEOUT_MS,
    maxPending = MAX_PENDING_REQUESTS,
  } = options;
  const startedAt = performance.now();
  const pending = new Map<AbortController, Promise<void>>();
  let isDropped = false;
  const unfinishedLanes = new Set(lanes);
  const allLanesFinished = Promise.withResolvers<void>();
  let currentPhase = phase;
  let count = 0;

  /** Sends one request. Returns whether it was retried and its problem, if it had one. */
  const sendAndCompare = async ({ client, expected }: DrillLane, { signal }: AbortController) => {
    try {
      const { retried, ...response } = await client.send(signal);
      return { retried, problem: describeResponseMismatch(response, expected) };
    } catch (thrown) {
      return {
        retried: false,
        problem: signal.aborted ? describeRequestTimeout(timeoutMs) : describeRequestError(thrown),
      };
    }
  };

  const request = async (
    lane: DrillLane,
    labels: Pick<DrillSample, 'phase' | 'at' | 'node' | 'way'>,
    controller: AbortController,
  ) => {
    const timeout = setTimeout(() => controller.abort(), timeoutMs);
    const { retried, problem } = await sendAndCompare(lane, controller);
    clearTimeout(timeout);
    pending.delete(controller);
    unfinishedLanes.delete(lane);
    if (unfinishedLanes.size === 0) allLanesFinished.resolve();
    if (isDropped) return;
    const wait = performance.now() - startedAt - labels.at;
    onSample({ ...labels, wait, retried, ...(problem === undefined ? {} : { problem }) });
  };

  const sendNext = () => {
    const at = performance.now() - startedAt;
    const lane = lanes[count % lanes.length];
    count += 1;
    if (lane === undefined) return;
    const labels = { phase: currentPhase, at, node: lane.client.target.node, way: lane.client.way };
    if (pending.size >= maxPending)
      return onSample({
        ...labels,
        wait: 0,
        problem: `not sent: ${maxPending} other requests are pending`,
        retried: false,
      });
    const controller = new AbortController();
    pending.set(controller, request(lane, labels, controller));
  };

  const timer = setInterval(
    () => {
      const due = Math.floor(((performance.now() - startedAt) * rate) / 1000) + 1;
      // If this process was suspended, send at most one second's worth of the missed requests.
      count = Math.max(count, due - rate);
      while (count < due) sendNext();
    },
    Math.max(MIN_TICK_MS, Math.floor(1000 / rate)),
  );

  return {
    mark: (next) => {
      currentPhase = next;
    },
    waitForAllLanes: async (signal) => {
      signal.throwIfAborted();
      await unlessAborted(allLanesFinished.promise, signal);
    },
    stop: async ({ drop } = { drop: false }) => {
      clearInterval(timer);
      const remaining = [...pending];
      isDropped = drop;
      if (drop) for (const [controller] of remaining) controller.abort();
      await Promise.all(remaining.map(([, running]) => running));
      for (const { client } of lanes) client.close();
    },
  };
}
