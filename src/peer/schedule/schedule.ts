import { lockKey } from '../../app/keys.ts';
import type { View } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createLogFilter } from '../../lib/log-filter.ts';
import type { Logger } from '../../lib/logger.ts';
import type { BackoffRange } from '../../lib/retry.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import { createBackOff } from '../back-off.ts';

export interface Job {
  /** What must not be done twice at a time; of one kind no two jobs have the same. */
  key: string;
  /** For the log. It does not begin while the lock of `app` is held, or Consul does not answer. */
  about: { app?: string; volume?: string; to?: string; master?: string };
  /** False: operations on the app are not in its way. */
  givesWay?: boolean;
  /** True: it ends what it has begun though it is no job any more, as its own work may make it. */
  isWhole?: boolean;
  /** Changes with what it goes by: what failed before counts no more. */
  version?: number;
  /** When it is to begin, in unix ms. */
  due: number;
  /**
   * Does it once, and sees to it that it is due later. After `later` and any error it is tried
   * again within its `retry`; after `soon`, when something short was in the way, by the first of
   * that.
   */
  run(signal: AbortSignal): Promise<'done' | 'soon' | 'later'>;
  retry: BackoffRange;
}

export interface Kind {
  /** What the log says of one that fails, before the reason. */
  failure: string;
  atOnce: number;
  /** All there are now. Asked for whenever something has changed, or one has ended. */
  jobs(view: View): Promise<readonly Job[]> | readonly Job[];
  /** What else the jobs follow from: they are asked for after each change of it. */
  changes?: (signal: AbortSignal) => AsyncIterable<unknown>;
}

export interface ScheduleDeps {
  kinds: readonly Kind[];
  view: Pick<Watched<View | undefined>, 'get' | 'changes'>;
  /** Set when a volume has come or gone: what failed is tried at once. */
  volumes: Pick<Watched<void>, 'changes'>;
  kv: Pick<Kv, 'watch'>;
  logger: Pick<Logger, 'warn'>;
}

/** Node's timers can't wait longer than 24.8 days. */
const LONGEST_WAIT = 24 * 3_600_000;

/** Until a kind is asked again that could not tell its jobs, in milliseconds. */
const ASK_AGAIN = 5_000;

/**
 * Does what is due of all kinds, the longest overdue first. What runs and is no job any more is
 * aborted, but for what is whole. What was due while the peer was away is due once. Ends by the
 * signal, when all have ended.
 */
