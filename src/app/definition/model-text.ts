import { isJsonObject } from '../../lib/json.ts';

/** Converts a value of a compose model, in which `$` is doubled, to the text that it stands for. */
export const unescapeText = (text: string): string => text.replaceAll('$$', () => '$');

/** Converts a text to a value of a compose model, so that compose does not interpolate it. */
export const escapeText = (text: string): string => text.replaceAll('$', () => '$$');

/** Changes each string in a model. `keys` are the keys that lead to it, without list indexes. */
export function mapModelStrings(
  value: unknown,
  change: (text: string, keys: readonly string[]) => string,
  keys: readonly string[] = [],
): unknown {
  if (typeof value === 'string') return change(value, keys);
  if (Array.isArray(value)) return value.map((item) => mapModelStrings(item, change, keys));
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value);
  return Object.fromEntries(
    entries.map(([key, item]) => [key, mapModelStrings(item, change, [...keys, key])]),
  );
}
