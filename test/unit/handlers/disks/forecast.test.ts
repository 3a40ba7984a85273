import { expect, test } from 'vitest';
import { type DiskSample, forecastDisk } from '../../../../src/handlers/disks/forecast.ts';
import { DAY_MS, HOUR_MS } from '../../../../src/lib/durations.ts';

type Usage = (day: number) => number;

/** Samples a disk of size 100 hourly for 40 days, or until it is full. Returns the warning times in days. */
function warningDays(usage: Usage): number[] {
  const history: DiskSample[] = [];
  const days: number[] = [];
  for (let hour = 0; hour < 40 * 24 && usage(hour / 24) < 100; hour++) {
    const [now, used] = [hour * HOUR_MS, usage(hour / 24)];
    const forecast = forecastDisk(history, { size: 100, used, now });
    if (forecast && forecast.fullInMs <= 7 * DAY_MS) days.push(hour / 24);
    history.push([now, used]);
  }
  return days;
}

const ramp = (day: number, start: number, length: number) => Math.min(1, Math.max(0, (day - start) / length));

test.each<[string, Usage]>([
  ['constant usage', () => 89],
  ['slow growth', (day) => 50 + day / 2],
  ['an import on a new node', (day) => 1 + 80 * ramp(day, 0, 0.2)],
  ['an import that takes a day, on top of slow growth', (day) => 5 + day / 10 + 75 * ramp(day, 9.3, 1)],
  ['a daily sawtooth', (day) => 30 + 60 * (day % 1)],
  ['a sawtooth of 7 hours', (day) => 30 + 8 * (Math.round(day * 24) % 7)],
  ['noise', (day) => 80 + 5 * Math.sin(day * day * 977)],
])('%s causes no warning', (_, usage) => {
  expect(warningDays(usage)).toEqual([]);
});

test('a temporary file that nearly fills the disk causes no warning after its removal', () => {
  const days = warningDays((day) => 20 + day + (day > 9 && day < 9.3 ? 68 : 0));
  expect(days.filter((day) => day >= 9.3)).toEqual([]);
});

test.each([2, 3, 7, 10])('a cleanup every %i days causes no warning once it has happened twice', (length) => {
  const days = warningDays((day) => 30 + (55 * (day % length)) / length);
  expect(days.filter((day) => day >= 2 * length)).toEqual([]);
});

test.each<[string, Usage, number, number]>([
  ['steady growth', (day) => 40 + 2 * day, 22.9, 23.1],
  ['growth below a daily sawtooth', (day) => 20 + 2 * day + 20 * (day % 1), 22, 25],
  ['a nightly dump that is never deleted', (day) => 10 + 3 * Math.floor(day), 22, 24],
  ['growth below a weekly sawtooth', (day) => 10 + 2 * day + 3 * (day % 7), 26, 30],
  ['sudden fast growth', (day) => 20 + 25 * Math.max(0, day - 20), 21, 21.8],
  ['a weekly cleanup that stops', (day) => 10 + 5 * (day < 21 ? day % 7 : day - 14), 24.9, 25.1],
  ['growth after a single cleanup', (day) => (day < 5 ? 90 : 4 * day), 17.9, 18.1],
])('%s causes a warning in time', (_, usage, earliest, latest) => {
  const [first] = warningDays(usage);
  expect(first).toBeGreaterThanOrEqual(earliest);
  expect(first).toBeLessThanOrEqual(latest);
});
