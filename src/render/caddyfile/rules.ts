import { formatSiteAddress, parseSiteAddress } from './address.ts';
import type { Caddyfile, Directive } from './ast.ts';
import { hasBraceSubstitute } from './braces.ts';
import { type CaddyfilePosition, caddyfileError } from './lexer.ts';
import { checkLoggers } from './loggers.ts';
import { checkNoNodeAccess, checkNoPrivatePaths } from './node-access.ts';
import { checkSnippetImports, withoutSnippets } from './snippets.ts';

/**
 * Enforces the rules that every running app must follow, because all apps of a node share one
 * Caddy. New commits must also pass the stricter `validateCaddyfile`.
 * @throws CoveyError `invalid` with line and column
 */
export function checkCaddyfileRules(file: Caddyfile): void {
  const option = file.options?.[0];
  if (file.options !== undefined) {
    const position = option?.name.position ?? { line: 1, column: 1 };
    throw caddyfileError(
      position,
      'global options are not allowed because they would apply to all apps',
      'Remove the block that has no site address.',
    );
  }
  if (file.sites.length === 0) throw caddyfileError({ line: 1, column: 1 }, 'the file has no site address');
  checkAddresses(file);
  checkSnippetImports(file);
  const { sites } = withoutSnippets(file);
  checkLoggers({ snippets: [], sites });
  for (const { directives } of [...file.snippets, ...sites]) {
    for (const { name } of directives) {
      if (name.text === 'bind')
        throw caddyfileError(
          name.position,
          '"bind" is not allowed because covey sets it',
          'Remove the line.',
        );
    }
    checkWords(directives);
    checkNoPrivatePaths(directives);
  }
  for (const { name, position } of file.snippets) checkText(`(${name})`, position);
}

function checkAddresses(file: Caddyfile): void {
  const seen = new Map<string, number>();
  for (const address of file.sites.flatMap((site) => site.addresses)) {
    if (address.text.startsWith('&(')) {
      throw caddyfileError(
        address.position,
        'named routes are not supported',
        'Define a snippet with `(name) { … }` and import it.',
      );
    }
    const canonical = formatSiteAddress(parseSiteAddress(address));
    const firstLine = seen.get(canonical);
    if (firstLine !== undefined) {
      throw caddyfileError(address.position, `${canonical} is declared twice, first on line ${firstLine}`);
    }
    seen.set(canonical, address.position.line);
  }
}

function checkWords(directives: readonly Directive[]): void {
  for (const { name, args, block } of directives) {
    for (const item of [name, ...args]) checkText(item.text, item.position);
    if (block !== undefined) checkWords(block);
  }
}

/**
 * Checks one word. Caddy expands `{$NAME}` and `{$NAME:default}` before it tokenizes the file. The
 * result must not end a site, comment out a brace or open a quote, because that would also affect
 * the sites of other apps.
 */
function checkText(text: string, position: CaddyfilePosition): void {
  checkNoNodeAccess(text, position);
  if (hasBraceSubstitute(text))
    throw caddyfileError(position, 'the reserved characters U+FDD0 and U+FDD1 are not allowed');
  if (text.includes('{$') && !staysOneWord(text)) {
    throw caddyfileError(
      position,
      `"${text}" might not remain a single token after the node's Caddy expands its environment variables`,
      "Use a literal value, or a Compose variable from the app's .env file.",
    );
  }
}

/**
 * Returns whether a word remains one token if its variables are not set. A variable with a default
 * fails the check, because the default could be anything.
 */
function staysOneWord(text: string): boolean {
  const rest = text.replace(/\{\$\w+\}/g, '');
  return !rest.includes('{$') && !text.includes('\\') && rest !== '' && !/^(["`#<]|[{}]$)/.test(rest);
}
