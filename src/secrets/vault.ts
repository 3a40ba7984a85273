import { hkdfSync, randomUUID } from 'node:crypto';
import { SECRET_KEY, SECRET_PREFIX, SECRET_REST_PREFIX } from '../app/keys.ts';
import type { Kv, KvEntry, KvOp } from '../consul/kv.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { decrypt, encrypt, type Holder, type Place, pathOf, type SecretKey } from './cipher.ts';
import { type AgreedKey, type Kept, parseAgreed, parseKept, placeOf } from './kept.ts';

/** As Docker's own secrets. */
export const MOST_BYTES = 500 * 1024;

/**
 * Characters in one key: Consul takes 512 KiB in a transaction, in which they are base64 once more.
 */
const PART = 350_000;

/** The keys that secrets are encrypted by, of this node and of the others. */
export interface Keys {
  /** The key, from another node where this one lacks it. Errors: `unavailable` nobody gives it. */
  of(fingerprint: string, signal: AbortSignal): Promise<SecretKey>;
  /** A new one, which this node has on its disk. */
  make(): Promise<SecretKey>;
  /** Has each live node take one that this node has; names those that do not, and why. */
  spread(fingerprint: string, signal: AbortSignal): Promise<string[]>;
}

/** The secrets of all apps: encrypted in Consul, by a key that only nodes have. */
export interface Vault {
  /** What an app has, by name, without the values. */
  list(holder: Holder, signal: AbortSignal): Promise<Map<string, Kept>>;
  /** All that have secrets for an app of that name. */
  holders(app: string, signal: AbortSignal): Promise<Holder[]>;
  /** What is kept, all of it; undefined: there is no such secret. */
  find(place: Place, signal: AbortSignal): Promise<Kept | undefined>;
  /** The value. Errors: `invalid`, `unavailable` where no node gives the key. */
  open(place: Place, kept: Kept, signal: AbortSignal): Promise<Buffer>;
  set(place: Place, value: Buffer, by: string, signal: AbortSignal): Promise<void>;
  /** Whether there was one. */
  remove(place: Place, signal: AbortSignal): Promise<boolean>;
  /**
   * A secret of which nothing is kept: each node can make it anew of `purpose` and the cluster's
   * key. @param fingerprint that of the key; undefined: the one in use, and `key` says which it is
   */
  derive(
    purpose: string,
    fingerprint: string | undefined,
    signal: AbortSignal,
  ): Promise<{ key: string; secret: string }>;
  /** Encrypts all by a new key. The same again finishes what broke off. */
  rotate(signal: AbortSignal): Promise<{ secrets: number; fingerprint: string }>;
}

type Agreed = AgreedKey & { index: number };

