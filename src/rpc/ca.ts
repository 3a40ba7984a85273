import { createPrivateKey, randomBytes, webcrypto, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { DAY_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { readIfExists, writeNewFile } from '../lib/files.ts';
import { joinSentences } from '../lib/output-block.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import * as x509 from '../lib/x509.ts';
import type { CertificateRole } from './handler.ts';
import { certificateIdentity } from './tls.ts';

export const CERTIFICATE_ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const CA_LIFETIME_MS = 10 * 365 * DAY_MS;
export const LEAF_LIFETIME_MS = 2 * 365 * DAY_MS;
// Certificates are backdated, so that a machine whose clock is slightly behind accepts them.
const CLOCK_SKEW_MS = 5 * 60 * 1000;

const VALID_NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;

export interface CertificateFiles {
  cert: string;
  key: string;
}

/**
 * Creates the cluster's CA in `dir`: `ca.pem` (valid for 10 years) and `ca.key` (mode 0600).
 * @throws CoveyError `conflict` if either file exists and `force` is not set
 */
export async function initCa(options: {
  dir: string;
  force?: boolean;
  now?: Date;
}): Promise<CertificateFiles> {
  const { dir, force = false, now = new Date() } = options;
  const paths = { cert: join(dir, 'ca.pem'), key: join(dir, 'ca.key') };
  await assertAbsent([paths.cert, paths.key], force);
  const keys = await webcrypto.subtle.generateKey(CERTIFICATE_ALGORITHM, true, ['sign', 'verify']);
  const cert = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [`covey CA ${randomBytes(4).toString('hex')}`] }],
    keys,
    signingAlgorithm: CERTIFICATE_ALGORITHM,
    serialNumber: randomSerialNumber(),
    notBefore: new Date(now.getTime() - CLOCK_SKEW_MS),
    notAfter: new Date(now.getTime() + CA_LIFETIME_MS),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  await writeNewFile(paths.key, await privatePem(keys.privateKey), { mode: 0o600, overwrite: force });
  await writeNewFile(paths.cert, certificatePem(cert), { mode: 0o644, overwrite: force });
  return paths;
}

export interface IssueCertificateOptions {
  name: string;
  role: CertificateRole;
  dir: string;
  out: string;
  /** Additional names or IP addresses of the node. */
  san?: string[];
  force?: boolean;
  now?: Date;
}

/**
 * Issues a certificate that is valid for 2 years, signed by the CA in `dir`. Writes it to `out`
 * with its key (mode 0600) and `ca.pem`. The files are `node.pem` and `node.key` for a peer, and
 * `operator.pem` and `operator.key` for an operator. A peer's certificate covers its name,
 * localhost, the loopback addresses and `san`. An operator's is a client certificate only.
 * @throws CoveyError `invalid` for an invalid name, `not-found` if there is no CA, `conflict` if a
 * file exists and `force` is not set
 */
export async function issueCertificate(options: IssueCertificateOptions): Promise<CertificateFiles> {
  const { name, role, dir, out, san = [], force = false, now = new Date() } = options;
  for (const each of [name, ...san.filter((entry) => isIP(entry) === 0)]) {
    if (!VALID_NAME.test(each)) {
      throw new CoveyError('invalid', `"${each}" is not a valid name for a certificate.`, {
        hint: 'Use at most 63 letters, digits, ".", "_" and "-".',
      });
    }
  }
  const ca = await readCa(dir, now);
  const base = role === 'peer' ? 'node' : 'operator';
  const paths = { cert: join(out, `${base}.pem`), key: join(out, `${base}.key`) };
  await assertAbsent([paths.cert, paths.key], force);

  const keys = await webcrypto.subtle.generateKey(CERTIFICATE_ALGORITHM, true, ['sign', 'verify']);
  const names = role === 'peer' ? [name, 'localhost', '127.0.0.1', '::1', ...san] : [name, ...san];
  const cert = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [name] }, { OU: [role] }],
    issuer: ca.cert.subjectName,
    publicKey: keys.publicKey,
    signingKey: ca.key,
    signingAlgorithm: CERTIFICATE_ALGORITHM,
    serialNumber: randomSerialNumber(),
    notBefore: new Date(now.getTime() - CLOCK_SKEW_MS),
    notAfter: new Date(Math.min(now.getTime() + LEAF_LIFETIME_MS, ca.cert.notAfter.getTime())),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      // Without serverAuth, an operator's certificate cannot impersonate a node.
      new x509.ExtendedKeyUsageExtension(
        role === 'peer'
          ? [x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]
          : [x509.ExtendedKeyUsage.clientAuth],
      ),
      new x509.SubjectAlternativeNameExtension(
        [...new Set(names)].map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(ca.cert),
    ],
  });
  await copyCa(join(out, 'ca.pem'), certificatePem(ca.cert), force);
  await writeNewFile(paths.key, await privatePem(keys.privateKey), { mode: 0o600, overwrite: force });
  await writeNewFile(paths.cert, certificatePem(cert), { mode: 0o644, overwrite: force });
  return paths;
}

/**
 * Reads the CA in `dir`, and checks that its key matches its certificate and that it has not
 * expired.
 */
