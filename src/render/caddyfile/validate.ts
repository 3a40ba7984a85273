import { diffChars } from 'diff';
import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import { type CaddyRule, type CaddyRuleTable, caddyAllowlist } from './allowlist.ts';
import { type Caddyfile, type Directive, type Word, word } from './ast.ts';
import { type CaddyfilePosition, caddyfileError } from './lexer.ts';
import { checkNoEnvPlaceholder } from './name-checks.ts';
import { printCaddyWord } from './printer.ts';
import { missingFromShippedCaddy } from './shipped.ts';
import { withoutSnippets } from './snippets.ts';
import { type CaddyValidationContext, createCaddyValidationContext } from './validation-context.ts';

/** The state of one validation run. */
interface Validation {
  readonly context: CaddyValidationContext;
  /** The errors found so far, in file order. */
  readonly faults: CoveyError[];
  /** The allowed lines that only a custom Caddy build accepts. */
  readonly notShipped: CoveyError[];
}

/**
 * Validates a file against the allowlist, so that an app cannot reach a file, socket, key or
 * setting of the node or of another app. The validation sees what Caddy will see: Caddy 2 syntax,
 * with quotes removed and snippets expanded.
 * @param nodes the addresses of the cluster's nodes
 * @param isAllowedHost see `CaddyValidationContext`. Without it, every host except the node itself
 * is allowed.
 * @returns an error for each violation, with an alternative as its hint
 */
export function validateCaddyfile(
  file: Caddyfile,
  nodes: readonly string[],
  isAllowedHost?: CaddyValidationContext['isAllowedHost'],
): CoveyError[] {
  return validateSites(file, nodes, isAllowedHost).faults;
}

/** Returns an error for each allowed directive or module that covey's own Caddy does not include. */
export function findMissingCaddyModules(file: Caddyfile): CoveyError[] {
  return validateSites(file, [], undefined).notShipped;
}

function validateSites(
  file: Caddyfile,
  nodes: readonly string[],
  isAllowedHost: CaddyValidationContext['isAllowedHost'],
): Validation {
  const { sites } = withoutSnippets(file);
  const validation: Validation = {
    context: { ...createCaddyValidationContext({ sites }, nodes), isAllowedHost },
    faults: [],
    notShipped: [],
  };
  for (const { addresses, directives } of sites) {
    const start = addresses[0]?.position ?? { line: 1, column: 1 };
    const lines = directives.map((item) => withPositions(item, start));
    validateLines(lines, 'site', validation);
  }
  return validation;
}

/** Gives generated words, such as those of the Caddy 1 conversion, the position of their source. */
function withPositions({ name, args, block }: Directive, start: CaddyfilePosition): Directive {
  const at = name.position.line === 0 ? start : name.position;
  const locate = (word: Word) => (word.position.line === 0 ? { ...word, position: at } : word);
  return {
    name: locate(name),
    args: args.map(locate),
    ...(block && { block: block.map((line) => withPositions(line, at)) }),
  };
}

function validateLines(
  lines: readonly Directive[],
  table: CaddyRuleTable | 'any',
  validation: Validation,
): void {
  for (const line of lines) {
    try {
      for (const word of [line.name, ...line.args]) checkNoEnvPlaceholder(word);
      if (table !== 'any') validateLine(line, table, validation);
    } catch (thrown) {
      const fault = asCoveyError(thrown);
      if (fault.code !== 'invalid') throw fault;
      validation.faults.push(fault);
    }
    if (table === 'any') validateLines(line.block ?? [], table, validation);
  }
}

/**
 * Validates one line, and records the errors in its block.
 * @throws CoveyError `invalid` for an error in the line itself
 */
function validateLine(line: Directive, table: CaddyRuleTable, validation: Validation): void {
  const { name, block } = line;
  const rule = ruleOf(table, name.text);
  if (rule === undefined) {
    const hint = unknownNameHint(name.text, table);
    throw caddyfileError(name.position, `"${name.text}" is unknown or not allowed here`, hint);
  }
  if (rule.instead !== undefined)
    throw caddyfileError(
      name.position,
      `"${name.text}" is not allowed because it could access resources outside the app`,
      rule.instead,
    );
  validation.notShipped.push(...missingFromShippedCaddy(line, table));
  const rest = rule === MATCHER ? matcherOf(line) : argumentsAsLine(line);
  if (rule.line && rest) validateLine(rest, rule.line, validation);
  else if (rule.block) validateLines(block ?? [], rule.block, validation);
  else if (block?.length) throw caddyfileError(name.position, `"${name.text}" does not accept a block`);
  rule.args?.(line, validation.context);
  if (table !== 'site' && table !== 'variables' && !rule.takesAll) validateTrailing(rest, table, validation);
}

/** The number of added and removed characters up to which a name is treated as a typo. */
const MAX_TYPO_EDITS = 2;

function unknownNameHint(unknown: string, table: CaddyRuleTable): string {
  const similar = Object.keys(caddyAllowlist[table])
    .filter((name) => ruleOf(table, name)?.instead === undefined)
    .filter((name) => diffChars(unknown.toLowerCase(), name, { maxEditLength: MAX_TYPO_EDITS }))
    .map((name) => `\`${name}\``);
  const reference = 'See docs/reference/proxy-rules.md for the allowed configuration.';
  return similar.length === 0 ? reference : `Did you mean ${similar.join(' or ')}? ${reference}`;
}

/** Returns the arguments as a directive of their own. */
function argumentsAsLine({ args, block }: Directive): Directive | undefined {
  const [name, ...rest] = args;
  return name && { name, args: rest, ...(block && { block }) };
}

/**
 * Validates subdirectives that appear among a line's arguments. In a block, Caddy continues to
 * parse after the expected arguments as if a new line had started, so `max_fails 1 to c:80`
 * contains a `to`.
 */
function validateTrailing(line: Directive | undefined, table: CaddyRuleTable, validation: Validation): void {
  if (line === undefined) return;
  // The word may also be an ordinary argument, so it is not reported as a missing module.
  if (Object.hasOwn(caddyAllowlist[table], line.name.text))
    validateLine(line, table, { ...validation, notShipped: [] });
  else validateTrailing(argumentsAsLine(line), table, validation);
}

function ruleOf(table: CaddyRuleTable, name: string): CaddyRule<CaddyRuleTable> | undefined {
  const rules: Readonly<Record<string, CaddyRule<CaddyRuleTable>>> = caddyAllowlist[table];
  if (Object.hasOwn(rules, name)) return rules[name];
  return rules['*'] ?? (name.startsWith('@') ? MATCHER : undefined);
}

/** The rule for the matcher definitions `@name MATCHER …` and `@name { … }`. */
const MATCHER: CaddyRule<CaddyRuleTable> = { line: 'matchers', block: 'matchers' };

/**
 * Returns the matcher of a one-line definition. Like Caddy, treats a quoted one as an expression.
 */
function matcherOf(line: Directive): Directive | undefined {
  const [first] = line.args;
  if (first === undefined || printCaddyWord(first) === first.text) return argumentsAsLine(line);
  return { name: word('expression', first.position), args: line.args };
}
