import { type AccessRules, byName, ownApp, READERS, WRITERS } from '../../access/rules.ts';

export const CONTAINER_ACCESS_RULES: AccessRules = {
  Exec: {
    does: 'run commands in containers',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
  Logs: { does: 'read logs', staff: READERS, tenant: ownApp },
};
