import { createHash, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { CLUSTER_SUBNET } from '../../access/people.ts';
import { CoveyError } from '../../lib/errors.ts';
import { readIfExists, withTemporaryDirectory, writeNewFile } from '../../lib/files.ts';
import { loadTls, type TlsMaterial } from '../../rpc/tls.ts';
import { writeJoinBundle } from '../certificates/bundle.ts';
import { localClusterDir } from '../clusters.ts';

/** A cluster's CA and the settings that new nodes receive. The CA key never leaves this machine. */
export interface ClusterCa {
  /** The directory with `ca.pem`, `ca.key`, an operator certificate and `node.env`. */
  readonly dir: string;
  /** The SHA-256 of `ca.pem` without its newlines, in hex. */
  readonly digest: string;
  /** The address of the node with which the cluster was created. */
  readonly firstNodeAddress: string;
  /** Returns an operator certificate. Issues a new one if there is none or it has expired. */
  operator(): Promise<TlsMaterial>;
  /**
   * Returns a join bundle for `node/install.sh --bundle`. The node's certificate is also valid for
   * the address at which the CLI reaches it.
   */
  bundle(
    node: { name: string; address: string; cliAddress: string },
    otherAddresses: readonly string[],
  ): Promise<string>;
  /** Saves settings for the nodes that are added later. */
  saveSettings(settings: Record<string, string>): Promise<void>;
}

/** Ignores newlines, because a node's copy of the certificate has additional empty lines. */
export const caDigestOf = (certificate: string): string =>
  createHash('sha256').update(certificate.replaceAll('\n', '')).digest('hex');

export const clusterCaDir = (cluster: string): string => localClusterDir('authorities', cluster);

/**
 * Opens the CA in a directory. Returns undefined if it is missing or its creation did not finish.
 */
export async function openClusterCa(dir: string): Promise<ClusterCa | undefined> {
  const [ca, settings] = await Promise.all([
    readIfExists(join(dir, 'ca.pem')),
    readIfExists(join(dir, 'node.env')),
  ]);
  return ca === undefined || settings === undefined ? undefined : toClusterCa(dir, ca, settings);
}

/** Creates the CA and the settings of a new cluster. */
export async function createClusterCa(
  dir: string,
  firstNodeAddress: string,
  certificates: '' | 'acme' | 'internal',
): Promise<ClusterCa> {
  const { initCa } = await import('../../rpc/ca.ts');
  const cert = join(dir, 'ca.pem');
  // The key is written first, so a key without a certificate is left from an interrupted run and
  // can be replaced. A complete CA is never replaced, because it may be the only copy.
  if ((await readIfExists(cert)) === undefined) await initCa({ dir, force: true });
  const key = randomBytes(32).toString('base64');
  const settings = `ADDRESS=${firstNodeAddress}\nENCRYPT=${key}\nCONSUL=closed\nCERTIFICATES=${certificates}\nSUBNET=${CLUSTER_SUBNET}\n`;
  await writeNewFile(join(dir, 'node.env'), settings, { mode: 0o600, overwrite: false });
  return toClusterCa(dir, await readFile(cert, 'utf8'), settings);
}

function toClusterCa(dir: string, ca: string, settings: string): ClusterCa {
  const setting = (key: string) => new RegExp(`^${key}=(.*)$`, 'm').exec(settings)?.[1] ?? '';
  return {
    dir,
    digest: caDigestOf(ca),
    firstNodeAddress: setting('ADDRESS'),
    operator: () => loadOperatorCertificate(dir),
    saveSettings: async (changed) => {
      const unchanged = settings.split('\n').filter((line) => !((line.split('=')[0] ?? '') in changed));
      const lines = Object.entries(changed).map(([key, value]) => `${key}=${value}`);
      const text = [...lines, ...unchanged].join('\n');
      await writeNewFile(join(dir, 'node.env'), text, { mode: 0o600, overwrite: true });
    },
    bundle: ({ cliAddress, ...node }, otherAddresses) =>
      withTemporaryDirectory(join(tmpdir(), 'covey-join-'), async (tempDir) => {
        const like = join(tempDir, 'node.env');
        const [address = node.address, ...more] = otherAddresses;
        const sharedSettings = ['ENCRYPT', 'CONSUL', 'CERTIFICATES', 'SUBNET'].map(
          (key) => `${key}=${setting(key)}`,
        );
        const text = [`ADDRESS=${address}`, `JOIN=${more.join(',')}`, ...sharedSettings, ''].join('\n');
        await writeNewFile(like, text, { mode: 0o600, overwrite: false });
        const out = join(tempDir, 'join');
        await writeJoinBundle({ ...node, san: [cliAddress], like, dir, out, force: false });
        return await readFile(out, 'utf8');
      }),
  };
}

async function loadOperatorCertificate(dir: string): Promise<TlsMaterial> {
  const file = (name: string) => join(dir, name);
  const paths = { ca: file('ca.pem'), cert: file('operator.pem'), key: file('operator.key') };
  const existing = await loadTls(paths, { expect: { role: 'operator' } }).catch((thrown: unknown) => {
    // The certificate does not exist yet, or has expired.
    if (thrown instanceof CoveyError && /^(not-found|invalid)$/.test(thrown.code)) return undefined;
    throw thrown;
  });
  if (existing) return existing;
  const { issueCertificate } = await import('../../rpc/ca.ts');
  const user = userInfo().username;
  const name = /^[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/.test(user) ? user : 'operator';
  await issueCertificate({ name, role: 'operator', dir, out: dir, force: true });
  return loadTls(paths);
}
