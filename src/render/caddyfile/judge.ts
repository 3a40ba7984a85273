import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import { type Caddyfile, type Directive, type Word, word } from './ast.ts';
import { type Constants, constantsOf } from './constants.ts';
import { known, type Rule, type Table } from './known.ts';
import { caddyfileError, type Position } from './lexer.ts';
import { printWord } from './printer.ts';
import { withoutSnippets } from './snippets.ts';
import { checkVariables } from './words.ts';

/** What lines are judged with. */
interface Judgement {
  readonly constants: Constants;
  /** What was found, in the order of the file. */
  readonly faults: CoveyError[];
}

/**
 * What an app may not say beside others: what it writes is to reach no file, socket, key or setting
 * of the node or of another app. Judged is what Caddy gets: words without their quotes, with
 * snippets in their places, in the syntax of version 2.
 * @param nodes their addresses
 * @param isOwnHost see `Constants`; absent: it may ask whom it likes, but for the node itself
 * @returns for each place what is wrong, and as a hint what to write instead
 */
export function judge(
  file: Caddyfile,
  nodes: readonly string[],
  isOwnHost?: Constants['isOwnHost'],
): CoveyError[] {
  const { sites } = withoutSnippets(file);
  const judgement = { constants: { ...constantsOf({ sites }, nodes), isOwnHost }, faults: [] };
  for (const { addresses, directives } of sites) {
    const start = addresses[0]?.position ?? { line: 1, column: 1 };
    const lines = directives.map((item) => placed(item, start));
    judgeAll(lines, 'site', judgement);
  }
  return judgement.faults;
}

/** What a conversion has added is where it comes from. */
function placed({ name, args, block }: Directive, start: Position): Directive {
  const at = name.position.line === 0 ? start : name.position;
  const put = (word: Word) => (word.position.line === 0 ? { ...word, position: at } : word);
  return {
    name: put(name),
    args: args.map(put),
    ...(block && { block: block.map((line) => placed(line, at)) }),
  };
}

function judgeAll(lines: readonly Directive[], table: Table | 'any', judgement: Judgement): void {
  for (const line of lines) {
    try {
      for (const word of [line.name, ...line.args]) checkVariables(word);
      if (table !== 'any') judgeLine(line, table, judgement);
    } catch (thrown) {
      const fault = asCoveyError(thrown);
      if (fault.code !== 'invalid') throw fault;
      judgement.faults.push(fault);
    }
    if (table === 'any') judgeAll(line.block ?? [], table, judgement);
  }
}

/** @throws CoveyError `invalid` for the line itself; what is wrong in its block is noted */
function judgeLine(line: Directive, table: Table, judgement: Judgement): void {
  const { name, block } = line;
  const rule = ruleOf(table, name.text);
  if (rule === undefined) {
    const hint = 'See docs/reference/proxy-rules.md for the allowed configuration.';
    throw caddyfileError(name.position, `"${name.text}" is unknown or not allowed here`, hint);
  }
  if (rule.instead !== undefined)
    throw caddyfileError(
      name.position,
      `"${name.text}" is not allowed because it could access resources outside the app`,
      rule.instead,
    );
  const rest = rule === MATCHER ? matcherOf(line) : restOf(line);
  if (rule.line && rest) judgeLine(rest, rule.line, judgement);
  else if (rule.block) judgeAll(block ?? [], rule.block, judgement);
  else if (block?.length) throw caddyfileError(name.position, `"${name.text}" does not accept a block`);
  rule.args?.(line, judgement.constants);
  if (table !== 'site' && table !== 'variables' && !rule.takesAll) judgeBehind(rest, table, judgement);
}

/** The arguments as a line of their own. */
function restOf({ args, block }: Directive): Directive | undefined {
  const [name, ...rest] = args;
  return name && { name, args: rest, ...(block && { block }) };
}

/**
 * In blocks of directives Caddy reads on behind the arguments that it wants, as if a new line had
 * begun: `max_fails 1 to c:80` has a `to`.
 */
function judgeBehind(line: Directive | undefined, table: Table, judgement: Judgement): void {
  if (line === undefined) return;
  if (Object.hasOwn(known[table], line.name.text)) judgeLine(line, table, judgement);
  else judgeBehind(restOf(line), table, judgement);
}

function ruleOf(table: Table, name: string): Rule<Table> | undefined {
  const rules: Readonly<Record<string, Rule<Table>>> = known[table];
  if (Object.hasOwn(rules, name)) return rules[name];
  return rules['*'] ?? (name.startsWith('@') ? MATCHER : undefined);
}

/** `@name MATCHER …`, `@name { … }`. */
const MATCHER: Rule<Table> = { line: 'matchers', block: 'matchers' };

/** What a matcher is, if it is one line: in quotes it is an expression, as Caddy takes it. */
function matcherOf(line: Directive): Directive | undefined {
  const [first] = line.args;
  if (first === undefined || printWord(first) === first.text) return restOf(line);
  return { name: word('expression', first.position), args: line.args };
}
