// Finds the commands and flags that the messages and help texts of the source quote.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { root } from '../../../docs/generate/root.ts';

export interface QuotedCommand {
  /** `FILE:LINE` of the message. */
  location: string;
  /** The command, with `VALUE` in place of each value that the message inserts. */
  text: string;
  /** The text around the inserted values. */
  literals: string[];
  /** The source code of the inserted values. */
  values: string[];
  /** True if the message tells the user to run the command, and does not only name it. */
  isSuggestion: boolean;
  isHelp: boolean;
}

export const VALUE = 'value';

/** Surrounds the index of an inserted value while a template is searched. */
const MARK = '\u0001';
const MARKED = new RegExp(`${MARK}(\\d+)${MARK}`, 'g');

/** "The same `covey app import`" and "as with `covey app preview`" refer to a command without suggesting it. */
const SUGGESTS = /(?<!\bas )\b(run|then|with|use|see)[ \n]$/i;

/** Returns each form of a text. A condition between two literals gives two forms. */
function formsOf(node: ts.Node, values: string[]): string[] {
  if (ts.isStringLiteralLike(node)) return [node.text];
  if (ts.isConditionalExpression(node) && [node.whenTrue, node.whenFalse].every(isText))
    return [...formsOf(node.whenTrue, values), ...formsOf(node.whenFalse, values)];
  if (!ts.isTemplateExpression(node)) return [`${MARK}${values.push(node.getText()) - 1}${MARK}`];
  return node.templateSpans.reduce(
    (starts, { expression, literal }) => {
      const middles = formsOf(expression, values);
      return starts.flatMap((start) => middles.map((middle) => start + middle + literal.text));
    },
    [node.head.text],
  );
}

const isText = (node: ts.Node): boolean => ts.isStringLiteralLike(node) || ts.isTemplateExpression(node);

/** Help texts are constants whose name ends with "help", or arguments of Commander's methods. */
function isHelpText({ parent }: ts.Node): boolean {
  if (ts.isVariableDeclaration(parent)) return /help$|^footer$/i.test(parent.name.getText());
  return ts.isCallExpression(parent) && /\.(option|argument|addHelpText)$/.test(parent.expression.getText());
}

function commandsIn(path: string, pattern: RegExp): QuotedCommand[] {
  const source = readFileSync(join(root, path), 'utf8');
  if (!/`(covey |--)|\\`|'.*`.*'/.test(source)) return [];
  const file = ts.createSourceFile(path, source, ts.ScriptTarget.Latest, true);
  const found = new Map<string, QuotedCommand>();
  const visit = (node: ts.Node): void => {
    const all: string[] = [];
    for (const form of isText(node) ? formsOf(node, all) : [])
      for (const { 1: inBackticks, 2: bare, index } of form.matchAll(pattern)) {
        const marked = inBackticks ?? bare;
        if (marked === undefined) continue;
        const location = `${path}:${file.getLineAndCharacterOfPosition(node.getStart()).line + 1}`;
        const text = marked.replace(MARKED, VALUE).replaceAll('\n', ' ');
        const isHelp = isHelpText(node);
        found.set(`${location} ${marked}`, {
          location,
          text,
          literals: marked
            .replaceAll('\n', ' ')
            .split(MARKED)
            .filter((_, at) => at % 2 === 0),
          values: [...marked.matchAll(MARKED)].map(([, at]) => all[Number(at)] ?? ''),
          isSuggestion: !isHelp && SUGGESTS.test(form.slice(0, index)),
          isHelp,
        });
      }
    ts.forEachChild(node, visit);
  };
  visit(file);
  return [...found.values()];
}

const findInSource = (pattern: RegExp): QuotedCommand[] =>
  globSync('{src,web}/**/*.{ts,tsx}', { cwd: root, exclude: ['src/generated', 'web/french'] }).flatMap(
    (path) => commandsIn(path, pattern),
  );

/** Returns the `covey` commands in backticks. */
export const findQuotedCommands = (): QuotedCommand[] => findInSource(/`((?:[^`|]* \| )?covey [^`]*)`/g);

/**
 * Returns everything that a user may paste into a shell: flags and the commands of any program in
 * backticks, and the templates from which such text is assembled.
 */
export function findShellTexts(coveyCommands: readonly string[]): QuotedCommand[] {
  const inBackticks = '`((?:--)?[a-z][a-z-]* [^`]*)`|`[^`]*`';
  const start = `(?:covey (?:${coveyCommands.join('|')})|--[a-z-]+) `;
  return findInSource(new RegExp(`${inBackticks}|^ ?(${start}(?=.*${MARK})[^\`]*(?<![.]))$`, 'g'));
}
