import { parseInternalRoot } from '../../app/internal-root.ts';
import { INTERNAL_ROOT_KEY } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { assertPeersUseTls } from '../../rpc/tls.ts';

export interface CertificateHandlerDeps {
  storage: Pick<CaddyStorage, 'certificates' | 'root'>;
  /** False without TLS, in which case the caller is not authenticated and traffic can be read. */
  encrypted: boolean;
}

/** Sends the certificates and private keys of some hosts to another node, one per message. */
export function certificatesHandler({
  storage,
  encrypted,
}: CertificateHandlerDeps): RpcHandlers['Peer']['Certificates'] {
  return async function* ({ hosts }) {
    assertPeersUseTls(encrypted);
    yield* await storage.certificates(hosts);
  };
}

export function internalRootHandler({
  storage,
  encrypted,
}: CertificateHandlerDeps): RpcHandlers['Peer']['InternalRoot'] {
  return async ({ fingerprint }) => {
    assertPeersUseTls(encrypted);
    const root = await storage.root();
    if (root?.fingerprint === fingerprint) return { certificate: root.certificate, key: root.key };
    throw new CoveyError(
      'not-found',
      `This node has no root certificate with the fingerprint ${fingerprint}.`,
    );
  };
}

/**
 * Returns the root certificate of the internal CA that all nodes share. The certificate is public.
 * Its key is available only to peers.
 */
export function rootCertificateHandler({
  kv,
}: Pick<ClusterContext, 'kv'>): RpcHandlers['Cluster']['RootCertificate'] {
  return async (_, { signal }) => {
    const entry = await kv.get(INTERNAL_ROOT_KEY, { signal });
    if (entry !== undefined) return parseInternalRoot(entry.value);
    const hint =
      'Check `docker logs covey-peer` on a node. A node publishes the root certificate as soon as its peer and Caddy are running, but only if the peers use TLS.';
    throw new CoveyError(
      'not-found',
      "No node has published the root certificate of the cluster's internal CA yet.",
      { hint },
    );
  };
}
