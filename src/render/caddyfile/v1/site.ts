import type { Directive, Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';

/** The site that contains a Caddy 1 directive, as far as the conversion needs it. */
export interface V1Site {
  /** The host of the first address. */
  readonly host: string;
  /** The value of `root`. Undefined if the site serves no files. */
  readonly root: Word | undefined;
  /** The names of the index files of a directory. */
  readonly index: readonly string[];
  /** The path of the site address, which Caddy 1 stripped from requests. Empty if there is none. */
  readonly path: string;
  /** The response timeout from `timeouts`. Undefined if the site sets none. */
  readonly responseTimeout: string | undefined;
  /**
   * The `reverse_proxy` lines that handle X-Accel-Redirect. Empty if the site has no `internal`.
   */
  readonly accel: readonly Directive[];
  /** Returns a matcher name such as `@kind-1` that is unique in the site. */
  name(kind: string): string;
}

/**
 * Converts all occurrences of one Caddy 1 directive in a site, in file order, to equivalent Caddy 2
 * directives.
 */
export type V1Converter = (all: readonly Directive[], site: V1Site) => readonly Directive[];

/**
 * Returns the only argument of a line.
 * @throws CoveyError `invalid` if the line has no argument, several arguments or a block
 */
export function singleArgument(item: Directive, expected: string): Word {
  const [value, more] = item.args;
  if (value === undefined || more !== undefined || item.block !== undefined) {
    throw caddyfileError(item.name.position, `"${item.name.text}" needs ${expected}`);
  }
  return value;
}

/** Converts a Caddy 1 duration, which has Go's syntax. A bare number means seconds. */
export function convertV1Duration({ text, position }: Word): string {
  if (text === 'none' || text === '0') return '0';
  if (/^\d+$/.test(text)) return `${text}s`;
  if (/^(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+$/.test(text)) return text;
  throw caddyfileError(
    position,
    `"${text}" is not a valid duration`,
    'Use a duration such as 30s, 5m or 1h.',
  );
}

/**
 * Validates an integer argument and returns its text.
 * @throws CoveyError `invalid` if it is not an integer of at least `min`
 */
export function readV1Integer({ text, position }: Word, min: number): string {
  if (/^\d{1,9}$/.test(text) && Number(text) >= min) return text;
  throw caddyfileError(position, `"${text}" must be an integer of at least ${min}`);
}
