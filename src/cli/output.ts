import { stripVTControlCharacters } from 'node:util';
import type { CoveyError } from '../lib/errors.ts';
import { singleLine } from '../lib/output-block.ts';
import { redactText } from '../lib/redact.ts';

export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

export function printJson(value: unknown): void {
  print(JSON.stringify(value));
}

/** Writes an error, and what to do, to standard error: two lines, or `{"error": {…}}`. */
export function printError({ code, message, hint }: CoveyError, json: boolean): void {
  if (json) printErrorJson(code, message, hint);
  else writeError(`covey: ${harmless(message)}\n${hint === undefined ? '' : `${harmless(hint)}\n`}`);
}

/** What somebody typed in the wrong place may be a token. */
export const writeError = (text: string): unknown => process.stderr.write(redactText(text));

export const USAGE_HINT = 'Run `covey --help` or `covey COMMAND --help` for usage.';

/** Writes a usage error as JSON. Without `--json`, the parser prints the error itself. */
export function printUsageError(message: string): void {
  const isHelp = message === '(outputHelp)';
  const what = isHelp ? 'No command was specified.' : message.replace(/^error: /, '');
  printErrorJson('usage', what, USAGE_HINT);
}

function printErrorJson(code: string, message: string, hint: string | undefined): void {
  writeError(`${JSON.stringify({ error: { code, message, hint } })}\n`);
}

/** Aligned columns under their titles; `empty` is said where there is no row. */
export function table(titles: string[], rows: string[][], empty: string): string {
  if (rows.length === 0) return empty;
  const cells = [titles, ...rows].map((row) => row.map(plain));
  const widths = titles.map((_, column) => Math.max(...cells.map((row) => row[column]?.length ?? 0)));
  return cells
    .map((row) =>
      row
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

/** Text from elsewhere on one line, without what could steer the terminal. */
export function plain(text: string): string {
  return singleLine(stripVTControlCharacters(text))
    .replace(/\p{Cc}+/gu, ' ')
    .trim();
}

/** The same where lines and tabs are to stay. */
export function harmless(text: string): string {
  return stripVTControlCharacters(text).replace(/[^\P{Cc}\t\n]/gu, '');
}

/** Indents a message by two spaces, and keeps its lines. */
export function indented(message: string): string {
  return harmless(message).replace(/^/gm, '  ');
}

export function listed(title: string, lines: readonly string[]): string {
  return [title, ...lines.map((line) => `  ${plain(line)}`)].join('\n');
}

/** Unix milliseconds as a time in UTC, to the second. */
export function time(at: number, unknown = '-'): string {
  return at === 0 ? unknown : `${new Date(at).toISOString().slice(0, 19)}Z`;
}

/** The same of the date of a deploy, as records have it: `2026-03-01T090000.000000`. */
export function deployTime(date: string): string {
  return date.replace(/^(\S+T\d\d)(\d\d)(\d\d)\.\d+$/, '$1:$2:$3Z');
}
