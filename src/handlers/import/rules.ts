import { type AccessRules, assertWithinLimits, byName, ownApp, WRITERS } from '../../access/rules.ts';
import { namedAppSource } from '../../app/identity.ts';

export const IMPORT_ACCESS_RULES: AccessRules = {
  ImportImage: {
    does: 'import apps',
    staff: WRITERS,
    // The app may not exist yet, so the limits are those of the upload that will create it.
    tenant: {
      targetApps: ({ start }) =>
        start ? [{ name: start.app, ...namedAppSource(start.app), mayBeNew: true }] : [],
      within: ({ start }, caller) => {
        if (start)
          assertWithinLimits({ repo: namedAppSource(start.app).repo, master: start.node, slave: '' }, caller);
      },
    },
  },
  ImportData: {
    does: 'import apps',
    staff: WRITERS,
    tenant: { targetApps: ({ start }) => (start ? byName(start) : []) },
  },
  ImportTools: { does: 'import apps', staff: WRITERS, tenant: ownApp },
};
