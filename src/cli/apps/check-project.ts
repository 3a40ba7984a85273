import { join, relative } from 'node:path';
import type { TenantLimits } from '../../access/people.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { appChecksOf } from '../../app/definition/checks.ts';
import { engineRequirements } from '../../app/definition/compose-keys.ts';
import { caddyfilesInV2, type ReleaseValidation, validateRelease } from '../../app/definition/describe.ts';
import { mountedPaths, unprotectedPathsOf } from '../../app/outside-resources.ts';
import { type AppSummary, type SummaryPath, summaryOf } from '../../app/settings/summary.ts';
import { assertVariablesWithinLimits } from '../../app/settings/variables.ts';
import { quotaExceededError, resourceTotalsOf } from '../../app/tenant/resources.ts';
import { submoduleViolations, validateTenantRelease } from '../../app/tenant/validate.ts';
import { formatPolicyViolation } from '../../app/tenant/violation.ts';
import { describeServiceChecks, parseServiceJson } from '../../consul/registration.ts';
import { assertServiceJson } from '../../consul/service-rules.ts';
import { openCheckout } from '../../docker/compose/checkout.ts';
import { findFilePaths, readServiceJson } from '../../docker/compose/release-files.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { pathExists } from '../../lib/files.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, type WarningFields, warningFields } from '../../lib/warnings.ts';
import { pathInRoot } from '../up/project-directory.ts';
import { type ReferencedPath, referencedPathsOf } from '../up/referenced-paths.ts';
import { assertCurrentCompose, type LocalProject, loadLocalModel } from './check-model.ts';
import { ignoredFilesWarning } from './ignored-files.ts';

/** Docker creates a directory for a missing mount, which is wrong only if it should be a file. */
const FILE_NAME = /[^/.]\.(?!d$)[a-z]\w{0,9}$|file$/i;

/** The result of `covey check`. With `--json`, it is printed unchanged. */
export interface ProjectCheckResult extends Omit<ReleaseValidation, 'warnings'>, WarningFields {
  dir: string;
  /** The command whose behavior was checked. `deploy` also stands for `covey app push`. */
  mode: 'up' | 'deploy';
  /** The app's name. In the mode `deploy`, only if the repository and the branch were specified. */
  name?: string;
  project: string;
  /** The paths whose data a deploy, a move or a failover would leave behind. */
  unprotected: SummaryPath[];
  /** Present in the mode `up`, if compose can load the project. */
  summary?: AppSummary;
  /** Each service's CADDYFILE in the syntax of Caddy 2. */
  caddyfiles: { service: string; caddyfile: string }[];
  /** True if the repository defines its Consul checks in a `service.json`. */
  serviceJson: boolean;
  /** The checks that Consul will run. Empty if the directory does not yield a release. */
  checks: string[];
}

export interface CheckedProject {
  result: ProjectCheckResult;
  /** The compose model, which may contain the values of variables. Undefined if it did not load. */
  config: ProjectModel | undefined;
}

/**
 * Validates a project as a node does, using the model that `docker compose` loads from it. This is
 * the analysis of both `covey check` and `covey up`.
 * @param options.limits if present, the restrictions for a tenant with these limits apply
 */
export async function checkProject(
  source: LocalProject,
  { name, limits }: { name?: string | undefined; limits?: TenantLimits | undefined },
): Promise<CheckedProject> {
  const { dir, project, driver, ignored, local } = source;
  const problems: string[] = [];
  const warnings = ignored.length > 0 ? [ignoredFilesWarning(ignored)] : [];
  const tenantCheck = limits && (await checkAsTenant(source, limits, problems));
  problems.push(...(tenantCheck?.refusals.map(formatPolicyViolation) ?? []));
  // Skip the model if the tenant check could not read it: it may include any file from outside the
  // repository.
  const onWarning = (warning: Problem) => void warnings.push(warning);
  const config =
    tenantCheck?.isRead === false
      ? undefined
      : await collectProblem(problems, () => loadLocalModel(source, { onWarning }));
  if (config) warnings.push(...engineRequirements(config).map(engineWarning));
  const quotaError =
    tenantCheck &&
    config !== undefined &&
    quotaExceededError(tenantCheck.tenant, resourceTotalsOf(config), []);
  if (quotaError) problems.push(`${quotaError.message} ${quotaError.hint}`);
  const missing = local || !config ? [] : await missingPathWarnings(config, dir);
  // A missing file is not a data directory, although Docker would create one in its place.
  const missingPaths = missing.map(({ subject = '' }) => join(dir, subject));
  const serviceJson = await collectProblem(problems, () => loadServiceJson(dir));
  const examined: ReleaseValidation =
    config === undefined
      ? { problems: [], warnings: [] }
      : validateRelease(
          {
            config,
            project,
            commit: '',
            releaseDir: dir,
            files: new Set([...(await findFilePaths(mountedPaths(config))), ...missingPaths]),
            driver,
            hasUpdateScript: await pathExists(join(dir, 'update.sh')),
            serviceJson: serviceJson?.text ?? '',
          },
          name ?? project,
        );
  const { release } = examined;
  await collectProblem(problems, async () => assertVariablesWithinLimits(local?.variables ?? []));
  const summary = local && summaryOf(config);
  const allWarnings = [...warnings, ...missing, ...examined.warnings, ...(summary?.warnings ?? [])];
  const result: ProjectCheckResult = {
    dir,
    mode: local ? 'up' : 'deploy',
    ...(name !== undefined && { name }),
    project,
    problems: [...new Set([...problems, ...(summary?.problems ?? []), ...examined.problems])],
    ...warningFields(withoutRepeats(allWarnings)),
    ...(release && { release }),
    unprotected: config ? unprotectedPathsOf(config, release).map((each) => withRelativePath(each, dir)) : [],
    ...(summary && { summary }),
    caddyfiles: config ? caddyfilesInV2(config) : [],
    serviceJson: serviceJson !== undefined,
    checks: release === undefined ? [] : checkLines(release),
  };
  return { result, config };
}

