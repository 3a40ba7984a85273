import { argTexts, type Directive, directive, type Word, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { convertV1Conditions, isV1Condition } from './conditions.ts';
import { buildMatcher, escapeCaddyRegexp, matcherLine } from './matching.ts';
import { convertV1Word } from './placeholders.ts';
import type { V1Converter, V1Site } from './site.ts';

/**
 * Converts `redir TO`, `redir FROM TO [CODE]` and blocks of such rules with conditions. Caddy 1
 * redirects to TO exactly as written, with 301 by default, and appends nothing unless TO contains
 * `{uri}`. FROM matches one exact path, except that `/` matches all paths. The first matching rule
 * applies.
 */
export const convertRedirs: V1Converter = (all, site) => all.flatMap((from) => convertRedir(from, site));

function convertRedir(from: Directive, site: V1Site): Directive[] {
  const block = from.block ?? [];
  const rows = block.filter((row) => !isV1Condition(row));
  const tests = convertV1Conditions(block);
  if (rows.length === 0) return redirect(from, from.args, word('301'), tests, site);
  const code = from.args[0];
  if (from.args.length > 1 || (code !== undefined && !isCode(code))) {
    throw caddyfileError(
      from.name.position,
      'a "redir" with a block accepts only a status code as its argument',
    );
  }
  return rows.flatMap((row) => redirect(row, [row.name, ...row.args], code ?? word('301'), tests, site));
}

function redirect(
  { name: { position } }: Directive,
  args: readonly Word[],
  code: Word,
  tests: readonly Directive[],
  site: V1Site,
): Directive[] {
  const [first, second, explicitCode, more] = args;
  if (first === undefined || more !== undefined || (explicitCode !== undefined && !isCode(explicitCode))) {
    const text = argTexts({ name: word('redir'), args }).join(' ');
    throw caddyfileError(
      position,
      `"redir ${text}" is not valid (expected redir TO or redir FROM TO [CODE])`,
    );
  }
  const status = explicitCode ?? code;
  // `redir https://b.example.com 302` means FROM that URL TO "302". No request has such a path, so
  // Caddy 1 never redirected.
  if (second !== undefined && !first.text.startsWith('/')) return [];
  // Caddy 2's `path` is case-insensitive, so a redirect from /Old to /old would loop.
  const from =
    second === undefined || first.text === '/'
      ? []
      : [matcherLine('path_regexp', `^${escapeCaddyRegexp(first.text)}$`)];
  const { matcher, definition } = buildMatcher([...from, ...tests], site, 'redir', position);
  const to = convertV1Word(second ?? first);
  // Caddy 1's "meta" is a page that redirects, which Caddy 2 calls "html".
  const redirectType = status.text === 'meta' ? word('html', status.position) : status;
  const matcherArgs = matcher.length === 0 ? [word('*', position)] : matcher;
  return [...definition, directive(['redir', ...matcherArgs, to, redirectType], undefined, position)];
}

function isCode({ text }: Word): boolean {
  return text === 'meta' || /^30[0-578]$/.test(text);
}
