import { randomUUID } from 'node:crypto';
import {
  BASE_DOMAIN_KEY,
  CLUSTER_APP_NAME,
  CLUSTER_SETTINGS_KEY,
  SETTING_SECRET_PREFIX,
} from '../../app/keys.ts';
import { clientAddressesOf } from '../../app/protection.ts';
import { parseBlock } from '../../app/traffic.ts';
import { loadBaseDomain } from '../../cluster/base-domain.ts';
import { loadRecords } from '../../cluster/records.ts';
import {
  addressListNameOf,
  CLUSTER_SETTING_KEYS,
  isSecretSetting,
  parseSettingKey,
} from '../../config/cluster-keys.ts';
import type { Kv, KvEntry, KvOp } from '../../consul/kv.ts';
import { updateKey } from '../../consul/update-key.ts';
import { blockLinesOf, withBlocks } from '../../lib/blocks.ts';
import { formatSize } from '../../lib/bytes.ts';
import { HOUR_MS } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Vault } from '../secrets/index.ts';
import {
  loadSettingsDocument,
  missingSettingSecretError,
  parseSettingsDocument,
  type SettingsDocument,
  type StoredSetting,
  settingSecretId,
} from './document.ts';
import type { SettingsCache } from './node/cache.ts';
import { assertSettingsComplete, type ValidatedSetting, validateSetting } from './values/validate.ts';

const MAX_SETTINGS = 100;
/** A Consul transaction is limited to 512 KiB, and encodes its values in base64. */
const MAX_DOCUMENT_BYTES = 256 * 1024;

interface SettingsChange {
  set: Readonly<Record<string, string>>;
  unset: readonly string[];
  /** Changes to single entries of the setting `block`. */
  block?: readonly string[];
}

/** The cluster's settings in Consul. If Consul has lost them, this node's cache takes their place. */
export interface SettingsStore {
  /** Returns all settings, including the base domain, which has its own Consul key. */
  list(signal: AbortSignal): Promise<{ settings: SettingsDocument; isInConsul: boolean }>;
  /** Returns the complete value of a listed setting. Errors: `not-found`, those of `Vault.open`. */
  reveal(key: string, setting: StoredSetting, signal: AbortSignal): Promise<string>;
  /** Validates a change and stores all of it or nothing. Errors: `invalid`, `not-found`, `refused`. */
  change(change: SettingsChange, by: string, signal: AbortSignal): Promise<void>;
}

export function createSettingsStore(deps: {
  kv: Kv;
  vault: Vault;
  cache: Pick<SettingsCache, 'get' | 'reveal'>;
  /** The peers have no certificates, so they cannot exchange encryption keys. */
  insecure: boolean;
  logger: Logger;
}): SettingsStore {
  const { kv, vault, cache, insecure, logger } = deps;

  /**
   * Removes the secrets that a change has replaced, and those of interrupted changes. A recent one
   * may belong to a change that is still running.
   */
  async function removeUnusedSecrets(replaced: SettingsDocument, signal: AbortSignal): Promise<void> {
    const stored = await vault.list({ app: CLUSTER_APP_NAME }, signal);
    const current = await loadSettingsDocument(kv, signal);
    for (const [name, { changed }] of stored) {
      const isIn = (settings: SettingsDocument) =>
        Object.values(settings).some(({ secret }) => secret === name);
      if (!name.startsWith(SETTING_SECRET_PREFIX) || !current || isIn(current.settings)) continue;
      if (isIn(replaced) || changed < Date.now() - HOUR_MS) await vault.remove(settingSecretId(name), signal);
    }
  }

  /** Writes the document together with `others`, and returns the previous document. */
  async function writeDocument(
    { values, removed, blocks, by, others }: ValidatedChange & { by: string; others: readonly KvOp[] },
    signal: AbortSignal,
  ): Promise<SettingsDocument> {
    const added: SettingsDocument = {};
    for (const [key, { text, summary = '' }] of values) {
      const content = isSecretSetting(key)
        ? { value: summary, secret: `${SETTING_SECRET_PREFIX}${randomUUID()}` }
        : { value: text };
      added[key] = { ...content, changed: Date.now(), by };
    }
    let settings: SettingsDocument = {};
    const update = async (entry: KvEntry | undefined) => {
      settings = entry ? parseSettingsDocument(entry.value) : cache.get().settings;
      // A typing error must not look as if a credential had been removed.
      const unknown = removed.find((key) => !CLUSTER_SETTING_KEYS.includes(key) && !(key in settings));
      if (unknown !== undefined)
        throw new CoveyError('not-found', `The cluster has no setting \`${unknown}\`.`, {
          hint: 'Run `covey cluster config list` to list the settings.',
        });
      const next = withBlockChanges({ ...settings, ...added }, blocks, by);
      const entries = Object.entries(next).filter(([key]) => !removed.includes(key));
      const value = JSON.stringify(Object.fromEntries(entries), null, 2);
      assertSettingsComplete(entries.map(([key]) => key));
      if (entries.length > MAX_SETTINGS || Buffer.byteLength(value) > MAX_DOCUMENT_BYTES)
        throw tooLargeError();
      for (const [key, { secret }] of entries) {
        if (secret === undefined) continue;
        // If Consul has lost the document, it may have lost the secrets too.
        const text = values.get(key)?.text ?? (entry ? undefined : await cache.reveal(key));
        if (text !== undefined) await vault.set(settingSecretId(secret), Buffer.from(text), by, signal);
      }
      return value;
    };
    await updateKey(kv, CLUSTER_SETTINGS_KEY, update, { signal, others, rejectedError });
    return settings;
  }

  return {
    list: async (signal) => {
      const stored = await loadSettingsDocument(kv, signal);
      const value = await loadBaseDomain(kv, signal);
      const { settings } = stored ?? cache.get();
      return {
        settings: value === '' ? settings : { ...settings, baseDomain: { value, changed: 0, by: '' } },
        isInConsul: stored !== undefined,
      };
    },
    reveal: async (key, { value, secret }, signal) => {
      if (secret === undefined) return value;
      const stored = await vault.find(settingSecretId(secret), signal);
      if (stored) return `${await vault.open(settingSecretId(secret), stored, signal)}`;
      if (cache.get().settings[key]?.secret === secret) return await cache.reveal(key);
      throw missingSettingSecretError(key);
    },
    change: async (change, by, signal) => {
      const { values, removed, blocks } = await validateChange(change, signal);
      const set = [...values.keys()];
      if (insecure && set.some(isSecretSetting))
        throw new CoveyError('refused', 'Secret settings cannot be shared between nodes without TLS.', {
          hint: 'Enable TLS (see docs/guides/node-certificates.md), or configure each node in /etc/covey.',
        });
      await assertAddressListsUnused(kv, removed, signal);
      const others: KvOp[] = removed.includes('baseDomain') ? [{ op: 'delete', key: BASE_DOMAIN_KEY }] : [];
      const baseDomain = values.get('baseDomain');
      if (baseDomain) others.push({ op: 'set', key: BASE_DOMAIN_KEY, value: baseDomain.text });
      values.delete('baseDomain');
      const replaced = await writeDocument({ values, removed, blocks, by, others }, signal);
      logger.info({ by, set, unset: removed }, 'Changed the cluster settings');
      await removeUnusedSecrets(replaced, signal).catch((thrown) =>
        logger.warn(`Cannot remove the secrets of earlier settings: ${asCoveyError(thrown).message}`),
      );
    },
  };
}

