import { CoveyError } from '../../lib/errors.ts';

/** Creates the error for a line that is not allowed. The message may suggest an alternative. */
export const haproxyRuleError = (message: string): CoveyError => new CoveyError('invalid', message);

const CONTROL_ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r' };

/**
 * Splits a line into words as HAProxy does (`parse_line` in its `src/tools.c`), so that all
 * spellings of a word yield the same string. The text must not contain a line break.
 * @throws CoveyError `invalid` for a line that HAProxy cannot parse or that uses its environment
 * variables
 */
export function splitHaproxyWords(text: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote = '';
  const add = (part: string) => {
    word = (word ?? '') + part;
  };
  for (let at = 0; at < text.length; at += 1) {
    const char = text.charAt(at);
    if ((char === '"' || char === "'") && (quote === '' || quote === char)) {
      quote = quote === '' ? char : '';
      add('');
    } else if (char === '\\' && quote !== "'") {
      const [length, value] = readEscape(text.slice(at + 1), quote);
      add(value);
      at += length;
    } else if (quote === '' && char === '#') {
      break;
    } else if (quote === '' && char === ' ') {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else if (quote === '"' && char === '$') {
      throw haproxyRuleError(
        'reading environment variables of HAProxy with "$…" is not allowed (use a literal value, a Compose variable, or \\$ for a dollar sign)',
      );
    } else {
      add(char);
    }
  }
  if (quote !== '') throw haproxyRuleError(`a quote (${quote}) is not closed`);
  return word === undefined ? words : [...words, word];
}

/**
 * Returns the number of characters after a backslash that belong to the escape, and the escape's
 * value.
 */
function readEscape(rest: string, quote: string): [length: number, value: string] {
  const next = rest.charAt(0);
  if (next === '') throw haproxyRuleError('ends with a backslash, which would join it with the next line');
  if (next === 'x') {
    const code = Number.parseInt(/^x([0-9a-f]{2})/i.exec(rest)?.[1] ?? '', 16);
    if (code > 0 && code < 128) return [3, String.fromCharCode(code)];
    throw haproxyRuleError(`the escape \\${rest.slice(0, 3)} is not valid (expected \\x01 to \\x7f)`);
  }
  if (CONTROL_ESCAPES[next] !== undefined) return [1, CONTROL_ESCAPES[next]];
  if (' \\#"\''.includes(next) || (next === '$' && quote === '"')) return [1, next];
  return [0, '\\'];
}

/** Returns the line that HAProxy parses into these words. Each word has one canonical spelling. */
export function joinHaproxyWords(words: readonly string[]): string {
  return words.map((word) => (PLAIN.test(word) ? word : `"${word.replace(ESCAPED, escapeChar)}"`)).join(' ');
}

const PLAIN = /^[!$-&(-[\]-~\u0080-\uffff]+$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters must be escaped
const ESCAPED = /[\u0000-\u001f\u007f\\"$]/g;

const escapeChar = (char: string): string =>
  char < ' ' || char > '~' ? `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}` : `\\${char}`;

/** The context that is needed to validate a line, in addition to its words. */
export interface HaproxyLineContext {
  /** The `host:port` of the server that the text applies to, if it applies to exactly one. */
  readonly server?: string | undefined;
  /** The line's owner. An operator's swarm keys may connect to ports that a swarm publishes. */
  readonly owner: 'app' | 'swarm';
  /** Records a reference to a frontend, backend or table, which must belong to the owner. */
  refer(name: string): void;
}

/** A line that is read word by word. */
export interface HaproxyLine extends HaproxyLineContext {
  /** Consumes and returns the next word. Like HAProxy, returns an empty string at the end. */
  next(): string;
  /** Returns the next word without consuming it, or undefined at the end. */
  peek(): string | undefined;
}

/**
 * Consumes and validates the next part of a line.
 * @throws CoveyError `invalid` for anything that is not allowed there
 */
export type HaproxyLineReader = (line: HaproxyLine) => void;

export function createHaproxyLine(words: readonly string[], context: HaproxyLineContext): HaproxyLine {
  let at = 0;
  return {
    ...context,
    next: () => words[at++] ?? '',
    peek: () => words[at],
  };
}
