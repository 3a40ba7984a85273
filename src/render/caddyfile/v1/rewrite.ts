import { posix } from 'node:path';
import { argTexts, type Directive, directive, type Word, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { convertV1Conditions, isV1Condition, toCelExpression } from './conditions.ts';
import { fileMatcher } from './files.ts';
import {
  buildMatcher,
  escapeCaddyRegexp,
  matcherLine,
  sortByLongestPath,
  v1PathPattern,
} from './matching.ts';
import { convertV1Word, type V1PlaceholderScope } from './placeholders.ts';
import type { V1Converter, V1Site } from './site.ts';

interface Rule {
  readonly base: Word;
  /** The matcher lines, excluding the tests for files. */
  readonly tests: readonly Directive[];
  /** The candidate targets. The last one is used even if it does not exist. */
  readonly to: readonly Word[];
  readonly captures: string;
}

/**
 * Converts `rewrite [not] REGEXP TO…` and its block form. Only one rule applies: the matching rule
 * with the longest base. The rules get their own `route`, so that they do not exclude other
 * rewrites.
 */
export const convertRewrites: V1Converter = (all, site) => {
  const rules = all.map((from) => (from.args.length > 1 ? readLine(from, site) : readBlock(from, site)));
  const lines = sortByLongestPath(rules, ({ base }) => base.text).flatMap((rule) => convertRule(rule, site));
  return lines.length === 0 ? [] : [directive(['route'], lines)];
};

function readLine(from: Directive, site: V1Site): Rule {
  const { position } = from.name;
  if (from.block !== undefined)
    throw caddyfileError(position, 'a "rewrite" with a block accepts only one path');
  const negated = from.args[0]?.text === 'not';
  const [pattern, ...to] = negated ? from.args.slice(1) : from.args;
  if (pattern === undefined || to.length === 0) {
    throw caddyfileError(position, '"rewrite" needs a pattern and a target');
  }
  const captures = site.name('pattern').slice(1);
  const tests = negated
    ? [matcherLine('not', 'path_regexp', pattern.text)]
    : [matcherLine('path_regexp', captures, pattern.text)];
  return { base: word('/', position), tests, to, captures };
}

function readBlock(from: Directive, site: V1Site): Rule {
  const { position } = from.name;
  const captures = site.name('pattern').slice(1);
  const base = from.args[0] ?? word('/', position);
  const block = from.block ?? [];
  const options = { pattern: undefined as Word | undefined, to: [] as readonly Word[], ext: [] as Word[] };
  for (const item of block.filter((line) => !isV1Condition(line))) {
    const [value, more] = item.args;
    const name = item.name.text;
    if ((name === 'r' || name === 'regexp') && value !== undefined && more === undefined)
      options.pattern = value;
    else if (name === 'to' && value !== undefined) options.to = item.args;
    else if (name === 'ext' && value !== undefined) options.ext.push(...item.args);
    else {
      throw caddyfileError(
        item.name.position,
        `"${name}" is not valid in a "rewrite" block (expected regexp PATTERN, to PATH…, ext .EXT…, if or if_op)`,
      );
    }
  }
  if (options.to.length === 0) throw caddyfileError(position, 'a "rewrite" block needs a "to" line');
  const tests = [
    matcherLine('path', v1PathPattern(base)),
    ...(options.pattern === undefined
      ? []
      : [matcherLine('path_regexp', captures, belowBase(options.pattern, base.text))]),
    ...extensions(options.ext),
    ...convertV1Conditions(block, { beforeRewrite: true }),
  ];
  // A matcher can have only one expression, so those of "ext" and "if" are joined.
  return { base, tests: joinExpressions(tests), to: options.to, captures };
}

/**
 * Adapts a pattern to the full path. Caddy 1 applied it to the part after the base, including the
 * slash.
 */
function belowBase({ text, position }: Word, base: string): string {
  const prefixPath = base.replace(/\/$/, '');
  if (prefixPath === '') return text;
  const anchored = text.startsWith('^');
  const rest = anchored ? text.slice(1) : text;
  if (/(^|[^[\\])\^/.test(rest) || (anchored && rest.includes('|'))) {
    throw caddyfileError(
      position,
      `the pattern "${text}" cannot be combined with the base path "${base}"`,
      'Use "/" as the base path, and match the full path in the pattern.',
    );
  }
  return `^(?i:${escapeCaddyRegexp(prefixPath)})${anchored ? rest : `(?s:.*?)(?:${rest})`}`;
}

/**
 * Converts a list of extensions. `/` means no extension, and a leading `!` excludes an extension.
 */
function extensions(words: readonly Word[]): Directive[] {
  const pattern = ({ text, position }: Word) => {
    const ext = text.replace(/^!/, '');
    if (ext === '/') return '/[^./]*/?$';
    if (/^\.[^./]+$/.test(ext)) return `${escapeCaddyRegexp(ext)}/?$`;
    throw caddyfileError(position, `"${text}" in "ext" is not a file extension such as .html, !.html or /`);
  };
  const included = words.filter(({ text }) => !text.startsWith('!'));
  const patterns = (included.length > 0 ? included : words).map(pattern).join('|');
  if (patterns === '') return [];
  const matches = `{http.request.uri.path}.matches(${JSON.stringify(patterns)})`;
  return [matcherLine('expression', included.length > 0 ? matches : `!${matches}`)];
}

function joinExpressions(tests: readonly Directive[]): Directive[] {
  const [first, second] = tests
    .filter(({ name }) => name.text === 'expression')
    .map((item) => argTexts(item).join(' '));
  if (first === undefined || second === undefined) return [...tests];
  const others = tests.filter(({ name }) => name.text !== 'expression');
  return [...others, matcherLine('expression', `(${first}) && (${second})`)];
}

/**
 * Converts one rule. It matches the rule first and its candidates second, because a matcher cannot
 * search for files with the groups of its own pattern. The rule's `handle` excludes the other
 * rules.
 */
function convertRule({ tests, to, captures }: Rule, site: V1Site): Directive[] {
  const scope = { beforeRewrite: site.path === '', captures };
  const position = to[0]?.position ?? word('').position;
  const { matcher, definition } = buildMatcher(tests, site, 'rewrite', position);
  // Caddy 1 retained the query of a candidate that did not exist.
  let query: string | undefined;
  const lines = to.flatMap((candidate, index) => {
    // A placeholder can contain a question mark too.
    const [, path = '', ownQuery] = /^((?:\{[^{}]*\}|[^?])*)(?:\?(.*))?$/s.exec(candidate.text) ?? [];
    if (ownQuery !== undefined) query = convertV1Word({ ...candidate, text: ownQuery }, scope).text;
    const target = (text: string) => (query === undefined ? text : `${text}?${query}`);
    const normalized = { ...candidate, text: normalizePath(path) };
    if (index === to.length - 1) {
      return [
        directive(
          ['rewrite', '*', target(convertV1Word(normalized, scope).text)],
          undefined,
          candidate.position,
        ),
      ];
    }
    // A site without a root has no files, so nothing could match.
    if (site.root === undefined) return [];
    // A file name has no query. The request retains its own.
    const name = { ...normalized, text: normalized.text.replace(/uri\}$/, 'path}') };
    return existenceTests(name, scope).flatMap((fileTests) => {
      const exists = buildMatcher(fileTests, site, 'file', candidate.position);
      const rewrite = ['rewrite', ...exists.matcher, target('{http.matchers.file.relative}')] as const;
      return [...exists.definition, directive([...rewrite], undefined, candidate.position)];
    });
  });
  return [...definition, directive(['handle', ...matcher], lines, position)];
}

/** Normalizes a path as Caddy 1 did: absolute and without dot segments. */
function normalizePath(path: string): string {
  if (path.startsWith('{')) return path;
  return posix.normalize(`/${path}`.replace(/^\/+/, '/'));
}

/**
 * Returns alternative matchers for an existing candidate. A trailing slash means a directory. Caddy
 * 2 considers only a literal slash, so a slash from a placeholder needs its own test.
 */
function existenceTests(candidate: Word, scope: V1PlaceholderScope): Directive[][] {
  const { text } = convertV1Word(candidate, scope);
  if (!text.endsWith('}')) return [[fileMatcher(text)]];
  const isDirectory = `(${toCelExpression(candidate, scope)}).endsWith("/")`;
  return [
    [matcherLine('expression', `!${isDirectory}`), fileMatcher(text)],
    [matcherLine('expression', isDirectory), fileMatcher(`${text}/`)],
  ];
}
