import { createHash, randomBytes, timingSafeEqual, X509Certificate } from 'node:crypto';
import { CoveyError } from '../lib/errors.ts';

/**
 * A token is a single word, `covey_ID_SECRET_PIN_SUM`, with all parts in hex. The secret
 * authenticates the holder. The pin lets the client verify the cluster without any certificate
 * file. The checksum distinguishes a truncated or mistyped token from one that is no longer valid.
 */
const TOKEN_FORMAT = /^(covey_([0-9a-f]{12})_([0-9a-f]{64})_([0-9a-f]{64}))_([0-9a-f]{8})$/;

export interface AccessToken {
  /** Identifies the token in lists and logs. It is not secret. */
  readonly id: string;
  /** 256 random bits. */
  readonly secret: string;
  /** The pin of the cluster's CA. See `caPinOf`. */
  readonly pin: string;
}

/**
 * Creates a token for the cluster with this CA (`ca.pem`). Only the holder gets `text`, and the
 * cluster stores `hash`.
 * @throws CoveyError `invalid` if the PEM is not a certificate
 */
export function makeToken(caPem: string): { id: string; text: string; hash: string } {
  const id = randomBytes(6).toString('hex');
  const secret = randomBytes(32).toString('hex');
  const body = `covey_${id}_${secret}_${caPinOf(caPem)}`;
  return { id, text: `${body}_${checksumOf(body)}`, hash: hashTokenSecret(secret) };
}

/** @throws CoveyError `invalid` for a malformed token. The message contains no part of it. */
export function readToken(text: string): AccessToken {
  const [, body = '', id = '', secret = '', pin = '', sum] = TOKEN_FORMAT.exec(text.trim()) ?? [];
  if (sum !== undefined && sum === checksumOf(body)) return { id, secret, pin };
  throw new CoveyError('invalid', 'The token is incomplete or is not a covey token.', {
    hint: 'Copy the complete token again. It is a single word that starts with "covey_".',
  });
}

/** Returns the stored form of a secret. One hash is enough, as the secret is long and random. */
export const hashTokenSecret = (secret: string): string => createHash('sha256').update(secret).digest('hex');

/** Compares a secret with a stored hash in constant time. */
export function matchesTokenHash(secret: string, hash: string): boolean {
  const [presented, stored] = [Buffer.from(hashTokenSecret(secret)), Buffer.from(hash)];
  return presented.length === stored.length && timingSafeEqual(presented, stored);
}

/**
 * Returns the SHA-256 of a CA's public key in hex, using the first certificate in the PEM file.
 * @throws CoveyError `invalid` if the PEM is not a certificate
 */
export function caPinOf(caPem: string): string {
  try {
    const { publicKey } = new X509Certificate(caPem);
    return createHash('sha256')
      .update(publicKey.export({ type: 'spki', format: 'der' }))
      .digest('hex');
  } catch (cause) {
    throw new CoveyError('invalid', 'Cannot read the CA certificate (ca.pem).', { cause });
  }
}

const checksumOf = (body: string): string => createHash('sha256').update(body).digest('hex').slice(0, 8);
