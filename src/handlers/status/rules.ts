import { admitOwnApp } from '../../access/deploy-requests.ts';
import { filterAppsForTenant, filterStatusForTenant } from '../../access/response-filters.ts';
import { type AccessRules, ALL_STAFF, anyRequest, noApps, ownApp, READERS } from '../../access/rules.ts';

export const STATUS_ACCESS_RULES: AccessRules = {
  Apps: {
    does: 'list apps',
    staff: READERS,
    tenant: { ...noApps, filterResponse: filterAppsForTenant },
    deployToken: {
      ...anyRequest,
      filterResponse: ({ apps = [] }, _view, { app }) => ({
        apps: apps.filter(({ name }) => name === app.name),
      }),
    },
  },
  App: {
    does: 'inspect apps',
    staff: READERS,
    tenant: ownApp,
    deployToken: {
      admit: admitOwnApp,
      filterResponse: ({ app, containers, releases, lock, lastOperation }, _view, { name }) => ({
        app,
        containers,
        releases,
        lock,
        ...(lastOperation?.by === name && { lastOperation }),
      }),
    },
  },
  Status: {
    does: 'view the status',
    staff: ALL_STAFF,
    tenant: { ...noApps, filterResponse: filterStatusForTenant },
  },
};
