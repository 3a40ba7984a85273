import { posix } from 'node:path';

/** One matcher for each segment of a path. `**` matches any number of segments. */
export type PathPattern = readonly (RegExp | '**')[];

/** A line of a `.gitignore`, `.coveyignore` or `.dockerignore` file. */
export interface IgnoreRule {
  pattern: PathPattern;
  /** The line starts with `!`. */
  isException: boolean;
  isDirectoryOnly: boolean;
}

/** An escaped character, a character class without a reversed range, or any other character. */
const GLOB_TOKEN = /\\(.)|\[([!^]?)([^\]]+)\]|\*+|./gs;

const escapeCharacter = (character: string): string => character.replace(/[^\w]/, '\\$&');

function segmentMatcher(glob: string): RegExp {
  const source = glob.replace(GLOB_TOKEN, (token, escaped?: string, negation?: string, members?: string) => {
    if (members !== undefined) return `[${negation ? '^' : ''}${classMembers(members)}]`;
    if (token.startsWith('*')) return '.*';
    return token === '?' ? '.' : escapeCharacter(escaped ?? token);
  });
  return new RegExp(`^${source}$`, 's');
}

/** A reversed range matches nothing in git, and is a syntax error in a regular expression. */
const classMembers = (members: string): string =>
  members.replace(/(.)-(.)|./gs, (member, from?: string, to?: string) => {
    if (from === undefined || to === undefined) return escapeCharacter(member);
    return from <= to ? `${escapeCharacter(from)}-${escapeCharacter(to)}` : '';
  });

/** Parses a pattern that is relative to a directory, as Docker reads it. `.` has no segments. */
export function parsePathPattern(glob: string): PathPattern {
  const segments = posix.normalize(`/${glob}`).split('/');
  return segments.filter((each) => each !== '').map((each) => (each === '**' ? each : segmentMatcher(each)));
}

/** Returns the lines with a pattern. The text has one character for each byte. */
const patternLines = (text: string): string[] =>
  text
    .replace(/^\xef\xbb\xbf/, '')
    .split(/\r?\n/)
    .map((line) => line.replace(/(?<!\\)[ \t]+$/, ''))
    .filter((line) => line !== '' && !line.startsWith('#'));

export function parseGitignore(text: string): IgnoreRule[] {
  return patternLines(text).map((line) => {
    const glob = line.replace(/^!/, '').replace(/\/$/, '');
    // `a/**` matches the content of `a`, but not `a` itself.
    const anchored = glob.includes('/') ? glob.replace(/\/\*\*$/, '/**/*') : `**/${glob}`;
    return {
      pattern: parsePathPattern(anchored),
      isException: line.startsWith('!'),
      isDirectoryOnly: line.endsWith('/'),
    };
  });
}

/** A rule of Docker also matches everything below the paths that it names. */
export function parseDockerignore(text: string): IgnoreRule[] {
  return patternLines(text).flatMap((line) => {
    const pattern = parsePathPattern(line.replace(/^[ \t]*!?[ \t]*/, ''));
    const rule: IgnoreRule = {
      pattern: [...pattern, '**'],
      isException: /^[ \t]*!/.test(line),
      isDirectoryOnly: false,
    };
    return pattern.length === 0 ? [] : [rule];
  });
}

function matchesPattern(pattern: PathPattern, segments: readonly string[]): boolean {
  const matchesFrom = (patternIndex: number, index: number): boolean => {
    const [matcher, segment] = [pattern[patternIndex], segments[index]];
    if (matcher === undefined) return segment === undefined;
    if (matcher !== '**')
      return segment !== undefined && matcher.test(segment) && matchesFrom(patternIndex + 1, index + 1);
    return (
      matchesFrom(patternIndex + 1, index) || (segment !== undefined && matchesFrom(patternIndex, index + 1))
    );
  };
  return matchesFrom(0, 0);
}

/** Whether the pattern may match the path, one of its ancestors, or a path below it. */
export function overlapsPattern(pattern: PathPattern, segments: readonly string[]): boolean {
  for (const [index, segment] of segments.entries()) {
    const matcher = pattern[index];
    if (matcher === undefined || matcher === '**') return true;
    if (!matcher.test(segment)) return false;
  }
  return true;
}

/** Returns whether the last matching rule ignores the path, or undefined if no rule matches. */
export function isIgnoredBy(
  rules: readonly IgnoreRule[],
  path: string,
  isDirectory: boolean,
): boolean | undefined {
  const segments = path === '' ? [] : path.split('/');
  const rule = rules.findLast(
    ({ pattern, isDirectoryOnly }) => (isDirectory || !isDirectoryOnly) && matchesPattern(pattern, segments),
  );
  return rule && !rule.isException;
}
