import { type Directive, directive } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { buildMatcher, matcherLine, v1PathPattern } from './matching.ts';
import { readV1Integer, singleArgument, type V1Converter, type V1Site } from './site.ts';

/** Converts `gzip`. `ext` is ignored, because Caddy 2 selects responses by their content type. */
export const convertGzip: V1Converter = (all, site) => {
  const lines = all.map((from) => convertOne(from, site));
  // A `gzip` without exceptions overrides the exceptions of all others.
  const unconditional = lines.find((line) => line.length === 1);
  return unconditional ?? lines.flat();
};

function convertOne(from: Directive, site: V1Site): Directive[] {
  const { position } = from.name;
  if (from.args.length > 0) throw caddyfileError(position, '"gzip" accepts a block but no arguments');
  const excluded: string[] = [];
  let level: string | undefined;
  let minLength: string | undefined;
  for (const item of from.block ?? []) {
    const { text } = item.name;
    if (text === 'not' && item.args.length > 0) excluded.push(...item.args.map(v1PathPattern));
    else if (text === 'level') level = readV1Integer(singleArgument(item, 'a number from 1 to 9'), 0);
    else if (text === 'min_length') minLength = readV1Integer(singleArgument(item, 'a number of bytes'), 1);
    else if (text !== 'ext' || item.args.length === 0) {
      throw caddyfileError(
        item.name.position,
        `"${text}" is not valid in a "gzip" block (expected ext, not, level or min_length with a value)`,
      );
    }
  }
  const tests = excluded.length === 0 ? [] : [matcherLine('not', 'path', ...excluded)];
  const { matcher, definition } = buildMatcher(tests, site, 'gzip', position);
  // Caddy 1 used the default level for a level that is out of range.
  const gzip =
    level !== undefined && /^[1-9]$/.test(level) ? directive(['gzip', level]) : directive(['gzip']);
  if (level === undefined && minLength === undefined) {
    return [...definition, directive(['encode', ...matcher, 'zstd', 'gzip'], undefined, position)];
  }
  const block = [
    directive(['zstd']),
    gzip,
    ...(minLength === undefined ? [] : [directive(['minimum_length', minLength])]),
  ];
  return [...definition, directive(['encode', ...matcher], block, position)];
}
