import { join } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { readIfThere, syncFolder, writeNew } from '../lib/files.ts';
import { keyOf, type SecretKey } from './cipher.ts';

/** In the peer's state folder: fingerprint -> key in base64. Whoever has it reads all secrets. */
const FILE = 'secret-keys.json';

const schema = z.record(z.string(), z.base64());

/**
 * The keys of secrets that this node has. None is ever removed: an older backup of Consul needs
 * earlier ones.
 */
export interface Keyring {
  /** Errors: `invalid` and `failed`, naming the file. */
  find(fingerprint: string): Promise<SecretKey | undefined>;
  /** It is on the disk when this ends. */
  add(key: SecretKey): Promise<void>;
}

export function openKeyring(state: string): Keyring {
  const path = join(state, FILE);
  let writing = Promise.resolve();

  // Read each time, which is rare: an operator may put it back while the peer runs.
  async function read(): Promise<SecretKey[]> {
    const text = await readIfThere(path);
    if (text === undefined) return [];
    try {
      return Object.values(schema.parse(JSON.parse(text))).map((key) => keyOf(Buffer.from(key, 'base64')));
    } catch {
      // The cause may quote a key.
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
    await writeNew(path, text, { mode: 0o600, overwrite: true });
    await syncFolder(state);
  }

  return {
    find: async (fingerprint) => (await read()).find((key) => key.fingerprint === fingerprint),
    add: (key) => {
      const written = writing.then(() => write(key));
      writing = written.catch(() => undefined); // who asked for that one hears of it
      return written;
    },
  };
}
