import { type AccessRules, byName, noApps, ownApp, READERS, WRITERS } from '../../access/rules.ts';

export const CONTAINER_ACCESS_RULES: AccessRules = {
  Exec: {
    does: 'run commands in containers',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
  Logs: { does: 'read logs', staff: READERS, tenant: ownApp },
  // An app has no record after a failed first deploy, so the handler compares the owner.
  PreviousLogs: { does: 'read logs', staff: READERS, tenant: noApps },
  Run: {
    does: 'run one-off containers',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
  PortForward: { does: 'forward ports', staff: WRITERS, tenant: ownApp },
  ForwardConnection: {
    does: 'forward ports',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
};
