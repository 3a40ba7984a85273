import { z } from 'zod';
import { parseKeyValue, SECRET_KEY, SECRET_PREFIX } from '../../../app/keys.ts';
import type { SecretId } from './cipher.ts';

const fingerprint = z.string().regex(/^[0-9a-f]{64}$/);

/** The value of `covey/secrets/APP/OWNER/NAME` in Consul, where `-` stands for the operators. */
export const storedSecretSchema = z.looseObject({
  /** The fingerprint of the key that encrypted the value. */
  key: fingerprint,
  iv: z.base64(),
  tag: z.base64(),
  /**
   * The ciphertext in base64, or the start of a long one: Consul accepts at most 512 KiB at once.
   */
  data: z.string(),
  /** The Consul key that contains the rest of a long ciphertext. */
  rest: z.string().optional(),
  /** When the secret was last changed, in unix milliseconds, and by whom. */
  changed: z.number(),
  by: z.string(),
});

export type StoredSecret = z.output<typeof storedSecretSchema>;

/**
 * The value of `covey/secret-key`. It identifies the key that encrypts the secrets, but the key
 * itself is not in Consul.
 */
const activeKeySchema = z.looseObject({
  fingerprint,
  /** During a rotation: the key with which all secrets are being re-encrypted. */
  next: fingerprint.optional(),
  /** The node that last wrote this value, normally the one that generated the newest key. */
  node: z.string(),
});

export type ActiveSecretKey = z.output<typeof activeKeySchema>;

/** Returns the ID of the secret that is stored under a Consul key. */
export function secretIdOf(key: string): SecretId {
  const [app = '', owner = '', name = ''] = key.slice(SECRET_PREFIX.length).split('/');
  return { app, owner: owner === '-' ? undefined : owner, name };
}

/** @throws CoveyError `invalid` */
export function parseStoredSecret(key: string, value: string): StoredSecret {
  const { app, name } = secretIdOf(key);
  const hint = `Set the secret again with \`covey secret set ${app} ${name}\`.`;
  return parseKeyValue(key, value, storedSecretSchema, hint);
}

/** @throws CoveyError `invalid` */
export function parseActiveSecretKey(value: string): ActiveSecretKey {
  const hint = `Run \`docker exec covey-consul consul kv delete ${SECRET_KEY}\` on a node. A node then creates a new encryption key.`;
  return parseKeyValue(SECRET_KEY, value, activeKeySchema, hint);
}
