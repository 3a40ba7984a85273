import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { shellQuote } from '../../../src/lib/shell-quote.ts';

test('a shell reads any quoted string as exactly that one word', async () => {
  const characters = fc.constantFrom(...'ab \'"$`\\;&|<>*?~#!()[]{}\n\t=-äö');
  await fc.assert(
    fc.property(fc.string({ unit: characters, maxLength: 12 }), (word) => {
      const script = `printf '%s.' ${shellQuote(word)}`;
      expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(`${word}.`);
    }),
    { numRuns: 60 },
  );
});
