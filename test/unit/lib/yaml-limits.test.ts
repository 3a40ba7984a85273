import { expect, it } from 'vitest';
import { assertYamlWithinLimits } from '../../../src/lib/yaml-limits.ts';

const withAliases = (levels: number) =>
  Array.from(
    { length: levels },
    (_, at) => `x-${at}: &a${at} [${Array(10).fill(at ? `*a${at - 1}` : 'x')}]`,
  ).join('\n');

it.each([
  ['aliases that explode', withAliases(12), 'more than 200000 values'],
  ['deep nesting', `x: ${'['.repeat(5_000)}${']'.repeat(5_000)}`, 'more than 100 levels'],
])('refuses %s', (_, text, message) => {
  expect(() => assertYamlWithinLimits('compose.yaml', text)).toThrow(message);
});

it('accepts ordinary aliases, and leaves a syntax error to Compose', () => {
  for (const text of [withAliases(4), 'a: ['])
    expect(() => assertYamlWithinLimits('compose.yaml', text)).not.toThrow();
});
