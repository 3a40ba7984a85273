import { expect, it } from 'vitest';
import { createCpuPace } from '../../../src/lib/cpu-pace.ts';

const { signal } = new AbortController();

/** Processes 2,000 chunks of 5 ms each. Returns the share of the time that they took, and the longest pause. */
async function runChunks(loadPerCpu: number): Promise<{ share: number; longestPauseMs: number }> {
  let [now, usedMs, longestPauseMs] = [0, 0, 0];
  const sleep = async (ms: number) => {
    now += ms;
    longestPauseMs = Math.max(longestPauseMs, ms);
  };
  const pace = createCpuPace(
    { loadPerCpu: () => loadPerCpu, usedMs: () => usedMs },
    { now: () => now, sleep },
  );
  for (let chunk = 0; chunk < 2_000; chunk++) {
    now += 5;
    usedMs += 5;
    await pace(signal);
  }
  return { share: usedMs / now, longestPauseMs };
}

it.each([0, 1, 2])('does not pause at a load of %d per CPU', async (load) => {
  expect(await runChunks(load)).toEqual({ share: 1, longestPauseMs: 0 });
});

it.each([4, 15])('leaves the share of an ordinary process at a load of %d per CPU', async (load) => {
  expect((await runChunks(load)).share).toBeCloseTo(1 / load, 2);
});

it('pauses for at most a second under any load', async () => {
  expect((await runChunks(1_000)).longestPauseMs).toBe(1_000);
});
