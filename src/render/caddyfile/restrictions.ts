import { argTexts, type Directive, withoutMatcher } from './ast.ts';

/** The directives that admit only clients with credentials. */
const AUTHENTICATING = ['basic_auth', 'basicauth', 'forward_auth', 'client_auth'];

/** The lines of each named matcher, by `@NAME`. */
type Matchers = ReadonlyMap<string, readonly Directive[]>;

/** Returns the prefix that a path pattern selects, without a trailing slash. Empty for any path. */
export const pathPrefixOf = (pattern: string): string => pattern.replace(/\*.*/, '').replace(/\/$/, '');

/** A directive that asks for credentials or checks the client's address. */
export interface CaddyRestriction {
  /** The prefix of its requests. Empty for the complete site, or for requests that no prefix describes. */
  readonly path: string;
  /** The words that decide which clients it admits. */
  readonly words: readonly string[];
}

/** @param directives without imports */
export const restrictionsOf = (directives: readonly Directive[]): CaddyRestriction[] =>
  restrictedIn(directives, { paths: [''], stripped: '', matchers: new Map() });

/** Returns the distinct paths, or `['']` if one of the restrictions covers the complete site. */
export function restrictedPathsOf(restrictions: readonly { path: string }[]): string[] {
  const paths = restrictions.map(({ path }) => path);
  return paths.includes('') ? [''] : [...new Set(paths)];
}

interface Scope {
  /** The prefixes of the requests that reach a block. */
  readonly paths: readonly string[];
  /** The prefix that `handle_path` has removed from them. */
  readonly stripped: string;
  readonly matchers: Matchers;
}

function restrictedIn(directives: readonly Directive[], outer: Scope): CaddyRestriction[] {
  const isMatcher = ({ name }: Directive) => name.text.startsWith('@');
  const defined = directives.filter(isMatcher).map((item) => [item.name.text, linesOf(item)] as const);
  const matchers = new Map([...outer.matchers, ...defined]);
  return directives.flatMap((item) => {
    if (isMatcher(item)) return [];
    const lines = matcherOf(item, matchers);
    const own = lines.flatMap(prefixesOf).map((prefix) => `${outer.stripped}${prefix}`);
    const paths = own.length > 0 ? own : outer.paths;
    if (AUTHENTICATING.includes(item.name.text) || lines.some(testsAddress)) {
      // The upstream of `forward_auth` changes with the app's name.
      const credentials = /^(basic_?|client_)auth$/.test(item.name.text) ? (item.block ?? []) : [];
      const words = [item.name.text, ...[...lines.filter(testsAddress), ...credentials].flatMap(wordsOf)];
      return paths.map((path) => ({ path, words }));
    }
    const stripped = item.name.text === 'handle_path' ? (own[0] ?? outer.stripped) : outer.stripped;
    return restrictedIn(item.block ?? [], { paths, stripped, matchers });
  });
}

const wordsOf = (item: Directive): string[] => [
  item.name.text,
  ...argTexts(item),
  ...(item.block ?? []).flatMap(wordsOf),
];

/** A matcher has its lines in a block, or a single one after its name. */
function linesOf({ args: [name, ...args], block }: Directive): readonly Directive[] {
  return name === undefined ? (block ?? []) : [{ name, args, ...(block && { block }) }];
}

function matcherOf(item: Directive, matchers: Matchers): readonly Directive[] {
  const [first] = item.args;
  if (first === undefined || withoutMatcher(item).length === item.args.length) return [];
  return matchers.get(first.text) ?? [{ name: { ...first, text: 'path' }, args: [first] }];
}

function prefixesOf(line: Directive): string[] {
  if (line.name.text === 'path') return argTexts(line).map(pathPrefixOf);
  if (line.name.text !== 'path_regexp') return [];
  // Only an anchored literal is a prefix. It may have `[.]` and `[+]` for those characters.
  const [, literal = ''] =
    /^(?:\(\?i\))?\^((?:[\w/~@-]|\[[.+]\])*)$/.exec(line.args.at(-1)?.text ?? '') ?? [];
  return [pathPrefixOf(literal.replace(/[[\]]/g, ''))];
}

/** Also finds the test after `not`, and in an expression. */
const testsAddress = ({ name, args, block = [] }: Directive): boolean =>
  [name, ...args].some(({ text }) => /(?:^|[\s!(])(?:client|remote)_ip(?:$|\()/.test(text)) ||
  block.some(testsAddress);
