import { z } from 'zod';
import { CLUSTER_APP_NAME, CLUSTER_SETTINGS_KEY, parseKeyValue } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { SecretId } from '../secrets/index.ts';

const storedSettingSchema = z.looseObject({
  /** The value. For a secret, the part that may be shown. */
  value: z.string(),
  /** The name of the encrypted value. Each value gets a new name, so that a change is atomic. */
  secret: z.string().optional(),
  /** When the setting was changed, in Unix milliseconds, and by whom. */
  changed: z.number(),
  by: z.string(),
});

export const settingsDocumentSchema = z.record(z.string(), storedSettingSchema);

export type StoredSetting = z.output<typeof storedSettingSchema>;

/** The value of `covey/config`: the settings by key. covey never deletes the Consul key. */
export type SettingsDocument = z.output<typeof settingsDocumentSchema>;

export const settingSecretId = (name: string): SecretId => ({ app: CLUSTER_APP_NAME, name });

/** Errors: `invalid`. */
export function parseSettingsDocument(text: string): SettingsDocument {
  const hint = `Run \`docker exec covey-consul consul kv delete ${CLUSTER_SETTINGS_KEY}\` on a node, then \`covey cluster config list\`. The nodes retain their settings.`;
  return parseKeyValue(CLUSTER_SETTINGS_KEY, text, settingsDocumentSchema, hint);
}

/** Returns undefined if no setting was ever stored, or if Consul has lost the settings. */
export async function loadSettingsDocument(
  kv: Pick<Kv, 'get'>,
  signal: AbortSignal,
): Promise<{ settings: SettingsDocument; index: number } | undefined> {
  const entry = await kv.get(CLUSTER_SETTINGS_KEY, { signal, consistent: true });
  return entry && { settings: parseSettingsDocument(entry.value), index: entry.modifyIndex };
}

export const missingSettingSecretError = (key: string): CoveyError =>
  new CoveyError('not-found', `The encrypted value of \`${key}\` or its encryption key is missing.`, {
    hint: `Run \`covey cluster config set ${key}\` or \`covey cluster config remove ${key}\`.`,
  });
