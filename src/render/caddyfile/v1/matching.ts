import { posix } from 'node:path';
import { type Directive, directive, type Word, word } from '../ast.ts';
import { type CaddyfilePosition, caddyfileError } from '../lexer.ts';
import type { V1Site } from './site.ts';

/**
 * Converts a Caddy 1 path, which is a case-insensitive prefix, to a Caddy 2 pattern. `/` becomes
 * `*`.
 * @throws CoveyError `invalid` for a path that Caddy 1 never matched or that Caddy 2 would
 * interpret differently
 */
export function v1PathPattern({ text, position }: Pick<Word, 'text' | 'position'>): string {
  if (!text.startsWith('/')) throw caddyfileError(position, `the path "${text}" does not start with "/"`);
  if (/[*?[\]\\%{}]/.test(text)) {
    throw caddyfileError(
      position,
      `the path "${text}" contains a character that has a special meaning in Caddy 2 paths`,
      'Use a plain prefix: Caddy 1 paths are literal prefixes, not patterns.',
    );
  }
  const clean = posix.normalize(text);
  return clean === '/' ? '*' : `${clean}*`;
}

/** Converts the paths of an `except`, which are relative to the path of the directive. */
export function v1ExceptPatterns(base: Word, paths: readonly Word[]): string[] {
  return paths.map(({ text, position }) => v1PathPattern({ text: posix.join(base.text, text), position }));
}

/** Escapes a text, so that a regular expression matches it literally. */
export function escapeCaddyRegexp(text: string): string {
  return text.replace(/[\\^$.|?*+()[\]{}]/g, '\\$&');
}

/** Creates one line of a matcher, such as `path /a*`. */
export function matcherLine(...line: [string, ...string[]]): Directive {
  return directive(line);
}

/**
 * Combines matcher lines that must all match. Returns the matcher argument for a directive, and the
 * matcher's definition if it needs one.
 * @param tests the lines of the matcher. An empty list matches all requests.
 */
export function buildMatcher(
  tests: readonly Directive[],
  site: V1Site,
  kind: string,
  position: CaddyfilePosition,
): { matcher: Word[]; definition: Directive[] } {
  const effective = tests.filter(({ name, args }) => !(name.text === 'path' && args[0]?.text === '*'));
  const [first, more] = effective;
  if (first === undefined) return { matcher: [], definition: [] };
  const path = first.args[0]?.text ?? '';
  if (more === undefined && first.name.text === 'path' && first.args.length === 1 && path.startsWith('/')) {
    return { matcher: [word(path, position)], definition: [] };
  }
  const name = site.name(kind);
  return { matcher: [word(name, position)], definition: [directive([name], effective)] };
}

/**
 * Sorts rules by base path, longest first, which is how Caddy 1 chose among matches. The sort is
 * stable.
 */
export function sortByLongestPath<T>(rules: readonly T[], base: (rule: T) => string): T[] {
  return rules.toSorted((a, b) => base(b).length - base(a).length);
}

/**
 * Strips a path prefix as Caddy 1 did, whether or not a slash follows it. For the prefix /shop,
 * /shop becomes / and /shops becomes /s.
 */
export function stripPrefixDirective(path: string): Directive {
  return directive(['uri', 'path_regexp', `^${escapeCaddyRegexp(path)}/?`, '/']);
}
