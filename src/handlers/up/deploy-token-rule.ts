import { isDeepStrictEqual } from 'node:util';
import { assertOnlyFields, assertSameNodes, assertTokenApp } from '../../access/deploy-requests.ts';
import { deployTokenError } from '../../access/deploy-token.ts';
import { parseRepositoryUrl } from '../../access/repositories.ts';
import type { DeployTokenCaller } from '../../access/rules.ts';
import { normaliseRepo } from '../../app/identity.ts';
import { isPushedRepo } from '../../app/pushed.ts';
import { changeSettings } from '../../app/settings/change.ts';
import { appSettingsSchema } from '../../app/settings/settings.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';

const ALLOWED_FIELDS: readonly (keyof UpRequest)[] = [
  'app',
  'source',
  'uploadWithoutData',
  'acceptedUploadWarnings',
  'update',
  'forceRecreate',
  'wait',
  'planOnly',
  'requestId',
  'acceptDefaults',
  'refuseDataRisks',
  // The operation ignores `discardWrites`, and rejects the deletion of a variable.
  'discardWrites',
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
];

/**
 * Returns the `Up` request to run for a deploy token: new code from the app's own source.
 * @throws CoveyError `denied`
 */
export function admitUp(request: UpRequest, caller: DeployTokenCaller): UpRequest {
  assertTokenApp(request.app, caller);
  assertOnlyFields(request, ALLOWED_FIELDS, caller);
  assertSameNodes(request, caller);
  const source = ownSourceOf(request, caller);
  const current = appSettingsSchema.parse(caller.app.settings ?? {});
  // The CLI adds the directories in which it has found data.
  const paths = request.paths.filter(({ inferred }) => !inferred);
  if (!isDeepStrictEqual(changeSettings(current, { ...request, source: null, paths }), current))
    throw deployTokenError(caller.app.name, 'change its domains, paths, ports or other settings');
  // Without nodes, the request cannot move the app back after a concurrent failover.
  return { ...request, source, master: '', slave: '' };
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
