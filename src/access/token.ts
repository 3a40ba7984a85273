import { createHash, randomBytes, timingSafeEqual, X509Certificate } from 'node:crypto';
import { CoveyError } from '../lib/errors.ts';

/**
 * A token is one word: `covey_ID_SECRET_PIN_SUM`, all in hex. Whoever holds it gets in by the
 * secret. By the pin he knows the cluster without having any file of it. The sum tells a token that
 * was cut or mistyped from one that is not good any more.
 */
const FORM = /^(covey_([0-9a-f]{12})_([0-9a-f]{64})_([0-9a-f]{64}))_([0-9a-f]{8})$/;

export interface Token {
  /** Names it in lists and logs; no secret. */
  readonly id: string;
  /** 256 random bits. */
  readonly secret: string;
  /** As `pinOf` gives it. */
  readonly pin: string;
}

/**
 * A new token for the cluster of this authority (`ca.pem`). `text` is for its holder alone, and
 * `hash` is what the cluster keeps.
 * @throws CoveyError `invalid` for what is no certificate
 */
export function makeToken(authorityPem: string): { id: string; text: string; hash: string } {
  const id = randomBytes(6).toString('hex');
  const secret = randomBytes(32).toString('hex');
  const told = `covey_${id}_${secret}_${pinOf(authorityPem)}`;
  return { id, text: `${told}_${sumOf(told)}`, hash: hashOf(secret) };
}

/** @throws CoveyError `invalid` for a mangled one, of which the message repeats nothing */
export function readToken(text: string): Token {
  const [, told = '', id = '', secret = '', pin = '', sum] = FORM.exec(text.trim()) ?? [];
  if (sum !== undefined && sum === sumOf(told)) return { id, secret, pin };
  throw new CoveyError('invalid', 'The token is incomplete or is not a covey token.', {
    hint: 'Copy the complete token again. It is a single word that starts with "covey_".',
  });
}

/**
 * What is kept of a secret. It is random and long, so nobody finds it by trying: one hash will do.
 */
export const hashOf = (secret: string): string => createHash('sha256').update(secret).digest('hex');

/** Takes the same time for whatever is wrong. */
export function isSecretOf(secret: string, hash: string): boolean {
  const [shown, kept] = [Buffer.from(hashOf(secret)), Buffer.from(hash)];
  return shown.length === kept.length && timingSafeEqual(shown, kept);
}

/**
 * SHA-256 of the public key of an authority, the first one of a PEM file, in hex.
 * @throws CoveyError `invalid` for what is no certificate
 */
export function pinOf(authorityPem: string): string {
  try {
    const { publicKey } = new X509Certificate(authorityPem);
    return createHash('sha256')
      .update(publicKey.export({ type: 'spki', format: 'der' }))
      .digest('hex');
  } catch (cause) {
    throw new CoveyError('invalid', 'Cannot read the CA certificate (ca.pem).', { cause });
  }
}

const sumOf = (told: string): string => createHash('sha256').update(told).digest('hex').slice(0, 8);
