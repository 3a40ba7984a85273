import { z } from 'zod';
import { readKey, SECRET_KEY, SECRET_PREFIX } from '../app/keys.ts';
import type { Place } from './cipher.ts';

/** Names of secrets: as Docker's own, and good for a file and a key. */
export const SECRET_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

const fingerprint = z.string().regex(/^[0-9a-f]{64}$/);

/** The value of `covey/secrets/APP/OWNER/NAME` in Consul, where `-` stands for the operators. */
const keptSchema = z.looseObject({
  /** Fingerprint of the key that it is encrypted by. */
  key: fingerprint,
  iv: z.base64(),
  tag: z.base64(),
  /** Base64, of a long one the beginning: Consul takes 512 KiB at once. */
  data: z.string(),
  /** Consul's key with the rest of it. */
  rest: z.string().optional(),
  /** When, in unix milliseconds, and by whom it was last changed. */
  changed: z.number(),
  by: z.string(),
});

export type Kept = z.output<typeof keptSchema>;

/** The value of `covey/secret-key`: by which key secrets are encrypted. It is not in Consul. */
const agreedSchema = z.looseObject({
  fingerprint,
  /** All are being encrypted anew by this one. */
  next: fingerprint.optional(),
  /** The node that made the last of them. */
  node: z.string(),
});

export type AgreedKey = z.output<typeof agreedSchema>;

/** Whose value a key in Consul has. */
export function placeOf(key: string): Place {
  const [app = '', owner = '', name = ''] = key.slice(SECRET_PREFIX.length).split('/');
  return { app, owner: owner === '-' ? undefined : owner, name };
}

/** @throws CoveyError `invalid` */
export function parseKept(key: string, value: string): Kept {
  const { app, name } = placeOf(key);
  const hint = `Set the secret again with \`covey secret set ${app} ${name}\`.`;
  return readKey(key, value, keptSchema, hint);
}

/** @throws CoveyError `invalid` */
export function parseAgreed(value: string): AgreedKey {
  const hint = `Run \`consul kv delete ${SECRET_KEY}\`. A node then creates a new encryption key.`;
  return readKey(SECRET_KEY, value, agreedSchema, hint);
}
