import { stripVTControlCharacters } from 'node:util';
import { loadNodeMount, type NodeMount } from '../config/node-mount.ts';
import type { CoveyError } from '../lib/errors.ts';
import { singleLine } from '../lib/output-block.ts';
import { redactText } from '../lib/redact.ts';
import { withConnectionFlags } from './suggestions.ts';
import { wrapText } from './wrap-text.ts';

export function print(line: string): void {
  printVerbatim(withConnectionFlags(withNodePaths(line)));
}

/** Like `print`, but breaks long lines between words on a terminal. Commands must be in backticks. */
export function printWrapped(text: string): void {
  const { isTTY, columns } = process.stdout;
  const complete = withConnectionFlags(withNodePaths(text));
  // A terminal of unknown size has 0 columns.
  printVerbatim(isTTY && columns > 0 ? wrapText(complete, columns) : complete);
}

/** Prints data, in which quoted commands must stay as they are. */
export function printVerbatim(line: string): void {
  process.stdout.write(`${line}\n`);
}

export function printJson(value: unknown): void {
  printVerbatim(JSON.stringify(value));
}

/** Writes an error and its hint to standard error, as text or as `{"error": {…}}`. */
export function printError({ code, message, hint }: CoveyError, json: boolean): void {
  if (json) printErrorJson(code, message, hint);
  else {
    const lines = hint === undefined ? [message] : [message, hint];
    writeError(`covey: ${withConnectionFlags(sanitizeText(withNodePaths(lines.join('\n'))))}\n`);
  }
}

/** Redacts the text first: an error may quote a token that was typed as the wrong argument. */
export const writeError = (text: string): unknown => process.stderr.write(redactText(text));

/** Writes a line that may suggest a command to standard error. */
export const printAdvice = (line: string): unknown =>
  writeError(`${withConnectionFlags(withNodePaths(line))}\n`);

export const USAGE_HINT = 'Run `covey --help` or `covey COMMAND --help` for usage.';

/** Writes a usage error as JSON. Without `--json`, the parser prints the error itself. */
export function printUsageError(message: string): void {
  const isHelp = message === '(outputHelp)';
  const text = isHelp ? 'No command was specified.' : message.replace(/^error: /, '');
  printErrorJson('usage', text, USAGE_HINT);
}

function printErrorJson(code: string, message: string, hint: string | undefined): void {
  writeError(`${JSON.stringify({ error: { code, message, hint } })}\n`);
}

/** Formats rows as aligned columns under their titles. Returns `empty` if there are no rows. */
export function formatTable(titles: string[], rows: string[][], empty: string): string {
  return rows.length === 0 ? empty : alignRows([titles, ...rows]).join('\n');
}

/** Returns a line for each row, with aligned columns. */
export function alignRows(rows: readonly (readonly string[])[]): string[] {
  const cells = rows.map((row) => row.map(sanitizeLine));
  const widths: number[] = [];
  for (const row of cells)
    for (const [column, cell] of row.entries()) widths[column] = Math.max(widths[column] ?? 0, cell.length);
  return cells.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

/** Reduces untrusted text to one line without terminal control sequences. */
export function sanitizeLine(text: string): string {
  return singleLine(stripVTControlCharacters(text))
    .replace(/\p{Cc}+/gu, ' ')
    .trim();
}

/** Removes terminal control sequences from untrusted text, but keeps newlines and tabs. */
export function sanitizeText(text: string): string {
  return stripVTControlCharacters(text).replace(/[^\P{Cc}\t\n]/gu, '');
}

/** Indents a message by two spaces, and keeps its lines. */
export function indentMessage(message: string): string {
  return sanitizeText(message).replace(/^/gm, '  ');
}

export function formatTitledList(title: string, lines: readonly string[]): string {
  return [title, ...lines.map((line) => `  ${sanitizeLine(line)}`)].join('\n');
}

/** Returns a text such as `1 problem` or `2 problems`. */
export const countText = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** Formats Unix milliseconds as a UTC time, to the second. */
export function formatUtcTime(at: number, unknown = '-'): string {
  return at === 0 ? unknown : `${new Date(at).toISOString().slice(0, 19)}Z`;
}

/**
 * Formats a record's deploy date, such as `2026-03-01T090000.000000`, as a UTC time to the second.
 */
export function formatDeployTime(date: string): string {
  return date.replace(/^(\S+T\d\d)(\d\d)(\d\d)\.\d+$/, '$1:$2:$3Z');
}

/**
 * Replaces the mount point in the CLI's container with the directory on the node, which is the only
 * path that the user knows. Without such a container, the text is unchanged.
 */
export function withNodePaths(text: string, mount: NodeMount | undefined = loadNodeMount()): string {
  // A mount point without the directory's name is too likely to be a path in an app's container.
  if (!mount || !/^\/[^/]+\/[^/]/.test(mount.target)) return text;
  const escaped = mount.target.replace(/[^\w/]/g, '\\$&');
  const whole = new RegExp(`(?<![\\w./-])${escaped}(?![\\w-]|\\.\\w)`, 'g');
  return text.replace(whole, () => mount.source);
}
