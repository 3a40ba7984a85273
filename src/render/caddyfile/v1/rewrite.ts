import { posix } from 'node:path';
import { argTexts, type Directive, directive, type Word, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { celText, conditions, isCondition } from './conditions.ts';
import { file } from './files.ts';
import { longestFirst, prefix, quoted, test, when } from './matching.ts';
import { convertWord, type Scope } from './placeholders.ts';
import type { Convert, V1Site } from './site.ts';

interface Rule {
  readonly base: Word;
  /** Lines of the matcher but for those of files. */
  readonly tests: readonly Directive[];
  /** Candidates; the last one is taken whether it is there or not. */
  readonly to: readonly Word[];
  readonly captures: string;
}

/**
 * v1's `rewrite [not] REGEXP TO…` and blocks. Of all rules one is applied: of those that match the
 * one with the longest base. A `route` of their own keeps them from standing in the way of other
 * rewrites.
 */
export const convertRewrites: Convert = (all, site) => {
  const rules = all.map((from) => (from.args.length > 1 ? readLine(from, site) : readBlock(from, site)));
  const lines = longestFirst(rules, ({ base }) => base.text).flatMap((rule) => rewrites(rule, site));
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
    ? [test('not', 'path_regexp', pattern.text)]
    : [test('path_regexp', captures, pattern.text)];
  return { base: word('/', position), tests, to, captures };
}

function readBlock(from: Directive, site: V1Site): Rule {
  const { position } = from.name;
  const captures = site.name('pattern').slice(1);
  const base = from.args[0] ?? word('/', position);
  const block = from.block ?? [];
  const found = { pattern: undefined as Word | undefined, to: [] as readonly Word[], ext: [] as Word[] };
  for (const item of block.filter((line) => !isCondition(line))) {
    const [value, more] = item.args;
    const name = item.name.text;
    if ((name === 'r' || name === 'regexp') && value !== undefined && more === undefined)
      found.pattern = value;
    else if (name === 'to' && value !== undefined) found.to = item.args;
    else if (name === 'ext' && value !== undefined) found.ext.push(...item.args);
    else {
      throw caddyfileError(
        item.name.position,
        `"${name}" is not valid in a "rewrite" block (expected regexp PATTERN, to PATH…, ext .EXT…, if or if_op)`,
      );
    }
  }
  if (found.to.length === 0) throw caddyfileError(position, 'a "rewrite" block needs a "to" line');
  const tests = [
    test('path', prefix(base)),
    ...(found.pattern === undefined
      ? []
      : [test('path_regexp', captures, belowBase(found.pattern, base.text))]),
    ...extensions(found.ext),
    ...conditions(block, { first: true }),
  ];
  // a matcher has one expression, so that of "ext" and those of "if" are one
  return { base, tests: joinExpressions(tests), to: found.to, captures };
}

/**
 * v1 applied the pattern to what is behind the base, its slash included; here it gets the whole
 * path.
 */
function belowBase({ text, position }: Word, base: string): string {
  const before = base.replace(/\/$/, '');
  if (before === '') return text;
  const anchored = text.startsWith('^');
  const rest = anchored ? text.slice(1) : text;
  if (/(^|[^[\\])\^/.test(rest) || (anchored && rest.includes('|'))) {
    throw caddyfileError(
      position,
      `the pattern "${text}" cannot be combined with the base path "${base}"`,
      'Use "/" as the base path, and match the full path in the pattern.',
    );
  }
  return `^(?i:${quoted(before)})${anchored ? rest : `(?s:.*?)(?:${rest})`}`;
}

/** v1's list of extensions, `/` for none, `!` in front for "not these". */
function extensions(words: readonly Word[]): Directive[] {
  const pattern = ({ text, position }: Word) => {
    const ext = text.replace(/^!/, '');
    if (ext === '/') return '/[^./]*/?$';
    if (/^\.[^./]+$/.test(ext)) return `${quoted(ext)}/?$`;
    throw caddyfileError(position, `"${text}" in "ext" is not a file extension such as .html, !.html or /`);
  };
  const wanted = words.filter(({ text }) => !text.startsWith('!'));
  const patterns = (wanted.length > 0 ? wanted : words).map(pattern).join('|');
  if (patterns === '') return [];
  const matches = `{http.request.uri.path}.matches(${JSON.stringify(patterns)})`;
  return [test('expression', wanted.length > 0 ? matches : `!${matches}`)];
}

function joinExpressions(tests: readonly Directive[]): Directive[] {
  const [first, second] = tests
    .filter(({ name }) => name.text === 'expression')
    .map((item) => argTexts(item).join(' '));
  if (first === undefined || second === undefined) return [...tests];
  const others = tests.filter(({ name }) => name.text !== 'expression');
  return [...others, test('expression', `(${first}) && (${second})`)];
}

/**
 * A rule: first what it is for, then its candidates, for one matcher can't look for files by what
 * its own pattern has found. The `handle` of one keeps the others out.
 */
function rewrites({ tests, to, captures }: Rule, site: V1Site): Directive[] {
  const scope = { first: site.path === '', captures };
  const position = to[0]?.position ?? word('').position;
  const { matcher, definition } = when(tests, site, 'rewrite', position);
  // v1 kept the query of a candidate that was not there
  let query: string | undefined;
  const lines = to.flatMap((candidate, index) => {
    // a placeholder may hold a question mark too
    const [, path = '', own] = /^((?:\{[^{}]*\}|[^?])*)(?:\?(.*))?$/s.exec(candidate.text) ?? [];
    if (own !== undefined) query = convertWord({ ...candidate, text: own }, scope).text;
    const target = (text: string) => (query === undefined ? text : `${text}?${query}`);
    const wanted = { ...candidate, text: clean(path) };
    if (index === to.length - 1) {
      return [
        directive(['rewrite', '*', target(convertWord(wanted, scope).text)], undefined, candidate.position),
      ];
    }
    // without a folder of its own a site has no files, so that none is found
    if (site.root === undefined) return [];
    // a file has no query; that of the request stays
    const name = { ...wanted, text: wanted.text.replace(/uri\}$/, 'path}') };
    return found(name, scope).flatMap((there) => {
      const is = when(there, site, 'file', candidate.position);
      const rewrite = ['rewrite', ...is.matcher, target('{http.matchers.file.relative}')] as const;
      return [...is.definition, directive([...rewrite], undefined, candidate.position)];
    });
  });
  return [...definition, directive(['handle', ...matcher], lines, position)];
}

/** A path as v1 had it: from the root, without dots. */
function clean(path: string): string {
  if (path.startsWith('{')) return path;
  return posix.normalize(`/${path}`.replace(/^\/+/, '/'));
}

/**
 * Tests for a candidate that is there, each in its own matcher: with a slash at its end it is a
 * folder. Caddy 2 goes by the slash that is written, so one that a placeholder brings along is
 * looked for.
 */
function found(candidate: Word, scope: Scope): Directive[][] {
  const { text } = convertWord(candidate, scope);
  if (!text.endsWith('}')) return [[file(text)]];
  const isFolder = `(${celText(candidate, scope)}).endsWith("/")`;
  return [
    [test('expression', `!${isFolder}`), file(text)],
    [test('expression', isFolder), file(`${text}/`)],
  ];
}
