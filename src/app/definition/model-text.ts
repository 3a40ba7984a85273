import { isJsonObject } from '../../lib/json.ts';

/** Converts a value of a compose model, in which `$` is doubled, to the text that it stands for. */
export const unescapeText = (text: string): string => text.replaceAll('$$', () => '$');

/** Converts a text to a value of a compose model, so that compose does not interpolate it. */
export const escapeText = (text: string): string => text.replaceAll('$', () => '$$');

/** `keys` are the keys that lead to the text, without list indexes. */
type ChangeText = (text: string, keys: readonly string[]) => string;

/** Returns a copy of a model, or of a part of it, with each string changed. */
export const mapModelStrings = <T>(value: T, change: ChangeText): T => mapStrings(value, change, []) as T;

function mapStrings(value: unknown, change: ChangeText, keys: readonly string[]): unknown {
  if (typeof value === 'string') return change(value, keys);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, change, keys));
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value);
  return Object.fromEntries(entries.map(([key, item]) => [key, mapStrings(item, change, [...keys, key])]));
}
