import { createPrivateKey, X509Certificate } from 'node:crypto';
import { CoveyError } from '../../lib/errors.ts';

/** A certificate, or a chain that starts with it, and its key, in PEM format. */
export interface KeyPair {
  certificate: string;
  key: string;
}

/** A root CA certificate with its key. */
export interface RootKeyPair extends KeyPair {
  /** The SHA-256 fingerprint, in the format of `openssl x509 -fingerprint -sha256`. */
  fingerprint: string;
}

/**
 * Returns the first certificate of a chain, or undefined if it is invalid or the key does not
 * match.
 */
export function parseLeafCertificate({ certificate, key }: KeyPair): X509Certificate | undefined {
  try {
    const leaf = new X509Certificate(certificate);
    return leaf.checkPrivateKey(createPrivateKey(key)) ? leaf : undefined;
  } catch {
    return undefined; // partially written, or not a certificate at all
  }
}

/** Returns the pair as a root, or undefined if it is not a CA certificate with its key. */
export function parseRootKeyPair({ certificate, key }: KeyPair): RootKeyPair | undefined {
  const found = parseLeafCertificate({ certificate, key });
  return found?.ca ? { certificate, key, fingerprint: found.fingerprint256 } : undefined;
}

/**
 * Validates that a pair from another node is the root with that fingerprint.
 * @throws CoveyError `invalid`, without the certificate or key in the message
 */
export function validateReceivedRoot(pair: KeyPair, fingerprint: string): RootKeyPair {
  const found = parseRootKeyPair(pair);
  if (found?.fingerprint === fingerprint) return found;
  throw new CoveyError(
    'invalid',
    `The received certificate and key are not those of the root CA with the fingerprint ${fingerprint}.`,
  );
}

/** Whether the root signed the last certificate of the chain. False if either cannot be parsed. */
export function isSignedByRoot(chain: string, root: string): boolean {
  const last = chain.match(/-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----/gs)?.at(-1);
  try {
    return last !== undefined && new X509Certificate(last).verify(new X509Certificate(root).publicKey);
  } catch {
    return false; // an invalid certificate chains to no root
  }
}

/** Returns the organization of a certificate's issuer, or else its common name. */
export function issuerNameOf({ issuer }: X509Certificate): string {
  return (/^O=(.*)$/m.exec(issuer) ?? /^CN=(.*)$/m.exec(issuer))?.[1] ?? '';
}
