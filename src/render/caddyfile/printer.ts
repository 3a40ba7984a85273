import { CoveyError } from '../../lib/errors.ts';
import { type Caddyfile, type CaddySite, type Directive, type Word, word } from './ast.ts';
import { type CaddyQuoteStyle, isCaddyWhitespace } from './lexer.ts';

/**
 * Prints a Caddyfile, with a final newline. `parseCaddyfile(printCaddyfile(x))` has the same words
 * as x.
 */
export function printCaddyfile(file: Caddyfile): string {
  const options = file.options === undefined ? [] : [['{', ...body(file.options), '}']];
  const snippets = file.snippets.map(({ name, directives }) => [
    `${printCaddyWord(word(`(${name})`))} {`,
    ...body(directives),
    '}',
  ]);
  const blocks = [...options, ...snippets, ...file.sites.map(siteLines)];
  return blocks.map((lines) => `${lines.join('\n')}\n`).join('\n');
}

function siteLines({ addresses, directives }: CaddySite): string[] {
  return [`${addresses.map(printCaddyWord).join(', ')} {`, ...body(directives), '}'];
}

function body(directives: readonly Directive[]): string[] {
  return directives.flatMap((item) => directiveLines(item, '    '));
}

function directiveLines({ name, args, block }: Directive, indent: string): string[] {
  const line = indent + [name, ...args].map(printCaddyWord).join(' ');
  if (block === undefined) return [line];
  return [`${line} {`, ...block.flatMap((item) => directiveLines(item, `${indent}    `)), `${indent}}`];
}

/** A writer for each quote style. It returns undefined if the style cannot represent the text. */
const writers: Record<CaddyQuoteStyle, (text: string) => string | undefined> = {
  none: (text) => (isBare(text) ? text : undefined),
  // A backslash before a quote or at the end would escape the quote.
  double: (text) => (/\\("|$)/.test(text) ? undefined : `"${text.replaceAll('"', '\\"')}"`),
  back: (text) => (text.includes('`') ? undefined : `\`${text}\``),
  heredoc(text) {
    if (text === '' || text.includes('\r')) return undefined;
    let marker = 'EOF';
    while (`${text}\n`.includes(marker)) marker += '_';
    return `<<${marker}\n${text}\n${marker}`;
  },
};

/** Prints a word in its original quote style, or else in the first style that can represent it. */
export function printCaddyWord({ text, quote }: Word): string {
  for (const style of [quote, 'none', 'double', 'back', 'heredoc'] as const) {
    const written = writers[style](text);
    if (written !== undefined) return written;
  }
  throw new CoveyError(
    'invalid',
    `CADDYFILE: the text ${JSON.stringify(text)} cannot be quoted in Caddyfile syntax`,
  );
}

function isBare(text: string): boolean {
  if (text === '' || /^["`#]|^<<|\\<|\\$|^[{}]$/.test(text)) return false;
  return ![...text].some(isCaddyWhitespace);
}
