import { findAppOfSource, type Identity, identify, normaliseRepo, projectOf } from '../../../app/identity.ts';
import { userSettingsOf } from '../../../app/model.ts';
import { isPushedRepo } from '../../../app/pushed.ts';
import type { AppRecord } from '../../../app/record.ts';
import { changeSettings } from '../../../app/settings/change.ts';
import { type AppSettings, gitSourceOf } from '../../../app/settings/settings.ts';
import { type AppRecords, type ExistingRecord, existingAppsOf } from '../../../cluster/records.ts';
import { assertBranch, assertRepo, redactUrl } from '../../../git/names.ts';
import { CoveyError } from '../../../lib/errors.ts';

/** The parts of a source to change. An empty part stays the same. */
interface SourceChange {
  repo: string;
  branch: string;
  path: string;
}

export interface RequestedSource {
  identity: Identity;
  /** Undefined if the app has no settings. */
  settings: AppSettings | undefined;
  /** Set if the repository or the branch that identifies the app changes. */
  formerSources?: NonNullable<AppRecord['former_sources']>;
}

const MAX_FORMER_SOURCES = 10;

/**
 * Returns the identity and the settings that an app has after a change of its source. The source of
 * an app from `covey up` is a setting. Any other app is identified by its repository and branch.
 * @param tenant the caller, if they are a tenant
 * @throws CoveyError `invalid`, `refused`, or `conflict` if another app has that identity
 */
export function requestedSource(
  existing: ExistingRecord,
  change: SourceChange,
  { records, tenant }: { records: AppRecords; tenant: string | undefined },
): RequestedSource {
  const { name, record } = existing;
  assertChangeable(existing, change);
  const settings = settingsWithPath(existing, change.path);
  const identity = { name, project: projectOf(name), repoUrl: record.repo_url, branch: record.branch };
  if (change.repo === '' && change.branch === '') return { identity, settings };

  const source = gitSourceAfter(existing, change);
  if (settings?.source) return { identity, settings: changeSettings(settings, { source }) };
  const current = { repo: normaliseRepo(record.repo_url), branch: record.branch };
  const isNew = (each: typeof source) => each.repo === source.repo && each.branch === source.branch;
  if (isNew(current)) return { identity, settings };
  assertSourceUnused(name, source, { records, tenant });
  const formerSources = [...(record.former_sources ?? []), current].filter((each) => !isNew(each));
  return {
    identity: { ...identity, repoUrl: source.repo, branch: source.branch },
    settings,
    formerSources: formerSources.slice(-MAX_FORMER_SOURCES),
  };
}

function assertChangeable({ name, record }: ExistingRecord, { repo, branch, path }: SourceChange): void {
  if (repo === '' && branch === '' && path === '')
    throw new CoveyError('invalid', `No new source was specified for ${name}.`, {
      hint: 'Specify a repository URL, `--branch` or `--path`.',
    });
  if (record.trial)
    throw new CoveyError('refused', `The source of ${name} cannot change, because it is a preview.`, {
      hint: `Run \`covey app preview ${record.trial.of} BRANCH\` to preview another branch.`,
    });
}

function settingsWithPath({ name, record }: ExistingRecord, path: string): AppSettings | undefined {
  if (path === '') return record.settings ?? undefined;
  const settings = userSettingsOf(record);
  if (!settings)
    throw new CoveyError('refused', `${name} has no settings, so its compose file is always in the root.`, {
      hint: `Run \`covey app adopt ${name}\` first, which converts the app with its data.`,
    });
  return changeSettings(settings, { project: { path, files: settings.files, profiles: settings.profiles } });
}

function gitSourceAfter({ name, record }: ExistingRecord, change: SourceChange) {
  if (record.settings?.source?.kind === 'upload' && (change.repo === '' || change.branch === ''))
    throw new CoveyError(
      'invalid',
      `${name} runs an uploaded directory, so it has no repository or branch.`,
      {
        hint: `Specify both: \`covey app source ${name} URL --branch BRANCH\`.`,
      },
    );
  const current = gitSourceOf(record);
  const repo = (change.repo || current.repo).trim();
  const branch = (change.branch || current.branch).trim();
  assertRepo(repo);
  assertBranch(branch);
  // These commits belong to the app that they were pushed for, and are deleted with it.
  if (isPushedRepo(repo))
    throw new CoveyError('invalid', `${repo} cannot be a new source, because it is not on a git server.`, {
      hint: `Specify the URL of a git server. To deploy any directory instead, run \`covey app source ${name} DIR\`, after \`covey app adopt ${name}\` if the app has no settings.`,
    });
  return { repo: normaliseRepo(repo), branch };
}

/** Two apps with one identity could not be told apart by a deploy, a move or a destroy. */
function assertSourceUnused(
  app: string,
  { repo, branch }: { repo: string; branch: string },
  { records, tenant }: { records: AppRecords; tenant: string | undefined },
): void {
  const derived = identify(repo, branch);
  const others = existingAppsOf(records).filter(({ name }) => name !== app);
  const other =
    findAppOfSource(derived, others) ?? records.unreadable.find(({ name }) => name === derived.name);
  if (other === undefined) return;
  const owner = records.readable.find(({ name }) => name === other.name)?.record.owner;
  const user = tenant === undefined || owner === tenant ? other.name : "another user's app";
  throw new CoveyError('conflict', `${redactUrl(repo)} (${branch}) is already the source of ${user}.`, {
    hint: 'Choose another branch, or change the source of that app first.',
  });
}
