import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { joinHaproxyWords, splitHaproxyWords } from '../../../../src/render/haproxy/words.ts';

describe("HAProxy's word syntax", () => {
  it.each<[string, string[]]>([
    ['server  a   b ', ['server', 'a', 'b']],
    ['a\\x76b "c d" \'e f\'g', ['avb', 'c d', 'e fg']],
    ['a\\ b \\# \\" \\\' \\\\', ['a b', '#', '"', "'", '\\']],
    ["'a\\x76' '\"' \"'\"", ['a\\x76', '"', "'"]],
    ['a # the rest is nothing', ['a']],
    ['a#b "c#d"', ['a']],
    ['^/x\\.(a|b)$ "x\\$" \\$ $HOME', ['^/x\\.(a|b)$', 'x$', '\\$', '$HOME']],
    ['GET\\ /\\ HTTP/1.1\\r\\nHost:\\ a', ['GET / HTTP/1.1\r\nHost: a']],
    ['set-header X ""', ['set-header', 'X', '']],
    ['', []],
  ])('splits %s into %j', (text, words) => {
    expect(splitHaproxyWords(text)).toEqual(words);
  });

  it.each([
    ['a "b', 'a quote (") is not closed'],
    ["a 'b", "a quote (') is not closed"],
    ['a\\', 'ends with a backslash, which would join it with the next line'],
    ['\\x4', 'the escape \\x4 is not valid (expected \\x01 to \\x7f)'],
    ['\\x00', 'the escape \\x00 is not valid'],
    ['\\xff', 'the escape \\xff is not valid'],
    ['"$HOME"', 'reading environment variables'],
    ['"a $"', '\\$ for a dollar sign'],
  ])('rejects %s', (text, error) => {
    expect(() => splitHaproxyWords(text)).toThrow(expect.objectContaining({ code: 'invalid' }));
    expect(() => splitHaproxyWords(text)).toThrow(error);
  });

  it('joins any words into one line without outer white space that splits into the same words', async () => {
    await fc.assert(
      fc.property(fc.array(fc.string().filter((word) => !word.includes('\0'))), (words) => {
        const line = joinHaproxyWords(words);
        expect(splitHaproxyWords(line)).toEqual(words);
        expect(line.trim()).toBe(line);
        expect(line).not.toMatch(/[\r\n]/);
      }),
    );
  });
});
