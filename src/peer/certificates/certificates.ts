import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Members } from '../../consul/members.ts';
import type { Roots } from '../../doctor/certificates.ts';
import type { TakeCertificates } from '../../engine/actions/routes.ts';
import type { CertificateDeps } from '../../handlers/nodes/certificates.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { type CaddyStorage, openCaddyStorage } from '../../proxy/certificates/storage.ts';
import type { PeerDirectory } from '../../rpc/peer-client.ts';
import type { Proxies } from '../proxies/proxies.ts';
import { copies } from '../schedule/copies.ts';
import type { Kind } from '../schedule/schedule.ts';
import { createCertificateTaker, createGivers } from './givers.ts';
import { createReissuer } from './reissue.ts';
import { followRoot, rootsOf } from './root.ts';

/**
 * Manages the site certificates in this node's Caddy storage and exchanges them with other nodes.
 */
export interface Certificates {
  here: CertificateDeps & { storage: CaddyStorage };
  take: TakeCertificates;
  /** Returns the root CA fingerprints of this node and of the cluster. Undefined without TLS. */
  roots: ((signal: AbortSignal) => Promise<Roots>) | undefined;
  /**
   * The jobs that copy the certificates of the apps whose slave this node is. Empty without TLS.
   */
  jobKinds: Kind[];
  run(signal: AbortSignal): Promise<void>;
}

interface SiteCertificatesDeps extends PeerDirectory {
  config: Pick<Config, 'node' | 'caddyStorage'>;
  /** False without TLS, in which case this node neither sends nor requests private keys. */
  encrypted: boolean;
  kv: Kv;
  members: Members;
  proxies: Pick<Proxies, 'waitForView' | 'show' | 'reload' | 'detour'>;
  logger: Logger;
}

export function createCertificates(deps: SiteCertificatesDeps): Certificates {
  const { config, encrypted, kv, members, proxies, logger } = deps;
  const { node } = config;
  const { reload, detour } = proxies;
  const storage = openCaddyStorage(config.caddyStorage);
  const client = createGivers(deps);
  const take = createCertificateTaker({ storage, client });
  return {
    here: { storage, encrypted },
    take,
    roots: encrypted ? (signal) => rootsOf({ kv, storage }, signal) : undefined,
    jobKinds: encrypted ? [copies({ node, fetchCertificates: take, reload, logger })] : [],
    run: async (signal) => {
      await storage
        .sweep()
        .catch((thrown) => logger.warn(`Cannot clean up Caddy's storage: ${asCoveyError(thrown).message}`));
      if (!encrypted) return;
      await proxies.waitForView(signal);
      const listMembers = () => members.list();
      const live = async () => (await proxies.show(undefined)).live.Caddyfile;
      const reissue = createReissuer({ storage, detour, reload, logger });
      await followRoot(
        { node, kv, members: listMembers, storage, client, live, reload, reissue, logger },
        signal,
      );
    },
  };
}
