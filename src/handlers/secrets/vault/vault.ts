import { hkdfSync, randomUUID } from 'node:crypto';
import { SECRET_KEY, SECRET_PREFIX, SECRET_REST_PREFIX } from '../../../app/keys.ts';
import type { Kv, KvEntry, KvOp } from '../../../consul/kv.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import {
  decryptSecret,
  encryptSecret,
  type SecretHolder,
  type SecretId,
  type SecretKey,
  secretPathOf,
} from './cipher.ts';
import {
  type ActiveSecretKey,
  parseActiveSecretKey,
  parseStoredSecret,
  type StoredSecret,
  secretIdOf,
} from './stored-secret.ts';

/**
 * The maximum length of the ciphertext in one Consul key. A transaction is limited to 512 KiB, and
 * encodes its values in base64 once more.
 */
const MAX_INLINE_CHARS = 350_000;

/** Access to the encryption keys, on this node and on the other nodes. */
export interface SecretKeys {
  /**
   * Returns the key, and fetches it from another node if this node does not have it. Errors:
   * `unavailable` if no node provides it.
   */
  of(fingerprint: string, signal: AbortSignal): Promise<SecretKey>;
  /** Generates a key and stores it on this node's disk. */
  make(): Promise<SecretKey>;
  /**
   * Makes every live node fetch a key that this node has. Returns a message for each node that
   * failed.
   */
  spread(fingerprint: string, signal: AbortSignal): Promise<string[]>;
}

/**
 * The secrets of all apps. They are stored in Consul, encrypted with a key that only the nodes
 * have.
 */
export interface Vault {
  /** Returns an app's secrets by name, without decrypting them. */
  list(holder: SecretHolder, signal: AbortSignal): Promise<Map<string, StoredSecret>>;
  /** Returns all owners that have secrets for an app with this name. */
  holders(app: string, signal: AbortSignal): Promise<SecretHolder[]>;
  /** Returns the stored secret with its complete ciphertext, or undefined if it does not exist. */
  find(secretId: SecretId, signal: AbortSignal): Promise<StoredSecret | undefined>;
  /**
   * Returns the decrypted value. Errors: `invalid`, and `unavailable` if no node provides the key.
   */
  open(secretId: SecretId, stored: StoredSecret, signal: AbortSignal): Promise<Buffer>;
  /** @param changed the time of the change, in unix milliseconds. Default: now */
  set(secretId: SecretId, value: Buffer, by: string, signal: AbortSignal, changed?: number): Promise<void>;
  /** Returns whether the secret existed. */
  remove(secretId: SecretId, signal: AbortSignal): Promise<boolean>;
  /**
   * Derives a secret from `purpose` and the cluster's key. Nothing is stored, because every node
   * can derive it again.
   * @param fingerprint selects the key. If undefined, the current key is used and returned as
   * `key`.
   */
  derive(
    purpose: string,
    fingerprint: string | undefined,
    signal: AbortSignal,
  ): Promise<{ key: string; secret: string }>;
  /** Re-encrypts all secrets with a new key. Calling it again finishes an interrupted rotation. */
  rotate(signal: AbortSignal): Promise<{ secrets: number; fingerprint: string }>;
}

type ActiveKeyEntry = ActiveSecretKey & { index: number };

