import { unlessAborted } from '../lib/unless-aborted.ts';
import { nothingCame, problemOf, whatCame } from './expected.ts';
import type { Lane } from './look.ts';
import type { Sample } from './report.ts';

export const MOST_PER_SECOND = 1_000;

/** Longer than an app's requests are held by default (30 s), with all before and after. */
const PATIENCE = 60_000;

/** The most that may wait at once: each has a connection, or a part of one. */
const MOST_WAITING = 10_000;

/** The finest that requests are spread, in milliseconds. */
const TICK = 5;

export interface LoadOptions {
  lanes: readonly Lane[];
  /** Requests a second, over all lanes, however long those before them take. */
  rate: number;
  onSample: (sample: Sample) => void;
  /** How long an answer may take, in milliseconds. */
  patience?: number;
  mostWaiting?: number;
}

export interface Load {
  /** What begins from now on belongs to that phase. */
  mark(phase: string): void;
  /** Until each lane has brought an answer, right or wrong. Errors: the signal's reason. */
  underWay(signal: AbortSignal): Promise<void>;
  /** Begins no more, and waits for what is under way, or drops that. Closes the lanes. */
  stop(options?: { drop: boolean }): Promise<void>;
}

export function startLoad(options: LoadOptions, phase: string): Load {
  const { lanes, rate, onSample, patience = PATIENCE, mostWaiting = MOST_WAITING } = options;
  const begun = performance.now();
  const waiting = new Map<AbortController, Promise<void>>();
  let isDropped = false;
  const silent = new Set(lanes);
  const answered = Promise.withResolvers<void>();
  let current = phase;
  let count = 0;

  /** One request: whether it was sent twice, and what was wrong with it. */
  const outcomeOf = async ({ asker, expected }: Lane, { signal }: AbortController) => {
    try {
      const { retried, ...answer } = await asker.ask(signal);
      return { retried, problem: problemOf(answer, expected) };
    } catch (thrown) {
      return { retried: false, problem: signal.aborted ? nothingCame(patience) : whatCame(thrown) };
    }
  };

  const request = async (
    lane: Lane,
    its: Pick<Sample, 'phase' | 'at' | 'node' | 'way'>,
    ended: AbortController,
  ) => {
    const late = setTimeout(() => ended.abort(), patience);
    const { retried, problem } = await outcomeOf(lane, ended);
    clearTimeout(late);
    waiting.delete(ended);
    silent.delete(lane);
    if (silent.size === 0) answered.resolve();
    if (isDropped) return;
    const wait = performance.now() - begun - its.at;
    onSample({ ...its, wait, retried, ...(problem === undefined ? {} : { problem }) });
  };

  const begin = () => {
    const at = performance.now() - begun;
    const lane = lanes[count % lanes.length];
    count += 1;
    if (lane === undefined) return;
    const its = { phase: current, at, node: lane.asker.target.node, way: lane.asker.way };
    if (waiting.size >= mostWaiting)
      return onSample({
        ...its,
        wait: 0,
        problem: `not sent: ${mostWaiting} other requests are pending`,
        retried: false,
      });
    const ended = new AbortController();
    waiting.set(ended, request(lane, its, ended));
  };

  const timer = setInterval(
    () => {
      const due = Math.floor(((performance.now() - begun) * rate) / 1000) + 1;
      // After a stop of this process it does not make up for all at once.
      count = Math.max(count, due - rate);
      while (count < due) begin();
    },
    Math.max(TICK, Math.floor(1000 / rate)),
  );

  return {
    mark: (next) => {
      current = next;
    },
    underWay: async (signal) => {
      signal.throwIfAborted();
      await unlessAborted(answered.promise, signal);
    },
    stop: async ({ drop } = { drop: false }) => {
      clearInterval(timer);
      const left = [...waiting];
      isDropped = drop;
      if (drop) for (const [ended] of left) ended.abort();
      await Promise.all(left.map(([, running]) => running));
      for (const { asker } of lanes) asker.close();
    },
  };
}
