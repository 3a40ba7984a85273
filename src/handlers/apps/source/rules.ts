import { type AccessRules, assertAllowedRepository, byName, WRITERS } from '../../../access/rules.ts';

export const SOURCE_ACCESS_RULES: AccessRules = {
  ChangeSource: {
    does: 'change the source of apps',
    staff: WRITERS,
    tenant: {
      targetApps: byName,
      /** A new branch or directory is checked like a deploy of the current repository. */
      within: ({ repo }, caller) => {
        const [app] = caller.found;
        assertAllowedRepository({ repo: repo || app?.source || app?.repo || '' }, caller);
      },
    },
  },
};
