import { homedir } from 'node:os';
import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { TenantLimits } from '../../access/people.ts';
import { parseSettingChanges, withReleaseChanges } from '../../app/description/apply.ts';
import { restrictedSitesIn } from '../../app/description/protect-row.ts';
import { projectOf } from '../../app/identity.ts';
import { parseProtectedSite } from '../../app/protection.ts';
import { changeSettings, settingsOfReply, withDefaultDomain } from '../../app/settings/change.ts';
import { arePathsNested, normalizeMountPath } from '../../app/settings/data/mount-paths.ts';
import { formatDomain } from '../../app/settings/domain.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import type { AppSummary } from '../../app/settings/summary.ts';
import type { AppVariable } from '../../app/settings/variables.ts';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import { type CheckedProject, checkProject } from '../apps/check-project.ts';
import type { Prompt } from '../prompt.ts';
import { type LocalVariables, readLocalVariables, STAND_IN_VALUE } from './local-variables.ts';
import { type ProjectSelection, pathInRoot, selectProject } from './project-directory.ts';
import { askForSuggestedDomains, askQuestions, type QuestionAnswers } from './questions.ts';
import { type RouteAndPathChanges, routeAndPathChangesOf } from './request.ts';
import type { DirectoryToDeploy } from './source.ts';

export interface AnalyzedApp {
  name: string;
  driver: string;
  /** Absent for a new app. */
  stored?: SettingsReply | undefined;
  /** The cluster's base domain, if the app is new. */
  baseDomain?: string | undefined;
  /** The tenant who owns the app. */
  owner?: string | undefined;
  /** If present, the tenant policy is applied with these limits. */
  limits?: TenantLimits | undefined;
  /** If absent, open questions are problems, unless `--yes` answers them. */
  prompt?: Prompt | undefined;
  /** True if the app's volumes are filled from another host. */
  isImport?: boolean;
}

export interface DirectoryAnalysis extends CheckedProject {
  /** The changes that the flags and the answers make. */
  changes: RouteAndPathChanges & { project: ProjectSelection };
  /** The settings with those changes. */
  settings: AppSettings;
  variables: LocalVariables;
  /** True if the paths or the questions in the result come from made-up values of variables. */
  isGuess: boolean;
}

/** Analyzes a directory with the settings of `covey up`, and asks the open questions. */
export async function analyzeDirectory(
  source: DirectoryToDeploy,
  app: AnalyzedApp,
  signal: AbortSignal,
): Promise<DirectoryAnalysis> {
  const { root, flags } = source;
  const flagged = routeAndPathChangesOf(flags);
  const set = parseSettingChanges(flagged.settings);
  const current = await withReleaseChanges(app.name, app.stored && settingsOfReply(app.stored), set);
  const requested = { ...flagged, project: selectProject(flags, current) };
  const variables = await readLocalVariables(root, changeSettings(current, requested), flags, signal, set);

  const analyze = async (changes: DirectoryAnalysis['changes']): Promise<DirectoryAnalysis> => {
    const { name, driver, owner, limits, baseDomain } = app;
    // An import copies directories only. Its last deploy protects the other files.
    const changed = {
      ...changeSettings(current, changes),
      finds_data_files: !app.isImport,
      keeps_host_network: true,
      own_proxy_network: true,
      whole_mounts: !app.isImport,
      stores_configs: !app.isImport,
    };
    const settings =
      baseDomain && !set.domains ? withDefaultDomain(changed, `${name}.${baseDomain}`) : changed;
    const protectedSites = [
      ...(app.stored?.protectedSites ?? []),
      ...restrictedSitesIn(set.protect),
      ...(changes.protect ?? []).map((site) => parseProtectedSite(site)),
    ];
    const release = {
      app: name,
      settings,
      ...(owner && { owner }),
      acceptDefaults: flags.yes ?? false,
      protectedSites,
      isDefaultDomainNew: !app.stored?.urls.includes(`https://${app.stored.defaultDomain}`),
    };
    const check = (values: AppVariable[]) =>
      checkProject(
        {
          dir: root,
          project: projectOf(name),
          driver,
          local: { release, variables: values },
          ignored: [],
          signal,
        },
        { name, limits },
      );
    const checked = await check([...variables.known, ...variables.standIns]);
    // No stand-in suits every use. Compose rejects one as the source of a mount, for example.
    const isRetried = checked.config === undefined && variables.isIncomplete;
    const { result, config } = isRetried ? await check(variables.known) : checked;
    // Without its env files, a project has further problems that would only mislead.
    const problems = variables.problems.length > 0 ? variables.problems : result.problems;
    const asksAboutStandIn = JSON.stringify(result.summary?.questions ?? []).includes(STAND_IN_VALUE);
    const isGuess = isRetried || (variables.isIncomplete && asksAboutStandIn);
    return { result: { ...result, problems }, config, changes, settings, variables, isGuess };
  };

  const analyzeWith = async (
    last: DirectoryAnalysis,
    answers: QuestionAnswers,
  ): Promise<DirectoryAnalysis> => {
    if (answers.addDomains.length + answers.paths.length === 0) return last;
    const { addDomains, paths } = last.changes;
    // An answer replaces the domain that it is about.
    const answered = changeSettings(changeSettings(undefined, { addDomains }), answers).domains.map(
      formatDomain,
    );
    return await analyze({ ...last.changes, addDomains: answered, paths: [...paths, ...answers.paths] });
  };

  const asTyped = await analyze(requested);
  const paths = requested.paths.map((each) => ({
    ...each,
    path: withTildeIfMounted(each.path, asTyped.result.summary),
  }));
  const first = isDeepStrictEqual(paths, requested.paths) ? asTyped : await analyze({ ...requested, paths });
  const addDomains = app.stored ? [] : await chooseSuggestedDomains(first.result.summary, source, app);
  const withDomains = await analyzeWith(first, { addDomains, paths: [] });
  const questions = withDomains.isGuess ? [] : (withDomains.result.summary?.questions ?? []);
  if (app.prompt === undefined) return withDomains;
  return await analyzeWith(withDomains, await askQuestions(questions, app.prompt, app.isImport));
}

/** Reverts the shell's expansion in `--data ~/notes` if the project mounts that path with `~`. */
function withTildeIfMounted(path: string, summary: AppSummary | undefined): string {
  if (!posix.isAbsolute(path)) return path;
  const mounted = (summary?.paths ?? []).map((each) => each.path);
  if (mounted.includes(normalizeMountPath(path)) || !mounted.some((each) => each.startsWith('~')))
    return path;
  const relative = pathInRoot(homedir(), path);
  if (relative === undefined) return path;
  const withTilde = posix.join('~', relative);
  return mounted.some((each) => arePathsNested(each, withTilde)) ? withTilde : path;
}

/** Returns the domains of another proxy's configuration that a new app without a domain gets. */
async function chooseSuggestedDomains(
  summary: AppSummary | undefined,
  { flags, extension }: DirectoryToDeploy,
  { prompt }: AnalyzedApp,
): Promise<string[]> {
  if (summary === undefined || flags.domain !== undefined || extension.domains?.length) return [];
  if (flags.yes) return summary.suggestedDomains;
  return prompt ? await askForSuggestedDomains(summary.suggestedDomains, prompt) : [];
}
