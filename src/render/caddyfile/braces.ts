import type { Caddyfile, Directive, Word } from './ast.ts';

/** Unicode reserves these noncharacters for internal use, so they do not occur in normal text. */
const BRACE_SUBSTITUTES = { '{': '\uFDD0', '}': '\uFDD1' } as const;

const ANY_SUBSTITUTE = new RegExp(`[${Object.values(BRACE_SUBSTITUTES).join('')}]`);

/** Returns whether a text contains a substitute, which would turn into a brace after validation. */
export const hasBraceSubstitute = (text: string): boolean => ANY_SUBSTITUTE.test(text);

/**
 * Replaces braces that form a complete word with substitutes. Some Caddy versions treat such a
 * brace as the start or end of a block, even in quotes. `restoreBraces` reverses this in the JSON
 * that Caddy returns.
 */
export function withoutLoneBraces(file: Caddyfile): Caddyfile {
  const substitute = (word: Word): Word => {
    const isText = /^[{}]$/.test(word.text) || (word.text === '{}' && word.quote !== 'none');
    if (!isText) return word;
    return {
      ...word,
      text: word.text.replace('{', BRACE_SUBSTITUTES['{']).replace('}', BRACE_SUBSTITUTES['}']),
    };
  };
  const substituteAll = (directives: readonly Directive[]): Directive[] =>
    directives.map(({ name, args, block }) => ({
      name: substitute(name),
      args: args.map(substitute),
      ...(block && { block: substituteAll(block) }),
    }));
  return {
    ...file,
    sites: file.sites.map((site) => ({ ...site, directives: substituteAll(site.directives) })),
  };
}

/**
 * Turns the substitutes back into braces.
 * @param json Caddy's adapted configuration, in which a brace inside a string has no special
 * meaning
 */
export function restoreBraces(json: string): string {
  return json.replaceAll(BRACE_SUBSTITUTES['{'], '{').replaceAll(BRACE_SUBSTITUTES['}'], '}');
}
