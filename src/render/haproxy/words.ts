import { CoveyError } from '../../lib/errors.ts';

/** What may not stand in a line, and what does instead. */
export const refusal = (what: string): CoveyError => new CoveyError('invalid', what);

const SIGNS: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r' };

/**
 * The words of a line as HAProxy reads them (`parse_line` in its `src/tools.c`): whatever way
 * something is written in, there is one word for it. The text has no line end.
 * @throws CoveyError `invalid` for what HAProxy can't read, and for its environment
 */
export function readWords(text: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote = '';
  const add = (part: string) => {
    word = (word ?? '') + part;
  };
  for (let at = 0; at < text.length; at += 1) {
    const sign = text.charAt(at);
    if ((sign === '"' || sign === "'") && (quote === '' || quote === sign)) {
      quote = quote === '' ? sign : '';
      add('');
    } else if (sign === '\\' && quote !== "'") {
      const [length, meant] = readEscape(text.slice(at + 1), quote);
      add(meant);
      at += length;
    } else if (quote === '' && sign === '#') {
      break;
    } else if (quote === '' && sign === ' ') {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else if (quote === '"' && sign === '$') {
      throw refusal(
        'reading environment variables of HAProxy with "$…" is not allowed (use a literal value, a Compose variable, or \\$ for a dollar sign)',
      );
    } else {
      add(sign);
    }
  }
  if (quote !== '') throw refusal(`a quote (${quote}) is not closed`);
  return word === undefined ? words : [...words, word];
}

/** How many characters behind a backslash belong to it, and what is meant. */
function readEscape(rest: string, quote: string): [length: number, meant: string] {
  const next = rest.charAt(0);
  if (next === '') throw refusal('ends with a backslash, which would join it with the next line');
  if (next === 'x') {
    const code = Number.parseInt(/^x([0-9a-f]{2})/i.exec(rest)?.[1] ?? '', 16);
    if (code > 0 && code < 128) return [3, String.fromCharCode(code)];
    throw refusal(`the escape \\${rest.slice(0, 3)} is not valid (expected \\x01 to \\x7f)`);
  }
  if (SIGNS[next] !== undefined) return [1, SIGNS[next]];
  if (' \\#"\''.includes(next) || (next === '$' && quote === '"')) return [1, next];
  return [0, '\\'];
}

/** The line that HAProxy reads as these words, each written in one way alone. */
export function writeWords(words: readonly string[]): string {
  return words.map((word) => (PLAIN.test(word) ? word : `"${word.replace(ESCAPED, written)}"`)).join(' ');
}

const PLAIN = /^[!$-&(-[\]-~\u0080-\uffff]+$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what has to be escaped
const ESCAPED = /[\u0000-\u001f\u007f\\"$]/g;

const written = (sign: string): string =>
  sign < ' ' || sign > '~' ? `\\x${sign.charCodeAt(0).toString(16).padStart(2, '0')}` : `\\${sign}`;

/** What has to be known of a line besides its words. */
export interface About {
  /** Where the one server leads that it is said of, as `host:port`. */
  readonly server?: string | undefined;
  /** Whose line it is: the operator's swarm keys may lead to ports that a swarm publishes. */
  readonly owner: 'app' | 'swarm';
  /** Notes a frontend, backend or table that has to be the owner's. */
  refer(name: string): void;
}

/** A line that is read word by word. */
export interface Line extends About {
  /** The next word, which is read with that; empty at the end, as HAProxy has it. */
  next(): string;
  /** The same without reading it; undefined at the end. */
  peek(): string | undefined;
}

/** Reads what stands next in a line. @throws CoveyError `invalid` for what may not stand there */
export type Reader = (line: Line) => void;

export function lineOf(words: readonly string[], about: About): Line {
  let at = 0;
  return {
    ...about,
    next: () => {
      at += 1;
      return words[at - 1] ?? '';
    },
    peek: () => words[at],
  };
}
