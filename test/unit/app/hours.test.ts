import { describe, expect, it } from 'vitest';
import { askedHours, firstWithin, isWithin, outsideOf, parseHours } from '../../../src/app/hours.ts';

describe('hours of the day', () => {
  it.each([
    ['08:00-18:00', 'UTC', '2026-03-01T07:59:59Z', false],
    ['08:00-18:00', 'UTC', '2026-03-01T08:00:00Z', true],
    ['08:00-18:00', 'UTC', '2026-03-01T17:59:59Z', true],
    ['08:00-18:00', 'UTC', '2026-03-01T18:00:00Z', false],
    ['22:00-06:00', 'UTC', '2026-03-01T23:30:00Z', true],
    ['22:00-06:00', 'UTC', '2026-03-01T00:00:00Z', true],
    ['22:00-06:00', 'UTC', '2026-03-01T06:00:00Z', false],
    // In summer an hour earlier by the clock of the world.
    ['08:00-18:00', 'Europe/Berlin', '2026-03-01T06:59:00Z', false],
    ['08:00-18:00', 'Europe/Berlin', '2026-07-01T06:01:00Z', true],
  ])('%s %s at %s: %s', (text, zone, at, is) => {
    expect(isWithin(parseHours(text, zone), Date.parse(at))).toBe(is);
  });

  it.each(['', '8:00-18:00', '08:00', '08:00-24:00', '08:00-08:00', '08:60-10:00', 'never'])(
    'are not "%s"',
    (text) => {
      expect(() => parseHours(text, '')).toThrow('is not a valid time range.');
    },
  );

  it('are in UTC unless a time zone is named that there is', () => {
    expect(parseHours('08:00-18:00', '').zone).toBe('UTC');
    expect(() => parseHours('08:00-18:00', 'Europe/Nowhere')).toThrow(
      '"Europe/Nowhere" is not a valid time zone.',
    );
  });
});

describe('the next moment in', () => {
  it.each([
    ['22:00-06:00', 'UTC', '2026-03-01T05:59:00Z', '2026-03-01T05:59:00.000Z'],
    ['22:00-06:00', 'UTC', '2026-03-01T06:00:00Z', '2026-03-01T22:00:00.000Z'],
    ['22:30-06:00', 'Europe/Berlin', '2026-03-01T12:00:00Z', '2026-03-01T21:30:00.000Z'],
    // The clocks leave that hour out.
    ['02:30-04:00', 'Europe/Berlin', '2026-03-28T12:00:00Z', '2026-03-29T01:00:00.000Z'],
  ])('%s %s, from %s on, is %s', (text, zone, at, expected) => {
    const first = firstWithin(parseHours(text, zone), Date.parse(at));
    expect(new Date(first).toISOString()).toBe(expected);
  });
});

it('a day has the rest of it outside of them', () => {
  expect(outsideOf(parseHours('22:00-06:00', ''))).toBe(16 * 3_600_000);
  expect(outsideOf(parseHours('08:30-18:00', ''))).toBe(14.5 * 3_600_000);
});

it('they are lifted by a word, and stay without one', () => {
  expect([askedHours('none', ''), askedHours('', 'UTC')]).toEqual([null, undefined]);
});
