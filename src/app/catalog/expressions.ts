// An expression is a text in compose's syntax: `${NAME}` refers to a variable, and `$$` is a dollar sign.
import { NODE_VARIABLES, type Reference, splitReferences } from '../definition/interpolation.ts';
import { DOMAIN_VARIABLE } from '../settings/domain.ts';
import { MAX_TEMPLATE_BYTES, oversizedTemplateError, templateError } from './template.ts';

/** Variables that refer to each other are nested at most this deep. */
const MAX_DEPTH = 12;

export const referenceTo = (name: string): string => `\${${name}}`;

export const MAIN_HOST = referenceTo(DOMAIN_VARIABLE);

/** Whether a node or compose sets this variable, so that a default for it would not apply. */
export const isPresetVariable = (name: string): boolean =>
  NODE_VARIABLES.includes(name) || /^(COMPOSE_|COVEY_|CONTAINER$)/.test(name);

/** Returns an expression whose value the user can replace by setting the variable `name`. */
export function overridable(name: string, expression: string): string {
  const parts = splitReferences(expression);
  // A default has no syntax for a brace or a line break.
  const isUnfit = parts.some((part) => (typeof part === 'string' ? /[{}\n]/.test(part) : part.name === name));
  if (isUnfit || isPresetVariable(name) || !/^[A-Za-z_]\w*$/.test(name)) return expression;
  return `\${${name}:-${expression}}`;
}

/** Returns a host below the app's domain. The user can choose another one with the variable `name`. */
export function additionalHost(name: string, label: string): string {
  const prefix = label
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/-?\b(domain|host|hostname|url)\b/g, '')
    .slice(0, 40)
    .replace(/^-|-$/g, '');
  return overridable(name, `${prefix || 'site'}.${MAIN_HOST}`);
}

export type Expander = ReturnType<typeof createExpander>;

/** Limits the depth and the total size of the texts that the variables of one template expand to. */
export function createExpander() {
  let remaining = 8 * MAX_TEMPLATE_BYTES;
  let depth = 0;
  /** Joins the expansions of `parts`. Errors: `invalid`. */
  function join<Part>(parts: readonly Part[], expand: (part: Part) => string): string {
    depth += 1;
    if (depth > MAX_DEPTH) throw templateError("The template's variables are nested too deeply.");
    let text = '';
    for (const part of parts) {
      const expanded = expand(part);
      remaining -= 8 + expanded.length;
      if (remaining < 0) throw oversizedTemplateError();
      text += expanded;
    }
    depth -= 1;
    return text;
  }
  return {
    join,
    /** Replaces each reference of an expression with another expression. */
    rewrite: (expression: string, replace: (reference: Reference) => string): string =>
      join(splitReferences(expression), (part) => (typeof part === 'string' ? part : replace(part))),
  };
}

/**
 * Returns the replacement of a reference in a template's compose file.
 * @param value the expression that the template assigns to the variable, if there is one
 * @param argument the reference's default or message, already rewritten
 */
export function substitute(
  { name, operator }: Reference,
  value: string | undefined,
  argument: string,
): string {
  if (value) return operator.endsWith('+') ? argument : overridable(name, value);
  // Other tools treat a variable without a value as empty, while covey requires a default.
  if (operator === '') return isPresetVariable(name) ? referenceTo(name) : `\${${name}:-}`;
  return `\${${name}${operator}${argument}}`;
}

/**
 * Returns an expression with its defaults filled in. A reference stays if its value is unknown.
 * @param isSet whether a variable may have a value, although the user sets none
 */
export function withDefaults(expression: string, isSet: (name: string) => boolean, depth = 0): string {
  const parts = splitReferences(expression).map((part) => {
    if (typeof part === 'string') return part;
    const { name, operator, argument } = part;
    if (
      operator === '' ||
      operator.endsWith('?') ||
      isSet(name) ||
      isPresetVariable(name) ||
      depth > MAX_DEPTH
    )
      return referenceTo(name);
    return operator.endsWith('-') ? withDefaults(argument, isSet, depth + 1) : '';
  });
  return parts.join('');
}

/** Returns the value of an expression if the user sets no variable. */
export const defaultOf = (expression: string): string => withDefaults(expression, () => false);
