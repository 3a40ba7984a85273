import { isDeepStrictEqual } from 'node:util';
import {
  admitOwnApp,
  assertOnlyFields,
  assertSameNodes,
  assertTokenApp,
} from '../../access/deploy-requests.ts';
import { deployTokenError } from '../../access/deploy-token.ts';
import { parseRepositoryUrl } from '../../access/repositories.ts';
import {
  type AccessRules,
  assertWithinLimits,
  byName,
  byNameOrAll,
  type DeployTokenCaller,
  ownApp,
  READERS,
  type TargetApp,
  type TenantCaller,
  WRITERS,
} from '../../access/rules.ts';
import { parseSettingChanges } from '../../app/description/apply.ts';
import { namedAppSource, normaliseRepo } from '../../app/identity.ts';
import { isPushedRepo } from '../../app/pushed.ts';
import { changeSettings } from '../../app/settings/change.ts';
import { appSettingsSchema } from '../../app/settings/settings.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';

/** An upload needs the permission to push. Without a source, the app's current one is checked. */
export const upRule = {
  targetApps: ({ app, source, adopt }: UpRequest): TargetApp[] => [
    { name: app, ...namedAppSource(app), mayBeNew: Boolean(source) && !adopt },
  ],
  within: ({ app, source, settings, ...request }: UpRequest, caller: TenantCaller): void => {
    const changes = parseSettingChanges(settings);
    const [master, slave] = [request.master || changes.master || '', request.slave || changes.replica || ''];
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
  // The handler omits the apps of other owners.
  Describe: {
    does: 'read the settings of apps',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, filterResponse: ({ apps }) => ({ apps }) },
  },
  Reveal: { does: 'read the variables and secrets of apps', staff: WRITERS, tenant: ownApp },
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

const ALLOWED_FIELDS: readonly (keyof UpRequest)[] = [
  'app',
  'source',
  'uploadWithoutData',
  'acceptedUploadWarnings',
  'update',
  'forceRecreate',
  'rehearsal',
  'rehearsalId',
  'wait',
  'planOnly',
  'requestId',
  'acceptDefaults',
  'refuseDataRisks',
  // The operation ignores the next two, and rejects the deletion of a variable.
  'discardWrites',
  'convertDatabases',
  'variables',
  // These may only repeat the current values.
  'master',
  'slave',
  'project',
  'addDomains',
  'paths',
  'publish',
  'unpublish',
  'ignoreLabels',
  'startFirst',
  'durable',
];

/**
 * Returns the `Up` request to run for a deploy token: new code from the app's own source.
 * @throws CoveyError `denied`
 */
function admitUp(request: UpRequest, caller: DeployTokenCaller): UpRequest {
  assertTokenApp(request.app, caller);
  assertOnlyFields(request, ALLOWED_FIELDS, caller);
  assertSameNodes(request, caller);
  const source = ownSourceOf(request, caller);
  const current = appSettingsSchema.parse(caller.app.settings ?? {});
  // The CLI adds the directories in which it has found data.
  const paths = request.paths.filter(({ inferred }) => !inferred);
  if (!isDeepStrictEqual(changeSettings(current, { ...request, source: null, paths }), current))
    throw deployTokenError(caller.app.name, 'change its domains, paths, ports or other settings');
  if (request.durable && request.durable !== (caller.app.isDurable ? 'on' : 'off'))
    throw deployTokenError(caller.app.name, 'turn durable writes on or off');
  // Without nodes, the request cannot move the app back after a concurrent failover.
  return { ...request, source, master: '', slave: '', durable: '' };
}

/** The nodes have credentials for other repositories too, so the stored URL is used. */
function ownSourceOf({ source }: UpRequest, { app }: DeployTokenCaller): UpRequest['source'] {
  if (!source) throw deployTokenError(app.name, 'change its settings or variables without deploying code');
  const repo = app.source ?? app.repo;
  if (isPushedRepo(repo)) {
    if (source.upload) return source;
    throw deployTokenError(app.name, 'change its source', 'Deploy a directory instead of a URL.');
  }
  if (!source.upload && addressOf(source.repo) === addressOf(repo)) return { ...source, repo };
  throw deployTokenError(app.name, 'change its source', "Pass the URL of the app's git repository.");
}

function addressOf(repo: string): string {
  const location = parseRepositoryUrl(repo);
  return location ? `${location.host}/${location.path}` : normaliseRepo(repo);
}
