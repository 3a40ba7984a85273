import { storedSettingsOf } from '../app/description/describe.ts';
import type { AppState, WriteContext } from '../app/description/row.ts';
import { type Description, SETTING_ROWS } from '../app/description/table.ts';
import type { AppRecord, NamedRecord } from '../app/record.ts';
import type { Kv, KvOp } from '../consul/kv.ts';
import { findLinkTarget } from './links.ts';
import type { RecordedApp } from './view.ts';

const KEY_PREFIXES = SETTING_ROWS.flatMap(({ keyPrefix }) => keyPrefix ?? []);

/** Returns the state of an app as far as its record has it. */
export function appStateOf({ name, record }: NamedRecord, apps: readonly RecordedApp[]): AppState {
  const variables = (record.settings?.variables?.names ?? []).map(({ name, file }) => ({
    name,
    file,
    value: '',
  }));
  return { name, record, keys: {}, variables, apps, targetOf: (link) => findLinkTarget({ apps }, link) };
}

/** Returns the state of an app with its own Consul keys. */
export async function loadAppState(
  kv: Pick<Kv, 'get'>,
  app: NamedRecord,
  apps: readonly RecordedApp[],
  signal: AbortSignal,
): Promise<AppState> {
  const load = async (prefix: string) => [
    prefix,
    (await kv.get(`${prefix}${app.name}`, { signal, consistent: true }))?.value,
  ];
  return { ...appStateOf(app, apps), keys: Object.fromEntries(await Promise.all(KEY_PREFIXES.map(load))) };
}

/** Loads those keys for all apps, and returns a function that selects the keys of one. */
export async function loadAllAppKeys(
  kv: Pick<Kv, 'list'>,
  signal: AbortSignal,
): Promise<(app: string) => AppState['keys']> {
  const lists = await Promise.all(
    KEY_PREFIXES.map((prefix) => kv.list(prefix, { signal, consistent: true })),
  );
  const values = new Map(lists.flat().map(({ key, value }) => [key, value]));
  return (app) => Object.fromEntries(KEY_PREFIXES.map((prefix) => [prefix, values.get(`${prefix}${app}`)]));
}

/**
 * Returns a function that creates the writes of the changed keys for the commit. It reads them again, because
 * they also have progress that is written without the app's lock.
 */
export function appKeyWrites(kv: Pick<Kv, 'get'>, before: AppState, after: AppState, context: WriteContext) {
  const changed = SETTING_ROWS.filter(
    ({ keyPrefix = '' }) => before.keys[keyPrefix] !== after.keys[keyPrefix],
  );
  return async (record: AppRecord, signal: AbortSignal): Promise<KvOp[]> => {
    if (changed.length === 0) return [];
    const current = await loadAppState(kv, { name: after.name, record }, [], signal);
    return Promise.all(
      changed.map(async ({ keyPrefix = '', read, write }): Promise<KvOp> => {
        const key = `${keyPrefix}${after.name}`;
        const value = (await write?.(current, read(after), context))?.keys[keyPrefix];
        return value === undefined ? { op: 'delete', key } : { op: 'set', key, value };
      }),
    );
  };
}

/** Returns the settings of an app that are stored outside its record, for a backup. */
export async function loadKeySettings(
  kv: Pick<Kv, 'get'>,
  app: NamedRecord,
  signal: AbortSignal,
): Promise<Description> {
  const stored = storedSettingsOf(await loadAppState(kv, app, [], signal));
  return Object.fromEntries(
    SETTING_ROWS.flatMap(({ key, keyPrefix }) => (keyPrefix && key in stored ? [[key, stored[key]]] : [])),
  );
}
