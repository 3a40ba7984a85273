import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import {
  generateSecretKey,
  type SecretId,
  type SecretKey,
} from '../../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault, type SecretKeys } from '../../../../../src/handlers/secrets/vault/vault.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { MAX_SECRET_BYTES } from '../../../../../src/lib/input-rules.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const { signal } = new AbortController();
const secretId: SecretId = { app: 'shop_master.ddb14', name: 'db-password' };
const VALUE = Buffer.from('correct horse battery staple\n');

/** Sets up a vault with an in-memory Consul and the keys of one node. */
function setUp() {
  const kv = fakeKv();
  const ring = new Map<string, SecretKey>();
  const spread: string[] = [];
  const failures: string[] = [];
  const keys: SecretKeys = {
    of: async (fingerprint) => {
      const key = ring.get(fingerprint);
      if (key) return key;
      throw new CoveyError('unavailable', 'nobody gives it');
    },
    make: async () => {
      const key = generateSecretKey();
      ring.set(key.fingerprint, key);
      return key;
    },
    spread: async (fingerprint) => {
      spread.push(fingerprint);
      return failures;
    },
  };
  const vault = createVault({ node: 'node1', kv, keys });
  const value = async (of = secretId) => {
    const stored = await vault.find(of, signal);
    return stored && vault.open(of, stored, signal);
  };
  const activeKey = () => JSON.parse(kv.entries.get('covey/secret-key')?.value ?? '{}');
  return { kv, keys, vault, ring, spread, without: failures, value, agreed: activeKey };
}

