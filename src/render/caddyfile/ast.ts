import type { CaddyfilePosition, CaddyQuoteStyle } from './lexer.ts';

/** A word of a Caddyfile. Generated words have no position of their own. */
export interface Word {
  readonly text: string;
  readonly quote: CaddyQuoteStyle;
  readonly position: CaddyfilePosition;
}

/** A directive or subdirective: a name, the arguments on the same line, and an optional block. */
export interface Directive {
  readonly name: Word;
  readonly args: readonly Word[];
  readonly block?: readonly Directive[];
}

/** A snippet, `(name) { … }`. Its directives replace each `import name`. */
export interface Snippet {
  readonly name: string;
  readonly directives: readonly Directive[];
  readonly position: CaddyfilePosition;
}

/** A site block. The addresses are not parsed yet: see `parseSiteAddress`. */
export interface CaddySite {
  readonly addresses: readonly Word[];
  readonly directives: readonly Directive[];
}

/**
 * A complete Caddyfile. The relative order of snippets and sites is not stored, because Caddy only
 * requires that a snippet precedes its use.
 */
export interface Caddyfile {
  /** The global options block, if the file has one. */
  readonly options?: readonly Directive[];
  readonly snippets: readonly Snippet[];
  readonly sites: readonly CaddySite[];
}

const NO_POSITION: CaddyfilePosition = { line: 0, column: 0 };

/** Creates a generated word. The printer quotes it if necessary. */
export function word(text: string, position: CaddyfilePosition = NO_POSITION): Word {
  return { text, quote: 'none', position };
}

/** Creates a generated directive. `position` is that of the source text that it replaces. */
export function directive(
  line: readonly [string, ...(string | Word)[]],
  block?: readonly Directive[],
  position: CaddyfilePosition = NO_POSITION,
): Directive {
  const [name, ...args] = line;
  const words = args.map((arg) => (typeof arg === 'string' ? word(arg, position) : arg));
  return { name: word(name, position), args: words, ...(block === undefined ? {} : { block }) };
}

/** Returns the texts of a directive's arguments. */
export function argTexts(item: Directive): string[] {
  return item.args.map((arg) => arg.text);
}

/** Directives whose blocks can contain site directives, directly or inside `handle_response`. */
export const NESTING_DIRECTIVES: ReadonlySet<string> = new Set([
  'handle',
  'handle_path',
  'handle_errors',
  'handle_response',
  'route',
  'intercept',
  'forward_auth',
  'php_fastcgi',
]);

/** Returns a directive's arguments without the leading matcher, if there is one. */
export function withoutMatcher({ args }: Directive): readonly Word[] {
  return /^(?:\*$|[/@])/.test(args[0]?.text ?? '') ? args.slice(1) : args;
}
