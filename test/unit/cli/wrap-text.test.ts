import { expect, test } from 'vitest';
import { wrapText } from '../../../src/cli/wrap-text.ts';

test.each([
  ['keeps lines that fit', 'twenty characters ok\n\n  b', 'twenty characters ok\n\n  b'],
  ['indents the rest of a sentence', '  one two three four five', '  one two three four\n    five'],
  ['continues a row in its last column', '  web  one two three four', '  web  one two three\n       four'],
  ['does not split a URL', 'https://shop.example.com/a b', 'https://shop.example.com/a\n  b'],
  [
    'does not split a command',
    "Run `covey cp 'a  b' shop:/data`. Then",
    "Run\n  `covey cp 'a  b' shop:/data`.\n  Then",
  ],
])('wrapping %s', (_, text, expected) => {
  expect(wrapText(text, 20)).toBe(expected);
});
