import { admitOwnApp } from '../../access/deploy-requests.ts';
import {
  type AccessRules,
  assertWithinLimits,
  byName,
  ownApp,
  READERS,
  type TargetApp,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';
import { namedAppSource } from '../../app/identity.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { admitUp } from './deploy-token-rule.ts';

/** An upload needs the permission to push. Without a source, the app's current one is checked. */
export const upRule = {
  targetApps: ({ app, source, adopt }: UpRequest): TargetApp[] => [
    { name: app, ...namedAppSource(app), mayBeNew: Boolean(source) && !adopt },
  ],
  within: ({ app, source, master, slave }: UpRequest, caller: TenantCaller): void => {
    const [found] = caller.found;
    const requested = source?.upload ? namedAppSource(app).repo : source?.repo;
    assertWithinLimits({ repo: requested ?? found?.source ?? found?.repo ?? '', master, slave }, caller);
  },
};

export const UP_ACCESS_RULES: AccessRules = {
  Up: { does: 'deploy apps', staff: WRITERS, tenant: upRule, deployToken: { admit: admitUp } },
  Settings: {
    does: 'read the settings of apps',
    staff: READERS,
    tenant: ownApp,
    // A comparison would confirm a guessed value.
    deployToken: { admit: (request, caller) => ({ ...admitOwnApp(request, caller), compare: [] }) },
  },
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