export async function runSchedule(deps: ScheduleDeps, signal: AbortSignal): Promise<void> {
  const { kinds, view, volumes, kv, logger } = deps;
  const running = new Map<string, { kind: Kind; job: Job; stop: AbortController; done: Promise<void> }>();
  const last = new Map<Kind, readonly Job[]>();
  const backOff = createBackOff();
  const logFilter = createLogFilter();
  /** Grows when a volume comes or goes. */
  let revision = 0;
  /** Keys of the locks that are held; undefined while Consul does not answer. */
  let locks: ReadonlySet<string> | undefined;
  /** Set when something may be due. */
  const woken = createWatched<void>(undefined);

  const keyOf = (kind: Kind, { key }: Job) => `${kinds.indexOf(kind)} ${key}`;
  const versionOf = ({ version = 0 }: Job) => version + revision;
  const isFree = ({ about: { app }, givesWay = true }: Job) =>
    app === undefined || !givesWay || locks?.has(lockKey(app)) === false;

  function tell(key: string, about: Job['about'], text: string): void {
    if (logFilter.isNew(text, key)) logger.warn(about, text);
  }

  function begin(kind: Kind, job: Job): void {
    const key = keyOf(kind, job);
    const stop = new AbortController();
    const version = versionOf(job);
    const work = async () => {
      try {
        const outcome = await job.run(AbortSignal.any([signal, stop.signal]));
        const { first } = job.retry;
        if (outcome === 'done') backOff.succeeded(key, version);
        else backOff.failed(key, version, outcome === 'soon' ? { first, longest: first } : job.retry);
        logFilter.clear(key);
      } catch (thrown) {
        if (signal.aborted || stop.signal.aborted) return;
        backOff.failed(key, version, job.retry);
        tell(key, job.about, `${kind.failure}: ${asCoveyError(thrown).message}`);
      }
    };
    const done = work().finally(() => {
      running.delete(key);
      woken.set();
    });
    running.set(key, { kind, job, stop, done });
  }

  /** Begins what is due. In how many milliseconds the next is. */
  function beginDue(kind: Kind, jobs: readonly Job[]): number {
    const free = kind.atOnce - [...running.values()].filter((one) => one.kind === kind).length;
    if (free <= 0) return LONGEST_WAIT;
    const now = Date.now();
    const waiting = jobs
      .filter((job) => !running.has(keyOf(kind, job)) && isFree(job))
      .map((job) => ({
        job,
        wait: Math.max(job.due - now, backOff.wait(keyOf(kind, job), versionOf(job))),
      }));
    const due = waiting.filter(({ wait }) => wait <= 0).toSorted((a, b) => a.job.due - b.job.due);
    for (const { job } of due.slice(0, free)) begin(kind, job);
    // The end of one that runs wakes up for the rest.
    if (due.length >= free) return LONGEST_WAIT;
    return Math.min(LONGEST_WAIT, ...waiting.map(({ wait }) => wait).filter((wait) => wait > 0));
  }

  /** In how many milliseconds to look again, if nothing changes. */
  async function look(now: View): Promise<number> {
    let next = LONGEST_WAIT;
    for (const kind of kinds) {
      try {
        last.set(kind, await kind.jobs(now));
        logFilter.clear(kind.failure);
      } catch (thrown) {
        tell(kind.failure, {}, `${kind.failure}: ${asCoveyError(thrown).message}`);
        next = Math.min(next, ASK_AGAIN);
      }
      const jobs = last.get(kind) ?? [];
      const keys = new Set(jobs.map((job) => keyOf(kind, job)));
      for (const [key, one] of running)
        if (one.kind === kind && !one.job.isWhole && !keys.has(key)) one.stop.abort();
      next = Math.min(next, beginDue(kind, jobs));
    }
    return next;
  }

  async function followLocks(until: AbortSignal): Promise<void> {
    let seen: typeof locks;
    const set = (held: typeof locks) => {
      locks = held;
      woken.set();
    };
    const callbacks = { onError: () => set(undefined), onRecover: () => set(seen) };
    for await (const { entries } of kv.watch(lockKey(''), until, callbacks)) {
      seen = new Set(entries.filter(({ session }) => session !== undefined).map(({ key }) => key));
      set(seen);
    }
  }

  async function followVolumes(until: AbortSignal): Promise<void> {
    for await (const _ of volumes.changes(until)) {
      revision += 1;
      woken.set();
    }
  }

  async function followView(until: AbortSignal): Promise<void> {
    for await (const _ of view.changes(until)) woken.set();
  }

  async function followKinds(until: AbortSignal): Promise<void> {
    const wake = async ({ changes }: Kind) => {
      for await (const _ of changes?.(until) ?? []) woken.set();
    };
    await Promise.all(kinds.map(wake));
  }

  async function follow(until: AbortSignal): Promise<void> {
    let next: NodeJS.Timeout | undefined;
    for await (const _ of woken.changes(until)) {
      clearTimeout(next);
      const now = view.get();
      if (now !== undefined) next = setTimeout(woken.set, await look(now));
    }
    clearTimeout(next);
  }

  const over = new AbortController();
  const until = AbortSignal.any([signal, over.signal]);
  try {
    const all = [follow, followLocks, followVolumes, followView, followKinds];
    await Promise.all(all.map((each) => each(until)));
  } finally {
    over.abort();
    for (const { stop } of running.values()) stop.abort();
    await Promise.allSettled([...running.values()].map(({ done }) => done));
  }
}
