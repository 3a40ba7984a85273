import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../src/cluster/view.ts';
import type { JobKind, ScheduledJob } from '../../../src/handlers/job.ts';
import { createBackgroundTasks } from '../../../src/lib/background-tasks.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { startSchedule } from '../../support/schedule.ts';

const view = (): ClusterView => ({ apps: [], maintenance: new Set(), members: [] });
const retry = { first: 20, longest: 20 };

/** Starts a scheduler with one kind, whose jobs a test can replace. */
function setUp(concurrency = 2, locked: string[] = []) {
  const state = { jobs: [] as ScheduledJob[], looks: 0 };
  const kind: JobKind = {
    name: 'cleanup',
    failure: 'Not done',
    concurrency,
    jobs: () => {
      state.looks += 1;
      return state.jobs;
    },
  };
  const schedule = startSchedule([kind], view(), locked);
  const change = (jobs: ScheduledJob[]) => {
    state.jobs = jobs;
    schedule.change(view());
  };
  return { ...schedule, state, change };
}

/**
 * Returns a job that runs until it is released or aborted. It is due again `every` ms after it
 * starts.
 */
function blockingJob(key: string, every = 1e9) {
  const log: string[] = [];
  let release = () => {};
  const task: ScheduledJob = {
    key,
    subject: {},
    retry,
    due: 0,
    run: async (signal) => {
      task.due = Date.now() + every;
      log.push('begin');
      const { promise, resolve } = Promise.withResolvers<void>();
      release = resolve;
      signal.addEventListener('abort', () => resolve(), { once: true });
      await promise;
      log.push(signal.aborted ? 'aborted' : 'end');
      return 'done';
    },
  };
  return { task, log, release: () => release() };
}

