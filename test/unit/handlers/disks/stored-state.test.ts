import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openDiskGrowth } from '../../../../src/handlers/disks/growth.ts';
import { openDiskSchedule } from '../../../../src/handlers/disks/schedule.ts';
import { GIB } from '../../../../src/lib/bytes.ts';
import { DAY_MS } from '../../../../src/lib/durations.ts';

const logger = pino({ level: 'silent' });
const { signal } = new AbortController();
let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-disks-'));
});
afterEach(() => rm(directory, { recursive: true }));

test('the growth warning survives restarts, and clears when the disk is enlarged', async () => {
  const restartOn = async (day: number, size = 100) => {
    const growth = await openDiskGrowth(directory, logger);
    await growth.record(
      [{ directory: '/store', size: size * GIB, free: (size - 10 * day) * GIB }],
      day * DAY_MS,
    );
    return growth.check();
  };
  for (const day of [1, 2, 3]) expect((await restartOn(day)).state).toBe('ok');
  expect(await restartOn(4)).toMatchObject({
    state: 'warning',
    found: 'the disk of /store will be full within 6 days at its current rate of 10 GiB per day',
  });
  expect((await restartOn(4, 200)).state).toBe('ok');
});

/** Restarts the schedule of a monthly task at each time. Returns when the task ran. */
async function runOn(days: number[], run = async () => true, intervalMs = 30 * DAY_MS) {
  const ran: number[] = [];
  let state = '';
  for (const day of days) {
    const task = {
      name: 'scrub',
      intervalMs: () => intervalMs,
      run: () => run().finally(() => ran.push(day)),
    };
    const schedule = await openDiskSchedule(directory, [task], { logger, now: () => day * DAY_MS });
    await schedule.runDue(signal);
    state = schedule.check().state;
  }
  return { ran, state };
}

test('restarts neither repeat nor postpone a task', async () => {
  expect((await runOn([0, 0.9, 2, 3, 31, 32, 33])).ran).toEqual([2, 32]);
});

test('a run dated far in the future does not postpone a task', async () => {
  expect((await runOn([0, 900, 5, 6])).ran).toEqual([900, 5]);
});

test('an unfinished task runs in every pass, unless it is turned off', async () => {
  expect((await runOn([0, 2, 2.001], async () => false)).ran).toEqual([2, 2.001]);
  expect((await runOn([3, 90], undefined, 0)).ran).toEqual([]);
});

test('a failing task is retried hourly, and is reported from the third failure until it succeeds', async () => {
  const fail = () => Promise.reject(new Error('no space'));
  expect(await runOn([0, 2, 2.01, 2.05], fail)).toEqual({ ran: [2, 2.05], state: 'ok' });
  expect((await runOn([2.1], fail)).state).toBe('warning');
  expect((await runOn([2.2])).state).toBe('ok');
});
