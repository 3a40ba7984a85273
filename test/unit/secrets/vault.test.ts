import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { newKey, type Place, type SecretKey } from '../../../src/secrets/cipher.ts';
import { createVault, type Keys, MOST_BYTES } from '../../../src/secrets/vault.ts';
import { plainKv } from '../../support/plain-kv.ts';

const { signal } = new AbortController();
const place: Place = { app: 'shop_master.ddb14', name: 'db-password' };
const VALUE = Buffer.from('correct horse battery staple\n');

/** A store, and one node's keys. */
function world() {
  const kv = plainKv();
  const ring = new Map<string, SecretKey>();
  const spread: string[] = [];
  const without: string[] = [];
  const keys: Keys = {
    of: async (fingerprint) => {
      const key = ring.get(fingerprint);
      if (key) return key;
      throw new CoveyError('unavailable', 'nobody gives it');
    },
    make: async () => {
      const key = newKey();
      ring.set(key.fingerprint, key);
      return key;
    },
    spread: async (fingerprint) => {
      spread.push(fingerprint);
      return without;
    },
  };
  const vault = createVault({ node: 'node1', kv, keys });
  const value = async (of = place) => {
    const kept = await vault.find(of, signal);
    return kept && vault.open(of, kept, signal);
  };
  const agreed = () => JSON.parse(kv.entries.get('covey/secret-key')?.value ?? '{}');
  return { kv, keys, vault, ring, spread, without, value, agreed };
}

it.each([
  ['text', VALUE],
  ['bytes that are no text', Buffer.from([0, 255, 10, 13, 0])],
  ['as much as there may be', randomBytes(MOST_BYTES)],
])('keeps %s, and nobody reads it in Consul', async (_, bytes) => {
  const { kv, vault, value } = world();
  await vault.set(place, bytes, 'alice', signal);
  expect((await value())?.equals(bytes)).toBe(true);
  expect(await vault.list(place, signal)).toMatchObject(new Map([['db-password', { by: 'alice' }]]));
  for (const each of kv.entries.values()) {
    expect(each.value.length).toBeLessThan(380_000);
    for (const shown of [
      bytes.toString('latin1'),
      bytes.toString('base64').slice(0, 40),
      bytes.toString('hex'),
    ])
      expect(each.value).not.toContain(shown);
  }
});

it('a value that was put in the place of another one is not read', async () => {
  const { kv, vault, value } = world();
  await vault.set(place, VALUE, 'alice', signal);
  const kept = kv.entries.get('covey/secrets/shop_master.ddb14/-/db-password')?.value ?? '';
  for (const other of [
    { ...place, app: 'blog_master.ddb14' },
    { ...place, name: 'other' },
    { ...place, owner: 'anna' },
  ]) {
    kv.write(`covey/secrets/${other.app}/${other.owner ?? '-'}/${other.name}`, kept);
    await expect(value(other)).rejects.toThrow(
      `Cannot decrypt the secret ${other.name} of ${other.app}: its stored value was modified.`,
    );
  }
});

it('what belongs to no value is removed, with each change and at the end', async () => {
  const { kv, vault, value } = world();
  const long = randomBytes(MOST_BYTES);
  const rests = () => [...kv.entries.keys()].filter((key) => key.startsWith('covey/secrets-rest/'));
  await vault.set(place, randomBytes(MOST_BYTES), 'alice', signal);
  await vault.set(place, long, 'alice', signal);
  expect([rests().length, (await value())?.equals(long)]).toEqual([1, true]);
  await Promise.all([1, 2, 3, 4].map(() => vault.set(place, long, 'alice', signal)));
  expect([rests().length, (await value())?.equals(long)]).toEqual([1, true]);
  kv.entries.delete(rests()[0] ?? '');
  await expect(value()).rejects.toThrow(
    'Part of the secret db-password of shop_master.ddb14 is missing in Consul.',
  );
  await vault.set(place, long, 'alice', signal);
  expect(await vault.remove(place, signal)).toBe(true);
  expect([rests(), await value(), await vault.remove(place, signal)]).toEqual([[], undefined, false]);
});

it('two that are set at once leave one whole', async () => {
  const { kv, keys, vault, value } = world();
  const [one, other] = [randomBytes(MOST_BYTES), randomBytes(MOST_BYTES)];
  const isReady = Promise.withResolvers<void>();
  const mayGoOn = Promise.withResolvers<void>();
  const hasWritten = Promise.withResolvers<void>();
  const slow = createVault({
    node: 'node2',
    keys,
    kv: {
      ...kv,
      // Its long part is there, and what names that comes while the other one clears up.
      transaction: async (...args) => {
        isReady.resolve();
        await mayGoOn.promise;
        return kv.transaction(...args).finally(hasWritten.resolve);
      },
    },
  });
  const slowly = slow.set(place, other, 'bob', signal);
  await isReady.promise;
  const get: typeof kv.get = async (...args) => {
    const entry = await kv.get(...args);
    if (entry?.key.startsWith('covey/secrets/')) {
      mayGoOn.resolve();
      await hasWritten.promise;
    }
    return entry;
  };
  await createVault({ node: 'node1', keys, kv: { ...kv, get } }).set(place, one, 'alice', signal);
  await slowly;
  expect((await value())?.equals(other)).toBe(true);
  expect((await vault.list(place, signal)).get('db-password')?.by).toBe('bob');
});

