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

/** What this peer and other nodes do with the certificates that this node's Caddy keeps. */
export interface Certificates {
  here: CertificateDeps & { storage: CaddyStorage };
  take: TakeCertificates;
  /** Of this node, and of the cluster; undefined without TLS. */
  roots: ((signal: AbortSignal) => Promise<Roots>) | undefined;
  /** Keeps copies of what this node is the slave of; none without TLS. */
  kinds: Kind[];
  run(signal: AbortSignal): Promise<void>;
}

interface CertificatesDeps extends PeerDirectory {
  config: Pick<Config, 'node' | 'caddyStorage'>;
  /** False without TLS: then no key leaves this node, and none is asked for. */
  encrypted: boolean;
  kv: Kv;
  members: Members;
  proxies: Pick<Proxies, 'known' | 'show' | 'reload' | 'detour'>;
  logger: Logger;
}

export function createCertificates(deps: CertificatesDeps): Certificates {
  const { config, encrypted, kv, members, proxies, logger } = deps;
  const { node } = config;
  const { reload, detour } = proxies;
  const storage = openCaddyStorage(config.caddyStorage);
  const givers = createGivers(deps);
  const take = createCertificateTaker({ storage, givers });
  return {
    here: { storage, encrypted },
    take,
    roots: encrypted ? (signal) => rootsOf({ kv, storage }, signal) : undefined,
    kinds: encrypted ? [copies({ node, take, reload, logger })] : [],
    run: async (signal) => {
      await storage
        .sweep()
        .catch((thrown) => logger.warn(`Cannot clean up Caddy's storage: ${asCoveyError(thrown).message}`));
      if (!encrypted) return;
      await proxies.known(signal);
      const list = () => members.list();
      const live = async () => (await proxies.show(undefined)).live.Caddyfile;
      const reissue = createReissuer({ storage, detour, reload, logger });
      await followRoot({ node, kv, members: list, storage, givers, live, reload, reissue, logger }, signal);
    },
  };
}
