import { assertOnlyFields, assertSameNodes, assertTokenApp } from '../../access/deploy-requests.ts';
import { filterEventsForTenant, MAX_LIST_LIMIT } from '../../access/response-filters.ts';
import {
  type AccessRules,
  assertAllowedRepository,
  assertWithinLimits,
  byName,
  byRepository,
  type DeployTokenCaller,
  isValidLimit,
  noApps,
  ownApp,
  READERS,
  type TargetApp,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';
import { namedAppSource, nameInAddress } from '../../app/identity.ts';
import type { DeployRequest__Output as DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import type { MigrateRequest__Output as MigrateRequest } from '../../generated/covey/v1/MigrateRequest.ts';

export const deployRule = {
  targetApps: (request: DeployRequest): TargetApp[] =>
    byRepository(request).map((app) => ({ ...app, mayBeNew: !request.fromReplica && !request.sameCommit })),
  /** Checks the repository that the code comes from. A new preview has that of its original. */
  within: (request: DeployRequest, caller: TenantCaller): void => {
    const app = caller.found[0] ?? caller.apps.find(({ name }) => name === request.trial?.of);
    const repo = request.trial?.upload ? namedAppSource(request.trial.of).repo : app?.source;
    assertWithinLimits({ ...request, repo: repo ?? request.repo }, caller);
  },
};

/** The operation ignores `discardWrites` and `convertDatabases`. */
const DEPLOY_TOKEN_FIELDS: readonly (keyof DeployRequest)[] = [
  'repo',
  'branch',
  'master',
  'slave',
  'update',
  'wait',
  'planOnly',
  'requestId',
  'sameCommit',
  'newestImages',
  'rehearsal',
  'rehearsalId',
  'discardWrites',
  'convertDatabases',
];

/** Uses the stored URL and nodes, because a deploy would store those of the request. */
function admitDeploy(request: DeployRequest, caller: DeployTokenCaller): DeployRequest {
  assertTokenApp(caller.appOf(request), caller);
  assertOnlyFields(request, DEPLOY_TOKEN_FIELDS, caller);
  assertSameNodes(request, caller);
  return { ...request, repo: caller.app.repo, branch: caller.app.branch, master: '', slave: '' };
}

export const migrateTargets = ({ source, target }: MigrateRequest): TargetApp[] => {
  const empty = { name: '', repo: '', branch: '' };
  return [source ?? empty, target ?? empty];
};

export const APP_ACCESS_RULES: AccessRules = {
  Deploy: { does: 'deploy apps', staff: WRITERS, tenant: deployRule, deployToken: { admit: admitDeploy } },
  Destroy: { does: 'destroy apps', staff: WRITERS, tenant: { targetApps: byRepository } },
  Rollback: { does: 'roll back apps', staff: WRITERS, tenant: ownApp },
  Migrate: { does: 'migrate data', staff: WRITERS, tenant: { targetApps: migrateTargets } },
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
  Stop: { does: 'stop apps', staff: WRITERS, tenant: ownApp },
  Start: { does: 'start apps', staff: WRITERS, tenant: ownApp },
  Restart: { does: 'restart apps', staff: WRITERS, tenant: ownApp },
  Events: {
    does: 'list events',
    staff: READERS,
    tenant: {
      ...noApps,
      rewriteRequest: (request) => (isValidLimit(request) ? { ...request, limit: MAX_LIST_LIMIT } : request),
      filterResponse: filterEventsForTenant,
    },
  },
  Event: { does: 'fire events', staff: WRITERS },
};
