import { expect, test } from 'vitest';
import { formatSize, parseSize } from '../../../src/lib/bytes.ts';

test.each([
  ['512M', 512 * 1024 ** 2, '512 MiB'],
  ['4G', 4 * 1024 ** 3, '4 GiB'],
  ['1.5t', 1.5 * 1024 ** 4, '1.5 TiB'],
  ['4GiB', 4 * 1024 ** 3, '4 GiB'],
  ['100', 100, '100 B'],
  ['2048K', 2048 * 1024, '2 MiB'],
])('parses %s as %i bytes and formats it again', (text, bytes, formatted) => {
  expect(parseSize(text)).toBe(bytes);
  expect(formatSize(bytes)).toBe(formatted);
});

test.each(['', '0', '4X', '-1G', '4 G 5', '99999999P'])('rejects "%s" as an invalid size', (text) => {
  expect(() => parseSize(text)).toThrow(`"${text}" is not a valid size.`);
});

test.each([
  [-5, '0 B'],
  [0.4, '0 B'],
  [1023, '1023 B'],
  [1023.6, '1 KiB'],
  [1024 ** 2 - 1, '1 MiB'],
  [12.34 * 1024 ** 3, '12.3 GiB'],
  [2048 * 1024 ** 5, '2048 PiB'],
])('formats %d bytes as %s', (bytes, text) => {
  expect(formatSize(bytes)).toBe(text);
});
