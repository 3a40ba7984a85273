import { access, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { checksOf } from '../../app/definition/checks.ts';
import { engineRequirements, isHonouredKey, NODE_COMPOSE } from '../../app/definition/compose-keys.ts';
import { appPorts, caddyfilesInV2, type Examined, examine } from '../../app/definition/describe.ts';
import { replicateEvery, schedulesOf, snapshotEvery } from '../../app/definition/schedules.ts';
import { type Identity, identify, projectOf } from '../../app/identity.ts';
import { mountedPaths } from '../../app/outside.ts';
import { examineOwned, refusedSubmodules } from '../../app/tenant/examine.ts';
import { formatRefusal } from '../../app/tenant/refusal.ts';
import { excess, takesOf } from '../../app/tenant/takes.ts';
import { loadToolEnvironment } from '../../config/caller.ts';
import { checkTitles, fromServiceJson } from '../../consul/registration.ts';
import { assertServiceJson } from '../../consul/service-rules.ts';
import { openCheckout } from '../../docker/compose/checkout.ts';
import { makeCompose } from '../../docker/compose/compose.ts';
import { filesAmong, readServiceJson } from '../../docker/compose/release-files.ts';
import { formatDuration } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, type WarningFields, warningFields } from '../../lib/warnings.ts';
import { indented, plain } from '../output.ts';
import { createWarningPrinter } from '../warning-text.ts';
import { type AsOptions, limitsOf } from './check-as.ts';
import { ignoredComposeInputs, ignoredFilesWarning, withNodeView } from './ignored-files.ts';

export interface CheckOptions extends AsOptions {
  repo?: string;
  branch?: string;
  driver: string;
}

/** What `covey check` tells; with `--json` as it is. */
interface Checked extends Omit<Examined, 'warnings'>, WarningFields {
  dir: string;
  /** Name of the app and its compose project, where repository and branch are given. */
  name?: string;
  project: string;
  /** Each service's CADDYFILE in the syntax of Caddy 2. */
  caddyfiles: { service: string; caddyfile: string }[];
  /** The repository says by a `service.json` how Consul checks it. */
  serviceJson: boolean;
  /** What Consul will check, as far as there is a release. */
  checks: string[];
}

