import { createHash, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { readIfExists, syncPath, writeNewFile } from '../../lib/files.ts';
import { NODE_TLS_FILES } from '../../render/haproxy/node-tls.ts';

/** The node certificate that HAProxy loads at its next start or reload. */
export interface InstalledNodeCertificate {
  /** Changes whenever the certificate or the CA does. */
  digest: string;
  /** The fingerprint of the CA. */
  ca: string;
  /** The period in which both certificates are valid, in Unix milliseconds. */
  validFrom: number;
  expiresAt: number;
}

/**
 * Copies the node's certificate, key and CA to HAProxy's directory, which Caddy does not mount. They
 * are on disk because HAProxy starts before the peer.
 * @throws CoveyError `failed` if a file cannot be written
 */
export async function installNodeCertificate(
  directory: string,
  { ca, cert, key }: { ca: string; cert: string; key: string },
): Promise<InstalledNodeCertificate> {
  const files = { [NODE_TLS_FILES.ca]: ca, [NODE_TLS_FILES.keyPair]: `${cert.trimEnd()}\n${key}` };
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    if ((await readIfExists(path)) === text) continue;
    await writeNewFile(path, text, { mode: 0o600, overwrite: true });
    await syncPath(directory);
  }
  const [root, leaf] = [new X509Certificate(ca), new X509Certificate(cert)];
  return {
    digest: createHash('sha256').update(ca).update(cert).digest().toString('hex', 0, 8),
    ca: root.fingerprint256,
    validFrom: Math.max(root.validFromDate.getTime(), leaf.validFromDate.getTime()),
    expiresAt: Math.min(root.validToDate.getTime(), leaf.validToDate.getTime()),
  };
}
