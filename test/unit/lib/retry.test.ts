import { describe, expect, it } from 'vitest';
import { backoffDelay, poll, pollFor, pollUntil } from '../../../src/lib/retry.ts';

it('the backoff starts at the first delay and doubles up to the longest', () => {
  const delays = [1, 2, 3, 4, 5_000].map((failures) => backoffDelay(failures, { first: 100, longest: 500 }));
  expect(delays).toEqual([100, 200, 400, 500, 500]);
});

/** Polls a task that has these outcomes in turn. The signal aborts during the last one. */
async function reportedErrors(
  outcomes: (Error | boolean)[],
  intervalMs: number,
  reportRepeats = false,
): Promise<string[]> {
  const controller = new AbortController();
  const reported: string[] = [];
  const task = async () => {
    const outcome = outcomes.shift();
    if (outcomes.length === 0) controller.abort();
    if (outcome instanceof Error) throw outcome;
    return outcome;
  };
  await poll(
    task,
    { intervalMs, retryMs: 1, reportRepeats, onError: ({ message }) => reported.push(message) },
    controller.signal,
  );
  return reported;
}

it('poll reports a repeated error once, and again after a success', async () => {
  const [a, b] = [new Error('a'), new Error('b')];
  expect(await reportedErrors([a, a, b, true, b, true], 1)).toEqual(['a', 'b', 'b']);
});

it('poll reports every error if reportRepeats is set', async () => {
  expect(await reportedErrors([new Error('a'), new Error('a'), true], 1, true)).toEqual(['a', 'a']);
});

it('poll does not wait for the interval after a failure or an unfinished run', async () => {
  expect(await reportedErrors([false, new Error('a'), true], 3_600_000)).toEqual(['a']);
});

it('poll does not report an error after the signal has aborted', async () => {
  expect(await reportedErrors([new Error('cancelled')], 1)).toEqual([]);
});

it('poll waits for the interval after a success', async () => {
  let runs = 0;
  const options = { intervalMs: 3_600_000, retryMs: 1, onError: () => undefined };
  await poll(async () => ++runs, options, AbortSignal.timeout(30));
  expect(runs).toBe(1);
});

it('poll without onError stops at the first error, and waits first if waitsFirst is set', async () => {
  const calls: (number | 'run')[] = [];
  const clock = { sleep: async (ms: number) => void calls.push(ms) };
  const task = () => {
    if (calls.push('run') > 2) throw new Error('broken');
  };
  const polling = poll(task, { intervalMs: 5, waitsFirst: true, clock }, new AbortController().signal);
  await expect(polling).rejects.toThrow('broken');
  expect(calls).toEqual([5, 'run', 5, 'run']);
});

it('pollUntil returns whether the condition was met in time, and rejects after an abort', async () => {
  const { signal } = new AbortController();
  const times = { intervalMs: 1, timeoutMs: 60_000 };
  let checks = 0;
  expect(await pollUntil(() => ++checks === 3, times, signal)).toBe(true);
  expect(await pollUntil(() => false, { ...times, timeoutMs: 5 }, signal)).toBe(false);
  await expect(pollUntil(() => false, times, AbortSignal.abort())).rejects.toMatchObject({
    name: 'AbortError',
  });
});

describe('pollFor', () => {
  it('returns the first result other than undefined, including null and false', async () => {
    for (const expected of [null, false, 0]) {
      const results = [undefined, undefined, expected];
      expect(await pollFor(() => results.shift(), { intervalMs: 1 })).toBe(expected);
    }
  });

  it('stops after the maximum number of checks, without a delay after the last one', async () => {
    let checks = 0;
    let delays = 0;
    const check = () => void checks++;
    expect(await pollFor(check, { intervalMs: () => ++delays, maxChecks: 3 })).toBeUndefined();
    expect({ checks, delays }).toEqual({ checks: 3, delays: 2 });
  });

  it('does not check again after the signal has aborted during a delay', async () => {
    const controller = new AbortController();
    let checks = 0;
    const polling = pollFor(() => void checks++, { intervalMs: 60_000 }, controller.signal);
    setImmediate(() => controller.abort());
    expect(await polling).toBeUndefined();
    expect(checks).toBe(1);
  });
});
