// Compares the apps of a cluster file with the cluster.

import { resolve } from 'node:path';
import { compareSettings } from '../../app/description/describe.ts';
import { parseLink } from '../../app/description/link-row.ts';
import { HIDDEN } from '../../app/description/row.ts';
import { APP_SETTINGS, type Description, SETTING_ROWS } from '../../app/description/table.ts';
import { normaliseRepo } from '../../app/identity.ts';
import type { AppDescription__Output as AppDescription } from '../../generated/covey/v1/AppDescription.ts';
import { CATALOG_PREFIX } from '../../lib/catalog.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { mapInParallel } from '../../lib/parallel.ts';
import type { SettingChange } from '../../lib/setting-changes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';
import { createGitStateReader, type GitStateReader } from '../up/upload/git-state.ts';
import { type AppChange, type ApplyContext, changeApp, destroyApp } from './change-app.ts';
import { consents, type Difference } from './difference.ts';
import { compareDirectory, type DirectorySource } from './directory-source.ts';
import { type ClusterFile, unsetReferenceError } from './read-file.ts';
import type { AppSpec } from './schema.ts';

/** The number of directories that are read at a time. */
const PARALLEL_READS = 8;

interface WantedApp {
  name: string;
  spec: AppSpec;
  current: AppDescription | undefined;
  stored: Description;
  /** Every setting that can be written. Null resets those that the file does not have. */
  settings: Description;
  directory: DirectorySource | undefined;
}

/** Errors: `invalid` with the line of an app that cannot be compared. */
export async function compareApps(context: ApplyContext): Promise<Difference[]> {
  const { session, file } = context;
  const { connection, signal } = session;
  if (!file.spec.apps) return [];
  const { apps, unreadable } = await connection.call(clusterMethods.Describe, {}, { signal });
  const existing = new Map(apps.map((each) => [each.app, each]));
  const readGitState = createGitStateReader(file.directory, signal);
  const wanted = await mapInParallel(Object.entries(file.spec.apps), PARALLEL_READS, async ([name, spec]) => {
    const current = existing.get(name);
    assertComparable(file, name, spec, current, unreadable);
    return await readWantedApp(session, file, { name, spec, current }, readGitState).catch((thrown) => {
      const { code, message, hint = 'Nothing was changed.' } = asCoveyError(thrown);
      throw new CoveyError(code, `${file.locate(['apps', name, 'source'])}: ${message}`, {
        cause: thrown,
        hint,
      });
    });
  });
  const compare = wanted
    .filter(({ current }) => current)
    .map(({ name, settings }) => ({
      app: name,
      settings: JSON.stringify(settings),
      secrets: file.secretsOf(name),
    }));
  const compared = await connection.call(clusterMethods.Describe, { compare }, { signal });
  const changesOf = new Map(compared.apps.map(({ app, changes }) => [app, changes]));
  const movesApps = compared.apps.some(({ changes }) => changes.some(isNodeChange));
  const { nodes = [] } = movesApps ? await connection.call(clusterMethods.Nodes, {}, { signal }) : {};
  // An app that was drained from a node returns when that node is back in service.
  const unusable = nodes.filter(({ state, cordon }) => state !== 'alive' || !['', 'none'].includes(cordon));
  const differences = wanted.flatMap((app) => {
    const isDisplaced = unusable.some(({ name }) => name === app.spec.master || name === app.spec.replica);
    const changes = app.current
      ? (changesOf.get(app.name) ?? []).filter((change) => !(isDisplaced && isNodeChange(change)))
      : compareSettings({}, app.settings);
    return differenceOf(context, app, changes, existing) ?? [];
  });
  const extra = apps.filter(({ app, isPreview }) => !isPreview && !wanted.some(({ name }) => name === app));
  return [...differences, ...extra.map(({ app }) => removalOf(context, app, extra))];
}

const isNodeChange = ({ key }: SettingChange): boolean => key === 'master' || key === 'replica';

const isDirectoryPath = (source: string): boolean => !/^[^/]+:./.test(source);

const subjectOf = (app: string): string => `app ${app}`;

function assertComparable(
  file: ClusterFile,
  name: string,
  { source, branch, owner = '', plain }: AppSpec,
  current: AppDescription | undefined,
  unreadable: readonly string[],
): void {
  const refuse = (key: string, message: string, hint = '') => {
    throw new CoveyError('invalid', `${file.locate(['apps', name, key])}: ${message}`, {
      hint: `Nothing was changed. ${hint}`.trim(),
    });
  };
  if (unreadable.includes(name)) refuse('', `The record of ${name} cannot be read.`, 'Run `covey status`.');
  if (current?.isPreview) refuse('', `${name} is a preview.`);
  if (!current && !source) refuse('', `${name} does not exist, so it needs a \`source\`.`);
  if (plain && source && (isDirectoryPath(source) || !branch))
    refuse('plain', 'An app with `plain` needs a git URL as its `source`, and a `branch`.');
  if (current && current.owner !== owner)
    refuse(
      'owner',
      `${name} belongs to ${current.owner || 'the operators'}, and an app cannot change its owner.`,
    );
  if (current && current.hasSettings === Boolean(plain))
    refuse(
      'plain',
      plain ? `${name} has settings, so it cannot be \`plain\`.` : `${name} is from \`covey app deploy\`.`,
      plain ? '' : `Add \`plain: true\`, or run \`covey app adopt ${name}\`.`,
    );
  const stored = {
    ...JSON.parse(current?.settings ?? '{}'),
    secrets: Object.fromEntries(current?.secrets.map((each) => [each, HIDDEN]) ?? []),
  };
  for (const { path } of file.unset.filter((each) => each.path[0] === 'apps' && each.path[1] === name)) {
    // The peer matches the rules by their sites, and not by their positions.
    const keys = path[2] === 'protect' ? ['protect'] : path.slice(2);
    if (keys.reduce((parent, key) => Object(parent)[key], stored) === undefined)
      throw unsetReferenceError(file, path);
  }
}

