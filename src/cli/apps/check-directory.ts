import { access } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { appChecksOf } from '../../app/definition/checks.ts';
import { engineRequirements, isHonouredKey, NODE_COMPOSE } from '../../app/definition/compose-keys.ts';
import {
  appPorts,
  caddyfilesInV2,
  type ReleaseValidation,
  validateRelease,
} from '../../app/definition/describe.ts';
import { replicationIntervalMs, schedulesOf, snapshotIntervalMs } from '../../app/definition/schedules.ts';
import { type Identity, identify, projectOf } from '../../app/identity.ts';
import { mountedPaths } from '../../app/outside-resources.ts';
import { quotaExceededError, resourceTotalsOf } from '../../app/tenant/resources.ts';
import { submoduleViolations, validateTenantRelease } from '../../app/tenant/validate.ts';
import { formatPolicyViolation } from '../../app/tenant/violation.ts';
import { loadToolEnvironment } from '../../config/cli-environment.ts';
import { describeServiceChecks, parseServiceJson } from '../../consul/registration.ts';
import { assertServiceJson } from '../../consul/service-rules.ts';
import { openCheckout } from '../../docker/compose/checkout.ts';
import { createCompose } from '../../docker/compose/compose.ts';
import { findFilePaths, readServiceJson } from '../../docker/compose/release-files.ts';
import { formatDuration } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { isDirectory } from '../../lib/files.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, type WarningFields, warningFields } from '../../lib/warnings.ts';
import { indentMessage, sanitizeLine } from '../output.ts';
import { createWarningPrinter } from '../warning-text.ts';
import { type CheckAsOptions, limitsFromCheckOptions } from './check-as-options.ts';
import { ignoredComposeInputs, ignoredFilesWarning, withNodeView } from './ignored-files.ts';

export interface CheckOptions extends CheckAsOptions {
  repo?: string;
  branch?: string;
  driver: string;
}

/** The result of `covey check`. With `--json`, it is printed unchanged. */
interface CheckResult extends Omit<ReleaseValidation, 'warnings'>, WarningFields {
  dir: string;
  /** The app's name. Present only if the repository and the branch were specified. */
  name?: string;
  project: string;
  /** Each service's CADDYFILE in the syntax of Caddy 2. */
  caddyfiles: { service: string; caddyfile: string }[];
  /** True if the repository defines its Consul checks in a `service.json`. */
  serviceJson: boolean;
  /** The checks that Consul will run. Empty if the directory does not yield a release. */
  checks: string[];
}

/** Validates a checkout, using the model that `docker compose` loads from it. */
export async function checkAppDirectory(
  dir: string,
  { repo, branch, driver, ...options }: CheckOptions,
  signal: AbortSignal,
): Promise<CheckResult> {
  if (!(await isDirectory(dir))) {
    const hint =
      'Check the path. On a node, run the command inside the repository: it cannot read other directories.';
    throw new CoveyError('not-found', `The directory ${dir} does not exist.`, { hint });
  }
  const problems: string[] = [];
  let identity: Identity | undefined;
  if (repo !== undefined && branch !== undefined) {
    identity = await collectProblem(problems, async () => identify(repo, branch));
  }
  const project = identity?.project ?? (projectOf(basename(dir).toLowerCase()) || 'app');
  const ignored = await ignoredComposeInputs(dir, signal);
  const warnings = ignored.length > 0 ? [ignoredFilesWarning(ignored)] : [];
  const local = { dir, project, ignored, signal };
  const tenantCheck = options.as && (await checkAsTenant(local, { driver, options, problems }));
  problems.push(...(tenantCheck?.refusals.map(formatPolicyViolation) ?? []));
  // Skip the model if the tenant check could not read it: it may include any file from outside the
  // repository.
  const onWarning = (warning: Problem) => void warnings.push(warning);
  const config =
    tenantCheck?.isRead === false
      ? undefined
      : await collectProblem(problems, () => composeConfig(local, { onWarning }));
  for (const { message } of engineRequirements(config))
    warnings.push(
      createWarning('engine-too-old', {
        subject: message,
        message: `The nodes must meet this requirement: ${message}.`,
      }),
    );
  const quotaError =
    tenantCheck &&
    config !== undefined &&
    quotaExceededError(tenantCheck.tenant, resourceTotalsOf(config), []);
  if (quotaError) problems.push(`${quotaError.message} ${quotaError.hint}`);
  const hasUpdateScript = await access(join(dir, 'update.sh')).then(
    () => true,
    () => false,
  );
  const serviceJson = await collectProblem(problems, () => loadServiceJson(dir));
  const examined =
    config === undefined
      ? { problems: [], warnings: [] }
      : validateRelease(
          {
            config,
            project,
            commit: '',
            folder: dir,
            files: await findFilePaths(mountedPaths(config)),
            driver,
            hasUpdateScript,
            serviceJson: serviceJson?.text ?? '',
          },
          identity?.name ?? project,
        );
  return {
    dir,
    ...(identity === undefined ? {} : { name: identity.name }),
    project,
    ...examined,
    problems: [...problems, ...examined.problems],
    ...warningFields([...warnings, ...examined.warnings]),
    caddyfiles: caddyfilesInV2(config),
    serviceJson: serviceJson !== undefined,
    checks: examined.release === undefined ? [] : checkLines(examined.release),
  };
}

