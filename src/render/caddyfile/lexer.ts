import { CoveyError } from '../../lib/errors.ts';

/** How a token was written: bare, in double quotes, in backquotes, or as a heredoc (`<<EOF`). */
export type CaddyQuoteStyle = 'none' | 'double' | 'back' | 'heredoc';

/** The start of a token. Line and column are counted from 1. */
export interface CaddyfilePosition {
  readonly line: number;
  readonly column: number;
}

/** One word of a Caddyfile. `text` does not include the quotes. */
export interface CaddyfileToken {
  readonly text: string;
  readonly quote: CaddyQuoteStyle;
  readonly position: CaddyfilePosition;
  /** Whether the token is the first of its line. Lines joined by `\` are treated as one. */
  readonly startsLine: boolean;
}

/** Creates the error for a position in a CADDYFILE. All errors with a position have this format. */
export function caddyfileError(
  { line, column }: CaddyfilePosition,
  message: string,
  hint?: string,
): CoveyError {
  const options = hint === undefined ? {} : { hint };
  return new CoveyError('invalid', `CADDYFILE line ${line}, column ${column}: ${message}`, options);
}

/** Returns whether Caddy ends a word at this character (Go's unicode.IsSpace). */
export function isCaddyWhitespace(char: string): boolean {
  return /^[\t\n\v\f\r \u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]$/u.test(char);
}

/**
 * Splits a Caddyfile into words as Caddy 2 does. Handles quotes, backquotes, heredocs, comments and
 * backslash line continuations. Environment placeholders (`{$NAME}`) are not expanded.
 * @throws CoveyError `invalid` with line and column
 */
export function tokenizeCaddyfile(input: string): CaddyfileToken[] {
  const source = cursor(input.startsWith('\uFEFF') ? input.slice(1) : input);
  const tokens: CaddyfileToken[] = [];
  let startsLine = true;
  for (;;) {
    const passedLineEnd = skipBlanks(source);
    startsLine ||= passedLineEnd;
    if (source.peek() === undefined) return tokens;
    const position = source.position();
    tokens.push({ ...readToken(source, position), position, startsLine });
    startsLine = false;
  }
}

interface Cursor {
  peek(offset?: number): string | undefined;
  next(): string | undefined;
  position(): CaddyfilePosition;
}

/** Iterates over the code points of a text, and tracks line and column. */
function cursor(input: string): Cursor {
  const chars = [...input];
  let index = 0;
  let line = 1;
  let column = 1;
  return {
    peek: (offset = 0) => chars[index + offset],
    next() {
      const char = chars[index];
      if (char === undefined) return undefined;
      index += 1;
      if (char === '\n') {
        line += 1;
        column = 1;
      } else {
        column += 1;
      }
      return char;
    },
    position: () => ({ line, column }),
  };
}

/**
 * Skips white space, comments and line continuations. Returns whether it passed the end of a line.
 */
function skipBlanks(source: Cursor): boolean {
  let passedLineEnd = false;
  for (;;) {
    const char = source.peek();
    if (char === undefined) return passedLineEnd;
    if (char === '#') {
      while (source.peek() !== undefined && source.peek() !== '\n') source.next();
    } else if (continuesLine(source)) {
      source.next();
      while (source.next() !== '\n');
    } else if (isCaddyWhitespace(char)) {
      passedLineEnd ||= char === '\n';
      source.next();
    } else {
      return passedLineEnd;
    }
  }
}

function continuesLine(source: Cursor): boolean {
  if (source.peek() !== '\\') return false;
  return source.peek(1) === '\n' || (source.peek(1) === '\r' && source.peek(2) === '\n');
}

function readToken(source: Cursor, start: CaddyfilePosition): Pick<CaddyfileToken, 'text' | 'quote'> {
  const first = source.peek();
  if (first === '"') return { text: readDoubleQuoted(source, start), quote: 'double' };
  if (first === '`') return { text: readBackquoted(source, start), quote: 'back' };
  const text = readBare(source);
  if (!text.heredoc) return { text: text.value, quote: 'none' };
  return { text: readHeredoc(source, start, text.value.slice(2)), quote: 'heredoc' };
}

/**
 * Reads a double-quoted token, in which only a quote can be escaped. Any other backslash is
 * literal, and so is the character after it.
 */
function readDoubleQuoted(source: Cursor, start: CaddyfilePosition): string {
  source.next();
  let text = '';
  for (;;) {
    const char = source.next();
    if (char === undefined) throw caddyfileError(start, 'this quote (") is never closed');
    if (char === '"') return text;
    if (char !== '\\') {
      text += char;
      continue;
    }
    const escaped = source.next();
    if (escaped === undefined) throw caddyfileError(start, 'this quote (") is never closed');
    text += escaped === '"' ? '"' : `\\${escaped}`;
  }
}

function readBackquoted(source: Cursor, start: CaddyfilePosition): string {
  source.next();
  let text = '';
  for (;;) {
    const char = source.next();
    if (char === undefined) throw caddyfileError(start, 'this backquote (`) is never closed');
    if (char === '`') return text;
    text += char;
  }
}

/** Reads an unquoted word. `heredoc` is true if it is `<<MARKER` at the very end of a line. */
function readBare(source: Cursor): { value: string; heredoc: boolean } {
  let value = '';
  let mayBeHeredoc = true;
  for (;;) {
    const char = source.peek();
    if (char === undefined || isCaddyWhitespace(char) || continuesLine(source)) break;
    source.next();
    if (char !== '\\') {
      value += char;
      continue;
    }
    const escaped = source.peek();
    if (escaped === undefined || isCaddyWhitespace(escaped)) continue;
    source.next();
    // `\<` lets a word start with `<<` without being a heredoc.
    if (escaped === '<') mayBeHeredoc = false;
    value += escaped === '<' ? '<' : `\\${escaped}`;
  }
  const endsLine = source.peek() === '\n' || (source.peek() === '\r' && source.peek(1) === '\n');
  return { value, heredoc: mayBeHeredoc && endsLine && value.startsWith('<<') };
}

function readHeredoc(source: Cursor, start: CaddyfilePosition, marker: string): string {
  if (!/^[A-Za-z0-9_-]+$/.test(marker)) {
    throw caddyfileError(
      start,
      `"<<${marker}" is not a valid heredoc marker (use letters, digits, "-" and "_", as in <<EOF)`,
    );
  }
  while (source.next() !== '\n');
  let text = '';
  while (!text.endsWith(marker)) {
    const char = source.next();
    if (char === undefined)
      throw caddyfileError(start, `the heredoc <<${marker} is never closed by ${marker}`);
    text += char;
  }
  return withoutIndent(text.slice(0, -marker.length), start, marker);
}

/** Removes the closing marker's indentation from every line, as Caddy does. */
function withoutIndent(text: string, start: CaddyfilePosition, marker: string): string {
  const lines = text.split('\n');
  const indent = lines.pop() ?? '';
  const stripped = lines.map((line, index) => {
    const content = line.replaceAll('\r', '');
    if (content === '') return '';
    if (content.startsWith(indent)) return content.slice(indent.length);
    const position = { line: start.line + 1 + index, column: 1 };
    throw caddyfileError(position, `this line is indented less than the closing ${marker} of its heredoc`);
  });
  return stripped.join('\n');
}
