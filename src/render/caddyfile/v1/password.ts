import { createHash } from 'node:crypto';
import { encodeBase64, hashSync } from 'bcryptjs';

/** 2^10 rounds take about 60 ms. Caddy caches the passwords that it has verified. */
const BCRYPT_COST = 10;
const MAX_CACHED_HASHES = 500;
const cache = new Map<string, string>();

/**
 * Returns the bcrypt hash of a plaintext Caddy 1 password. The hash is deterministic on every node
 * and in every run, because a new hash would change the configuration and reload Caddy at each
 * render. The salt is therefore derived from the owner. It must not be derived from the password: a
 * fast hash of the password next to the slow one would defeat bcrypt.
 * @param owner the site and the user. The salt is only as secret as they are.
 */
export function hashBasicAuthPassword(password: string, owner: string): string {
  const key = createHash('sha256')
    .update(JSON.stringify([owner, password]))
    .digest('base64');
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  const bytes = createHash('sha256').update(`covey basicauth ${owner}`).digest().subarray(0, 16);
  const hash = hashSync(password, `$2b$${BCRYPT_COST}$${encodeBase64([...bytes], 16)}`);
  const oldest = cache.keys().next().value;
  if (cache.size >= MAX_CACHED_HASHES && oldest !== undefined) cache.delete(oldest);
  cache.set(key, hash);
  return hash;
}
