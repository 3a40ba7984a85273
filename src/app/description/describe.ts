// Reads an app's description from its state, and compares two of them.
import { isDeepStrictEqual } from 'node:util';
import { dump } from 'js-yaml';
import type { SettingChange } from '../../lib/setting-changes.ts';
import type { AppState, SettingRow } from './row.ts';
import { type Description, SETTING_ROWS } from './table.ts';

type Row = (typeof SETTING_ROWS)[number];

const collect = (valueIn: (row: Row) => unknown): Description =>
  Object.fromEntries(
    SETTING_ROWS.map((row) => [row.key, valueIn(row)]).filter(([, value]) => value !== undefined),
  );

/** Returns the value that a `merged` setting gets if it is reset. */
export const defaultOf = (row: Row, state: AppState): unknown =>
  row.compose === 'merged' ? (state.record.declared?.[row.key] ?? row.fallback?.(state)) : undefined;

/** Returns the settings that the app would not get from its source alone, with their secrets. */
export const storedSettingsOf = (state: AppState): Description =>
  collect((row) => {
    const value = row.read(state);
    return isDeepStrictEqual(value, defaultOf(row, state)) ? undefined : value;
  });

/** Returns the settings in effect, including those of `x-covey`, with their secrets. */
export const effectiveSettingsOf = (state: AppState): Description =>
  collect((row) => {
    const [stored, declared] = [row.read(state), state.record.declared?.[row.key]];
    if (row.compose !== 'default') return stored;
    if (Array.isArray(stored) && Array.isArray(declared)) return [...new Set([...stored, ...declared])];
    return row.key === 'variables' && declared ? { ...declared, ...Object(stored) } : (stored ?? declared);
  });

export const concealSettings = (description: Description): Description =>
  collect((row) => {
    const value = description[row.key] ?? undefined;
    return value === undefined ? undefined : (row.conceal?.(value) ?? value);
  });

/** Returns a value as one line of YAML. */
export const formatSettingValue = (value: unknown): string =>
  dump(value, { flowLevel: 0, lineWidth: -1, skipInvalid: true }).trimEnd();

/** Returns the parts of a value by their text, which has no secrets. */
export function itemsOf(row: SettingRow, value: unknown): Map<string, unknown> {
  if (value === undefined || value === null) return new Map();
  if (row.itemsOf) return new Map(row.itemsOf(value));
  const shown = [row.conceal?.(value) ?? value].flat();
  const textOf = (item: unknown) => (typeof item === 'string' ? item : formatSettingValue(item));
  return new Map([value].flat().map((item, at) => [textOf(shown[at]), item]));
}

/** Returns the difference between two results of `itemsOf`, or none if they are equal. */
export function compareItems(
  key: string,
  old: ReadonlyMap<string, unknown>,
  next: ReadonlyMap<string, unknown>,
): SettingChange[] {
  const added = [...next.keys()].filter((text) => !old.has(text));
  const removed = [...old.keys()].filter((text) => !next.has(text));
  const changed = [...next.keys()].filter(
    (text) => old.has(text) && !isDeepStrictEqual(old.get(text), next.get(text)),
  );
  return added.length + removed.length + changed.length === 0 ? [] : [{ key, added, removed, changed }];
}

/** Returns the differences between two descriptions, without secret values. */
export const compareSettings = (before: Description, after: Description): SettingChange[] =>
  SETTING_ROWS.flatMap((row) =>
    compareItems(row.key, itemsOf(row, before[row.key]), itemsOf(row, after[row.key])),
  );

/** Returns what an operation changes about an app's settings. Its nodes are reported separately. */
export function settingChangesOf(before: AppState | undefined, after: AppState): SettingChange[] {
  const old = before ? effectiveSettingsOf(before) : collect((row) => row.fallback?.(after));
  return compareSettings(old, effectiveSettingsOf(after)).filter(
    ({ key }) => key !== 'master' && key !== 'replica',
  );
}
