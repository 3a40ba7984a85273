import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { View } from '../../../../src/cluster/view.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import type { Job, Kind } from '../../../../src/peer/schedule/schedule.ts';
import { startSchedule } from '../../../support/schedule.ts';

const view = (): View => ({ apps: [], maintenance: new Set(), members: [] });
const retry = { first: 20, longest: 20 };

/** A schedule of one kind, whose jobs a test changes. */
function setUp(atOnce = 2, locked: string[] = []) {
  const state = { jobs: [] as Job[], looks: 0 };
  const kind: Kind = {
    failure: 'Not done',
    atOnce,
    jobs: () => {
      state.looks += 1;
      return state.jobs;
    },
  };
  const schedule = startSchedule([kind], view(), locked);
  const change = (jobs: Job[]) => {
    state.jobs = jobs;
    schedule.change(view());
  };
  return { ...schedule, state, change };
}

/**
 * A job that runs until it is let go or aborted, and is due again `every` ms after its beginning.
 */
function held(key: string, every = 1e9) {
  const log: string[] = [];
  let release = () => {};
  const task: Job = {
    key,
    about: {},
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

describe('jobs', () => {
  it('run when they are due, again and again, and not before', async () => {
    const { change } = setUp();
    const begun = performance.now();
    const times: number[] = [];
    const task: Job = {
      key: 'a',
      about: {},
      retry,
      due: Date.now() + 50,
      run: async () => {
        times.push(performance.now() - begun);
        task.due = Date.now() + 50;
        return 'done';
      },
    };
    change([task]);
    await expect.poll(() => times.length).toBeGreaterThanOrEqual(3);
    for (const [index, time] of times.entries()) expect(time).toBeGreaterThan(50 * (index + 1) - 10);
  });

  it('that something short is in the way of are tried again at the same pace, not ever later', async () => {
    const { change } = setUp();
    let tries = 0;
    const run = async () => {
      tries += 1;
      return 'soon' as const;
    };
    // With pauses that grow the tenth try would come after ten seconds.
    change([{ key: 'a', about: {}, due: 1, retry: { first: 20, longest: 60_000 }, run }]);
    await expect.poll(() => tries, { timeout: 4_000 }).toBeGreaterThanOrEqual(10);
  });

  it('run so many at a time, the longest overdue first, and the next when one ends', async () => {
    const { change } = setUp(2);
    const [a, b, c] = [held('a'), held('b'), held('c')];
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

  it('are not begun again while they run, and at once when they are late by then', async () => {
    const { change, state } = setUp();
    const slow = held('slow', 10);
    const other = held('other');
    change([slow.task]);
    await expect.poll(() => slow.log).toEqual(['begin']);
    await pause(30); // it is late by then: due after 10 ms, by the clock
    const looks = state.looks;
    change([slow.task, other.task]);
    await expect.poll(() => other.log).toEqual(['begin']);
    expect(state.looks).toBeGreaterThan(looks);
    expect(slow.log).toEqual(['begin']);
    slow.release();
    await expect.poll(() => slow.log).toEqual(['begin', 'end', 'begin']);
  });

  it('that are new begin at once, and those that are none any more are aborted', async () => {
    const { change } = setUp();
    const [old, fresh] = [held('old'), held('fresh')];
    change([old.task]);
    await expect.poll(() => old.log).toEqual(['begin']);
    change([fresh.task]);
    await expect.poll(() => [old.log, fresh.log]).toEqual([['begin', 'aborted'], ['begin']]);
  });

  it('that are whole end what they have begun, though they are none any more', async () => {
    const { change } = setUp();
    const [old, fresh] = [held('old'), held('fresh')];
    old.task.isWhole = true;
    change([old.task]);
    await expect.poll(() => old.log).toEqual(['begin']);
    change([fresh.task]);
    await expect.poll(() => fresh.log).toEqual(['begin']);
    old.release();
    await expect.poll(() => old.log).toEqual(['begin', 'end']);
  });

  it('are left in peace between', async () => {
    const { change, state } = setUp();
    const { task } = held('a');
    task.due = Date.now() + 3_600_000;
    change([task]);
    await expect.poll(() => state.looks).toBeGreaterThanOrEqual(2);
    await pause(50); // what wakes it at the start is over
    const { looks } = state;
    await pause(50); // time in which it could look again
    expect(state.looks).toBe(looks);
  });

  it('have ended when the runner has', async () => {
    const { change, stop } = setUp();
    const { task, log } = held('a');
    change([task]);
    await expect.poll(() => log).toEqual(['begin']);
    await stop();
    expect(log).toEqual(['begin', 'aborted']);
  });

  it('wait while an operation works on their app, and for Consul; who holds locks it asks once', async () => {
    const { change, lock, consulAnswers, asked } = setUp(4, ['shop']);
    const [shop, blog, free] = [held('shop'), held('blog'), held('free')];
    shop.task.about = { app: 'shop' };
    blog.task.about = { app: 'blog' };
    Object.assign(free.task, { about: { app: 'shop' }, givesWay: false });
    change([shop.task, blog.task, free.task]);
    await expect.poll(() => [blog.log, free.log]).toEqual([['begin'], ['begin']]);
    expect(shop.log).toEqual([]);
    consulAnswers(false);
    lock();
    await expect.poll(() => shop.log).toEqual(['begin']);
    consulAnswers(false);
    blog.task.due = 0;
    blog.release();
    await expect.poll(() => blog.log).toEqual(['begin', 'end']);
    await pause(30); // time in which it could begin again
    expect(blog.log).toHaveLength(2);
    consulAnswers(true);
    await expect.poll(() => blog.log).toEqual(['begin', 'end', 'begin']);
    expect(asked()).toBe(1);
  });

  it('that fail are tried again after a while, at once when a volume or what they go by has changed, and are told of once', async () => {
    const { change, volumes, said } = setUp();
    let tries = 0;
    const job: Job = {
      key: 'a',
      about: { volume: 'db' },
      due: 0,
      version: 1,
      retry: { first: 60_000, longest: 60_000 },
      run: async () => {
        tries += 1;
        if (tries < 4) throw new CoveyError('not-found', 'db is not there');
        job.due = Date.now() + 60_000;
        return 'done';
      },
    };
    change([job]);
    await expect.poll(() => tries).toBe(1);
    change([job]);
    await pause(30); // time in which it could begin again
    expect(tries).toBe(1);
    volumes();
    await expect.poll(() => tries).toBe(2);
    job.version = 2;
    change([job]);
    await expect.poll(() => tries).toBe(3);
    volumes();
    await expect.poll(() => tries).toBe(4);
    expect(said).toEqual([expect.stringContaining('Not done: db is not there')]);
  });

  it('of one kind go on though another one cannot tell its own', async () => {
    const { task, log } = held('a');
    const broken: Kind = { failure: 'Not told', atOnce: 1, jobs: () => Promise.reject(new Error('no disk')) };
    const { said } = startSchedule([broken, { failure: 'x', atOnce: 1, jobs: () => [task] }], view());
    await expect.poll(() => log).toEqual(['begin']);
    expect(said).toEqual([expect.stringContaining('Not told: no disk')]);
  });
});

it('asks for the jobs of a kind again when what they follow from has changed', async () => {
  const more = createWatched<void>(undefined);
  let asked = 0;
  const jobs = () => {
    asked += 1;
    return [];
  };
  startSchedule([{ failure: 'Not done', atOnce: 1, jobs, changes: more.changes }], view());
  await expect.poll(() => asked).toBeGreaterThan(0);
  const before = asked;
  more.set();
  await expect.poll(() => asked).toBeGreaterThan(before);
});