export function createVault({ node, kv, keys }: { node: string; kv: Kv; keys: SecretKeys }): Vault {
  const keyOf = (secretId: SecretId) => `${SECRET_PREFIX}${secretPathOf(secretId)}`;
  const overflowPrefixOf = (secretId: SecretId) => `${SECRET_REST_PREFIX}${secretPathOf(secretId)}/`;
  const read = ({ key, value }: KvEntry) => parseStoredSecret(key, value);

  async function readActiveKey(signal: AbortSignal): Promise<ActiveKeyEntry | undefined> {
    const entry = await kv.get(SECRET_KEY, { signal, consistent: true });
    return entry && { ...parseActiveSecretKey(entry.value), index: entry.modifyIndex };
  }

  /**
   * Publishes which key is active. Returns false if the entry has changed since `index` was read.
   */
  async function publishActiveKey(
    next: Omit<ActiveSecretKey, 'node'>,
    index: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const value = JSON.stringify({ ...next, node }, null, 2);
    return (await kv.cas(SECRET_KEY, value, index, signal)) !== undefined;
  }

  /** Returns the key for new writes. The first node that needs a key generates it. */
  async function currentKey(signal: AbortSignal): Promise<{ active: ActiveKeyEntry; key: SecretKey }> {
    for (;;) {
      const active = await readActiveKey(signal);
      if (active) return { active, key: await keys.of(active.next ?? active.fingerprint, signal) };
      const { fingerprint } = await keys.make();
      // A node that is down fetches the key when it is back.
      await keys.spread(fingerprint, signal);
      await publishActiveKey({ fingerprint }, 0, signal);
    }
  }

  /**
   * Returns false, and changes nothing, if the secret or the active key was changed concurrently.
   */
  async function write(
    secretId: SecretId,
    value: Buffer,
    options: Pick<StoredSecret, 'changed' | 'by'> & { index?: number },
    signal: AbortSignal,
  ): Promise<boolean> {
    const { index, ...metadata } = options;
    const { active, key } = await currentKey(signal);
    const { data, ...encrypted } = encryptSecret(key, secretId, value);
    const rest = `${overflowPrefixOf(secretId)}${randomUUID()}`;
    const isLong = data.length > MAX_INLINE_CHARS;
    const restIndex = isLong ? await kv.put(rest, data.slice(MAX_INLINE_CHARS), signal) : 0;
    const stored: StoredSecret = {
      ...encrypted,
      data: data.slice(0, MAX_INLINE_CHARS),
      ...(isLong && { rest }),
      ...metadata,
    };
    const pair = { key: keyOf(secretId), value: JSON.stringify(stored) };
    const { ok } = await kv.transaction(
      [
        { op: 'check-index', key: SECRET_KEY, index: active.index },
        // A concurrent write of the same secret may have swept the overflow key.
        ...(isLong ? [{ op: 'check-index' as const, key: rest, index: restIndex }] : []),
        index === undefined ? { op: 'set', ...pair } : { op: 'cas', ...pair, index },
      ],
      signal,
    );
    await sweep(secretId, signal);
    return ok;
  }

  /**
   * Deletes the secret's unused overflow keys, unless the secret is written concurrently. This
   * makes a write fail that has stored its overflow key but has not committed yet. That write is
   * retried.
   */
  async function sweep(secretId: SecretId, signal: AbortSignal): Promise<void> {
    const overflowEntries = await kv.list(overflowPrefixOf(secretId), { signal });
    if (overflowEntries.length === 0) return;
    const entry = await kv.get(keyOf(secretId), { signal, consistent: true });
    const needed = entry && read(entry).rest;
    const unchangedCheck: KvOp = entry
      ? { op: 'check-index', key: entry.key, index: entry.modifyIndex }
      : { op: 'check-not-exists', key: keyOf(secretId) };
    for (const { key, modifyIndex: index } of overflowEntries)
      if (key !== needed) await kv.transaction([unchangedCheck, { op: 'delete-cas', key, index }], signal);
  }

  async function readComplete(entry: KvEntry, signal: AbortSignal): Promise<StoredSecret | undefined> {
    const { rest, ...stored } = read(entry);
    if (rest === undefined) return stored;
    const overflow = await kv.get(rest, { signal, consistent: true });
    return overflow && { ...stored, data: stored.data + overflow.value };
  }

  const find: Vault['find'] = async (secretId, signal) => {
    for (let seen = 0; ;) {
      const entry = await kv.get(keyOf(secretId), { signal, consistent: true });
      const stored = entry && (await readComplete(entry, signal));
      if (entry === undefined || stored !== undefined) return stored;
      // The secret was changed between the two reads, unless its index is the same as last time.
      if (entry.modifyIndex === seen)
        throw new CoveyError(
          'invalid',
          `Part of the secret ${secretId.name} of ${secretId.app} is missing in Consul.`,
          {
            hint: `Set it again with \`covey secret set ${secretId.app} ${secretId.name}\`.`,
          },
        );
      seen = entry.modifyIndex;
    }
  };

  const open: Vault['open'] = async (secretId, stored, signal) =>
    decryptSecret(await keys.of(stored.key, signal), secretId, stored);

  /** Re-encrypts a secret with the active key, unless it was written concurrently. */
  async function reencrypt(entry: KvEntry, signal: AbortSignal): Promise<void> {
    const secretId = secretIdOf(entry.key);
    const stored = await find(secretId, signal);
    if (stored === undefined) return;
    const value = await open(secretId, stored, signal).catch((thrown) => {
      const { code, message } = asCoveyError(thrown);
      const { app, name } = secretId;
      throw new CoveyError(code, `Cannot re-encrypt the secret ${name} of ${app}: ${message}`, {
        cause: thrown,
        hint: `Set it again with \`covey secret set ${app} ${name}\`, or delete it with \`docker exec covey-consul consul kv delete ${entry.key}\` on a node. Then run \`covey secret rotate\` again.`,
      });
    });
    const { changed, by } = stored;
    await write(secretId, value, { changed, by, index: entry.modifyIndex }, signal);
  }

  const rotate: Vault['rotate'] = async (signal) => {
    const { active } = await currentKey(signal);
    const next = active.next ?? (await keys.make()).fingerprint;
    // Another node may have started the rotation, so this node may have to fetch the key.
    await keys.of(next, signal);
    const failures = await keys.spread(next, signal);
    if (failures.length > 0)
      throw new CoveyError('refused', joinSentences(['Not all nodes have the new key yet.', ...failures]), {
        hint: 'Repair or stop these nodes, then run `covey secret rotate` again. No secret is lost.',
      });
    if (active.next === undefined) {
      const { fingerprint, index } = active;
      if (!(await publishActiveKey({ fingerprint, next }, index, signal))) return rotate(signal);
    }
    const reencrypted = new Set<string>();
    for (;;) {
      const now = await readActiveKey(signal);
      // Another call may have finished the rotation.
      if (now?.next !== next) return { secrets: reencrypted.size, fingerprint: next };
      const entries = await kv.list(SECRET_PREFIX, { signal, consistent: true });
      const old = entries.filter((entry) => read(entry).key !== next);
      for (const entry of old) {
        await reencrypt(entry, signal);
        reencrypted.add(entry.key);
      }
      // No write can use the old key once `next` is published, so the rotation is complete.
      if (old.length === 0) await publishActiveKey({ fingerprint: next }, now.index, signal);
    }
  };

  return {
    list: async (holder, signal) => {
      const prefix = keyOf({ ...holder, name: '' });
      const entries = await kv.list(prefix, { signal, consistent: true });
      return new Map(entries.map((entry) => [entry.key.slice(prefix.length), read(entry)]));
    },
    holders: async (app, signal) => {
      const entries = await kv.list(`${SECRET_PREFIX}${app}/`, { signal, consistent: true });
      const owners = new Set(entries.map(({ key }) => secretIdOf(key).owner));
      return [...owners].map((owner) => ({ app, owner }));
    },
    find,
    open,
    set: async (secretId, value, by, signal, changed = Date.now()) => {
      while (!(await write(secretId, value, { changed, by }, signal))) signal.throwIfAborted();
    },
    remove: async (secretId, signal) => {
      const exists = (await kv.get(keyOf(secretId), { signal, consistent: true })) !== undefined;
      if (exists) await kv.remove(keyOf(secretId), undefined, signal);
      await sweep(secretId, signal);
      return exists;
    },
    derive: async (purpose, fingerprint, signal) => {
      const key = fingerprint ? await keys.of(fingerprint, signal) : (await currentKey(signal)).key;
      const secret = Buffer.from(hkdfSync('sha256', key.bytes, '', purpose, 32)).toString('hex');
      return { key: key.fingerprint, secret };
    },
    rotate,
  };
}
