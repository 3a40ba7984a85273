import type { Directive, Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { matcherLine } from './matching.ts';
import { splitV1Placeholders, type V1PlaceholderScope } from './placeholders.ts';

/** Caddy 1's operators, as CEL expressions of two strings. */
const operators: Record<string, (a: string, b: string) => string> = {
  is: (a, b) => `${a} == ${b}`,
  not: (a, b) => `${a} != ${b}`,
  has: (a, b) => `(${a}).contains(${b})`,
  starts_with: (a, b) => `(${a}).startsWith(${b})`,
  ends_with: (a, b) => `(${a}).endsWith(${b})`,
  match: (a, b) => `(${a}).matches(${b})`,
};

/** Returns whether a line of a block is part of the block's condition. */
export function isV1Condition({ name }: Directive): boolean {
  return name.text === 'if' || name.text === 'if_op';
}

/**
 * Converts the `if` and `if_op` lines of a block to matcher lines. Returns none if there is no
 * `if`.
 */
export function convertV1Conditions(
  block: readonly Directive[],
  scope: V1PlaceholderScope = {},
): Directive[] {
  const expressions = block.filter(({ name }) => name.text === 'if').map((item) => condition(item, scope));
  const operator =
    block
      .filter(({ name }) => name.text === 'if_op')
      .map(logicalOperator)
      .at(-1) ?? '&&';
  return expressions.length === 0 ? [] : [matcherLine('expression', expressions.join(` ${operator} `))];
}

function logicalOperator({ name, args: [value, more] }: Directive): string {
  if (more === undefined && value?.text === 'and') return '&&';
  if (more === undefined && value?.text === 'or') return '||';
  throw caddyfileError(name.position, '"if_op" must be `and` or `or`');
}

function condition({ name, args: [a, operator, b, more] }: Directive, scope: V1PlaceholderScope): string {
  if (a === undefined || operator === undefined || b === undefined || more !== undefined) {
    throw caddyfileError(name.position, '"if" needs three arguments, as in `if {path} is /a`');
  }
  const negated = operator.text.startsWith('not_');
  const baseOperator = negated ? operator.text.slice('not_'.length) : operator.text;
  const write = operators[baseOperator];
  if (write === undefined) {
    const names = Object.keys(operators).join(', ');
    throw caddyfileError(
      operator.position,
      `"${operator.text}" is not an operator of "if" (expected one of ${names})`,
    );
  }
  // Caddy 1 does not expand placeholders in the pattern of `match`.
  const expression = write(
    toCelExpression(a, scope),
    baseOperator === 'match' ? celString(b.text) : toCelExpression(b, scope),
  );
  return negated ? `!(${expression})` : `(${expression})`;
}

/** Converts a word with placeholders to a CEL string expression. */
export function toCelExpression(source: Word, scope: V1PlaceholderScope): string {
  const expressions = splitV1Placeholders(source, scope).map((piece) =>
    'text' in piece ? celString(piece.text.replace(/\\([{}])/g, '$1')) : celPlaceholder(piece.placeholder),
  );
  return expressions.length === 0 ? '""' : expressions.join(' + ');
}

/**
 * Converts a placeholder to a string. In Caddy 2, a missing cookie or variable is null, and ports
 * are numbers.
 */
function celPlaceholder(name: string): string {
  if (/^http\.(request\.cookie|vars)\./.test(name)) return `({${name}} == null ? "" : {${name}})`;
  return /(port|_ms|unix)$/.test(name) ? `string({${name}})` : `{${name}}`;
}

/**
 * Escapes "{", because Caddy expands placeholders in the entire expression, including its strings.
 */
function celString(text: string): string {
  return JSON.stringify(text).replaceAll('{', '\\x7b');
}
