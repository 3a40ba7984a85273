import { type AccessRules, byName, ownApp, WRITERS } from '../../access/rules.ts';

export const EXPORT_ACCESS_RULES: AccessRules = {
  ExportProject: { does: 'export apps', staff: WRITERS, tenant: ownApp },
  ExportData: {
    does: 'export apps',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => byName({ app: start?.app ?? '' }) },
  },
};
