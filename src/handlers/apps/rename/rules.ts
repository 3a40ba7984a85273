import { type AccessRules, assertAllowedRepository, byName, WRITERS } from '../../../access/rules.ts';
import { namedAppSource, nameInAddress } from '../../../app/identity.ts';

export const RENAME_ACCESS_RULES: AccessRules = {
  Rename: {
    does: 'rename apps',
    staff: WRITERS,
    tenant: {
      // The handler checks the new name, also if an operator renames a tenant's app.
      targetApps: byName,
      // The permission to upload depends on the app's name.
      within: ({ newName }, caller) => {
        const [app] = caller.found;
        if (app && nameInAddress(app.source ?? app.repo) !== undefined)
          assertAllowedRepository(namedAppSource(newName), caller);
      },
    },
  },
};
