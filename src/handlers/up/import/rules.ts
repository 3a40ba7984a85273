import { type AccessRules, assertWithinLimits, byName, ownApp, WRITERS } from '../../../access/rules.ts';
import { namedAppSource } from '../../../app/identity.ts';

export const IMPORT_ACCESS_RULES: AccessRules = {
  ImportImage: {
    does: 'import apps',
    staff: WRITERS,
    tenant: {
      targetApps: ({ start }) =>
        start ? [{ name: start.app, ...namedAppSource(start.app), mayBeNew: true }] : [],
      // A new app has the limits of an upload, and an existing app those of its source.
      within: ({ start }, caller) => {
        if (!start) return;
        const [app] = caller.found;
        const repo = app ? (app.source ?? app.repo) : namedAppSource(start.app).repo;
        assertWithinLimits({ repo, master: start.node, slave: '' }, caller);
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
