import { siteHosts } from '../../app/definition/sites.ts';
import { recordOf, type View } from '../../cluster/view.ts';
import type { HeldCertificate } from '../../generated/covey/v1/HeldCertificate.ts';
import { nameOf } from '../../proxy/certificates/names.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import { leafOf } from '../../proxy/certificates/x509.ts';

/**
 * Returns a function that lists the certificates that this node's Caddy stores for an app's sites.
 */
export function heldCertificates(deps: {
  view: () => View | undefined;
  storage: Pick<CaddyStorage, 'certificates'>;
}): (app: string) => Promise<Required<HeldCertificate>[]> {
  const { view, storage } = deps;
  return async (app) => {
    const record = recordOf(view(), app);
    const found = record ? await storage.certificates(siteHosts(app, record)) : [];
    return found.flatMap((each) => {
      const leaf = leafOf(each);
      if (leaf === undefined) return [];
      const [, issuer = ''] = /^O=(.*)$/m.exec(leaf.issuer) ?? /^CN=(.*)$/m.exec(leaf.issuer) ?? [];
      return [{ host: nameOf(each) ?? each.host, issuer, until: leaf.validToDate.getTime() }];
    });
  };
}