it.each([
  ['text', VALUE],
  ['binary data', Buffer.from([0, 255, 10, 13, 0])],
  ['a value of the maximum size', randomBytes(MAX_SECRET_BYTES)],
])('stores %s without exposing it in Consul', async (_, bytes) => {
  const { kv, vault, value } = setUp();
  await vault.set(secretId, bytes, 'alice', signal);
  expect((await value())?.equals(bytes)).toBe(true);
  expect(await vault.list(secretId, signal)).toMatchObject(new Map([['db-password', { by: 'alice' }]]));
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

it('refuses to decrypt a value that was copied to another app, name or owner', async () => {
  const { kv, vault, value } = setUp();
  await vault.set(secretId, VALUE, 'alice', signal);
  const stored = kv.entries.get('covey/secrets/shop_master.ddb14/-/db-password')?.value ?? '';
  for (const other of [
    { ...secretId, app: 'blog_master.ddb14' },
    { ...secretId, name: 'other' },
    { ...secretId, owner: 'anna' },
  ]) {
    kv.write(`covey/secrets/${other.app}/${other.owner ?? '-'}/${other.name}`, stored);
    await expect(value(other)).rejects.toThrow(
      `Cannot decrypt the secret ${other.name} of ${other.app}: its stored value was modified.`,
    );
  }
});

it('deletes unused overflow keys on every change and on removal, and reports a missing one', async () => {
  const { kv, vault, value } = setUp();
  const long = randomBytes(MAX_SECRET_BYTES);
  const overflowKeys = () => [...kv.entries.keys()].filter((key) => key.startsWith('covey/secrets-rest/'));
  await vault.set(secretId, randomBytes(MAX_SECRET_BYTES), 'alice', signal);
  await vault.set(secretId, long, 'alice', signal);
  expect([overflowKeys().length, (await value())?.equals(long)]).toEqual([1, true]);
  await Promise.all([1, 2, 3, 4].map(() => vault.set(secretId, long, 'alice', signal)));
  expect([overflowKeys().length, (await value())?.equals(long)]).toEqual([1, true]);
  kv.entries.delete(overflowKeys()[0] ?? '');
  await expect(value()).rejects.toThrow(
    'Part of the secret db-password of shop_master.ddb14 is missing in Consul.',
  );
  await vault.set(secretId, long, 'alice', signal);
  expect(await vault.remove(secretId, signal)).toBe(true);
  expect([overflowKeys(), await value(), await vault.remove(secretId, signal)]).toEqual([
    [],
    undefined,
    false,
  ]);
});

it('keeps one complete value if a secret is set twice concurrently', async () => {
  const { kv, keys, vault, value } = setUp();
  const [one, other] = [randomBytes(MAX_SECRET_BYTES), randomBytes(MAX_SECRET_BYTES)];
  const isReady = Promise.withResolvers<void>();
  const mayContinue = Promise.withResolvers<void>();
  const hasWritten = Promise.withResolvers<void>();
  const slow = createVault({
    node: 'node2',
    keys,
    kv: {
      ...kv,
      // The overflow key is stored. The transaction that refers to it runs during the other's
      // sweep.
      transaction: async (...args) => {
        isReady.resolve();
        await mayContinue.promise;
        return kv.transaction(...args).finally(hasWritten.resolve);
      },
    },
  });
  const slowly = slow.set(secretId, other, 'bob', signal);
  await isReady.promise;
  const get: typeof kv.get = async (...args) => {
    const entry = await kv.get(...args);
    if (entry?.key.startsWith('covey/secrets/')) {
      mayContinue.resolve();
      await hasWritten.promise;
    }
    return entry;
  };
  await createVault({ node: 'node1', keys, kv: { ...kv, get } }).set(secretId, one, 'alice', signal);
  await slowly;
  expect((await value())?.equals(other)).toBe(true);
  expect((await vault.list(secretId, signal)).get('db-password')?.by).toBe('bob');
});

it('uses a single key if two nodes generate the first key concurrently', async () => {
  const { kv, keys, vault, ring, value, agreed: activeKey } = setUp();
  const second = { ...secretId, name: 'second' };
  const other = createVault({ node: 'node2', kv, keys });
  await Promise.all([vault.set(secretId, VALUE, 'alice', signal), other.set(second, VALUE, 'bob', signal)]);
  expect(ring.size).toBe(2);
  const used = [...(await vault.list(secretId, signal)).values()].map(({ key }) => key);
  expect(used).toEqual([activeKey().fingerprint, activeKey().fingerprint]);
  expect([await value(), await value(second)]).toEqual([VALUE, VALUE]);
});

it('rotation re-encrypts all values and preserves who changed them and when', async () => {
  const { vault, ring, spread, value, agreed: activeKey } = setUp();
  const other = { app: 'blog', name: 'key' };
  await vault.set(secretId, VALUE, 'alice', signal);
  await vault.set(other, randomBytes(MAX_SECRET_BYTES), 'bob', signal);
  const before = await vault.list(other, signal);
  const first = activeKey().fingerprint;
  const done = await vault.rotate(signal);
  expect(done).toEqual({ secrets: 2, fingerprint: activeKey().fingerprint });
  expect(activeKey()).toEqual({ fingerprint: expect.not.stringContaining(first), node: 'node1' });
  expect(spread).toEqual([first, done.fingerprint]);
  ring.delete(first);
  expect([await value(), (await value(other))?.length]).toEqual([VALUE, MAX_SECRET_BYTES]);
  const { changed, by } = before.get('key') ?? {};
  expect((await vault.list(other, signal)).get('key')).toMatchObject({ changed, by, key: done.fingerprint });
});

it('rotation fails and changes nothing while a node does not have the new key', async () => {
  const { vault, without: failures, value, agreed: activeKey } = setUp();
  await vault.set(secretId, VALUE, 'alice', signal);
  const before = activeKey();
  failures.push('node2: it is off');
  await expect(vault.rotate(signal)).rejects.toMatchObject({
    code: 'refused',
    message: 'Not all nodes have the new key yet. node2: it is off.',
  });
  expect([activeKey(), await value()]).toEqual([before, VALUE]);
});

it('keeps all values readable wherever a rotation is interrupted, and finishes it on the next call', async () => {
  for (let allowedWrites = 0; ; allowedWrites += 1) {
    const { kv, keys, vault, value, agreed: activeKey } = setUp();
    const secretIds = ['a', 'b', 'c'].map((name) => ({ app: 'shop', name }));
    for (const each of secretIds) await vault.set(each, Buffer.from(each.name), 'alice', signal);
    const first = activeKey().fingerprint;
    let writes = 0;
    const failing = <A extends unknown[], R>(write: (...args: A) => Promise<R>) => {
      return async (...args: A) => {
        writes += 1;
        if (writes > allowedWrites) throw new CoveyError('unavailable', 'the node is gone');
        return write(...args);
      };
    };
    const { transaction, cas } = kv;
    const failingVault = createVault({
      node: 'node1',
      keys,
      kv: { ...kv, transaction: failing(transaction), cas: failing(cas) },
    });
    const isDone = await failingVault.rotate(signal).then(
      () => true,
      () => false, // the failure is injected on purpose
    );
    for (const each of secretIds) expect((await value(each))?.toString()).toBe(each.name);
    // A secret that is set during the rotation also ends up with the new key.
    await vault.set({ app: 'shop', name: 'd' }, VALUE, 'alice', signal);
    if (!isDone) await vault.rotate(signal);
    const now = activeKey();
    expect(now).toEqual({ fingerprint: now.fingerprint, node: 'node1' });
    expect(now.fingerprint).not.toBe(first);
    for (const stored of (await vault.list({ app: 'shop' }, signal)).values())
      expect(stored.key).toBe(now.fingerprint);
    for (const each of secretIds) expect((await value(each))?.toString()).toBe(each.name);
    if (isDone) {
      expect(allowedWrites).toBe(5);
      return;
    }
  }
});

it('two concurrent rotations result in a single key', async () => {
  const { vault, value, agreed: activeKey } = setUp();
  await vault.set(secretId, VALUE, 'alice', signal);
  await Promise.all([vault.rotate(signal), vault.rotate(signal), vault.set(secretId, VALUE, 'bob', signal)]);
  expect((await vault.list(secretId, signal)).get('db-password')?.key).toBe(activeKey().fingerprint);
  expect([activeKey().next, await value()]).toEqual([undefined, VALUE]);
});

it('rotation names a secret whose key is lost, and succeeds after the secret is set again', async () => {
  const { kv, vault, ring, value } = setUp();
  await vault.set(secretId, VALUE, 'alice', signal);
  ring.clear();
  await expect(vault.set(secretId, VALUE, 'alice', signal)).rejects.toMatchObject({ code: 'unavailable' });
  // This is the documented recovery. The next write generates a new key.
  kv.entries.delete('covey/secret-key');
  await vault.set({ ...secretId, name: 'other' }, VALUE, 'alice', signal);
  await expect(vault.rotate(signal)).rejects.toMatchObject({
    code: 'unavailable',
    message: 'Cannot re-encrypt the secret db-password of shop_master.ddb14: nobody gives it',
  });
  await vault.set(secretId, VALUE, 'alice', signal);
  await vault.rotate(signal);
  expect(await value()).toEqual(VALUE);
});

it('derives the same secret for the same purpose on every node, even after a rotation', async () => {
  const { kv, keys, vault, agreed: activeKey } = setUp();
  const { key, secret } = await vault.derive('webhook shop', undefined, signal);
  expect(secret).toMatch(/^[0-9a-f]{64}$/);
  expect(activeKey().fingerprint).toBe(key);
  await vault.rotate(signal);
  const other = createVault({ node: 'node2', kv, keys });
  expect(await other.derive('webhook shop', key, signal)).toEqual({ key, secret });
  expect((await other.derive('webhook blog', key, signal)).secret).not.toBe(secret);
  expect((await other.derive('webhook shop', undefined, signal)).secret).not.toBe(secret);
  for (const { value } of kv.entries.values()) expect(value).not.toContain(secret);
});
