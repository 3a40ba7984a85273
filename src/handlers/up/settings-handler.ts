import { userSettingsOf } from '../../app/model.ts';
import { restrictedSitesOf } from '../../app/protection.ts';
import { type NamedRecord, siteUrls } from '../../app/record.ts';
import { formatDomain } from '../../app/settings/domain.ts';
import type { AppSource, DomainSetting } from '../../app/settings/settings.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import type { Source } from '../../generated/covey/v1/Source.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { HostDnsChecks } from '../sites/index.ts';
import { routesMessageOf } from './routes-message.ts';

/**
 * Handles `Settings`. It reads from Consul's leader, because `covey up` decides by the reply which
 * data directories it leaves out of an upload.
 */
export function settingsHandler(
  deps: Pick<HostDnsChecks, 'resolveHosts'> &
    Pick<ClusterContext, 'kv' | 'memory'> & {
      variables: Pick<SecretsFeature['variables'], 'findDiffering'>;
    },
): RpcHandlers['Cluster']['Settings'] {
  return async ({ app, withRoutes, compare }, { signal, caller }) => {
    // A comparison confirms a guess. Only those who can deploy the app can read its values anyway.
    if (compare.length > 0 && caller.role === 'viewer') throw viewerComparisonError(caller.name);
    if (app === '')
      throw new CoveyError('invalid', 'No app was specified.', {
        hint: 'Run `covey app list` to list the apps.',
      });
    const found = findApp(await loadRecords(deps.kv, signal), app);
    const { record } = found;
    const reply = settingsReplyOf(found);
    const current = record.settings?.variables;
    if (current && compare.length > 0) {
      const holder = { app: found.name, owner: record.owner || undefined };
      reply.differingVariables = await deps.variables.findDiffering(holder, current, compare, signal);
    }
    if (!withRoutes) return reply;
    const dns = await deps.resolveHosts(record.domains);
    return { ...reply, routes: { ...routesMessageOf(found, deps.memory.view()), dns } };
  };
}

export const viewerComparisonError = (user: string): CoveyError =>
  new CoveyError('denied', `${user} is a viewer, and may not compare the variables of apps.`, {
    hint: 'Ask an admin for the role `operator`.',
  });

/** The inverse of `settingsOfReply`. */
function settingsReplyOf({ name: app, record }: NamedRecord): SettingsReply {
  const settings = userSettingsOf(record);
  if (!settings) return { app, hasSettings: false };
  const { source, path, files, profiles, domains, variables } = settings;
  const isServed = ({ host, optional }: DomainSetting) =>
    !optional || record.domains.some((domain) => domain.replace(/:\d+$/, '') === host);
  return {
    app,
    hasSettings: true,
    source: source ? sourceMessageOf(source) : null,
    project: { path, files, profiles },
    domains: domains.filter(isServed).map(formatDomain),
    defaultDomain: domains.find(({ optional }) => optional)?.host ?? '',
    paths: settings.paths.map((each) => ({
      path: each.path,
      use: each.use,
      inferred: each.inferred ?? false,
      ...(each.file && { file: each.file }),
    })),
    unpublished: settings.unpublished,
    variables: variables?.names.map(({ name, file }) => ({ name, file })) ?? [],
    variablesVersion: variables?.version ?? '',
    imageVolumes: settings.image_volumes.map(({ service, target }) => ({ service, target })),
    adopted: settings.adopted ?? false,
    ignoredLabels: settings.ignored_labels ?? [],
    startFirst: settings.start_first ?? [],
    protectedSites: restrictedSitesOf(record.protection),
    volumes: record.volumes,
    canRefuseDataRisks: true,
    urls: siteUrls(record),
    acceptedUploadWarnings: record.accepted_warnings?.upload ?? [],
  };
}

export const sourceMessageOf = (source: AppSource): Source =>
  source.kind === 'upload'
    ? {
        upload: source.commit,
        origins: source.origins ?? [],
        envInBuilds: source.env_in_builds ?? false,
        ...(source.template && { template: source.template }),
      }
    : { repo: source.repo, branch: source.branch };
