import { type AccessRules, byName, ownApp, WRITERS } from '../../../access/rules.ts';

export const COPY_ACCESS_RULES: AccessRules = {
  CopyIn: {
    does: 'copy files into apps',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
  // Viewers may read logs but not files, because an app's data contains its users' passwords.
  CopyOut: { does: 'copy files out of apps', staff: WRITERS, tenant: ownApp },
};
