import { join } from 'node:path';
import { z } from 'zod';
import type { Logger } from '../../../lib/logger.ts';
import { logStateLoss, openStateFile } from '../../../lib/state-file.ts';
import { decryptSecret, openKeyring, storedSecretSchema } from '../../secrets/index.ts';
import { missingSettingSecretError, settingSecretId, settingsDocumentSchema } from '../document.ts';

const cachedSettingsSchema = z.object({
  settings: settingsDocumentSchema,
  /** The secrets that the settings name, encrypted as in Consul. */
  secrets: z.record(z.string(), storedSecretSchema),
});

export type CachedSettings = z.output<typeof cachedSettingsSchema>;

/** This node's copy of the cluster's settings. Reading it needs neither Consul nor another node. */
export interface SettingsCache {
  get(): CachedSettings;
  /** See `StateFile.set`. */
  set(settings: CachedSettings): Promise<void>;
  /** Returns the complete value of a cached setting. Errors: `not-found`, `invalid`. */
  reveal(key: string): Promise<string>;
}

export async function openSettingsCache(stateDir: string, logger: Logger): Promise<SettingsCache> {
  const keyring = openKeyring(stateDir);
  const file = await openStateFile(join(stateDir, 'cluster-settings.json'), {
    schema: cachedSettingsSchema,
    empty: { settings: {}, secrets: {} },
    loss: logStateLoss(logger, "this node lacks the cluster's settings until Consul responds"),
    sync: true,
  });
  return {
    get: file.value,
    set: file.set,
    reveal: async (key) => {
      const { settings, secrets } = file.value();
      const setting = settings[key];
      if (setting && setting.secret === undefined) return setting.value;
      const name = setting?.secret ?? '';
      const stored = secrets[name];
      const secretKey = stored && (await keyring.find(stored.key));
      if (!stored || !secretKey) throw missingSettingSecretError(key);
      return `${decryptSecret(secretKey, settingSecretId(name), stored)}`;
    },
  };
}
