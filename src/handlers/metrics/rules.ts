import { type AccessRules, noApps, ownApp, READERS } from '../../access/rules.ts';

export const METRICS_ACCESS_RULES: AccessRules = {
  Traffic: { does: 'view traffic statistics', staff: READERS, tenant: ownApp },
  Usage: {
    does: 'view traffic statistics',
    staff: READERS,
    tenant: {
      ...noApps,
      filterResponse: ({ apps = [], resources = [] }, view) => ({
        apps: apps.filter(({ app }) => view.owns(app)),
        resources: resources.filter(({ app }) => view.owns(app)),
      }),
    },
  },
  Loads: { does: 'view the load of nodes', staff: READERS },
};