/** Spells a path in the repository as the compose file does. */
function withRelativePath(mounted: SummaryPath, dir: string): SummaryPath {
  const relative = mounted.path.startsWith('/') ? pathInRoot(dir, mounted.path) : undefined;
  return relative === undefined ? mounted : { ...mounted, path: relative === '.' ? '.' : `./${relative}` };
}

const engineWarning = ({ message }: { message: string }): Problem =>
  createWarning('engine-too-old', {
    subject: message,
    message: `The nodes must meet this requirement: ${message}.`,
  });

/** A release includes the warnings of its summary. */
const withoutRepeats = (warnings: readonly Problem[]): Problem[] => [
  ...new Map(warnings.map((warning) => [warning.message, warning])).values(),
];

/** Reads and validates `service.json` as a deploy does. Returns undefined if there is none. */
async function loadServiceJson(dir: string): Promise<{ text: string } | undefined> {
  const text = await readServiceJson(dir);
  if (text === undefined) return undefined;
  assertServiceJson(text);
  return { text };
}

function checkLines({ urls, checkUrls, serviceJson }: NonNullable<ProjectCheckResult['release']>): string[] {
  const record = { urls: urls.join(','), check_urls: checkUrls, service_json: serviceJson };
  const { urls: httpUrls, definition } = appChecksOf(record);
  return definition === ''
    ? httpUrls.map((url) => `GET ${url}`)
    : describeServiceChecks(parseServiceJson(definition));
}

/** Tenants may not use these keys or privileged hooks, which compose 2.26 does not print. */
const DROPPED_BY_OLD_COMPOSE =
  /^[^#\n]*\b(gpus|recursive|(?:post_start|pre_stop)(?=[\s\S]*privileged))["']?\s*:/m;

/** Applies the restrictions on a tenant's repository, as a node does. */
async function checkAsTenant(source: LocalProject, limits: TenantLimits, problems: string[]) {
  const { dir, project, driver } = source;
  const settings = source.local?.release.settings;
  const tenant = { name: 'tenant', limits };
  const checkout = openCheckout(dir);
  const nodeCheckout = {
    ...checkout,
    config: () => loadLocalModel(source, { allProfiles: true }),
    read: async (file: string) => {
      const text = source.ignored.includes(file) ? undefined : await checkout.read(file);
      const [, key] = DROPPED_BY_OLD_COMPOSE.exec(text ?? '') ?? [];
      if (key && /\.ya?ml$/.test(file))
        await assertCurrentCompose(`may ignore \`${key}\` in ${file}`, source.signal);
      return text;
    },
  };
  const examined = await collectProblem(problems, () =>
    validateTenantRelease(nodeCheckout, {
      limits,
      project,
      releaseDir: dir,
      driver,
      taken: [],
      settings,
    }),
  );
  const submoduleRefusals = submoduleViolations((await nodeCheckout.read('.gitmodules')) ?? '', limits);
  return {
    tenant,
    isRead: false, // stays false if compose rejects the project
    ...examined,
    refusals: [...(examined?.refusals ?? []), ...submoduleRefusals],
  };
}

/**
 * Returns the result of `work`. If it fails with `invalid`, adds the error to `problems` and
 * returns undefined.
 */
export async function collectProblem<T>(problems: string[], work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'invalid') throw error;
    problems.push(error.hint === undefined ? error.message : joinSentences([error.message, error.hint]));
    return undefined;
  }
}

/**
 * Returns a warning for each path that a model without settings needs, and that the repository does
 * not contain. With settings, the summary reports these paths.
 */
async function missingPathWarnings(config: ProjectModel, root: string): Promise<Problem[]> {
  const missing: string[] = [];
  const warnings: Problem[] = [];
  for (const reference of referencedPathsOf(config)) {
    // A missing build context also explains its Dockerfile.
    if (missing.some((each) => pathInRoot(each, reference.path) !== undefined)) continue;
    const message = await describeMissing(reference, root);
    if (message === undefined) continue;
    missing.push(reference.path);
    const fix = 'Add the path to the repository, or correct it in the compose file.';
    warnings.push(createWarning('path-missing', { subject: relative(root, reference.path), message, fix }));
  }
  return warnings;
}

async function describeMissing(
  { kind, path, owner }: ReferencedPath,
  root: string,
): Promise<string | undefined> {
  const inRoot = pathInRoot(root, path);
  if (inRoot === undefined)
    return kind === 'build context'
      ? `The build context ${relative(root, path)} of ${owner} is outside the repository.`
      : undefined;
  // BuildKit also accepts the default name in lower case.
  if ((await pathExists(path)) || (await pathExists(path.replace(/\/Dockerfile$/, '/dockerfile'))))
    return undefined;
  if (kind !== 'mounted path') return `The ${kind} ./${inRoot} of ${owner} does not exist.`;
  return FILE_NAME.test(inRoot)
    ? `The file ./${inRoot} that ${owner} mounts does not exist, so Docker creates a directory there.`
    : undefined;
}
