import { CLUSTER_SETTINGS_KEY } from '../../../app/keys.ts';
import type { Kv } from '../../../consul/kv.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { poll } from '../../../lib/retry.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import type { Vault } from '../../secrets/index.ts';
import { loadSettingsDocument, missingSettingSecretError, settingSecretId } from '../document.ts';
import type { NodeSettings } from './apply.ts';
import type { CachedSettings } from './cache.ts';

/** How soon a failure is retried, and a `docker login` on the node is merged with the cluster's logins. */
const RECHECK_MS = 5_000;

/** Keeps this node's settings in sync with Consul. */
export interface SettingsSync {
  /** Reads the settings from Consul and applies them. A failure appears in `failures`. */
  refresh(signal: AbortSignal): Promise<void>;
  /** Returns the reasons why this node does not use the settings in Consul. */
  failures(): string[];
  run(signal: AbortSignal): Promise<void>;
}

export function createSettingsSync(deps: {
  kv: Pick<Kv, 'get' | 'watch'>;
  vault: Pick<Vault, 'find' | 'open'>;
  settings: Pick<NodeSettings, 'cache' | 'apply'>;
  logger: Logger;
}): SettingsSync {
  const { kv, vault, logger } = deps;
  const { cache, apply } = deps.settings;
  const locked = createKeyedLock();
  let failures: string[] = [];

  /** Updates the cache, and returns the failures. An unreadable secret retains its previous value. */
  async function download(signal: AbortSignal): Promise<string[]> {
    const stored = await loadSettingsDocument(kv, signal);
    const previous = cache.get();
    if (stored === undefined) return Object.keys(previous.settings).length === 0 ? [] : [SETTINGS_LOST];
    const next: CachedSettings = { settings: {}, secrets: {} };
    const unreadable: string[] = [];
    for (const [key, setting] of Object.entries(stored.settings)) {
      try {
        if (setting.secret !== undefined) {
          const id = settingSecretId(setting.secret);
          const encrypted = await vault.find(id, signal);
          if (encrypted === undefined) throw missingSettingSecretError(key);
          await vault.open(id, encrypted, signal); // fetches the encryption key if necessary
          next.secrets[id.name] = encrypted;
        }
        next.settings[key] = setting;
      } catch (thrown) {
        signal.throwIfAborted();
        const reason = `Cannot read \`${key}\`: ${asCoveyError(thrown).message}`;
        unreadable.push(
          joinSentences([reason, `If this persists, run \`covey cluster config set ${key}\`.`]),
        );
        const last = previous.settings[key];
        const encrypted = previous.secrets[last?.secret ?? ''];
        if (last?.secret === undefined || encrypted === undefined) continue;
        next.settings[key] = last;
        next.secrets[last.secret] = encrypted;
      }
    }
    await cache.set(next);
    return unreadable;
  }

  async function update(readsConsul: boolean, signal: AbortSignal): Promise<void> {
    const found: string[] = [];
    try {
      if (readsConsul || failures.length > 0) found.push(...(await download(signal)));
    } catch (thrown) {
      signal.throwIfAborted();
      const { message, hint = '' } = asCoveyError(thrown);
      found.push(joinSentences([`Cannot update this node's copy of the settings: ${message}`, hint]));
    }
    found.push(...(await apply()));
    for (const failure of found) if (!failures.includes(failure)) logger.error(failure);
    failures = found;
  }

  const refresh = (signal: AbortSignal): Promise<void> => locked('', () => update(true, signal), signal);

  return {
    refresh,
    failures: () => failures,
    run: async (signal) => {
      const polling = poll(
        () => locked('', () => update(false, signal), signal),
        {
          isAligned: true,
          intervalMs: RECHECK_MS,
          onError: ({ message }) => logger.error(`Cannot check the settings: ${message}`),
        },
        signal,
      );
      try {
        for await (const _ of kv.watch(CLUSTER_SETTINGS_KEY, signal)) await refresh(signal);
      } finally {
        await polling;
      }
    },
  };
}

const SETTINGS_LOST =
  'Consul has lost the cluster settings, so this node uses its own copy. To store that copy again, run `covey cluster config set KEY=VALUE` for any setting.';
