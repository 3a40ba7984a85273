import { lockKey } from '../app/keys.ts';
import type { ClusterView } from '../cluster/view.ts';
import type { Kv } from '../consul/kv.ts';
import type { JobKind, ScheduledJob } from '../handlers/job.ts';
import { type LoopHealth, openLoopHealth } from '../lib/background-tasks.ts';
import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { createWatched, type Watched } from '../lib/watched.ts';
import { createBackoffTracker } from './back-off.ts';

/** Node.js timers cannot wait longer than 24.8 days. */
const MAX_WAIT_MS = 24 * 3_600_000;

/** The delay before retrying a kind that failed to list its jobs. */
const LIST_RETRY_MS = 5_000;

/**
 * Runs the due jobs of all kinds, the most overdue first. A running job that is no longer listed is
 * aborted, unless it sets `runsToCompletion`. A job that missed runs while the peer was down runs once.
 * Returns after the signal has aborted and all jobs have finished.
 */
export async function runScheduler(
  deps: {
    kinds: readonly JobKind[];
    view: Pick<Watched<ClusterView | undefined>, 'get' | 'changes'>;
    /** Set when a volume appears or disappears. Failed jobs are then retried immediately. */
    volumes: Pick<Watched<void>, 'changes'>;
    kv: Pick<Kv, 'watch'>;
    logger: Pick<Logger, 'warn'>;
  },
  signal: AbortSignal,
): Promise<void> {
  const { kinds, view, volumes, kv, logger } = deps;
  const running = new Map<
    string,
    { kind: JobKind; job: ScheduledJob; stop: AbortController; done: Promise<void> }
  >();
  const jobsByKind = new Map<JobKind, readonly ScheduledJob[]>();
  const backOff = createBackoffTracker();
  const logFilter = createLogFilter();
  /** The jobs whose last run has failed. */
  const failing = new Map<string, { kind: JobKind; health: LoopHealth | undefined }>();
  /** Increases when a volume appears or disappears. */
  let revision = 0;
  /** The keys of the held locks, or undefined while Consul is unavailable. */
  let locks: ReadonlySet<string> | undefined;
  /** Set when a job may have become due. */
  const woken = createWatched<void>(undefined);

  const keyOf = (kind: JobKind, { key }: ScheduledJob) => `${kinds.indexOf(kind)} ${key}`;
  const versionOf = ({ version = 0 }: ScheduledJob) => version + revision;
  const isUnblocked = ({ subject: { app }, waitsForLock = true, needsNoConsul }: ScheduledJob) => {
    if (app === undefined) return true;
    if (locks === undefined) return needsNoConsul?.() ?? !waitsForLock;
    return !waitsForLock || !locks.has(lockKey(app));
  };

  function warnOnce(key: string, fields: ScheduledJob['subject'], text: string): void {
    if (logFilter.isNew(text, key)) logger.warn(fields, text);
  }

  function noteFailure(kind: JobKind, job: ScheduledJob, error: CoveyError): void {
    const key = keyOf(kind, job);
    warnOnce(key, job.subject, `${kind.failure}: ${error.message}`);
    if (kind.hasOwnProblem) return;
    const name = job.subject.app ? `${kind.name} of ${job.subject.app}` : kind.name;
    failing.getOrInsertComputed(key, () => ({ kind, health: openLoopHealth(name) })).health?.failed(error);
  }

  function forgetFailure(key: string): void {
    failing.get(key)?.health?.succeeded();
    failing.delete(key);
  }

  function startJob(kind: JobKind, job: ScheduledJob): void {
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
        forgetFailure(key);
      } catch (thrown) {
        if (signal.aborted || stop.signal.aborted) return;
        backOff.failed(key, version, job.retry);
        noteFailure(kind, job, asCoveyError(thrown));
      }
    };
    const done = work().finally(() => {
      running.delete(key);
      woken.set();
    });
    running.set(key, { kind, job, stop, done });
  }

  /** Starts the due jobs. Returns the milliseconds until the next one is due. */
  function startDueJobs(kind: JobKind, jobs: readonly ScheduledJob[]): number {
    const freeSlots = kind.concurrency - [...running.values()].filter((entry) => entry.kind === kind).length;
    if (freeSlots <= 0) return MAX_WAIT_MS;
    const now = Date.now();
    const waiting = jobs
      .filter((job) => !running.has(keyOf(kind, job)) && isUnblocked(job))
      .map((job) => ({
        job,
        wait: Math.max(job.due - now, backOff.remainingMs(keyOf(kind, job), versionOf(job))),
      }));
    const due = waiting.filter(({ wait }) => wait <= 0).toSorted((a, b) => a.job.due - b.job.due);
    for (const { job } of due.slice(0, freeSlots)) startJob(kind, job);
    // All slots are in use. The scheduler wakes when a running job finishes.
    if (due.length >= freeSlots) return MAX_WAIT_MS;
    return Math.min(MAX_WAIT_MS, ...waiting.map(({ wait }) => wait).filter((wait) => wait > 0));
  }

  /** Lists and starts the jobs of all kinds. Returns the milliseconds until the next pass. */
  async function runPass(current: ClusterView): Promise<number> {
    let next = MAX_WAIT_MS;
    for (const kind of kinds) {
      try {
        jobsByKind.set(kind, await kind.jobs(current));
        logFilter.clear(kind.failure);
      } catch (thrown) {
        warnOnce(kind.failure, {}, `${kind.failure}: ${asCoveyError(thrown).message}`);
        next = Math.min(next, LIST_RETRY_MS);
      }
      const jobs = jobsByKind.get(kind) ?? [];
      const keys = new Set(jobs.map((job) => keyOf(kind, job)));
      for (const [key, entry] of running)
        if (entry.kind === kind && !entry.job.runsToCompletion && !keys.has(key)) entry.stop.abort();
      for (const [key, entry] of failing) if (entry.kind === kind && !keys.has(key)) forgetFailure(key);
      next = Math.min(next, startDueJobs(kind, jobs));
    }
    return next;
  }

  async function watchLocks(until: AbortSignal): Promise<void> {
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

  async function watchVolumes(until: AbortSignal): Promise<void> {
    for await (const _ of volumes.changes(until)) {
      revision += 1;
      woken.set();
    }
  }

  async function watchView(until: AbortSignal): Promise<void> {
    for await (const _ of view.changes(until)) woken.set();
  }

  async function watchKinds(until: AbortSignal): Promise<void> {
    const wake = async ({ changes }: JobKind) => {
      for await (const _ of changes?.(until) ?? []) woken.set();
    };
    await Promise.all(kinds.map(wake));
  }

  async function runPasses(until: AbortSignal): Promise<void> {
    let next: NodeJS.Timeout | undefined;
    for await (const _ of woken.changes(until)) {
      clearTimeout(next);
      const current = view.get();
      if (current !== undefined) next = setTimeout(woken.set, await runPass(current));
    }
    clearTimeout(next);
  }

  const finished = new AbortController();
  const until = AbortSignal.any([signal, finished.signal]);
  try {
    const all = [runPasses, watchLocks, watchVolumes, watchView, watchKinds];
    await Promise.all(all.map((each) => each(until)));
  } finally {
    finished.abort();
    for (const key of failing.keys()) forgetFailure(key);
    for (const { stop } of running.values()) stop.abort();
    await Promise.allSettled([...running.values()].map(({ done }) => done));
  }
}
