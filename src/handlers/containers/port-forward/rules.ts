import { type AccessRules, byName, ownApp, WRITERS } from '../../../access/rules.ts';

export const PORT_FORWARD_ACCESS_RULES: AccessRules = {
  PortForward: { does: 'forward ports', staff: WRITERS, tenant: ownApp },
  ForwardConnection: {
    does: 'forward ports',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
};