export async function readCa(
  dir: string,
  now: Date,
): Promise<{ cert: x509.X509Certificate; key: webcrypto.CryptoKey }> {
  const [certText, keyText] = await Promise.all([
    readIfExists(join(dir, 'ca.pem')),
    readIfExists(join(dir, 'ca.key')),
  ]);
  if (certText === undefined || keyText === undefined) {
    const missing = certText === undefined ? 'ca.pem' : 'ca.key';
    throw new CoveyError('not-found', `There is no CA in ${dir}: ${missing} is missing.`, {
      hint: `Check the directory, or run \`covey cluster ca init --dir ${shellQuote(dir)}\` to create a CA.`,
    });
  }
  let cert: x509.X509Certificate;
  let key: webcrypto.CryptoKey;
  let matches: boolean;
  try {
    cert = new x509.X509Certificate(certText);
    const privateKey = createPrivateKey(keyText);
    const der = privateKey.export({ type: 'pkcs8', format: 'der' });
    key = await webcrypto.subtle.importKey('pkcs8', der, CERTIFICATE_ALGORITHM, false, ['sign']);
    const challenge = randomBytes(32);
    const signature = await webcrypto.subtle.sign(CERTIFICATE_ALGORITHM, key, challenge);
    matches = await webcrypto.subtle.verify(
      CERTIFICATE_ALGORITHM,
      await cert.publicKey.export(),
      signature,
      challenge,
    );
  } catch (cause) {
    throw new CoveyError('invalid', joinSentences([`Cannot read the CA in ${dir}: ${String(cause)}`]), {
      cause,
    });
  }
  if (!matches)
    throw new CoveyError('invalid', `ca.key does not match ca.pem in ${dir}.`, {
      hint: 'Restore both files from the same backup, or create a new CA in another directory with `covey cluster ca init --dir DIR` and reissue all certificates.',
    });
  if (cert.notAfter <= now) {
    const hint =
      'Create a new CA in another directory with `covey cluster ca init --dir DIR`, then reissue the certificates of all nodes and operators.';
    throw new CoveyError('invalid', `The CA in ${dir} expired on ${cert.notAfter.toISOString()}.`, { hint });
  }
  return { cert, key };
}

/** The directory may already contain the same CA, if a node and an operator share the directory. */
async function copyCa(path: string, text: string, force: boolean): Promise<void> {
  const existing = await readIfExists(path);
  if (existing === text) return;
  if (existing !== undefined && !force) {
    throw new CoveyError('conflict', `${path} is the certificate of another CA.`, {
      hint: 'Use `--force` to overwrite it, or `--out` to write to another directory.',
    });
  }
  await writeNewFile(path, text, { mode: 0o644, overwrite: force });
}

async function assertAbsent(paths: string[], force: boolean): Promise<void> {
  if (force) return;
  for (const path of paths) {
    if ((await readIfExists(path)) === undefined) continue;
    throw new CoveyError('conflict', `${path} already exists.`, { hint: 'Use `--force` to overwrite it.' });
  }
}

export function certificatePem(cert: x509.X509Certificate): string {
  return `${cert.toString('pem')}\n`;
}

export async function privatePem(key: webcrypto.CryptoKey): Promise<string> {
  const der = await webcrypto.subtle.exportKey('pkcs8', key);
  return `${x509.PemConverter.encode(der, 'PRIVATE KEY')}\n`;
}

/** Returns 16 random bytes in hex. The first bit is 0, because a serial number must be positive. */
export function randomSerialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes.toString('hex');
}

/** Renewal starts two months before `covey status` would warn about the expiry. */
const RENEW_BEFORE_MS = 120 * DAY_MS;

export interface CertificateRenewer {
  /**
   * Returns a copy of the peer certificate in `text` with a later expiry, for the same key, name
   * and addresses. Returns undefined if this CA did not issue it, if it is not the certificate of
   * `node`, if it expires in more than `withinMs`, or if its expiry cannot be extended.
   */
  renew(node: string, text: string, withinMs?: number): Promise<string | undefined>;
}

/**
 * Opens the CA in `dir` for renewals. A renewal only extends a certificate that the CA has already
 * issued, so the requester needs no authorization.
 * @throws CoveyError the errors of `issueCertificate` for a missing or expired CA
 */
export async function openCertificateRenewer(dir: string, now = new Date()): Promise<CertificateRenewer> {
  const ca = await readCa(dir, now);
  const caCertificate = new X509Certificate(certificatePem(ca.cert));
  return {
    renew: async (node, text, withinMs = RENEW_BEFORE_MS) => {
      const current = tryParseCertificate(text);
      if (
        current === undefined ||
        !current.checkIssued(caCertificate) ||
        !current.verify(caCertificate.publicKey)
      )
        return undefined;
      const subject = certificateIdentity(current.toLegacyObject());
      if (subject?.role !== 'peer' || subject.name !== node) return undefined;
      const newExpiry = Math.min(now.getTime() + LEAF_LIFETIME_MS, ca.cert.notAfter.getTime());
      const currentExpiry = current.validToDate.getTime();
      // When the CA itself is about to expire, a renewal gains nothing.
      if (currentExpiry - now.getTime() > withinMs || newExpiry - currentExpiry < DAY_MS) return undefined;
      // Use the bytes that were verified. If the text has several PEM blocks, the two libraries
      // pick different ones.
      const old = new x509.X509Certificate(current.raw);
      const renewed = await x509.X509CertificateGenerator.create({
        subject: old.subjectName,
        issuer: ca.cert.subjectName,
        publicKey: old.publicKey,
        signingKey: ca.key,
        signingAlgorithm: CERTIFICATE_ALGORITHM,
        serialNumber: randomSerialNumber(),
        // Reuse the start date, so that a signer whose clock is ahead cannot issue a certificate
        // that is not valid yet.
        notBefore: old.notBefore,
        notAfter: new Date(newExpiry),
        extensions: old.extensions,
      });
      return certificatePem(renewed);
    },
  };
}

function tryParseCertificate(text: string): X509Certificate | undefined {
  try {
    return new X509Certificate(text);
  } catch {
    return undefined; // The text is untrusted, and an invalid one is not renewed.
  }
}