it('two nodes that need the first key at once agree on one', async () => {
  const { kv, keys, vault, ring, value, agreed } = world();
  const second = { ...place, name: 'second' };
  const other = createVault({ node: 'node2', kv, keys });
  await Promise.all([vault.set(place, VALUE, 'alice', signal), other.set(second, VALUE, 'bob', signal)]);
  expect(ring.size).toBe(2);
  const used = [...(await vault.list(place, signal)).values()].map(({ key }) => key);
  expect(used).toEqual([agreed().fingerprint, agreed().fingerprint]);
  expect([await value(), await value(second)]).toEqual([VALUE, VALUE]);
});

it('a new key takes the place of the old one for all values, with who changed them and when', async () => {
  const { vault, ring, spread, value, agreed } = world();
  const other = { app: 'blog', name: 'key' };
  await vault.set(place, VALUE, 'alice', signal);
  await vault.set(other, randomBytes(MOST_BYTES), 'bob', signal);
  const before = await vault.list(other, signal);
  const first = agreed().fingerprint;
  const done = await vault.rotate(signal);
  expect(done).toEqual({ secrets: 2, fingerprint: agreed().fingerprint });
  expect(agreed()).toEqual({ fingerprint: expect.not.stringContaining(first), node: 'node1' });
  expect(spread).toEqual([first, done.fingerprint]);
  ring.delete(first);
  expect([await value(), (await value(other))?.length]).toEqual([VALUE, MOST_BYTES]);
  const { changed, by } = before.get('key') ?? {};
  expect((await vault.list(other, signal)).get('key')).toMatchObject({ changed, by, key: done.fingerprint });
});

it('is as before while a node lacks the new key, and no value is encrypted by it', async () => {
  const { vault, without, value, agreed } = world();
  await vault.set(place, VALUE, 'alice', signal);
  const before = agreed();
  without.push('node2: it is off');
  await expect(vault.rotate(signal)).rejects.toMatchObject({
    code: 'refused',
    message: 'Not all nodes have the new key yet. node2: it is off.',
  });
  expect([agreed(), await value()]).toEqual([before, VALUE]);
});

it('wherever a change of the key breaks off, all is readable, and the next call ends it', async () => {
  for (let survives = 0; ; survives += 1) {
    const { kv, keys, vault, value, agreed } = world();
    const places = ['a', 'b', 'c'].map((name) => ({ app: 'shop', name }));
    for (const each of places) await vault.set(each, Buffer.from(each.name), 'alice', signal);
    const first = agreed().fingerprint;
    let writes = 0;
    const dying = <A extends unknown[], R>(write: (...args: A) => Promise<R>) => {
      return async (...args: A) => {
        writes += 1;
        if (writes > survives) throw new CoveyError('unavailable', 'the node is gone');
        return write(...args);
      };
    };
    const { transaction, cas } = kv;
    const mortal = createVault({
      node: 'node1',
      keys,
      kv: { ...kv, transaction: dying(transaction), cas: dying(cas) },
    });
    const isDone = await mortal.rotate(signal).then(
      () => true,
      () => false, // it is to die
    );
    for (const each of places) expect((await value(each))?.toString()).toBe(each.name);
    // What is set meanwhile is of the new key too.
    await vault.set({ app: 'shop', name: 'd' }, VALUE, 'alice', signal);
    if (!isDone) await vault.rotate(signal);
    const now = agreed();
    expect(now).toEqual({ fingerprint: now.fingerprint, node: 'node1' });
    expect(now.fingerprint).not.toBe(first);
    for (const kept of (await vault.list({ app: 'shop' }, signal)).values())
      expect(kept.key).toBe(now.fingerprint);
    for (const each of places) expect((await value(each))?.toString()).toBe(each.name);
    if (isDone) {
      expect(survives).toBe(5);
      return;
    }
  }
});

it('two calls at once end in one key', async () => {
  const { vault, value, agreed } = world();
  await vault.set(place, VALUE, 'alice', signal);
  await Promise.all([vault.rotate(signal), vault.rotate(signal), vault.set(place, VALUE, 'bob', signal)]);
  expect((await vault.list(place, signal)).get('db-password')?.key).toBe(agreed().fingerprint);
  expect([agreed().next, await value()]).toEqual([undefined, VALUE]);
});

it('a value whose key is lost is named, and can be set anew', async () => {
  const { kv, vault, ring, value } = world();
  await vault.set(place, VALUE, 'alice', signal);
  ring.clear();
  await expect(vault.set(place, VALUE, 'alice', signal)).rejects.toMatchObject({ code: 'unavailable' });
  // As the manual says: from then on there is another key.
  kv.entries.delete('covey/secret-key');
  await vault.set({ ...place, name: 'other' }, VALUE, 'alice', signal);
  await expect(vault.rotate(signal)).rejects.toMatchObject({
    code: 'unavailable',
    message: 'Cannot re-encrypt the secret db-password of shop_master.ddb14: nobody gives it',
  });
  await vault.set(place, VALUE, 'alice', signal);
  await vault.rotate(signal);
  expect(await value()).toEqual(VALUE);
});

it('makes the same secret for the same purpose on each node, also after the key was changed', async () => {
  const { kv, keys, vault, agreed } = world();
  const { key, secret } = await vault.derive('webhook shop', undefined, signal);
  expect(secret).toMatch(/^[0-9a-f]{64}$/);
  expect(agreed().fingerprint).toBe(key);
  await vault.rotate(signal);
  const other = createVault({ node: 'node2', kv, keys });
  expect(await other.derive('webhook shop', key, signal)).toEqual({ key, secret });
  expect((await other.derive('webhook blog', key, signal)).secret).not.toBe(secret);
  expect((await other.derive('webhook shop', undefined, signal)).secret).not.toBe(secret);
  for (const { value } of kv.entries.values()) expect(value).not.toContain(secret);
});
