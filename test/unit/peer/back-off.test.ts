import { expect, it } from 'vitest';
import { createBackoffTracker } from '../../../src/peer/back-off.ts';

/** Returns the delay after each of `times` consecutive failures, in milliseconds. */
function delaysAfterFailures(times: number, { backOff, clock }: ReturnType<typeof setUp>): number[] {
  return Array.from({ length: times }, () => {
    backOff.failed('app', 1);
    const failedAt = clock.now;
    while (!backOff.isDue('app', 1)) clock.now += 1_000;
    return clock.now - failedAt;
  });
}

function setUp() {
  const clock = { now: 1_000 };
  return { clock, backOff: createBackoffTracker(() => clock.now) };
}

it('the delay doubles with each failure, up to ten minutes', () => {
  const seconds = delaysAfterFailures(9, setUp()).map((each) => each / 1_000);
  expect(seconds).toEqual([5, 10, 20, 40, 80, 160, 320, 600, 600]);
});

it('the delay is reset by a new version and by a success', () => {
  const { backOff, clock } = setUp();
  delaysAfterFailures(3, { backOff, clock });
  backOff.failed('app', 1);
  expect(backOff.isDue('app', 1)).toBe(false);
  expect(backOff.isDue('app', 2)).toBe(true);
  expect(backOff.isDue('other', 1)).toBe(true);
  backOff.failed('app', 2);
  clock.now += 5_000;
  expect(backOff.isDue('app', 2)).toBe(true);
  backOff.failed('app', 2);
  backOff.succeeded('app', 2);
  expect(backOff.isDue('app', 2)).toBe(true);
  backOff.failed('app', 2);
  clock.now += 5_000;
  expect(backOff.isDue('app', 2)).toBe(true);
});

it("a success can start a cooldown, and a failure's delay respects a custom maximum", () => {
  const { backOff, clock } = setUp();
  backOff.succeeded('app', 1, 60_000);
  expect([backOff.isDue('app', 1), backOff.isDue('app', 2)]).toEqual([false, true]);
  clock.now += 60_000;
  expect(backOff.isDue('app', 1)).toBe(true);
  expect([1, 2, 3].map(() => backOff.failed('app', 1, { longest: 8_000 }))).toEqual([5_000, 8_000, 8_000]);
});

it('the default maximum applies if `longest` is undefined', () => {
  const { backOff, clock } = setUp();
  expect(backOff.failed('app', 1, { longest: undefined })).toBe(5_000);
  expect(backOff.isDue('app', 1)).toBe(false);
  clock.now += 5_000;
  expect(backOff.isDue('app', 1)).toBe(true);
});
