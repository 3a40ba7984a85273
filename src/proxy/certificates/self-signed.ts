import { KeyObject, webcrypto } from 'node:crypto';
import { DAY_MS } from '../../lib/durations.ts';
import { SubjectAlternativeNameExtension, X509CertificateGenerator } from '../../lib/x509.ts';
import type { KeyPair } from './x509.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const LIFETIME_MS = 10 * 365 * DAY_MS;

/** Creates a server certificate for a local connection whose client does not verify it. */
export async function createSelfSignedCertificate(host: string): Promise<KeyPair> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [host] }],
    keys,
    signingAlgorithm: ALGORITHM,
    notAfter: new Date(Date.now() + LIFETIME_MS),
    extensions: [new SubjectAlternativeNameExtension([{ type: 'dns', value: host }])],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { certificate: certificate.toString('pem'), key: String(key) };
}
