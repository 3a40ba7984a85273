import { type AccessRules, byName, WRITERS } from '../../../access/rules.ts';

export const ONE_OFF_ACCESS_RULES: AccessRules = {
  Run: {
    does: 'run one-off containers',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
};