describe('the scheduler', () => {
  it('makes a job that keeps failing a problem, until the job is no longer listed', async () => {
    let minutes = 0;
    const tasks = createBackgroundTasks(
      () => true,
      () => minutes * 60_000,
    );
    const { change } = await tasks.run('scheduler', async () => setUp());
    const run = async () => {
      minutes += 1;
      throw new CoveyError('failed', 'The disk is read-only.');
    };
    const found = async () => (await tasks.check.run(AbortSignal.timeout(1_000))).found;
    change([{ key: 'a', subject: { app: 'shop' }, waitsForLock: false, retry, due: 0, run }]);
    await expect.poll(found).toBe('the task "cleanup of shop" keeps failing: The disk is read-only');
    change([]);
    await expect.poll(found).toBe('no task keeps failing');
  });

  it('runs a job each time it is due, and not earlier', async () => {
    const { change } = setUp();
    const startedAt = performance.now();
    const times: number[] = [];
    const task: ScheduledJob = {
      key: 'a',
      subject: {},
      retry,
      due: Date.now() + 50,
      run: async () => {
        times.push(performance.now() - startedAt);
        task.due = Date.now() + 50;
        return 'done';
      },
    };
    change([task]);
    await expect.poll(() => times.length).toBeGreaterThanOrEqual(3);
    for (const [index, time] of times.entries()) expect(time).toBeGreaterThan(50 * (index + 1) - 10);
  });

  it('retries a job that returns "soon" at a constant interval', async () => {
    const { change } = setUp();
    let attempts = 0;
    const run = async () => {
      attempts += 1;
      return 'soon' as const;
    };
    // With growing delays, the tenth attempt would come after ten seconds.
    change([{ key: 'a', subject: {}, due: 1, retry: { first: 20, longest: 60_000 }, run }]);
    await expect.poll(() => attempts, { timeout: 4_000 }).toBeGreaterThanOrEqual(10);
  });

  it('limits concurrent jobs, starts the most overdue first, and starts the next when one finishes', async () => {
    const { change } = setUp(2);
    const [a, b, c] = [blockingJob('a'), blockingJob('b'), blockingJob('c')];
    a.task.due = 3;
    b.task.due = 1;
    c.task.due = 2;
    change([a.task, b.task, c.task]);
    await expect.poll(() => [b.log, c.log]).toEqual([['begin'], ['begin']]);
    expect(a.log).toEqual([]);
    c.release();
    await expect.poll(() => a.log).toEqual(['begin']);
    expect(b.log).toEqual(['begin']);
  });

  it('does not start a job while it runs, and restarts it immediately if it is overdue by then', async () => {
    const { change, state } = setUp();
    const slow = blockingJob('slow', 10);
    const other = blockingJob('other');
    change([slow.task]);
    await expect.poll(() => slow.log).toEqual(['begin']);
    await pause(30); // Lets the job become due again, which takes 10 ms.
    const listingsBefore = state.looks;
    change([slow.task, other.task]);
    await expect.poll(() => other.log).toEqual(['begin']);
    expect(state.looks).toBeGreaterThan(listingsBefore);
    expect(slow.log).toEqual(['begin']);
    slow.release();
    await expect.poll(() => slow.log).toEqual(['begin', 'end', 'begin']);
  });

  it('starts a new job immediately, and aborts one that is no longer listed', async () => {
    const { change } = setUp();
    const [old, fresh] = [blockingJob('old'), blockingJob('fresh')];
    change([old.task]);
    await expect.poll(() => old.log).toEqual(['begin']);
    change([fresh.task]);
    await expect.poll(() => [old.log, fresh.log]).toEqual([['begin', 'aborted'], ['begin']]);
  });

  it('lets a job with `runsToCompletion` finish even if it is no longer listed', async () => {
    const { change } = setUp();
    const [old, fresh] = [blockingJob('old'), blockingJob('fresh')];
    old.task.runsToCompletion = true;
    change([old.task]);
    await expect.poll(() => old.log).toEqual(['begin']);
    change([fresh.task]);
    await expect.poll(() => fresh.log).toEqual(['begin']);
    old.release();
    await expect.poll(() => old.log).toEqual(['begin', 'end']);
  });

  it('does not list the jobs again while nothing changes', async () => {
    const { change, state } = setUp();
    const { task } = blockingJob('a');
    task.due = Date.now() + 3_600_000;
    change([task]);
    await expect.poll(() => state.looks).toBeGreaterThanOrEqual(2);
    await pause(50); // Lets the initial wake-ups pass.
    const { looks: listingsBefore } = state;
    await pause(50); // Leaves time for an unwanted pass.
    expect(state.looks).toBe(listingsBefore);
  });

  it('aborts and awaits the running jobs when it stops', async () => {
    const { change, stop } = setUp();
    const { task, log } = blockingJob('a');
    change([task]);
    await expect.poll(() => log).toEqual(['begin']);
    await stop();
    expect(log).toEqual(['begin', 'aborted']);
  });

  it('delays a job while its app is locked or Consul is unavailable, using a single watch', async () => {
    const { change, lock, isConsulReachable, asked } = setUp(4, ['shop']);
    const [shop, blog, free] = [blockingJob('shop'), blockingJob('blog'), blockingJob('free')];
    shop.task.subject = { app: 'shop' };
    blog.task.subject = { app: 'blog' };
    Object.assign(free.task, { subject: { app: 'shop' }, waitsForLock: false });
    change([shop.task, blog.task, free.task]);
    await expect.poll(() => [blog.log, free.log]).toEqual([['begin'], ['begin']]);
    expect(shop.log).toEqual([]);
    isConsulReachable(false);
    lock();
    await expect.poll(() => shop.log).toEqual(['begin']);
    isConsulReachable(false);
    blog.task.due = 0;
    blog.release();
    await expect.poll(() => blog.log).toEqual(['begin', 'end']);
    await pause(30); // Leaves time for an unwanted start.
    expect(blog.log).toHaveLength(2);
    isConsulReachable(true);
    await expect.poll(() => blog.log).toEqual(['begin', 'end', 'begin']);
    expect(asked()).toBe(1);
  });

  it('retries a failed job early if a volume or its version changes, and logs the failure once', async () => {
    const { change, volumes, logLines } = setUp();
    let attempts = 0;
    const job: ScheduledJob = {
      key: 'a',
      subject: { volume: 'db' },
      due: 0,
      version: 1,
      retry: { first: 60_000, longest: 60_000 },
      run: async () => {
        attempts += 1;
        if (attempts < 4) throw new CoveyError('not-found', 'db is not there');
        job.due = Date.now() + 60_000;
        return 'done';
      },
    };
    change([job]);
    await expect.poll(() => attempts).toBe(1);
    change([job]);
    await pause(30); // Leaves time for an unwanted retry.
    expect(attempts).toBe(1);
    volumes();
    await expect.poll(() => attempts).toBe(2);
    job.version = 2;
    change([job]);
    await expect.poll(() => attempts).toBe(3);
    volumes();
    await expect.poll(() => attempts).toBe(4);
    expect(logLines).toEqual([expect.stringContaining('Not done: db is not there')]);
  });

  it('runs the jobs of other kinds if one kind fails to list its jobs', async () => {
    const { task, log } = blockingJob('a');
    const broken: JobKind = {
      failure: 'Not told',
      concurrency: 1,
      jobs: () => Promise.reject(new Error('no disk')),
    };
    const { logLines } = startSchedule(
      [broken, { failure: 'x', concurrency: 1, jobs: () => [task] }],
      view(),
    );
    await expect.poll(() => log).toEqual(['begin']);
    expect(logLines).toEqual([expect.stringContaining('Not told: no disk')]);
  });
});

it("the scheduler lists a kind's jobs again when its `changes` yields", async () => {
  const more = createWatched<void>(undefined);
  let listings = 0;
  const jobs = () => {
    listings += 1;
    return [];
  };
  startSchedule([{ failure: 'Not done', concurrency: 1, jobs, changes: more.changes }], view());
  await expect.poll(() => listings).toBeGreaterThan(0);
  const before = listings;
  more.set();
  await expect.poll(() => listings).toBeGreaterThan(before);
});
