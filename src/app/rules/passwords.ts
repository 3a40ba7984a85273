import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import { CoveyError } from '../../lib/errors.ts';

/** Anyone who can read the record can try passwords against the hash, so short ones are rejected. */
const [MIN_LENGTH, MAX_LENGTH] = [12, 256];

/** One hash takes about 100 ms and 32 MiB. Other parameters need another `HASH_PREFIX`. */
const SCRYPT_OPTIONS = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };
const HASH_PREFIX = 'scrypt-15-8-1';

function deriveKey(password: string, salt: string): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    scrypt(password.normalize('NFC'), salt, 32, SCRYPT_OPTIONS, (error, key) =>
      error ? reject(error) : resolve(key),
    ),
  );
}

/**
 * Returns the stored form of a site's password.
 * @throws CoveyError `invalid` if the password is too short, too long or has control characters
 */
export async function hashSitePassword(password: string): Promise<string> {
  if (password.length < MIN_LENGTH || password.length > MAX_LENGTH || /\p{Cc}/u.test(password))
    throw new CoveyError(
      'invalid',
      `A site's password must be one line of ${MIN_LENGTH} to ${MAX_LENGTH} characters.`,
      { hint: 'Choose another password, or omit `--ask-password` to have one generated.' },
    );
  const salt = randomBytes(16).toString('base64url');
  return [HASH_PREFIX, salt, (await deriveKey(password, salt)).toString('base64url')].join(':');
}

/** Returns false for a wrong password, and for a hash in an unknown format. */
export async function matchesSitePassword(password: string, hash: string): Promise<boolean> {
  const [prefix, salt = '', encodedKey = ''] = hash.split(':');
  const stored = Buffer.from(encodedKey, 'base64url');
  if (prefix !== HASH_PREFIX || stored.length !== 32) return false;
  return timingSafeEqual(await deriveKey(password, salt), stored);
}

export const isPasswordHash = (text: string): boolean =>
  new RegExp(`^${HASH_PREFIX}:[\\w-]{22}:[\\w-]{43}$`).test(text);
