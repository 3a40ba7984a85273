import { expect, test } from 'vitest';
import { shellQuote } from '../../../src/lib/shell-quote.ts';
import { appLinkOf } from '../../../src/lib/ui-links.ts';
import {
  causeOf,
  formatRelativeTime,
  formatSize,
  formatTimeSpan,
  parseDeployDate,
  parseRoute,
  safeSiteUrl,
} from '../../../web/format.ts';

test("links only to HTTP and HTTPS URLs from an app's record", () => {
  expect(safeSiteUrl('https://shop.example.com/a?b#c')).toBe('https://shop.example.com/a?b#c');
  expect(safeSiteUrl('HTTP://shop.example.com')).toBe('HTTP://shop.example.com');
  for (const url of [
    'javascript:alert(1)',
    ' https://x',
    'java\nscript:https://x',
    'data:text/html,x',
    '//x',
  ])
    expect(safeSiteUrl(url)).toBeUndefined();
});

test("parses the link to an app's page, and maps a truncated URL to the start page", () => {
  for (const name of ['shop_main.11111', 'a/b%2F#ü'])
    expect(parseRoute(new URL(appLinkOf(name), 'http://localhost').hash)).toEqual(['app', name]);
  expect(parseRoute('#/history')).toEqual(['history']);
  expect(parseRoute('')).toEqual(['']);
  expect(parseRoute('#/app/%E0%A4%A')).toEqual([]);
});

test.each([
  [59_000, '59 seconds ago'],
  [100_000, '2 minutes ago'],
  [86_400_000, 'yesterday'],
  [400 * 86_400_000, 'last year'],
])('formats a time %i ms in the past as "%s"', (elapsedMs, text) =>
  expect(formatRelativeTime(1e12 - elapsedMs, 1e12)).toBe(text),
);

test('formats durations and sizes, and parses deploy dates', () => {
  expect([
    formatTimeSpan(-5),
    formatTimeSpan(89_000),
    formatTimeSpan(3_600_000),
    formatTimeSpan(50 * 3_600_000),
  ]).toEqual([...['0 s', '89 s', '1 h', '2 days']]);
  expect([
    formatSize(0),
    formatSize(1536),
    formatSize(500 * 1024 ** 3),
    formatSize(5000 * 1024 ** 4),
  ]).toEqual([...['0 B', '1.5 KiB', '500 GiB', '4.9 PiB']]);
  expect(parseDeployDate('2026-03-01T100003.214159')).toBe(Date.UTC(2026, 2, 1, 10, 0, 3));
  expect(parseDeployDate('once')).toBe(0);
});

test('the cause of an error is its first line, or includes the first item of its list', () => {
  expect(['web exited.\n    no table', 'Not allowed:\n  privileged\n  pid'].map(causeOf)).toEqual([
    'web exited.',
    'Not allowed: privileged',
  ]);
});

test('quotes arguments so that a displayed command is safe to paste into a shell', () => {
  expect(['a/b.git', 'x y', "it's; rm", ''].map(shellQuote)).toEqual([
    'a/b.git',
    "'x y'",
    `'it'\\''s; rm'`,
    "''",
  ]);
});