export function createVault({ node, kv, keys }: { node: string; kv: Kv; keys: Keys }): Vault {
  const keyOf = (place: Place) => `${SECRET_PREFIX}${pathOf(place)}`;
  const restsOf = (place: Place) => `${SECRET_REST_PREFIX}${pathOf(place)}/`;
  const read = ({ key, value }: KvEntry) => parseKept(key, value);

  async function agreedKey(signal: AbortSignal): Promise<Agreed | undefined> {
    const entry = await kv.get(SECRET_KEY, { signal, consistent: true });
    return entry && { ...parseAgreed(entry.value), index: entry.modifyIndex };
  }

  /** Writes which key is meant. False: somebody else has, since it was read. */
  async function agree(next: Omit<AgreedKey, 'node'>, index: number, signal: AbortSignal): Promise<boolean> {
    const value = JSON.stringify({ ...next, node }, null, 2);
    return (await kv.cas(SECRET_KEY, value, index, signal)) !== undefined;
  }

  /** The key to write by. The first node that needs one makes it. */
  async function currentKey(signal: AbortSignal): Promise<{ agreed: Agreed; key: SecretKey }> {
    for (;;) {
      const agreed = await agreedKey(signal);
      if (agreed) return { agreed, key: await keys.of(agreed.next ?? agreed.fingerprint, signal) };
      const { fingerprint } = await keys.make();
      // One that is away takes it when it is back.
      await keys.spread(fingerprint, signal);
      await agree({ fingerprint }, 0, signal);
    }
  }

  /** False: somebody else wrote it, or another key is meant since; nothing is changed. */
  async function write(
    place: Place,
    value: Buffer,
    about: Pick<Kept, 'changed' | 'by'> & { index?: number },
    signal: AbortSignal,
  ): Promise<boolean> {
    const { index, ...more } = about;
    const { agreed, key } = await currentKey(signal);
    const { data, ...encrypted } = encrypt(key, place, value);
    const rest = `${restsOf(place)}${randomUUID()}`;
    const isLong = data.length > PART;
    const restIndex = isLong ? await kv.put(rest, data.slice(PART), signal) : 0;
    const kept: Kept = { ...encrypted, data: data.slice(0, PART), ...(isLong && { rest }), ...more };
    const what = { key: keyOf(place), value: JSON.stringify(kept) };
    const { ok } = await kv.transaction(
      [
        { op: 'check-index', key: SECRET_KEY, index: agreed.index },
        // Whoever wrote the same one meanwhile has removed it.
        ...(isLong ? [{ op: 'check-index' as const, key: rest, index: restIndex }] : []),
        index === undefined ? { op: 'set', ...what } : { op: 'cas', ...what, index },
      ],
      signal,
    );
    await sweep(place, signal);
    return ok;
  }

  /**
   * Removes the rests that nobody needs, unless the secret is written meanwhile. A write that is
   * not yet that far fails by it, and is done again.
   */
  async function sweep(place: Place, signal: AbortSignal): Promise<void> {
    const there = await kv.list(restsOf(place), { signal });
    if (there.length === 0) return;
    const entry = await kv.get(keyOf(place), { signal, consistent: true });
    const needed = entry && read(entry).rest;
    const isSame: KvOp = entry
      ? { op: 'check-index', key: entry.key, index: entry.modifyIndex }
      : { op: 'check-not-exists', key: keyOf(place) };
    for (const { key, modifyIndex: index } of there)
      if (key !== needed) await kv.transaction([isSame, { op: 'delete-cas', key, index }], signal);
  }

  async function whole(entry: KvEntry, signal: AbortSignal): Promise<Kept | undefined> {
    const { rest, ...kept } = read(entry);
    if (rest === undefined) return kept;
    const more = await kv.get(rest, { signal, consistent: true });
    return more && { ...kept, data: kept.data + more.value };
  }

  const find: Vault['find'] = async (place, signal) => {
    for (let seen = 0; ; ) {
      const entry = await kv.get(keyOf(place), { signal, consistent: true });
      const kept = entry && (await whole(entry, signal));
      if (entry === undefined || kept !== undefined) return kept;
      // It was changed between the two looks, unless nothing is new.
      if (entry.modifyIndex === seen)
        throw new CoveyError(
          'invalid',
          `Part of the secret ${place.name} of ${place.app} is missing in Consul.`,
          {
            hint: `Set it again with \`covey secret set ${place.app} ${place.name}\`.`,
          },
        );
      seen = entry.modifyIndex;
    }
  };

  const open: Vault['open'] = async (place, kept, signal) =>
    decrypt(await keys.of(kept.key, signal), place, kept);

  /** Writes one anew by the key that is meant now, unless somebody has. */
  async function renew(entry: KvEntry, signal: AbortSignal): Promise<void> {
    const place = placeOf(entry.key);
    const kept = await find(place, signal);
    if (kept === undefined) return;
    const value = await open(place, kept, signal).catch((thrown) => {
      const { code, message } = asCoveyError(thrown);
      const { app, name } = place;
      throw new CoveyError(code, `Cannot re-encrypt the secret ${name} of ${app}: ${message}`, {
        cause: thrown,
        hint: `Set it again with \`covey secret set ${app} ${name}\`, or delete it with \`consul kv delete ${entry.key}\`. Then run \`covey secret rotate\` again.`,
      });
    });
    const { changed, by } = kept;
    await write(place, value, { changed, by, index: entry.modifyIndex }, signal);
  }

  const rotate: Vault['rotate'] = async (signal) => {
    const { agreed } = await currentKey(signal);
    const next = agreed.next ?? (await keys.make()).fingerprint;
    // Who began may have been another node.
    await keys.of(next, signal);
    const without = await keys.spread(next, signal);
    if (without.length > 0)
      throw new CoveyError('refused', joinSentences(['Not all nodes have the new key yet.', ...without]), {
        hint: 'Repair or stop these nodes, then run `covey secret rotate` again. No secret is lost.',
      });
    if (agreed.next === undefined) {
      const { fingerprint, index } = agreed;
      if (!(await agree({ fingerprint, next }, index, signal))) return rotate(signal);
    }
    const renewed = new Set<string>();
    for (;;) {
      const now = await agreedKey(signal);
      // Another call may have ended it.
      if (now?.next !== next) return { secrets: renewed.size, fingerprint: next };
      const entries = await kv.list(SECRET_PREFIX, { signal, consistent: true });
      const old = entries.filter((entry) => read(entry).key !== next);
      for (const entry of old) {
        await renew(entry, signal);
        renewed.add(entry.key);
      }
      // Since the new one is meant nobody writes by the old one.
      if (old.length === 0) await agree({ fingerprint: next }, now.index, signal);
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
      const owners = new Set(entries.map(({ key }) => placeOf(key).owner));
      return [...owners].map((owner) => ({ app, owner }));
    },
    find,
    open,
    set: async (place, value, by, signal) => {
      while (!(await write(place, value, { changed: Date.now(), by }, signal))) signal.throwIfAborted();
    },
    remove: async (place, signal) => {
      const isThere = (await kv.get(keyOf(place), { signal, consistent: true })) !== undefined;
      if (isThere) await kv.remove(keyOf(place), undefined, signal);
      await sweep(place, signal);
      return isThere;
    },
    derive: async (purpose, fingerprint, signal) => {
      const key = fingerprint ? await keys.of(fingerprint, signal) : (await currentKey(signal)).key;
      const secret = Buffer.from(hkdfSync('sha256', key.bytes, '', purpose, 32)).toString('hex');
      return { key: key.fingerprint, secret };
    },
    rotate,
  };
}
