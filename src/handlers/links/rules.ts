import { type AccessRules, byName, WRITERS } from '../../access/rules.ts';

export const LINK_ACCESS_RULES: AccessRules = {
  Link: {
    does: 'link apps',
    staff: WRITERS,
    // A tenant may remove a link that an operator has made to another owner's app.
    tenant: {
      targetApps: ({ app, target, remove }) =>
        [app, ...(remove ? [] : [target])].flatMap((name) => byName({ app: name })),
    },
  },
};
