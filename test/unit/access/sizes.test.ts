import { expect, test } from 'vitest';
import { formatSize, parseSize } from '../../../src/access/sizes.ts';

test.each([
  ['512M', 512 * 1024 ** 2, '512M'],
  ['4G', 4 * 1024 ** 3, '4G'],
  ['1.5t', 1.5 * 1024 ** 4, '1.5T'],
  ['4GiB', 4 * 1024 ** 3, '4G'],
  ['100', 100, '100'],
  ['2048K', 2048 * 1024, '2M'],
])('parses %s as %i bytes and formats it again', (text, bytes, formatted) => {
  expect(parseSize(text)).toBe(bytes);
  expect(formatSize(bytes)).toBe(formatted);
});

test.each(['', '0', '4X', '-1G', '4 G 5', '99999999P'])('rejects "%s" as an invalid size', (text) => {
  expect(() => parseSize(text)).toThrow(`"${text}" is not a valid size.`);
});
