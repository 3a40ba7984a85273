import { join } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../../../lib/errors.ts';
import { readIfExists, syncPath, writeNewFile } from '../../../lib/files.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import { type SecretKey, secretKeyFromBytes } from './cipher.ts';

/**
 * The file in the peer's state directory that maps fingerprints to base64 keys. Anyone who has this
 * file can decrypt all secrets.
 */
const FILE = 'secret-keys.json';

const schema = z.record(z.string(), z.base64());

/**
 * The encryption keys that this node has. A key is never removed, because an older backup of Consul
 * needs the earlier keys.
 */
export interface Keyring {
  /** Errors: `invalid` and `failed`, which name the file. */
  find(fingerprint: string): Promise<SecretKey | undefined>;
  /** Resolves once the key is on disk. */
  add(key: SecretKey): Promise<void>;
}

export function openKeyring(stateDir: string): Keyring {
  const path = join(stateDir, FILE);
  const withLock = createKeyedLock();

  // The file is read on every call, which is rare, because an operator may restore it at run time.
  async function read(): Promise<SecretKey[]> {
    const text = await readIfExists(path);
    if (text === undefined) return [];
    try {
      return Object.values(schema.parse(JSON.parse(text))).map((key) =>
        secretKeyFromBytes(Buffer.from(key, 'base64')),
      );
    } catch {
      // The cause is omitted because its message may quote a key.
      throw new CoveyError('invalid', `${path} is corrupt or has an unexpected format.`, {
        hint: 'Move the file elsewhere, so that the peer fetches the keys from another node. If no node has them, restore the file from a backup.',
      });
    }
  }

  async function write(key: SecretKey): Promise<void> {
    const keys = await read();
    if (keys.some(({ fingerprint }) => fingerprint === key.fingerprint)) return;
    const all = [...keys, key].map(({ fingerprint, bytes }) => [fingerprint, bytes.toString('base64')]);
    const text = `${JSON.stringify(Object.fromEntries(all), null, 2)}\n`;
    await writeNewFile(path, text, { mode: 0o600, overwrite: true });
    await syncPath(stateDir);
  }

  return {
    find: async (fingerprint) => (await read()).find((key) => key.fingerprint === fingerprint),
    add: (key) => withLock(path, () => write(key)),
  };
}
