import type { CopyCertificatesFromNode } from '../../engine/actions/routes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { type SiteCertificate, validateReceivedCertificate } from '../../proxy/certificates/names.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import { type RootKeyPair, validateReceivedRoot } from '../../proxy/certificates/x509.ts';
import { connectionTo, type PeerDirectory } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';

/** The idle timeout of a certificate stream. The sender only reads small local files. */
const IDLE_TIMEOUT_MS = 15_000;
const ROOT_TIMEOUT_MS = 5_000;

/** Fetches and validates certificates from other nodes. Errors never quote the received data. */
export interface CertificateClient {
  /**
   * Yields the certificates that the node's Caddy stores for these hosts. Errors: `invalid`, and
   * those of a gRPC call.
   */
  certificates(node: string, hosts: readonly string[], signal: AbortSignal): AsyncIterable<SiteCertificate>;
  /**
   * Returns the cluster's internal root CA with its key. Errors: `not-found`, `invalid`, and those
   * of a gRPC call.
   */
  root(node: string, fingerprint: string, signal: AbortSignal): Promise<RootKeyPair>;
}

export function createCertificateClient(peers: PeerDirectory): CertificateClient {
  return {
    certificates: async function* (node, hosts, signal) {
      const peer = await connectionTo(peers, node);
      const request = { hosts: [...hosts] };
      for await (const received of peer.stream(peerMethods.Certificates, request, {
        signal,
        idle: IDLE_TIMEOUT_MS,
      }))
        yield validateReceivedCertificate(received, hosts);
    },
    root: async (node, fingerprint, signal) => {
      const peer = await connectionTo(peers, node);
      const options = { signal, deadline: ROOT_TIMEOUT_MS };
      return validateReceivedRoot(
        await peer.call(peerMethods.InternalRoot, { fingerprint }, options),
        fingerprint,
      );
    },
  };
}

/** @throws CoveyError `failed` if Caddy's storage volume is not mounted in the peer's container */
export async function assertCaddyStorageMounted(storage: Pick<CaddyStorage, 'isAccessible'>): Promise<void> {
  if (await storage.isAccessible()) return;
  throw new CoveyError('failed', "The peer cannot access Caddy's certificate directory.", {
    hint:
      'Run `docker compose up -d` with the docker-compose.yml of this version, ' +
      'or check the setting `caddyStorage`.',
  });
}

/**
 * Returns a function that fetches the certificates of hosts from another node and stores the useful
 * ones for Caddy.
 */
export function createCertificateFetcher({
  storage,
  client,
}: {
  storage: Pick<CaddyStorage, 'isAccessible' | 'store'>;
  client: Pick<CertificateClient, 'certificates'>;
}): CopyCertificatesFromNode {
  return async (node, hosts, signal) => {
    await assertCaddyStorageMounted(storage);
    const results: Awaited<ReturnType<CopyCertificatesFromNode>> = [];
    for await (const received of client.certificates(node, hosts, signal)) {
      const { host, issuer } = received;
      results.push({ host, issuer, outcome: await storage.store(received) });
    }
    return results;
  };
}
