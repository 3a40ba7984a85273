import { certificateSteps } from '../../engine/actions/table.ts';
import type { Core, Feature } from '../feature.ts';
import { createSiteCertificates, type SiteCertificates } from './certificates.ts';
import { certificatesHandler, internalRootHandler, rootCertificateHandler } from './handlers.ts';
import { certificateProblemSource } from './problems.ts';
import { runCertificateRenewal, tlsPathsOf } from './renewal.ts';
import { CERTIFICATE_ACCESS_RULES } from './rules.ts';

export interface CertificatesFeature extends Feature, Pick<SiteCertificates, 'roots'> {
  storage: SiteCertificates['here']['storage'];
}

/**
 * The certificates of sites, the internal root CA, and the renewal of the peer's own certificate.
 */
export function certificatesFeature({
  config,
  consul: { members },
  peers,
  proxies,
  cluster,
}: Core): CertificatesFeature {
  const { node, kv, logger } = cluster;
  const { tls } = peers;
  const sites = createSiteCertificates({
    ...peers,
    config,
    encrypted: tls !== undefined,
    kv,
    members,
    proxies,
    logger,
  });
  return {
    storage: sites.here.storage,
    roots: sites.roots,
    rules: CERTIFICATE_ACCESS_RULES,
    handlers: {
      Cluster: { RootCertificate: rootCertificateHandler(cluster) },
      Peer: { Certificates: certificatesHandler(sites.here), InternalRoot: internalRootHandler(sites.here) },
    },
    steps: [certificateSteps.bind({ takeCertificates: sites.take })],
    jobs: () => sites.jobKinds,
    tasks: {
      'node certificate renewal': async (signal) =>
        tls &&
        runCertificateRenewal(
          { node, paths: tlsPathsOf(config), tls, kv, members: () => members.list(signal), logger },
          signal,
        ),
      'site certificates': sites.run,
    },
    problems: certificateProblemSource,
  };
}
