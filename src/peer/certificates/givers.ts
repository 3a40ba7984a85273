import type { TakeCertificates } from '../../engine/actions/routes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { checkedNames, type SiteCertificate } from '../../proxy/certificates/names.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import { checkedRoot, type Root } from '../../proxy/certificates/x509.ts';
import { connectionTo, type PeerDirectory } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';

/** Longest silence of who gives, in milliseconds: it reads small files of its own disk. */
const IDLE = 15_000;
/** For the root of a node, in milliseconds. */
const DEADLINE = 5_000;

/** What other nodes give, checked; errors hold no word of it. */
export interface Givers {
  /** What the node's Caddy keeps of these hosts. Errors: `invalid`, and as of a call. */
  certificates(node: string, hosts: readonly string[], signal: AbortSignal): AsyncIterable<SiteCertificate>;
  /** The cluster's internal root. Errors: `not-found`, `invalid`, and as of a call. */
  root(node: string, fingerprint: string, signal: AbortSignal): Promise<Root>;
}

export function createGivers(others: PeerDirectory): Givers {
  return {
    certificates: async function* (node, hosts, signal) {
      const peer = await connectionTo(others, node);
      const request = { hosts: [...hosts] };
      for await (const given of peer.stream(peerMethods.Certificates, request, { signal, idle: IDLE }))
        yield checkedNames(given, hosts);
    },
    root: async (node, fingerprint, signal) => {
      const peer = await connectionTo(others, node);
      const options = { signal, deadline: DEADLINE };
      return checkedRoot(await peer.call(peerMethods.InternalRoot, { fingerprint }, options), fingerprint);
    },
  };
}

/** Errors: `failed` where the peer has not the volume that Caddy has. */
export async function assertSeen(storage: Pick<CaddyStorage, 'isThere'>): Promise<void> {
  if (await storage.isThere()) return;
  throw new CoveyError('failed', "The peer cannot access Caddy's certificate directory.", {
    hint:
      'Run `docker compose up -d` with the docker-compose.yml of this version, ' +
      'or check the setting `caddyStorage`.',
  });
}

/** Takes certificates of hosts from another node, and keeps for Caddy those that are worth it. */
export function createCertificateTaker({
  storage,
  givers,
}: {
  storage: Pick<CaddyStorage, 'isThere' | 'keep'>;
  givers: Pick<Givers, 'certificates'>;
}): TakeCertificates {
  return async (node, hosts, signal) => {
    await assertSeen(storage);
    const taken: Awaited<ReturnType<TakeCertificates>> = [];
    for await (const given of givers.certificates(node, hosts, signal)) {
      const { host, issuer } = given;
      taken.push({ host, issuer, outcome: await storage.keep(given) });
    }
    return taken;
  };
}
