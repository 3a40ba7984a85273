import { join } from 'node:path';
import { pathExists } from '../../src/lib/files.ts';
import { installNodeCertificate } from '../../src/proxy/node-tls/files.ts';
import type { HaproxyNodeTls } from '../../src/render/haproxy/settings.ts';
import { type IssueCertificateOptions, initCa, issueCertificate } from '../../src/rpc/ca.ts';
import { readTls, type TlsKeys } from '../../src/rpc/tls.ts';

/** Issues a certificate from the CA in `dir`, which is created if necessary. */
export async function issueKeys(
  dir: string,
  name: string,
  role: IssueCertificateOptions['role'] = 'peer',
): Promise<TlsKeys> {
  const ca = join(dir, 'ca.pem');
  if (!(await pathExists(ca))) await initCa({ dir });
  const files = await issueCertificate({ name, role, dir, out: join(dir, name), force: true });
  return (await readTls({ ca, ...files })).material;
}

/**
 * Installs a node's certificate, and returns the applier's `nodeTls` for a cluster in which all
 * nodes require TLS.
 * @param state the directory that contains HAProxy's directory
 */
export async function requiredNodeTls(node: string, state: string, caDirectory: string) {
  const { digest } = await installNodeCertificate(join(state, 'haproxy'), await issueKeys(caDirectory, node));
  return {
    next: (members: HaproxyNodeTls['nodes']): HaproxyNodeTls | undefined => {
      const self = members.find(({ name }) => name === node);
      return self && { digest, self, nodes: members.filter((each) => each !== self), isRequired: true };
    },
    applied: () => undefined,
  };
}