/** Reads and validates `service.json` as a deploy does. Returns undefined if there is none. */
async function loadServiceJson(dir: string): Promise<{ text: string } | undefined> {
  const text = await readServiceJson(dir);
  if (text === undefined) return undefined;
  assertServiceJson(text);
  return { text };
}

function checkLines({ urls, checkUrls, serviceJson }: NonNullable<CheckResult['release']>): string[] {
  const record = { urls: urls.join(','), check_urls: checkUrls, service_json: serviceJson };
  const { urls: httpUrls, definition } = appChecksOf(record);
  return definition === ''
    ? httpUrls.map((url) => `GET ${url}`)
    : describeServiceChecks(parseServiceJson(definition));
}

/** Applies the restrictions on a tenant's repository, as a node does. */
async function checkAsTenant(
  local: LocalProject,
  { driver, options, problems }: { driver: string; options: CheckAsOptions; problems: string[] },
) {
  const { dir, project } = local;
  const tenant = { name: 'tenant', limits: limitsFromCheckOptions(options) };
  const checkout = openCheckout(dir, () => composeConfig(local, { allProfiles: true }));
  const nodeCheckout = {
    ...checkout,
    read: async (file: string) => {
      const text = local.ignored.includes(file) ? undefined : await checkout.read(file);
      const [, key] = DROPPED_BY_OLD_COMPOSE.exec(text ?? '') ?? [];
      if (key && /\.ya?ml$/.test(file))
        await assertCurrentCompose(`may ignore \`${key}\` in ${file}`, local.signal);
      return text;
    },
  };
  const examined = await collectProblem(problems, () =>
    validateTenantRelease(nodeCheckout, { limits: tenant.limits, project, folder: dir, driver, taken: [] }),
  );
  const submoduleRefusals = submoduleViolations(
    (await nodeCheckout.read('.gitmodules')) ?? '',
    tenant.limits,
  );
  return {
    tenant,
    isRead: false, // stays false if compose rejects the project
    ...examined,
    refusals: [...(examined?.refusals ?? []), ...submoduleRefusals],
  };
}

interface LocalProject {
  dir: string;
  project: string;
  /** Files that git ignores, and that nodes therefore do not have. */
  ignored: readonly string[];
  signal: AbortSignal;
}