/** Judges a checkout, by what `docker compose` makes of it. */
export async function checkFolder(
  dir: string,
  { repo, branch, driver, ...options }: CheckOptions,
  signal: AbortSignal,
): Promise<Checked> {
  if (!(await isFolder(dir))) {
    const hint =
      'Check the path. On a node, run the command inside the repository: it cannot read other directories.';
    throw new CoveyError('not-found', `The directory ${dir} does not exist.`, { hint });
  }
  const problems: string[] = [];
  let identity: Identity | undefined;
  if (repo !== undefined && branch !== undefined) {
    identity = await found(problems, async () => identify(repo, branch));
  }
  const project = identity?.project ?? (projectOf(basename(dir).toLowerCase()) || 'app');
  const ignored = await ignoredComposeInputs(dir, signal);
  const warnings = ignored.length > 0 ? [ignoredFilesWarning(ignored)] : [];
  const local = { dir, project, ignored, signal };
  const judged = options.as && (await judgedAs(local, { driver, options, problems }));
  problems.push(...(judged?.refusals.map(formatRefusal) ?? []));
  // What would be read from outside of the repository may be anything.
  const onWarning = (warning: Problem) => void warnings.push(warning);
  const config =
    judged?.isRead === false ? undefined : await found(problems, () => composeConfig(local, { onWarning }));
  for (const { message } of engineRequirements(config))
    warnings.push(
      createWarning('engine-too-old', {
        subject: message,
        message: `The nodes must meet this requirement: ${message}.`,
      }),
    );
  const tooMuch = judged && config !== undefined && excess(judged.tenant, takesOf(config), []);
  if (tooMuch) problems.push(`${tooMuch.message} ${tooMuch.hint}`);
  const hasUpdateScript = await access(join(dir, 'update.sh')).then(
    () => true,
    () => false,
  );
  const serviceJson = await found(problems, () => serviceJsonIn(dir));
  const examined =
    config === undefined
      ? { problems: [], warnings: [] }
      : examine(
          {
            config,
            project,
            commit: '',
            folder: dir,
            files: await filesAmong(mountedPaths(config)),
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

/** The text, as a deploy would take it; undefined where there is none. */
async function serviceJsonIn(dir: string): Promise<{ text: string } | undefined> {
  const text = await readServiceJson(dir);
  if (text === undefined) return undefined;
  assertServiceJson(text);
  return { text };
}

function checkLines({ urls, checkUrls, serviceJson }: NonNullable<Checked['release']>): string[] {
  const record = { urls: urls.join(','), check_urls: checkUrls, service_json: serviceJson };
  const { urls: asked, definition } = checksOf(record);
  return definition === '' ? asked.map((url) => `GET ${url}`) : checkTitles(fromServiceJson(definition));
}

/** What a tenant's repository may not have, as a node would find it. */
async function judgedAs(
  local: LocalProject,
  { driver, options, problems }: { driver: string; options: AsOptions; problems: string[] },
) {
  const { dir, project } = local;
  const tenant = { name: 'tenant', limits: limitsOf(options) };
  const checkout = openCheckout(dir, () => composeConfig(local, { whole: true }));
  const reading = {
    ...checkout,
    read: async (file: string) => {
      const text = local.ignored.includes(file) ? undefined : await checkout.read(file);
      const [, key] = DROPPED_BY_OLD_COMPOSE.exec(text ?? '') ?? [];
      if (key && /\.ya?ml$/.test(file))
        await assertCurrentCompose(`may ignore \`${key}\` in ${file}`, local.signal);
      return text;
    },
  };
  const examined = await found(problems, () =>
    examineOwned(reading, { limits: tenant.limits, project, folder: dir, driver, taken: [] }),
  );
  const modules = refusedSubmodules((await reading.read('.gitmodules')) ?? '', tenant.limits);
  return {
    tenant,
    isRead: false, // where compose refuses it
    ...examined,
    refusals: [...(examined?.refusals ?? []), ...modules],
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

/** None of the caller's own variables get into it, as on a node. */
const localCompose = () => makeCompose({ env: loadToolEnvironment() });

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
  options: { whole?: boolean; onWarning?: (warning: Problem) => void },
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

/** What the work gives; undefined where the folder is at fault, which is then a problem. */
async function found<T>(problems: string[], work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'invalid') throw error;
    problems.push(error.hint === undefined ? error.message : joinSentences([error.message, error.hint]));
    return undefined;
  }
}

function isFolder(dir: string): Promise<boolean> {
  return stat(dir).then(
    (found) => found.isDirectory(),
    () => false,
  );
}

/** Problems, or what a deploy would make of the folder; then the CADDYFILEs, if asked for. */
export function checkedText(checked: Checked, showCaddyfile: boolean): string {
  const { problems, warningDetails, caddyfiles } = checked;
  const lines =
    problems.length > 0
      ? [`${problems.length === 1 ? '1 problem' : `${problems.length} problems`} in ${checked.dir}:`]
      : [];
  lines.push(...problems.map(indented));
  if (problems.length === 0 && checked.release !== undefined)
    lines.push(...releaseLines(checked, checked.release));
  lines.push(...createWarningPrinter().list(warningDetails));
  if (showCaddyfile) {
    for (const { service, caddyfile } of caddyfiles) lines.push('', `== ${service}`, caddyfile.trimEnd());
  }
  return lines.join('\n');
}

function releaseLines(
  { name, project, serviceJson, checks }: Checked,
  release: NonNullable<Checked['release']>,
): string[] {
  const schedules = schedulesOf(release.volumes);
  const volumes = release.volumes.map(({ full, driver, replicated, ofEach }) => {
    if (!replicated && !ofEach) return `${full}  not replicated (driver ${driver})`;
    const every = replicateEvery({ slave: 'any', schedules }, full);
    const snapshots = snapshotEvery({ slave: ofEach ? null : 'any', schedules }, full);
    const retention = schedules.find(({ volume }) => volume === full)?.retention;
    const sent = `replicated ${every === 0 ? 'only when the app moves' : `every ${formatDuration(every)}`}`;
    return [
      `${full}  ${ofEach ? 'one on each node' : sent}`,
      ...(snapshots === 0 ? [] : [`snapshots every ${formatDuration(snapshots)}`]),
      ...(retention === undefined ? [] : [`retention ${retention}`]),
    ].join(', ');
  });
  return [
    `${name ?? project}: no problems found`,
    ...listed(
      'containers',
      Object.entries(release.containers).map(([service, ct]) => `${service}  ${ct}`),
    ),
    ...listed('sites', release.urls),
    ...listed('services on several nodes', balancedLines(release)),
    ...listed(
      'app ports',
      appPorts(release).map(({ frontend, bind }) => `${frontend}  ${bind}`),
    ),
    ...listed('volumes', volumes),
    ...listed('secrets to set with `covey secret set`', secretLines(release)),
    ...listed(serviceJson ? 'checks from service.json' : 'checks', checks),
  ];
}

function secretLines({ host, variables = [] }: NonNullable<Checked['release']>): string[] {
  const files = (host?.external ?? []).filter(({ kind }) => kind === 'secret');
  return [
    ...files.map(({ name, services }) => `${name}  file for ${services.join(', ')}`),
    ...variables.map(
      ({ name, services }) => `${name}  variable for ${services.join(', ')}; unset if the secret is missing`,
    ),
  ];
}

function balancedLines({ balanced }: NonNullable<Checked['release']>): string[] {
  if (!balanced) return [];
  const { nodes, services } = balanced;
  const where = nodes === 'all' ? 'all nodes' : `${nodes.join(', ')}, and the master`;
  return services.map((service) => `${service}  ${where}`);
}

function listed(title: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [`${title}:`, ...items.map((item) => `  ${plain(item)}`)];
}
