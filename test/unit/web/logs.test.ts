import { expect, test } from 'vitest';
import { searchPatternOf, splitIntoSpans } from '../../../web/logs/ansi.ts';
import { createLogBuffer } from '../../../web/logs/buffer.ts';
import { logEvent } from '../../support/fake-responses/data.ts';

const textsOf = (buffer: ReturnType<typeof createLogBuffer>) => buffer.read().lines.map(({ text }) => text);

test('a resumed log skips repeated lines, but not equal new lines or late lines of another container', () => {
  const buffer = createLogBuffer();
  const first = [logEvent(1, 'a'), logEvent(3, 'b'), logEvent(3, 'b')];
  expect(buffer.resume()).toBeUndefined();
  first.forEach(buffer.add);
  expect(buffer.resume()).toBe('2026-03-01T09:59:00.003Z');
  [...first, logEvent(3, 'b'), logEvent(2, 'late', 'db')].forEach(buffer.add);
  expect(textsOf(buffer)).toEqual(['a', 'late', 'b', 'b', 'b']);
});

test('the parts of a long line are joined', () => {
  const buffer = createLogBuffer();
  [
    { ...logEvent(1, 'lo'), partial: true },
    logEvent(2, 'db', 'db'),
    logEvent(1, 'ng'),
    logEvent(3, 'next'),
  ].forEach(buffer.add);
  expect(textsOf(buffer)).toEqual(['long', 'db', 'next']);
});

test.each([
  [50_000, 1, 20_000],
  [500, 50_000, 200],
])('of %i lines with %i characters, the newest %i are retained', (count, length, retained) => {
  const buffer = createLogBuffer();
  for (let at = 0; at < count; at += 1) buffer.add(logEvent(at, 'x'.repeat(length)));
  const { lines, received } = buffer.read();
  expect([lines.length, lines.at(-1)?.id, received]).toEqual([retained, count, count]);
});

test.each([
  ['GET \x1b[32m200\x1b[0m ok', 't 2', 'GE|<T >|<2>|00| ok'],
  ['a.b axb', 'a.b', '<a.b>| axb'],
  ['İaa', 'a', 'İ|<a>|<a>'],
  ['\x1b]0;title\x07\x1b[2K\x1b[?25ldone\x1b(B\r', '', 'done'],
  ['\x1b]8;;https://example.com\x1b\\link\x1b]8;;\x1b\\', '', 'link'],
  ['\x1b[31mx'.repeat(200), '', 'x'.repeat(200)],
])('a line is split at its styles and matches (%#)', (line, query, expected) => {
  const spans = splitIntoSpans(line, searchPatternOf(query));
  expect(spans.map(({ text, isMatch }) => (isMatch ? `<${text}>` : text)).join('|')).toBe(expected);
});
