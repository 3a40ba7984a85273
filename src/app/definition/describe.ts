import { CLUSTER_NETWORK } from '../../access/people.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, warningFields } from '../../lib/warnings.ts';
import { renderCaddyPart } from '../../render/caddy.ts';
import { siteAddressesIn } from '../../render/caddyfile/site-traits.ts';
import { toCaddy2 } from '../../render/caddyfile/transform.ts';
import { renderHaproxyApp } from '../../render/haproxy/config.ts';
import { hostsOfDomains } from '../../render/haproxy/domains.ts';
import type { HaproxyDefinition } from '../../render/haproxy/sections.ts';
import type { ProjectModel } from '../compose/model.ts';
import { describeRoutes, sitesDefinedBy } from '../entrances/describe-routes.ts';
import { findOutsideResources } from '../outside-resources.ts';
import type { Release, ReleaseVolume } from '../release.ts';
import { codeVolumesOf } from '../settings/data/whole-mounts.ts';
import { newDifferenceWarnings } from '../settings/differences.ts';
import { declaredDescriptionOf, parseCoveyExtension } from '../settings/extension.ts';
import { summaryOf } from '../settings/summary.ts';
import { parseBackupSettings } from './backup.ts';
import { isPerNodeVolume, parseBalanceSpec } from './balanced.ts';
import { parseCheckUrls } from './checks.ts';
import { containersOf, volumeName } from './compose.ts';
import { keyProblems, swarmKeyWarnings } from './compose-keys.ts';
import { parseCronJobs, updateOf } from './cron.ts';
import { changedDatabaseWarnings } from './database-variables.ts';
import { parseFollowOptions } from './following.ts';
import { hostNeedsOf, portProblems } from './host-needs.ts';
import { neededPathsOf } from './needed-paths.ts';
import { collectFaults, joinProxyRoutes } from './proxy-routes.ts';
import { releaseWarningsOf } from './release-warnings.ts';
import { failoverWarnings, scheduleProblems } from './schedules.ts';
import { routeTextsOf } from './service-routes.ts';
import { findStartFirstSwap, unchangedServices } from './start-first.ts';
import { takeoverOf } from './takeover.ts';
import { describeVolumeOptions } from './volume-options.ts';

/** Returns the warning for a fault that is tolerated only because the commit has already run. */
export const noLongerAllowedWarning = (fault: string): Problem =>
  createWarning('no-longer-allowed', {
    subject: fault,
    message: joinSentences([`A new commit would be rejected for this: ${fault}`]),
    fix: 'Correct this before you deploy the next commit.',
  });

export interface ReleaseSource {
  /** The release's model, with the values that containers get. */
  config: ProjectModel;
  project: string;
  commit: string;
  /** The same for the release that runs on the node. Absent if none runs or it was not read. */
  before?: ProjectModel | undefined;
  /** Removes the values of that release's variables from a text. If absent, no warning quotes its model. */
  redactBefore?: ((text: string) => string) | undefined;
  /** The checkout directory. If absent, no mounted path is treated as part of the release. */
  releaseDir?: string;
  /** The mounted paths that are regular files. */
  files?: ReadonlySet<string>;
  driver: string;
  /** True if the model is that of a preview. */
  isPreview?: boolean;
  hasUpdateScript: boolean;
  hasPostMigrateScript?: boolean;
  /** The addresses of the cluster's nodes. Absent if the caller does not have them. */
  nodes?: readonly string[];
  /**
   * True if the release has already run and is being moved or restarted. Settings that a deploy now
   * rejects to protect the node are then only warnings.
   */
  isOld?: boolean;
  /** The text of `service.json`, a Consul service definition. Absent or empty if there is none. */
  serviceJson?: string;
}

/**
 * Builds the description of a release from its compose file.
 * @throws CoveyError `invalid`, listing all problems
 */
export function describeRelease(source: ReleaseSource): Release {
  const { release, problems } = tryDescribeRelease(source);
  if (release !== undefined) return release;
  const clauses = problems.map((problem) => problem.replace(/\.$/, ''));
  throw new CoveyError('invalid', `The release is invalid: ${clauses.join('; ')}.`, {
    hint: 'Correct the compose file, commit, and deploy again.',
  });
}

