import { type ClusterView, recordOf } from '../../cluster/view.ts';
import type { HeldCertificate } from '../../generated/covey/v1/HeldCertificate.ts';
import { managedNameOf } from '../../proxy/certificates/names.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import { issuerNameOf, parseLeafCertificate } from '../../proxy/certificates/x509.ts';
import { validSiteHosts } from '../../render/haproxy/domains.ts';

/**
 * Returns a function that lists the certificates that this node's Caddy stores for an app's sites.
 */
export function createCertificateLister(deps: {
  view: () => ClusterView | undefined;
  storage: Pick<CaddyStorage, 'certificates'>;
}): (app: string) => Promise<Required<HeldCertificate>[]> {
  const { view, storage } = deps;
  return async (app) => {
    const record = recordOf(view(), app);
    const found = record ? await storage.certificates(validSiteHosts(app, record)) : [];
    return found.flatMap((each) => {
      const leaf = parseLeafCertificate(each);
      if (leaf === undefined) return [];
      const issuer = issuerNameOf(leaf);
      return [{ host: managedNameOf(each) ?? each.host, issuer, until: leaf.validToDate.getTime() }];
    });
  };
}
