import { type AccessRules, byNameOrAll, noApps, READERS, WRITERS } from '../../access/rules.ts';

export const CERTIFICATE_ACCESS_RULES: AccessRules = {
  RootCertificate: { does: 'download the root certificate', staff: READERS, tenant: noApps },
  SiteCertificates: {
    does: 'list certificates',
    staff: READERS,
    tenant: {
      targetApps: byNameOrAll,
      filterResponse: ({ certificates = [] }, view) => ({
        certificates: certificates
          .filter(({ app }) => view.owns(app))
          .map((each) => ({ ...each, detail: '' })),
      }),
    },
  },
  // All apps share the CA's rate limits, so tenants cannot skip a backoff.
  RetryCertificates: { does: 'retry certificate orders', staff: WRITERS },
};