/** Returns the release, or else its problems. The warnings are returned in both cases. */
export function tryDescribeRelease(source: ReleaseSource): ReleaseValidation {
  const { config, project, driver, isOld, nodes, releaseDir, before, files = new Set() } = source;
  const services = Object.keys(config.services);
  const containers = containersOf(config, project);
  const problems: string[] = [];
  /** Faults that would reject a new commit, but are tolerated in a release that has run. */
  const tolerated: string[] = [];
  (isOld ? tolerated : problems).push(...keyProblems(config));
  const routes = joinProxyRoutes({ config, containers, nodes, isOld });
  const { caddyfile, haproxy } = routes;
  problems.push(...routes.problems);
  tolerated.push(...routes.tolerated);
  const checkUrls = Object.entries(config.services).flatMap(([name, { environment }]) => {
    const urls = environment?.CONSUL_CHECK_URLS;
    return (urls && collectFaults(problems, name, () => parseCheckUrls(urls, { isOld }))) || [];
  });
  const volumes = volumesOf(config, source);
  problems.push(...volumes.flatMap(scheduleProblems));
  const { extension, problems: extensionProblems } = parseCoveyExtension(config['x-covey']);
  const paths = neededPathsOf(config, { project, releaseDir });
  const host = { ...hostNeedsOf(config, project, CLUSTER_NETWORK), ...(paths.length > 0 && { paths }) };
  const commands = parseCronJobs(extension.cron ?? {}, services);
  const { backup, problems: backupProblems } = parseBackupSettings(
    extension.backup ?? undefined,
    services,
    volumes,
  );
  problems.push(...extensionProblems, ...commands.problems, ...backupProblems, ...portProblems(host.ports));
  const outsideOptions = {
    volumes,
    shared: extension.shared ?? [],
    releaseDir,
    files,
    common: CLUSTER_NETWORK,
  };
  const { outside, problems: sharingProblems } = findOutsideResources(config, outsideOptions);
  const summary = summaryOf(config);
  const hasRoutes = caddyfile !== '' || Object.keys(haproxy).length > 0 || routes.problems.length > 0;
  const warnings = [
    ...tolerated.map(noLongerAllowedWarning),
    ...releaseWarningsOf({
      config,
      summary,
      extension,
      containers,
      caddyfile,
      hasRoutes,
      ports: host.ports,
      volumes,
      outside,
      driver,
      releaseDir,
      files,
    }),
    ...swarmKeyWarnings(config),
    ...(summary && !isOld ? changedDatabaseWarnings(config, summary, source) : []),
    ...(summary && !isOld ? newDifferenceWarnings(summary, summaryOf(before)) : []),
  ];
  if (problems.length > 0) return { problems, warnings };
  const sites = new Map(services.map((name) => [name, sitesDefinedBy(config, name, containers)]));
  const described = describeRoutes(source);
  const balancing = parseBalanceSpec(config, { sites, ports: described.ports, volumes });
  const startFirst = findStartFirstSwap(config, {
    releaseDir,
    before,
    marked: summary?.startFirst,
  });
  problems.push(...balancing.problems, ...startFirst.problems, ...sharingProblems);
  if (problems.length > 0) return { problems, warnings };
  const variables = variablesOf(config);
  const { takeover, update } = extension;
  const declared = declaredDescriptionOf(extension);
  const follow = parseFollowOptions(extension.follow);
  const runningCode = codeVolumesOf(summaryOf(before)?.paths ?? []).map(({ path }) => path);
  const release = {
    commit: source.commit,
    containers,
    volumes,
    caddyfile,
    ...siteAddressesIn(caddyfile),
    haproxy,
    routes: described,
    ...(before && { runningRoutes: describeRoutes({ ...source, config: before }) }),
    ...(runningCode.length > 0 && { runningCode }),
    hasUpdateScript: source.hasUpdateScript,
    hasPostMigrateScript: source.hasPostMigrateScript ?? false,
    checkUrls: [...new Set(checkUrls)],
    serviceJson: source.serviceJson ?? '',
    ...(takeover && { takeover: takeoverOf(takeover) }),
    ...(commands.cron.length > 0 && { cron: commands.cron }),
    ...(update && { update: updateOf(update) }),
    ...(Object.keys(declared).length > 0 && { declared }),
    ...(follow && { follow }),
    ...(backup && { backup }),
    ...(startFirst.swap && { swap: startFirst.swap }),
    ...(balancing.balanced && { balanced: balancing.balanced }),
    built: Object.keys(config.services).filter((name) => config.services[name]?.build),
    unchanged: unchangedServices(config, before),
    host,
    ...(variables.length > 0 && { variables }),
    ...warningFields(warnings),
    driver,
    outside,
    ...(summary && { summary }),
  };
  return { release, problems, warnings };
}