async function readWantedApp(
  session: CliSession,
  file: ClusterFile,
  { name, spec, current }: Pick<WantedApp, 'name' | 'spec' | 'current'>,
  readGitState: GitStateReader,
): Promise<WantedApp> {
  const stored: Description = JSON.parse(current?.settings ?? '{}');
  const writable = SETTING_ROWS.filter(
    ({ key, write }) => write && (current || (spec[key] ?? null) !== null),
  );
  const settings: Description = Object.fromEntries(writable.map(({ key }) => [key, spec[key] ?? null]));
  const { source, owner } = spec;
  const directory =
    source && isDirectoryPath(source)
      ? await compareDirectory(session, {
          name,
          directory: resolve(file.directory, source),
          owner,
          settings,
          current,
          readGitState,
        })
      : undefined;
  const envFiles = Object.entries({ ...directory?.envFiles, ...spec['env-files'] });
  const withRemovals = <Value>(values: Record<string, Value>, old: object | null | undefined) => ({
    ...Object.fromEntries(Object.keys(old ?? {}).map((key) => [key, null])),
    ...values,
  });
  // A template generates variables that the file need not list.
  const keepsUnlisted = (source ?? stored.source)?.startsWith(CATALOG_PREFIX);
  if (stored.variables && !keepsUnlisted)
    settings.variables = withRemovals(spec.variables ?? {}, stored.variables);
  if (envFiles.length > 0)
    settings['env-files'] = Object.fromEntries(
      envFiles.map(([path, values]) => [path, withRemovals(values, stored['env-files']?.[path])]),
    );
  return { name, spec, current, stored, settings, directory };
}

function sourceChangesOf({
  spec: { source, branch },
  current,
  stored,
  directory,
}: WantedApp): SettingChange[] {
  if (!source) return [];
  const replaced = compareSettings({ source: stored.source }, { source });
  if (directory) {
    const edited = { key: 'source', added: [], removed: [], changed: [source] };
    return directory.isChanged ? (stored.source || !current ? replaced : [edited]) : [];
  }
  const isSame = source.startsWith(CATALOG_PREFIX)
    ? stored.source?.replace(source.includes('/') ? /^$/ : /[^:]*\//, '') === source
    : normaliseRepo(APP_SETTINGS.source.conceal?.(source) ?? source) === normaliseRepo(stored.source ?? '');
  return [
    ...(isSame ? [] : replaced),
    ...(branch ? compareSettings({ branch: stored.branch }, { branch }) : []),
  ];
}

function differenceOf(
  context: ApplyContext,
  app: WantedApp,
  settingChanges: readonly SettingChange[],
  existing: ReadonlyMap<string, AppDescription>,
): Difference | undefined {
  const { name, spec, current, stored, settings, directory } = app;
  const secrets = context.file.secretsOf(name);
  const listed = Object.keys(spec.secrets ?? {});
  const { added = current ? [] : listed, changed = [] } =
    settingChanges.find(({ key }) => key === 'secrets') ?? {};
  const removed = current?.secrets.filter((each) => !listed.includes(each)) ?? [];
  const secretChange = { key: 'secrets', added, changed, removed };
  const sourceChanges = sourceChangesOf(app);
  const others = settingChanges.filter(({ key }) => key !== 'secrets');
  const changes = [
    ...sourceChanges,
    ...others,
    ...(added.length + changed.length + removed.length > 0 ? [secretChange] : []),
  ];
  if (changes.length === 0) return undefined;

  const isSent = (key: string) =>
    others.some((each) => each.key === key || (isNodeChange(each) && isNodeChange({ ...each, key })));
  const change: AppChange = {
    name,
    spec,
    isNew: !current,
    settings: Object.fromEntries(Object.entries(settings).filter(([key]) => !current || isSent(key))),
    hasOtherSource: sourceChanges.length > 0,
    directory,
    secrets,
    secretChange,
    opens: others.find(({ key }) => key === 'unpublish')?.removed ?? [],
  };
  const targetsOf = (links: readonly string[]) => links.map((link) => parseLink(link).target);
  const newLinks = others.find(({ key }) => key === 'links')?.added ?? [];
  return {
    action: current ? 'change' : 'create',
    subject: subjectOf(name),
    path: ['apps', name],
    changes,
    needs: consents({
      // A generated password may be stored nowhere else.
      '--prune': changes.some(
        (each) => ['variables', 'env-files', 'secrets'].includes(each.key) && each.removed.length > 0,
      ),
      '--allow-access':
        change.opens.length > 0 ||
        targetsOf(newLinks).some((target) => existing.has(target) && !context.created.has(target)),
      '--allow-data-loss': current && isSent('backup') && spec.backup?.keep !== stored.backup?.keep,
    }),
    after: targetsOf([...(spec.links ?? []), ...(directory?.links ?? [])]).map(subjectOf),
    node: spec.master ?? stored.master ?? undefined,
    apply: () => changeApp(context, change),
  };
}

/** The clients of an app are destroyed before it. */
function removalOf(context: ApplyContext, app: string, extra: readonly AppDescription[]): Difference {
  const linksTo = ({ settings }: AppDescription) =>
    (JSON.parse(settings) as Description).links?.some((link) => parseLink(link).target === app);
  return {
    action: 'remove',
    subject: subjectOf(app),
    path: ['apps'],
    changes: [],
    needs: ['--prune'],
    after: extra.filter(linksTo).map((each) => subjectOf(each.app)),
    apply: () => destroyApp(context, app),
  };
}