/** Tenants may not use these keys or privileged hooks, which compose 2.26 does not print. */
const DROPPED_BY_OLD_COMPOSE =
  /^[^#\n]*\b(gpus|recursive|(?:post_start|pre_stop)(?=[\s\S]*privileged))["']?\s*:/m;

/** As on a node, the caller's environment variables do not reach compose. */
const localCompose = () => createCompose({ env: loadToolEnvironment() });

/** @throws CoveyError `unavailable` if the local compose is older than that of the nodes */
async function assertCurrentCompose(symptom: string, signal: AbortSignal): Promise<void> {
  const version = (await localCompose().version({ signal })).replace(/^v/, '');
  if (version.localeCompare(NODE_COMPOSE, 'en', { numeric: true }) >= 0) return;
  throw new CoveyError(
    'unavailable',
    `The local Docker Compose ${version} is older than version ${NODE_COMPOSE} on the nodes, and ${symptom}.`,
    { hint: `Install Docker Compose ${NODE_COMPOSE} or later, or run \`covey deploy --plan\`.` },
  );
}

/** Loads the model from the files that a node would have. */
async function composeConfig(
  { dir, project, ignored, signal }: LocalProject,
  options: { allProfiles?: boolean; onWarning?: (warning: Problem) => void },
): Promise<unknown> {
  const load = (from: string) => localCompose().config(from, project, { ...options, signal });
  const loadWithout = (omitted: readonly string[]) =>
    withNodeView(dir, omitted, async (view, toRealPaths) => {
      try {
        return JSON.parse(toRealPaths(JSON.stringify(await load(view))));
      } catch (thrown) {
        const { code, message, hint } = asCoveyError(thrown);
        // The error of loading the model, with the user's paths.
        throw new CoveyError(code, toRealPaths(message), { cause: thrown, ...(hint && { hint }) });
      }
    });
  try {
    if (ignored.length > 0) return await loadWithout(ignored);
    return await load(dir).catch((thrown) => {
      // A node creates an empty .env if the commit has none.
      if (!asCoveyError(thrown).message.includes(`${join(dir, '.env')} not found`)) throw thrown;
      return loadWithout([]);
    });
  } catch (thrown) {
    const error = asCoveyError(thrown);
    const [, violation] = /validating \S+: (.*?)\.?$/m.exec(error.message) ?? [];
    const [, key] = /Additional property (\S+) is not allowed/.exec(error.message) ?? [];
    if (violation && (key === undefined || isHonouredKey(key)))
      await assertCurrentCompose(`rejects a setting that the nodes may accept: ${violation}`, signal);
    if (error.code !== 'unavailable') throw error;
    throw new CoveyError('unavailable', 'Cannot read the compose file: `docker compose` is not available.', {
      cause: error,
      hint: 'Install the Docker CLI and its Compose plugin, version 2.20 or later. Docker Engine is not required.',
    });
  }
}

/**
 * Returns the result of `work`. If it fails with `invalid`, adds the error to `problems` and
 * returns undefined.
 */
async function collectProblem<T>(problems: string[], work: () => Promise<T>): Promise<T | undefined> {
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
 * Returns the problems, or a summary of the release that a deploy would create. Appends the
 * CADDYFILEs if `showCaddyfile` is set.
 */
export function checkResultText(result: CheckResult, showCaddyfile: boolean): string {
  const { problems, warningDetails, caddyfiles } = result;
  const lines =
    problems.length > 0
      ? [`${problems.length === 1 ? '1 problem' : `${problems.length} problems`} in ${result.dir}:`]
      : [];
  lines.push(...problems.map(indentMessage));
  if (problems.length === 0 && result.release !== undefined)
    lines.push(...releaseLines(result, result.release));
  lines.push(...createWarningPrinter().list(warningDetails));
  if (showCaddyfile) {
    for (const { service, caddyfile } of caddyfiles) lines.push('', `== ${service}`, caddyfile.trimEnd());
  }
  return lines.join('\n');
}

function releaseLines(
  { name, project, serviceJson, checks }: CheckResult,
  release: NonNullable<CheckResult['release']>,
): string[] {
  const schedules = schedulesOf(release.volumes);
  const volumes = release.volumes.map(({ full, driver, replicated, ofEach }) => {
    if (!replicated && !ofEach) return `${full}  not replicated (driver ${driver})`;
    const every = replicationIntervalMs({ slave: 'any', schedules }, full);
    const snapshots = snapshotIntervalMs({ slave: ofEach ? null : 'any', schedules }, full);
    const retention = schedules.find(({ volume }) => volume === full)?.retention;
    const replication = `replicated ${every === 0 ? 'only when the app moves' : `every ${formatDuration(every)}`}`;
    return [
      `${full}  ${ofEach ? 'one on each node' : replication}`,
      ...(snapshots === 0 ? [] : [`snapshots every ${formatDuration(snapshots)}`]),
      ...(retention === undefined ? [] : [`retention ${retention}`]),
    ].join(', ');
  });
  return [
    `${name ?? project}: no problems found`,
    ...section(
      'containers',
      Object.entries(release.containers).map(([service, ct]) => `${service}  ${ct}`),
    ),
    ...section('sites', release.urls),
    ...section('services on several nodes', balancedLines(release)),
    ...section(
      'app ports',
      appPorts(release).map(({ frontend, bind }) => `${frontend}  ${bind}`),
    ),
    ...section('volumes', volumes),
    ...section('secrets to set with `covey secret set`', secretLines(release)),
    ...section(serviceJson ? 'checks from service.json' : 'checks', checks),
  ];
}

function secretLines({ host, variables = [] }: NonNullable<CheckResult['release']>): string[] {
  const files = (host?.external ?? []).filter(({ kind }) => kind === 'secret');
  return [
    ...files.map(({ name, services }) => `${name}  file for ${services.join(', ')}`),
    ...variables.map(
      ({ name, services }) => `${name}  variable for ${services.join(', ')}; unset if the secret is missing`,
    ),
  ];
}

function balancedLines({ balanced }: NonNullable<CheckResult['release']>): string[] {
  if (!balanced) return [];
  const { nodes, services } = balanced;
  const nodeList = nodes === 'all' ? 'all nodes' : `${nodes.join(', ')}, and the master`;
  return services.map((service) => `${service}  ${nodeList}`);
}

function section(title: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [`${title}:`, ...items.map((item) => `  ${sanitizeLine(item)}`)];
}