interface ValidatedChange {
  values: Map<string, ValidatedSetting>;
  removed: string[];
  blocks: string[];
}

function withBlockChanges(
  settings: SettingsDocument,
  changes: readonly string[],
  by: string,
): SettingsDocument {
  if (changes.length === 0) return settings;
  const { block, ...others } = settings;
  const value = withBlocks(blockLinesOf(block?.value ?? ''), changes, Date.now()).join('\n');
  return value === '' ? others : { ...others, block: { value, changed: Date.now(), by } };
}

async function validateChange(
  { set, unset, block = [] }: SettingsChange,
  signal: AbortSignal,
): Promise<ValidatedChange> {
  const keys = [...Object.keys(set), ...unset, ...(block.length > 0 ? ['block'] : [])].map(parseSettingKey);
  if (keys.length > MAX_SETTINGS) throw tooLargeError();
  if (keys.length === 0 || new Set(keys).size < keys.length)
    throw new CoveyError('invalid', 'The request changes no setting, or changes one twice.', {
      hint: 'Specify each setting once.',
    });
  const values = new Map<string, ValidatedSetting>();
  for (const [key, text] of Object.entries(set))
    values.set(parseSettingKey(key), await validateSetting(key, text, signal));
  return { values, removed: unset.map(parseSettingKey), blocks: block.map(parseBlock) };
}

/** The sites and ports that use a removed list would reject its clients. Errors: `refused`. */
async function assertAddressListsUnused(kv: Kv, keys: readonly string[], signal: AbortSignal): Promise<void> {
  const lists = keys.flatMap((key) => addressListNameOf(key) ?? []);
  if (lists.length === 0) return;
  const { readable } = await loadRecords(kv, signal);
  for (const list of lists) {
    const apps = readable.flatMap(({ name, record }) =>
      clientAddressesOf(record).includes(list) ? name : [],
    );
    if (apps.length > 0)
      throw new CoveyError('refused', `The address list ${list} is in use by ${apps.join(', ')}.`, {
        hint: `Run \`covey domain list ${apps[0]}\` to see the rules, and replace them with \`covey domain protect APP\` first.`,
      });
  }
}

const tooLargeError = (): CoveyError =>
  new CoveyError(
    'invalid',
    `A cluster can have at most ${MAX_SETTINGS} settings, with ${formatSize(MAX_DOCUMENT_BYTES)} in total.`,
    {
      hint: 'Remove unused settings with `covey cluster config remove KEY`.',
    },
  );

const rejectedError = (reason: string): CoveyError =>
  new CoveyError('failed', `Consul did not store the settings: ${reason}.`, {
    hint: 'Run `covey node doctor` to check Consul.',
  });
