import { basename, resolve } from 'node:path';
import type { ProjectModel } from '../../app/compose/model.ts';
import { isProxyPort, portsOf } from '../../app/definition/host-needs.ts';
import { missingCaddyModulesOf } from '../../app/definition/proxy-routes.ts';
import { identify, projectOf } from '../../app/identity.ts';
import { declaredSettingKeys } from '../../app/settings/extension.ts';
import { assertNewAppName } from '../../app/settings/name.ts';
import { CoveyError } from '../../lib/errors.ts';
import { isDirectory } from '../../lib/files.ts';
import { hasReason, warningFields } from '../../lib/warnings.ts';
import { hasSettingsFlag, type SettingsFlags } from '../up/flags.ts';
import { ignoredShellWarnings } from '../up/shell-variables.ts';
import { defaultAppName, openSource, readCoveyExtension } from '../up/source.ts';
import { checkUpload } from '../up/upload/check-upload.ts';
import { uploadPathsOf } from '../up/upload-selection.ts';
import { type CheckAsOptions, limitsFromCheckOptions } from './check-as-options.ts';
import { analyzeFirstDeploy } from './check-first-deploy.ts';
import {
  type CheckedProject,
  checkProject,
  collectProblem,
  type ProjectCheckResult,
} from './check-project.ts';
import { ignoredComposeInputs } from './ignored-files.ts';

export interface CheckOptions extends CheckAsOptions, SettingsFlags {
  repo?: string;
  branch?: string;
  driver: string;
  customCaddy?: boolean;
  up?: boolean;
  yes?: boolean;
}

interface DirectoryCheckResult extends ProjectCheckResult {
  /** Whether a project that was checked for the mode `deploy` has no routes written for covey. */
  isOrdinary?: boolean;
}

/** Validates a directory for the command that the options or its compose file indicate. */
export async function checkAppDirectory(
  argument: string | undefined,
  options: CheckOptions,
  signal: AbortSignal,
): Promise<DirectoryCheckResult> {
  const dir = resolve(argument ?? '.');
  if (!(await isDirectory(dir))) {
    const hint =
      'Check the path. On a node, run the command inside the repository: it cannot read other directories.';
    throw new CoveyError('not-found', `The directory ${dir} does not exist.`, { hint });
  }
  const isForUp =
    options.up ||
    options.yes ||
    hasSettingsFlag(options) ||
    (options.repo === undefined && declaredSettingKeys(await readCoveyExtension(dir, {}, signal)).length > 0);
  return isForUp ? await checkForUp(argument, options, signal) : await checkForDeploy(dir, options, signal);
}

async function checkForUp(
  argument: string | undefined,
  options: CheckOptions,
  signal: AbortSignal,
): Promise<DirectoryCheckResult> {
  const source = await openSource(argument, options, signal);
  const problems: string[] = [];
  // The project is checked even if it needs another name.
  const name = await collectProblem(problems, async () => {
    const chosen = defaultAppName(source);
    assertNewAppName(chosen);
    return chosen;
  });
  const limits = options.as && limitsFromCheckOptions(options);
  const app = { name: name ?? 'app', driver: options.driver, owner: options.as, limits };
  const analysis = await analyzeFirstDeploy(source, app, signal);
  const { result, config } = analysis;
  problems.push(...result.problems, ...caddyModuleProblems(config, options));
  const warnings = [...result.warningDetails, ...ignoredShellWarnings(result.summary, analysis.variables)];
  // The model determines which paths are uploaded.
  if (config !== undefined) {
    const paths = await uploadPathsOf(source.root, analysis, undefined);
    const upload = await checkUpload(source.root, paths, signal);
    problems.push(...upload.problems);
    warnings.push(...upload.warnings);
  }
  return { ...result, problems, ...warningFields(warnings) };
}

async function checkForDeploy(
  dir: string,
  options: CheckOptions,
  signal: AbortSignal,
): Promise<DirectoryCheckResult> {
  const { repo, branch, driver } = options;
  const problems: string[] = [];
  const identity =
    repo === undefined || branch === undefined
      ? undefined
      : await collectProblem(problems, async () => identify(repo, branch));
  const project = identity?.project ?? (projectOf(basename(dir).toLowerCase()) || 'app');
  const ignored = await ignoredComposeInputs(dir, signal);
  const { result, config } = await checkProject(
    { dir, project, driver, ignored, signal },
    { name: identity?.name, limits: options.as && limitsFromCheckOptions(options) },
  );
  problems.push(...result.problems, ...caddyModuleProblems(config, options));
  return { ...result, problems, isOrdinary: isOrdinaryProject({ result, config }) };
}

function caddyModuleProblems(config: ProjectModel | undefined, { customCaddy }: CheckOptions): string[] {
  const advice = 'If your nodes run a Caddy build that includes it, pass `--custom-caddy`.';
  return customCaddy || !config ? [] : missingCaddyModulesOf(config).map((problem) => `${problem} ${advice}`);
}

/** Compose's errors for missing variables, which `covey up` can provide. */
const MISSING_VARIABLES = /is missing a value|env file .* not found/;

function isOrdinaryProject({ result, config }: CheckedProject): boolean {
  const { release, problems, warningDetails, caddyfiles } = result;
  if (caddyfiles.length > 0) return false;
  if (release !== undefined) return Object.keys(release.haproxy).length === 0;
  return (
    (config !== undefined && portsOf(config).some(isProxyPort)) ||
    problems.some((problem) => MISSING_VARIABLES.test(problem)) ||
    warningDetails.some((warning) => hasReason(warning, 'file-not-deployed'))
  );
}
