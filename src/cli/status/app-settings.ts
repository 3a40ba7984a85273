import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';

/** A line of `covey app show`. It is omitted if the value is empty. */
export type AppField = readonly [title: string, value: string];

/** The call needs Consul, and `covey app show` is also used while Consul is down. */
const SETTINGS_TIMEOUT_MS = 3_000;

/** If an app has a source, its repository and branch only identify it. */
export function sourceFields({ source, repo, branch }: App): AppField[] {
  if (source) return [['source', source === 'upload' ? 'an uploaded directory' : source]];
  return [
    ['repository', repo],
    ['branch', branch],
  ];
}

/** Returns the lines for an app's settings, or none if it has no settings. */
export async function loadSettingsFields(
  app: App | null,
  { connection, signal }: CliSession,
): Promise<AppField[]> {
  if (app === null || app.error !== '') return [];
  try {
    const limits = { signal, deadline: SETTINGS_TIMEOUT_MS };
    return settingsFields(await connection.call(clusterMethods.Settings, { app: app.name }, limits));
  } catch (thrown) {
    signal.throwIfAborted();
    // An older peer does not have the call, and none of its apps has a source.
    return app.source ? [['settings', `unknown: ${asCoveyError(thrown).message}`]] : [];
  }
}

function settingsFields({
  project,
  domains,
  paths,
  unpublished,
  variables,
  ignoredLabels,
  startFirst,
}: SettingsReply): AppField[] {
  const pathsFor = (use: string) => paths.flatMap((each) => (each.use === use ? [each.path] : [])).join(' ');
  return [
    ['directory', project?.path ?? ''],
    ['files', project?.files.join(' ') ?? ''],
    ['profiles', project?.profiles.join(' ') ?? ''],
    ['domains', domains.join(' ')],
    ['unpublished', unpublished.join(' ')],
    ['ignored labels', ignoredLabels.join(' ')],
    ['start-first', startFirst.join(' ')],
    ['data', pathsFor('data')],
    ['caches', pathsFor('cache')],
    ['host paths', pathsFor('host')],
    ['in release', pathsFor('release')],
    ['variables', [...new Set(variables.map(({ name }) => name))].join(' ')],
  ];
}
