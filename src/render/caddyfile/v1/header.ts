import { type Directive, directive, type Word, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { buildMatcher, matcherLine, v1PathPattern } from './matching.ts';
import { convertV1Word } from './placeholders.ts';
import { singleArgument, type V1Converter } from './site.ts';

/** For these headers, Caddy 1 preferred the site's value to the one that an upstream sent. */
const SITE_WINS_HEADERS = new Set([
  'content-type',
  'content-disposition',
  'accept-ranges',
  'set-cookie',
  'cache-control',
  'expires',
  'server',
]);

interface Rule {
  readonly path: Word;
  readonly name: Word;
  readonly value: Word;
}

/**
 * Converts `header PATH NAME VALUE` and its block form. Caddy 1 set headers before it handled the
 * request, and an upstream's header of the same name replaced them, with a few exceptions. Caddy 2
 * would send both, so these headers are set once the response exists: with `?` if it does not have
 * the header, and with `>` unconditionally. Caddy 2 applies them in reverse order.
 */
export const convertV1Headers: V1Converter = (all) => {
  const rules = all.flatMap(readRules);
  const rulesWhere = (matches: (name: string) => boolean) =>
    rules.filter(({ name }) => matches(name.text.toLowerCase()));
  const isSet = (name: string) => !/^[-+]/.test(name);
  return [
    ...rulesWhere((name) => name.startsWith('-')).map((rule) => line(rule, rule.name.text, false)),
    // Reversed, so that the last rule for a header wins.
    ...rulesWhere((name) => isSet(name) && SITE_WINS_HEADERS.has(name))
      .toReversed()
      .map((rule) => line(rule, `>${rule.name.text}`, true)),
    ...rulesWhere((name) => isSet(name) && !SITE_WINS_HEADERS.has(name)).map((rule) =>
      line(rule, `?${rule.name.text}`, true),
    ),
    ...convertAdded(rules),
  ];
};

/**
 * Converts `+NAME VALUE`, which adds all values unless an upstream has sent that header. If the
 * header has rules for several paths or is also set, Caddy 2 cannot determine where an existing
 * value came from, and the values are always added.
 */
function convertAdded(rules: readonly Rule[]): Directive[] {
  const bare = ({ name }: Rule) => name.text.replace(/^[-+]/, '').toLowerCase();
  const groups = new Map<string, Rule[]>();
  for (const rule of rules.filter(({ name }) => name.text.startsWith('+'))) {
    const key = JSON.stringify([v1PathPattern(rule.path), bare(rule)]);
    groups.set(key, [...(groups.get(key) ?? []), rule]);
  }
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const isAlone = rules.filter((rule) => bare(rule) === bare(first)).length === group.length;
    const name = first.name.text.slice(1);
    const pattern = v1PathPattern(first.path);
    const lines = group.map((rule) => directive([rule.name.text, convertV1Word(rule.value)]));
    const condition = isAlone ? directive(['match', 'header', `!${name}`]) : directive(['defer']);
    const matcher = pattern === '*' ? [] : [word(pattern, first.path.position)];
    return [directive(['header', ...matcher], [...lines, condition], first.path.position)];
  });
}

function line({ path, value }: Rule, name: string, hasValue: boolean): Directive {
  const pattern = v1PathPattern(path);
  const matcher = pattern === '*' ? [] : [word(pattern, path.position)];
  const values = hasValue ? [convertV1Word(value)] : [];
  return directive(['header', ...matcher, name, ...values], undefined, path.position);
}

function readRules({ name: { position }, args, block = [] }: Directive): Rule[] {
  const [path, ...single] = args;
  const rows = [...block.map((item) => [item.name, ...item.args]), ...(single.length === 0 ? [] : [single])];
  if (path === undefined || rows.length === 0) {
    throw caddyfileError(position, '"header" needs a path, a name and a value, or a path and a block');
  }
  return rows.map(([name, value, more]) => {
    if (name === undefined || more !== undefined || (value === undefined && !name.text.startsWith('-'))) {
      throw caddyfileError(
        name?.position ?? position,
        'each "header" rule must be NAME VALUE, +NAME VALUE or -NAME',
      );
    }
    if (!/^[-+]?[A-Za-z0-9!#$%&'*.^_`|~-]+$/.test(name.text)) {
      throw caddyfileError(name.position, `"${name.text}" is not a valid header name`);
    }
    return { path, name, value: value ?? word('', position) };
  });
}

/**
 * Converts `mime .EXT TYPE` and its block form, which set the content type by the path's extension.
 */
export const convertMime: V1Converter = (all, site) =>
  all.flatMap((from) => {
    const rows = from.block ?? [{ name: from.args[0] ?? from.name, args: from.args.slice(1) }];
    return rows.flatMap((row) => {
      const type = singleArgument(row, 'exactly one MIME type, as in `mime .webp image/webp`');
      const { text, position } = row.name;
      if (!/^\.[\w+-]+$/.test(text)) {
        throw caddyfileError(position, `"${text}" in "mime" is not a file extension such as .webp`);
      }
      const { matcher, definition } = buildMatcher([matcherLine('path', `*${text}`)], site, 'mime', position);
      return [...definition, directive(['header', ...matcher, '>Content-Type', type], undefined, position)];
    });
  });
