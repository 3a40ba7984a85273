import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SiteCertificate } from '../../src/proxy/certificates/names.ts';
import { parseRootKeyPair, type RootKeyPair } from '../../src/proxy/certificates/x509.ts';
import { initCa, issueCertificate } from '../../src/rpc/ca.ts';

export const DAY_MS = 24 * 3_600_000;

/** A root CA that issues site certificates in the form in which Caddy stores them. */
export interface SiteCa {
  root: RootKeyPair;
  /** Issues a certificate that is valid for two years, starting `age` milliseconds ago. */
  certificate(host: string, options?: { age?: number; issuer?: string }): Promise<SiteCertificate>;
}

export async function createSiteCa(): Promise<SiteCa> {
  const dir = await mkdtemp(join(tmpdir(), 'covey-authority-'));
  try {
    const { cert, key } = await initCa({ dir });
    const pems = { certificate: await readFile(cert, 'utf8'), key: await readFile(key, 'utf8') };
    const root = parseRootKeyPair(pems);
    if (root === undefined) throw new Error('no root was made');
    return { root, certificate: (host, options) => issueSiteCertificate(pems, host, options) };
  } finally {
    await rm(dir, { recursive: true });
  }
}

async function issueSiteCertificate(
  root: { certificate: string; key: string },
  host: string,
  { age = 0, issuer = 'local' }: { age?: number; issuer?: string } = {},
): Promise<SiteCertificate> {
  const dir = await mkdtemp(join(tmpdir(), 'covey-authority-'));
  try {
    await writeRoot(dir, root);
    const now = new Date(Date.now() - age);
    const files = await issueCertificate({ name: host, role: 'peer', dir, out: dir, now });
    const [certificate, key] = await Promise.all(
      [files.cert, files.key].map((path) => readFile(path, 'utf8')),
    );
    const metadata = JSON.stringify({ sans: [host] });
    return { issuer, host, certificate: certificate ?? '', key: key ?? '', metadata };
  } finally {
    await rm(dir, { recursive: true });
  }
}

async function writeRoot(
  dir: string,
  { certificate, key }: { certificate: string; key: string },
): Promise<void> {
  await writeFile(join(dir, 'ca.pem'), certificate);
  await writeFile(join(dir, 'ca.key'), key, { mode: 0o600 });
}
