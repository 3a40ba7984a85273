// Applies changes to an app's description. It stores nothing.

import { isDeepStrictEqual } from 'node:util';
import { load } from 'js-yaml';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { innermostIssues } from '../definition/refine.ts';
import { userSettingsOf } from '../model.ts';
import { type AppRecord, recordSchema } from '../record.ts';
import { type AppSettings, appSettingsSchema } from '../settings/settings.ts';
import { concealSettings, defaultOf } from './describe.ts';
import { normalizeRule, withPasswordHashes } from './protect-row.ts';
import { type AppState, type SettingRow, type WriteContext, withFields } from './row.ts';
import { type Description, SETTING_ROWS, settingsShape } from './table.ts';

const changesSchema = z.strictObject(settingsShape((row) => row.write));

/** Twice the limit for an app's variables. */
const MAX_CHANGES_CHARS = 512 * 1024;

/**
 * Parses the `settings` of a request, which is a YAML or JSON mapping.
 * @throws CoveyError `invalid`, which quotes no value that may be secret
 */
export function parseSettingChanges(text: string | undefined): Description {
  if (!text) return {};
  const invalid = (reason: string) =>
    new CoveyError('invalid', `The settings are invalid: ${reason}.`, {
      hint: 'See docs/reference/app-settings.md.',
    });
  if (text.length > MAX_CHANGES_CHARS) throw invalid(`they have more than ${MAX_CHANGES_CHARS} characters`);
  let document: unknown;
  try {
    document = load(text, { maxAliases: 0 });
  } catch (thrown) {
    throw invalid(asCoveyError(thrown).message.split('\n', 1).join());
  }
  const { data, error } = changesSchema.safeParse(document);
  if (data) return data;
  throw invalid(
    error.issues
      .flatMap(innermostIssues)
      .map(({ path, message }) => [path.join('.'), message].filter(Boolean).join(': '))
      .join('; '),
  );
}

/** Returns the changes to the settings with one lifetime. */
export const changesOf = (changes: Description, lifetime: SettingRow['lifetime']): Description =>
  Object.fromEntries(
    SETTING_ROWS.flatMap((row) =>
      row.lifetime === lifetime && changes[row.key] !== undefined ? [[row.key, changes[row.key]]] : [],
    ),
  );

/**
 * Returns the state after the changes. Every change of a description passes through here.
 * @throws CoveyError those of the rows
 */
export async function applySettingChanges(
  state: AppState,
  changes: Description,
  context: WriteContext,
): Promise<AppState> {
  let current = state;
  for (const row of SETTING_ROWS) {
    const given = changes[row.key];
    if (given === undefined || !row.write) continue;
    const value = given ?? defaultOf(row, current);
    if (isDeepStrictEqual(value, row.read(current))) continue;
    if (row.lifetime === 'release' && row.compose !== 'first-deploy' && !userSettingsOf(state.record))
      throw new CoveyError(
        'refused',
        `Cannot set \`${row.key}\` of ${state.name}, because \`covey up\` did not create it.`,
        {
          hint: `Run \`covey app adopt ${state.name}\` to convert it with its data, or edit its compose file.`,
        },
      );
    current = await row.write(current, value, context);
  }
  return current;
}

/** Returns the state whose record has the `x-covey` of its new release. Passwords are stored as hashes. */
export async function withDeclared(state: AppState, declared: Description = {}): Promise<AppState> {
  const earlier: Description = state.record.declared ?? {};
  const protect =
    declared.protect &&
    (await withPasswordHashes(declared.protect.map(normalizeRule), earlier.protect ?? []));
  const stored = { ...concealSettings(declared), ...(protect && { protect }) };
  const isNeeded = Object.keys(stored).length > 0 || state.record.declared;
  return isNeeded ? withFields(state, { declared: stored }) : state;
}

/**
 * Returns the changes for the `merged` keys that differ between two releases. Whatever a command has changed
 * meanwhile stays, unless the compose file changes the same item.
 */
export function declaredChanges(earlier: AppRecord['declared'], state: AppState): Description {
  const entries = SETTING_ROWS.filter(({ compose }) => compose === 'merged').flatMap((row) => {
    const [old, next] = [earlier?.[row.key], state.record.declared?.[row.key]];
    if (isDeepStrictEqual(old, next)) return [];
    const { idOf } = row as SettingRow<unknown[]>;
    if (!idOf) return [[row.key, next ?? null]];
    const missingIn = (all: unknown, some: unknown) =>
      [some ?? []].flat().filter((item) => ![all].flat().some((each) => isDeepStrictEqual(each, item)));
    const added = missingIn(old, next);
    const replaced = [...missingIn(next, old), ...added].map(idOf);
    return [
      [row.key, [...[row.read(state)].flat().filter((item) => !replaced.includes(idOf(item))), ...added]],
    ];
  });
  return Object.fromEntries(entries);
}

/** The record fields of `app` settings that code outside the table sets. */
export type SettingFields = Partial<
  Pick<
    AppRecord,
    'protection' | 'port_protection' | 'protection_goal' | 'links' | 'blocks' | 'rate_limits' | 'concurrency'
  >
>;

/**
 * Returns the record fields that store the settings which outlive releases.
 * @param isCopy selects those that an app gets if it is restored under another name
 */
export const settingFieldsOf = (record: SettingFields, isCopy = false): SettingFields =>
  Object.fromEntries(
    SETTING_ROWS.flatMap(({ fields = [], isCopied }) => (isCopied || !isCopy ? fields : []))
      .filter((field) => Object(record)[field])
      .map((field) => [field, Object(record)[field]]),
  );

/** Returns a state for the settings of a release. They need little of a record, so a new app has one too. */
export function releaseStateOf(name: string, fields: Partial<AppRecord> = {}): AppState {
  const record = { ...recordSchema.parse({ repo_url: '-', branch: '-', master: '-' }), ...fields };
  return { name, record, keys: {}, variables: [], apps: [], targetOf: () => undefined };
}

export const applyToRelease = (state: AppState, changes: Description): Promise<AppState> =>
  applySettingChanges(state, changesOf(changes, 'release'), {
    caller: undefined,
    tenant: undefined,
    isClusterTooSmall: false,
    now: 0,
  });

/** Returns the settings of a release with the changes, except those to its variables. */
export async function withReleaseChanges(
  app: string,
  current: AppSettings | undefined,
  changes: Description,
): Promise<AppSettings> {
  const settings = current ?? appSettingsSchema.parse({});
  // Without its hosts, the app would seem to have no default domain.
  const state = releaseStateOf(app, { settings, domains: settings.domains.map(({ host }) => host) });
  const changed = await applyToRelease(state, { ...changes, variables: undefined, 'env-files': undefined });
  return changed.record.settings ?? settings;
}
