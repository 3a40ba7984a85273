import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createKeyGivers } from '../../../../src/peer/secrets/keys.ts';
import type { PeerDirectory } from '../../../../src/rpc/peer-client.ts';
import { newKey } from '../../../../src/secrets/cipher.ts';
import { openKeyring } from '../../../../src/secrets/keyring.ts';

const { signal } = new AbortController();

it.each([
  ['another key', newKey().bytes, 'node2 sent an encryption key that does not match the fingerprint abc.'],
  ['what is no key', Buffer.alloc(7), 'An encryption key for secrets must have 32 bytes, not 7.'],
])('does not take %s', async (_, key, message) => {
  const channels = { to: () => ({ call: async () => ({ key }) }) } as unknown as PeerDirectory['channels'];
  const givers = createKeyGivers({ channels, port: 1, address: async () => '127.0.0.1' });
  await expect(givers.give('node2', 'abc', signal)).rejects.toMatchObject({ code: 'invalid', message });
});

it('keeps all keys, and overwrites no file that it can not read', async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-keys-'));
  onTestFinished(() => rm(state, { recursive: true }));
  const file = join(state, 'secret-keys.json');
  const ring = openKeyring(state);
  const all = [newKey(), newKey(), newKey()];
  await Promise.all(all.map((key) => ring.add(key)));
  for (const key of all) expect(await openKeyring(state).find(key.fingerprint)).toEqual(key);
  const text = await readFile(file, 'utf8');
  const torn = text.slice(0, 90);
  await writeFile(file, torn);
  const wrong = { code: 'invalid', message: `${file} is corrupt or has an unexpected format.` };
  await expect(ring.add(newKey())).rejects.toMatchObject(wrong);
  await expect(ring.find('a')).rejects.toMatchObject(wrong);
  expect(await readFile(file, 'utf8')).toBe(torn);
  // As an operator puts it back, while the peer runs.
  await writeFile(file, text);
  expect(await ring.find(all[0]?.fingerprint ?? '')).toEqual(all[0]);
});
