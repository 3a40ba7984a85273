import { expect, test } from 'vitest';
import { ago, deployedAt, length, pageOf, placeOf, quoted, siteOf, size } from '../../../web/words.ts';

test("links only to HTTP and HTTPS URLs from an app's record", () => {
  expect(siteOf('https://shop.example.com/a?b#c')).toBe('https://shop.example.com/a?b#c');
  expect(siteOf('HTTP://shop.example.com')).toBe('HTTP://shop.example.com');
  for (const url of [
    'javascript:alert(1)',
    ' https://x',
    'java\nscript:https://x',
    'data:text/html,x',
    '//x',
  ])
    expect(siteOf(url)).toBeUndefined();
});

test("parses the link to an app's page, and maps a truncated URL to the start page", () => {
  for (const name of ['shop_main.11111', 'a/b%2F#ü'])
    expect(placeOf(new URL(pageOf(name), 'http://localhost').hash)).toEqual(['app', name]);
  expect(placeOf('#/history')).toEqual(['history']);
  expect(placeOf('')).toEqual(['']);
  expect(placeOf('#/app/%E0%A4%A')).toEqual([]);
});

test.each([
  [59_000, '59 seconds ago'],
  [100_000, '2 minutes ago'],
  [86_400_000, 'yesterday'],
  [400 * 86_400_000, 'last year'],
])('formats a time %i ms in the past as "%s"', (elapsedMs, text) =>
  expect(ago(1e12 - elapsedMs, 1e12)).toBe(text),
);

test('formats durations and sizes, and parses deploy dates', () => {
  expect([length(-5), length(89_000), length(3_600_000), length(50 * 3_600_000)]).toEqual([
    ...['0 s', '89 s', '60 min', '2 days'],
  ]);
  expect([size(0), size(1536), size(500 * 1024 ** 3), size(5000 * 1024 ** 4)]).toEqual([
    ...['0 B', '1.5 KB', '500 GB', '5,000 TB'],
  ]);
  expect(deployedAt('2026-03-01T100003.214159')).toBe(Date.UTC(2026, 2, 1, 10, 0, 3));
  expect(deployedAt('once')).toBe(0);
});

test('quotes arguments so that a displayed command is safe to paste into a shell', () => {
  expect(['a/b.git', 'x y', "it's; rm", ''].map(quoted)).toEqual([
    'a/b.git',
    "'x y'",
    `'it'\\''s; rm'`,
    "''",
  ]);
});
