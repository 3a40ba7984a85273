/**
 * Compose's `${…}` syntax. Compose does the interpolation that counts. covey needs its own only to
 * find the files of a project before compose runs, and to list all missing variables at once.
 */

import { unescapeText } from './model-text.ts';

/** The variables that have the node's value, unless the app sets them. */
export const NODE_VARIABLES: readonly string[] = ['PWD', 'HOME', 'PATH', 'LANG'];

/** A variable that a text uses. One in a default that does not apply is not used. */
export interface VariableUse {
  name: string;
  /** The variable has no value and no default, or `${NAME:?}` rejects its empty value. */
  isMissing: boolean;
}

const REFERENCE = /\$(?:(\$)|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(:?[-+?]|(?=\})))/g;

/** Defaults can be nested. No handwritten file reaches this depth. */
const MAX_DEPTH = 16;

/** A reference such as `${NAME:-default}`. `operator` is `:-` there, and empty in `${NAME}`. */
export interface Reference {
  name: string;
  operator: string;
  argument: string;
  written: string;
}

/** Splits a text into its references and the texts between them, in which `$` is still doubled. */
export function splitReferences(template: string): (string | Reference)[] {
  const parts: (string | Reference)[] = [];
  const reference = new RegExp(REFERENCE);
  let position = 0;
  for (let match = reference.exec(template); match !== null; match = reference.exec(template)) {
    const [, dollar, bare, braced, operator = ''] = match;
    if (dollar) continue;
    const end = braced === undefined ? reference.lastIndex : closingBrace(template, reference.lastIndex) + 1;
    if (end === 0) break; // Compose reports the syntax error.
    const argument = template.slice(reference.lastIndex, end - 1);
    const written = template.slice(match.index, end);
    parts.push(template.slice(position, match.index), {
      name: bare ?? braced ?? '',
      operator,
      argument,
      written,
    });
    position = end;
    reference.lastIndex = end;
  }
  return [...parts, template.slice(position)].filter((part) => part !== '');
}

export function interpolateText(
  template: string,
  values: ReadonlyMap<string, string>,
  depth = 0,
): { text: string; uses: VariableUse[] } {
  const uses: VariableUse[] = [];
  let text = '';
  for (const part of depth > MAX_DEPTH ? [template] : splitReferences(template)) {
    if (typeof part === 'string') {
      text += unescapeText(part);
      continue;
    }
    const { name, operator, argument } = part;
    const value = values.get(name);
    const isSet = operator.startsWith(':') ? Boolean(value) : value !== undefined;
    const hasFallback = /[-+]/.test(operator);
    if (hasFallback && isSet === operator.endsWith('+')) {
      const nested = interpolateText(argument, values, depth + 1);
      text += nested.text;
      uses.push(...nested.uses);
    } else if (isSet || !hasFallback) {
      text += value ?? '';
      uses.push({ name, isMissing: !isSet });
    }
  }
  return { text, uses };
}

/** Returns every variable that a text refers to, even if a default replaces it. */
export const referencedNames = (template: string): string[] =>
  [...template.matchAll(REFERENCE)].flatMap(([, , bare, braced]) => bare ?? braced ?? []);

/** Returns the index of the brace that closes a reference, or -1. */
function closingBrace(template: string, from: number): number {
  let open = 1;
  for (let index = from; index < template.length; index += 1) {
    if (template[index] === '{') open += 1;
    if (template[index] === '}') open -= 1;
    if (open === 0) return index;
  }
  return -1;
}

/**
 * Renames variables in the text of a compose file.
 * @param rename returns the new name. `hasFallback` is true for `${NAME:-…}` and `${NAME:+…}`.
 */
export function renameVariables(
  source: string,
  rename: (name: string, hasFallback: boolean) => string,
): string {
  return source.replace(REFERENCE, (match, dollar?: string, bare?: string, braced = '', operator = '') => {
    if (dollar) return match;
    if (bare) return `$${rename(bare, false)}`;
    return `\${${rename(braced, /[-+]/.test(operator))}${operator}`;
  });
}
