import { describe, expect, it } from 'vitest';
import {
  isWithinHours,
  msOutsideHours,
  nextTimeWithinHours,
  parseHours,
  parseHoursChange,
} from '../../../src/app/hours.ts';

describe('daily hours', () => {
  it.each([
    ['08:00-18:00', 'UTC', '2026-03-01T07:59:59Z', false],
    ['08:00-18:00', 'UTC', '2026-03-01T08:00:00Z', true],
    ['08:00-18:00', 'UTC', '2026-03-01T17:59:59Z', true],
    ['08:00-18:00', 'UTC', '2026-03-01T18:00:00Z', false],
    ['22:00-06:00', 'UTC', '2026-03-01T23:30:00Z', true],
    ['22:00-06:00', 'UTC', '2026-03-01T00:00:00Z', true],
    ['22:00-06:00', 'UTC', '2026-03-01T06:00:00Z', false],
    // Daylight saving time moves the range one hour earlier in UTC.
    ['08:00-18:00', 'Europe/Berlin', '2026-03-01T06:59:00Z', false],
    ['08:00-18:00', 'Europe/Berlin', '2026-07-01T06:01:00Z', true],
  ])('%s %s contain %s: %s', (text, zone, at, expected) => {
    expect(isWithinHours(parseHours(text, zone), Date.parse(at))).toBe(expected);
  });

  it.each(['', '8:00-18:00', '08:00', '08:00-24:00', '08:00-08:00', '08:60-10:00', 'never'])(
    'are rejected if written as "%s"',
    (text) => {
      expect(() => parseHours(text, '')).toThrow('is not a valid time range.');
    },
  );

  it('default to UTC, and reject an unknown time zone', () => {
    expect(parseHours('08:00-18:00', '').zone).toBe('UTC');
    expect(() => parseHours('08:00-18:00', 'Europe/Nowhere')).toThrow(
      '"Europe/Nowhere" is not a valid time zone.',
    );
  });
});

describe('the next time within the hours', () => {
  it.each([
    ['22:00-06:00', 'UTC', '2026-03-01T05:59:00Z', '2026-03-01T05:59:00.000Z'],
    ['22:00-06:00', 'UTC', '2026-03-01T06:00:00Z', '2026-03-01T22:00:00.000Z'],
    ['22:30-06:00', 'Europe/Berlin', '2026-03-01T12:00:00Z', '2026-03-01T21:30:00.000Z'],
    // The change to daylight saving time skips 02:30 on that day.
    ['02:30-04:00', 'Europe/Berlin', '2026-03-28T12:00:00Z', '2026-03-29T01:00:00.000Z'],
  ])('%s %s, from %s on, is %s', (text, zone, at, expected) => {
    const first = nextTimeWithinHours(parseHours(text, zone), Date.parse(at));
    expect(new Date(first).toISOString()).toBe(expected);
  });
});

it('msOutsideHours returns the rest of the day', () => {
  expect(msOutsideHours(parseHours('22:00-06:00', ''))).toBe(16 * 3_600_000);
  expect(msOutsideHours(parseHours('08:30-18:00', ''))).toBe(14.5 * 3_600_000);
});

it('parses "none" as removing the hours, and an empty string as no change', () => {
  expect([parseHoursChange('none', ''), parseHoursChange('', 'UTC')]).toEqual([null, undefined]);
});
