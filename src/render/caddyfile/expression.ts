import type { Directive } from './ast.ts';
import { caddyfileError } from './lexer.ts';
import { checkNoNodeAccess } from './node-access.ts';
import { checkFileAccess } from './target-checks.ts';
import type { CaddyValidationContext } from './validation-context.ts';

/** The allowed functions: those of CEL, followed by Caddy's matchers. */
const ALLOWED_FUNCTIONS = new Set(
  (
    'all bool bytes ceil charAt contains distinct double duration dyn endsWith exists existsOne exists_one filter ' +
    'first flatten floor format getDate getDayOfMonth getDayOfWeek getDayOfYear getFullYear getHours getMilliseconds ' +
    'getMinutes getMonth getSeconds greatest has in indexOf int isFinite isInf isNaN join last lastIndexOf least ' +
    'lowerAscii map matches quote range replace reverse round size slice sort sortBy split startsWith string ' +
    'substring timestamp transformList transformMap transformMapEntry trim trunc type uint upperAscii bind abs sign ' +
    'client_ip file header header_regexp host method path path_regexp protocol query remote_ip vars vars_regexp'
  ).split(' '),
);

const TOKEN =
  /(?:[bB]?[rR](?<raw>"""[\s\S]*?"""|'''[\s\S]*?'''|"[^"\n]*"|'[^'\n]*')|[bB]?(?<text>"""(?:\\[\s\S]|[^\\])*?"""|'''(?:\\[\s\S]|[^\\])*?'''|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')|\/\/[^\n]*|(?<name>[A-Za-z_]\w*)|\S)/g;

interface Token {
  readonly text: string;
  readonly kind: 'string' | 'name' | 'other';
}

const ESCAPE = /\\(?:[xX]([\da-f]{2})|u([\da-f]{4})|U([\da-f]{8})|([0-3][0-7]{2})|([\s\S]))/gi;

/** Returns the value of a CEL string literal. */
function contentOf(literal: string, isRaw: boolean): string {
  const quotes = /^(?:"""|'''|.)/.exec(literal)?.[0].length ?? 1;
  const content = literal.slice(quotes, -quotes);
  if (isRaw) return content;
  return content.replace(ESCAPE, (_, x, short, long, octal, char: string | undefined) => {
    const code = octal === undefined ? Number.parseInt(x ?? short ?? long, 16) : Number.parseInt(octal, 8);
    return char ?? (code <= 0x10ffff ? String.fromCodePoint(code) : '');
  });
}

/**
 * Validates a CEL expression. An expression can build placeholder and file names at run time, so it
 * may call only allowed functions, and no string may contain an incomplete placeholder.
 */
export function checkCelExpression({ name, args }: Directive, context: CaddyValidationContext): void {
  const position = (args[0] ?? name).position;
  const invalid = (reason: string) => {
    const hint = 'Use separate matchers instead, such as `file { … }`, `header` or `vars`.';
    return caddyfileError(position, `this expression ${reason}`, hint);
  };
  // Caddy replaces each placeholder with a call that has its own string argument.
  const source = args
    .map(({ text }) => text)
    .join(' ')
    .replace(/(^|[^\\])\{[a-zA-Z][\w.-]+\}/g, '$1 "" ');
  const tokens: Token[] = [];
  for (const { 0: token, groups: { raw, text, name: word } = {} } of source.matchAll(TOKEN)) {
    if (token.startsWith('//')) continue;
    const literal = raw ?? text;
    if (literal === undefined) {
      tokens.push({ text: token, kind: word === undefined ? 'other' : 'name' });
      continue;
    }
    const content = contentOf(literal, raw !== undefined);
    checkNoNodeAccess(content, position);
    if (content.replace(/\{[^{}]*\}/g, '').includes('{'))
      throw invalid('contains a string with an incomplete placeholder');
    tokens.push({ text: content, kind: 'string' });
  }
  const calls = tokens.filter(({ kind }, index) => kind === 'name' && tokens[index + 1]?.text === '(');
  const unknown = calls.find(({ text }) => !ALLOWED_FUNCTIONS.has(text));
  if (unknown) throw invalid(`calls "${unknown.text}", which is not an allowed function`);
  if (!calls.some(({ text }) => text === 'file')) return;
  checkFileAccess({ name: { ...name, text: 'file', position }, args: [] }, context);
  if (!tokens.every(isSafeKey))
    throw invalid('could set the directory or file system that `file()` searches');
}

/**
 * Returns false for a colon whose key could set the directory or file system of `file()`. Only a
 * string literal other than `root` and `fs` is safe.
 */
function isSafeKey({ text, kind }: Token, index: number, tokens: readonly Token[]): boolean {
  if (kind !== 'other' || text !== ':') return true;
  const [before, key] = tokens.slice(index - 2, index);
  return key?.kind === 'string' && /^[{,]$/.test(before?.text ?? '') && !/^(?:root|fs)$/i.test(key.text);
}
