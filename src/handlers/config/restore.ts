import { isDeepStrictEqual } from 'node:util';
import { CLUSTER_APP_NAME, CLUSTER_SETTINGS_KEY } from '../../app/keys.ts';
import { splitSettingKey } from '../../config/cluster-keys.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { ListSettingParts, RestorablePart } from '../backups/index.ts';
import { parseSettingsDocument, type SettingsDocument } from './document.ts';
import type { SettingsStore } from './store.ts';

/** Settings that describe one server are restored together, so that two servers are never mixed. */
function partNameOf(key: string): string {
  if (splitSettingKey(key).group === 'login') return 'login';
  return key === 'acme.caRoot' ? 'acme.ca' : key;
}

const entriesOf = (settings: SettingsDocument, part: string) =>
  Object.entries(settings).filter(([key]) => partNameOf(key) === part);

/** Returns the function that compares the settings in a backup of Consul's data with the cluster's. */
export function createSettingPartsLister(store: SettingsStore): ListSettingParts {
  return async ({ entries, secrets }, by, signal) => {
    const entry = entries.find(({ key }) => key === CLUSTER_SETTINGS_KEY);
    if (entry === undefined) return [];
    let saved: SettingsDocument;
    try {
      saved = parseSettingsDocument(entry.value);
    } catch (cause) {
      // The rest of the backup must remain restorable.
      const error = new CoveyError('invalid', 'The settings in the backup are unreadable.', { cause });
      return [
        {
          kind: 'setting',
          name: 'config',
          differs: false,
          about: 'unreadable',
          restore: () => Promise.reject(error),
        },
      ];
    }
    const { settings, isInConsul } = await store.list(signal);
    const savedSecret = (name: string): string | undefined =>
      secrets.find(({ place }) => place.app === CLUSTER_APP_NAME && place.name === name)?.value.toString();
    const parts: RestorablePart[] = [];
    for (const name of new Set(Object.keys(saved).toSorted().map(partNameOf))) {
      const set = Object.fromEntries(
        entriesOf(saved, name).map(([key, { value, secret }]) => [
          key,
          secret ? (savedSecret(secret) ?? '') : value,
        ]),
      );
      const existing = entriesOf(settings, name);
      const current: Record<string, unknown> = {};
      // A secret whose encryption key is lost is treated as a different value.
      for (const [key, setting] of existing)
        current[key] = await store.reveal(key, setting, signal).catch(() => signal.throwIfAborted());
      const isSame = isDeepStrictEqual(current, set);
      if (isSame && isInConsul) continue;
      const restore = async (): Promise<boolean> => {
        if (Object.values(set).includes(''))
          throw new CoveyError('not-found', 'Its secret is missing from the backup.');
        if (!isDeepStrictEqual(entriesOf((await store.list(signal)).settings, name), existing)) return false;
        const unset = Object.keys(current).filter((key) => !(key in set));
        await store.change({ set, unset }, `${by}: restore`, signal);
        return true;
      };
      parts.push({ kind: 'setting', name, differs: existing.length > 0 && !isSame, about: '', restore });
    }
    return parts;
  };
}
