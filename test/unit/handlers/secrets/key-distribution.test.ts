import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createSecretKeyClient } from '../../../../src/handlers/secrets/key-distribution.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { openKeyring } from '../../../../src/handlers/secrets/vault/keyring.ts';
import type { PeerDirectory } from '../../../../src/rpc/peer-client.ts';

const { signal } = new AbortController();

it.each([
  [
    'a key with another fingerprint',
    generateSecretKey().bytes,
    'node2 sent an encryption key that does not match the fingerprint abc.',
  ],
  ['data of the wrong length', Buffer.alloc(7), 'An encryption key for secrets must have 32 bytes, not 7.'],
])('fetching a key fails if the node sends %s', async (_, key, message) => {
  const channels = { to: () => ({ call: async () => ({ key }) }) } as unknown as PeerDirectory['channels'];
  const client = createSecretKeyClient({ channels, port: 1, address: async () => '127.0.0.1' });
  await expect(client.fetch('node2', 'abc', signal)).rejects.toMatchObject({ code: 'invalid', message });
});

it('the keyring stores all concurrently added keys and never overwrites a corrupt file', async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-keys-'));
  onTestFinished(() => rm(state, { recursive: true }));
  const file = join(state, 'secret-keys.json');
  const ring = openKeyring(state);
  const all = [generateSecretKey(), generateSecretKey(), generateSecretKey()];
  await Promise.all(all.map((key) => ring.add(key)));
  for (const key of all) expect(await openKeyring(state).find(key.fingerprint)).toEqual(key);
  const text = await readFile(file, 'utf8');
  const truncated = text.slice(0, 90);
  await writeFile(file, truncated);
  const corruptError = { code: 'invalid', message: `${file} is corrupt or has an unexpected format.` };
  await expect(ring.add(generateSecretKey())).rejects.toMatchObject(corruptError);
  await expect(ring.find('a')).rejects.toMatchObject(corruptError);
  expect(await readFile(file, 'utf8')).toBe(truncated);
  // An operator restores the file while the peer is running.
  await writeFile(file, text);
  expect(await ring.find(all[0]?.fingerprint ?? '')).toEqual(all[0]);
});