/** Returns the environment variables that are declared without a value (`NAME:`). */
function variablesOf({ services }: ProjectModel): NonNullable<Release['variables']> {
  const unset = Object.entries(services).flatMap(([service, { environment }]) =>
    Object.entries(environment ?? {}).flatMap(([name, value]) => (value === null ? [{ name, service }] : [])),
  );
  const byName = Map.groupBy(unset, ({ name }) => name);
  return [...byName].map(([name, all]) => ({ name, services: all.map(({ service }) => service) }));
}

function volumesOf(config: ProjectModel, source: ReleaseSource): ReleaseVolume[] {
  return Object.entries(config.volumes ?? {}).flatMap(([short, volume]) => {
    if (volume?.external) return []; // not owned by the app
    const driver = volume?.driver ?? 'local';
    const isOurs = driver === source.driver;
    const ofEach = isOurs && isPerNodeVolume(config, short);
    return {
      short,
      full: volumeName(source.project, short, volume ?? null),
      driver,
      replicated: isOurs && !ofEach,
      ...(ofEach && { ofEach }),
      labels: volume?.labels ?? {},
      ...describeVolumeOptions(volume?.driver_opts),
    };
  });
}

export interface ReleaseValidation {
  /** Every problem that prevents a deploy. If there are any, `release` is absent. */
  problems: string[];
  /** Settings that do not prevent a deploy, but may be unintended. */
  warnings: Problem[];
  release?: Release;
}

/** Validates a compose file as a deploy does, except for checks that need a node or a proxy. */
export function validateRelease(source: ReleaseSource, name: string): ReleaseValidation {
  const { release, problems, warnings } = tryDescribeRelease(source);
  const refused = release === undefined ? problems : renderingProblems(name, release);
  if (release === undefined || refused.length > 0)
    return { problems: refused.map((problem) => joinSentences([problem])), warnings };
  // The slave is chosen at deploy time, so assume that there is one.
  return { problems: [], warnings: [...warnings, ...failoverWarnings(release, 'any')], release };
}

/** Returns the problems that appear only when the proxy configuration is rendered. */
function renderingProblems(name: string, { caddyfile, domains, haproxy }: Release): string[] {
  const node = 'node';
  const app = { name, master: node, maintenance: false };
  const parts = [
    () => renderCaddyPart({ ...app, caddyfile }, { internalCa: false }),
    () => hostsOfDomains(name, domains),
    () => renderHaproxyApp({ ...app, ip: '192.0.2.1', domains, haproxy: haproxy as HaproxyDefinition }, node),
  ];
  return parts.flatMap((render) => {
    try {
      render();
      return [];
    } catch (thrown) {
      const error = asCoveyError(thrown);
      if (error.code !== 'invalid') throw error;
      return [error.message];
    }
  });
}

/**
 * Converts each service's CADDYFILE to Caddy 2 syntax, leaving `$CONTAINER` unchanged. Skips those
 * that cannot be parsed.
 */
export function caddyfilesInV2(config: ProjectModel): { service: string; caddyfile: string }[] {
  return Object.keys(config.services).flatMap((service) =>
    routeTextsOf(config, service, 'CADDYFILE').flatMap((text) => {
      // `validateRelease` reports a parse error.
      const caddyfile = toCaddy2(text);
      return caddyfile === undefined ? [] : [{ service, caddyfile }];
    }),
  );
}
