import { CLUSTER_NETWORK } from '../../access/people.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, readWarnings, warningFields } from '../../lib/warnings.ts';
import { renderCaddyPart } from '../../render/caddy.ts';
import {
  domainsOfSiteAddresses,
  siteAddresses,
  urlsOfSiteAddresses,
} from '../../render/caddyfile/address.ts';
import { joinCaddyfiles, readCaddyfile } from '../../render/caddyfile/app.ts';
import { printCaddyfile } from '../../render/caddyfile/printer.ts';
import { caddyfileProblems, caddyfileViolations } from '../../render/caddyfile/problems.ts';
import { renderHaproxyApp } from '../../render/haproxy/config.ts';
import { haproxyViolations, mergeHaproxy, parseHaproxy } from '../../render/haproxy/definition.ts';
import { hostsOfDomains } from '../../render/haproxy/domains.ts';
import {
  type HaproxyDefinition,
  isBuiltInFrontend,
  type ServiceHaproxy,
} from '../../render/haproxy/sections.ts';
import {
  findOutsideResources,
  unreplicatedDataWarnings,
  writableReleaseWarnings,
} from '../outside-resources.ts';
import type { Release, ReleaseVolume } from '../release.ts';
import { withOwnContainers } from '../replace-upstreams.ts';
import { parseCoveyExtension } from '../settings/extension.ts';
import { parseBackupSettings } from './backup.ts';
import { isPerNodeVolume, isReachedByPort, parseBalanceSpec } from './balanced.ts';
import { parseCheckUrls } from './checks.ts';
import {
  type ComposeConfig,
  type ComposeService,
  composeSchema,
  containerName,
  containerNameFault,
  joinsNetwork,
  serviceReplicas,
  volumeName,
} from './compose.ts';
import { keyProblems, swarmKeyWarnings } from './compose-keys.ts';
import { parseCronJobs } from './cron.ts';
import { parseFollowOptions } from './following.ts';
import { hostNeedsOf, portProblems } from './host-needs.ts';
import { failoverWarnings, scheduleProblems } from './schedules.ts';
import { upstreamsOf } from './sites.ts';
import { findStartFirstSwap, unchangedServices } from './start-first.ts';
import { takeoverOf } from './takeover.ts';
import { describeVolumeOptions } from './volume-options.ts';

const CONTAINER = '$CONTAINER';

const NO_ROUTES_WARNING = createWarning('no-routes', {
  message: 'No service has a `CADDYFILE` or `HAPROXY` variable, so the proxies send no requests to the app.',
});

/** Returns the warning for a fault that is tolerated only because the commit has already run. */
export const noLongerAllowedWarning = (fault: string): Problem =>
  createWarning('no-longer-allowed', {
    subject: fault,
    message: joinSentences([`A new commit would be rejected for this: ${fault}`]),
    fix: 'Correct this before you deploy the next commit.',
  });

export interface ReleaseSource {
  /** The parsed output of `docker compose config --format json`. */
  config: unknown;
  project: string;
  commit: string;
  /** The same for the release that runs on the node. Absent if none runs or it was not read. */
  before?: unknown;
  /** The checkout directory. If absent, no mounted path is treated as part of the release. */
  folder?: string;
  /** The mounted paths that are regular files. */
  files?: ReadonlySet<string>;
  driver: string;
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

export function tryDescribeRelease(source: ReleaseSource): { release?: Release; problems: string[] } {
  const parsed = composeSchema.safeParse(source.config);
  if (!parsed.success) {
    const issues = parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
    return { problems: issues.map((issue) => `the compose file has an invalid value at ${issue}`) };
  }
  const config = parsed.data;
  const problems: string[] = [];
  const { isOld } = source;
  const attempt = <T>(service: string, work: () => T): T | undefined => {
    try {
      return work();
    } catch (thrown) {
      if (!(thrown instanceof CoveyError) || thrown.code !== 'invalid') throw thrown;
      // A HAPROXY error lists all of its faults, one per line.
      const faults = thrown.message.split(/\n(?=HAPROXY )/);
      problems.push(...faults.map((fault) => `service ${service}: ${fault}`));
      return undefined;
    }
  };

  const running = Object.entries(config.services).filter(([, service]) => serviceReplicas(service) > 0);
  const namesOf = (services: typeof running): Record<string, string> =>
    Object.fromEntries(
      services.map(([name, service]) => [name, containerName(source.project, name, service)]),
    );
  const containers = namesOf(running);
  const reachable = namesOf(running.filter(([, service]) => joinsNetwork(config, service, CLUSTER_NETWORK)));
  const sites = new Map<string, string>();
  const haproxies = new Map<string, { ct: string; part: ServiceHaproxy }>();
  const checkUrls: string[] = [];
  /** Faults that would reject a new commit, but are tolerated in a release that has run. */
  const tolerated: string[] = [];
  (isOld ? tolerated : problems).push(...keyProblems(source.config));
  for (const [name, service] of Object.entries(config.services)) {
    const container = containers[name];
    const { CADDYFILE: caddyfile, HAPROXY: haproxy, CONSUL_CHECK_URLS: urls } = service.environment ?? {};
    if (caddyfile?.trim()) {
      const text = attempt(name, () => bind(caddyfile, { name, service, config, container }));
      const faults = caddyfileProblems(text ?? caddyfile);
      problems.push(...faults.map((fault) => `service ${name}: ${fault}`));
      const unsafe = caddyfileViolations(caddyfile, source.nodes).map((fault) => `service ${name}: ${fault}`);
      (isOld ? tolerated : problems).push(...unsafe);
      if (text !== undefined && faults.length === 0) sites.set(name, withOwnContainers(text, reachable));
    }
    if (haproxy?.trim()) {
      const serviceContext = { name, service, config, container };
      const ct =
        isReachedByPort(service) && container
          ? container
          : attempt(name, () => reachableContainer(serviceContext, 'HAPROXY'));
      const part = attempt(name, () => parseHaproxy(haproxy, { isOld }));
      if (part !== undefined && ct !== undefined) haproxies.set(name, { part, ct });
    }
    if (urls) checkUrls.push(...(attempt(name, () => parseCheckUrls(urls, { isOld })) ?? []));
  }
  const caddyfile =
    attempt(Object.keys(containers).join(', '), () => joinCaddyfiles([...sites.values()])) ?? '';
  const addresses = siteAddresses(readCaddyfile(caddyfile));
  // Also check the containers that the CADDYFILE names directly, without $CONTAINER.
  for (const { container } of upstreamsOf({ caddyfile, ct: containers })) {
    const fault = containerNameFault(container, 'caddy');
    if (fault !== undefined) problems.push(unresolvableNameError('CADDYFILE', container, fault).message);
  }
  const haproxy =
    attempt(Object.keys(containers).join(', '), () => mergeHaproxy([...haproxies.values()], { isOld })) ?? {};
  if (isOld) tolerated.push(...haproxyViolations(haproxy));
  const volumes = volumesOf(config, source);
  problems.push(...volumes.flatMap(scheduleProblems));
  const { extension, problems: extensionProblems } = parseCoveyExtension(config['x-covey']);
  const host = hostNeedsOf(config, source.project, CLUSTER_NETWORK);
  const services = Object.keys(config.services);
  const { takeover, update } = extension;
  const follow = parseFollowOptions(extension.follow);
  const commands = parseCronJobs(extension.cron ?? {}, services);
  const { backup, problems: backupProblems } = parseBackupSettings(
    extension.backup ?? undefined,
    services,
    volumes,
  );
  problems.push(...extensionProblems, ...commands.problems, ...backupProblems, ...portProblems(host.ports));
  if (problems.length > 0) return { problems };
  const ports = new Map([...haproxies].map(([name, { part }]) => [name, part]));
  const balancing = parseBalanceSpec(config, { project: source.project, sites, ports, volumes });
  const { folder, before, files = new Set() } = source;
  const shared = extension.shared ?? [];
  const outsideOptions = { volumes, shared, folder, files, common: CLUSTER_NETWORK };
  const { outside, problems: sharingProblems } = findOutsideResources(config, outsideOptions);
  const startFirst = findStartFirstSwap(config, { folder, now: source.config, before });
  problems.push(...balancing.problems, ...startFirst.problems, ...sharingProblems);
  if (problems.length > 0) return { problems };
  const variables = variablesOf(config);
  // Each node has its own copy of these volumes by design, so they get no warning.
  const perNodeVolumes = new Set(
    volumes.flatMap((volume) => (volume.driver === source.driver && !volume.replicated ? [volume.full] : [])),
  );
  const release = {
    commit: source.commit,
    containers,
    volumes,
    caddyfile,
    urls: urlsOfSiteAddresses(addresses),
    domains: domainsOfSiteAddresses(addresses),
    haproxy,
    hasUpdateScript: source.hasUpdateScript,
    hasPostMigrateScript: source.hasPostMigrateScript ?? false,
    checkUrls: [...new Set(checkUrls)],
    serviceJson: source.serviceJson ?? '',
    ...(takeover && { takeover: takeoverOf(takeover) }),
    ...(commands.cron.length > 0 && { cron: commands.cron }),
    ...(update && { update }),
    ...(follow && { follow }),
    ...(backup && { backup }),
    ...(startFirst.swap && { swap: startFirst.swap }),
    ...(balancing.balanced && { balanced: balancing.balanced }),
    built: Object.keys(config.services).filter((name) => config.services[name]?.build),
    unchanged: unchangedServices(config, source.config, before),
    host,
    ...(variables.length > 0 && { variables }),
    ...warningFields([
      ...tolerated.map(noLongerAllowedWarning),
      ...(caddyfile === '' && Object.keys(haproxy).length === 0 ? [NO_ROUTES_WARNING] : []),
      ...swarmKeyWarnings(source.config),
      ...writableReleaseWarnings(config, { folder, files }),
      ...unreplicatedDataWarnings(
        { ...outside, volumes: outside.volumes.filter((name) => !perNodeVolumes.has(name)) },
        source.driver,
      ),
    ]),
    driver: source.driver,
    outside,
  };
  return { release, problems };
}

/** Returns the environment variables that are declared without a value (`NAME:`). */
function variablesOf({ services }: ComposeConfig): NonNullable<Release['variables']> {
  const unset = Object.entries(services).flatMap(([service, { environment }]) =>
    Object.entries(environment ?? {}).flatMap(([name, value]) => (value === null ? [{ name, service }] : [])),
  );
  const byName = Map.groupBy(unset, ({ name }) => name);
  return [...byName].map(([name, all]) => ({ name, services: all.map(({ service }) => service) }));
}

interface ServiceContext {
  name: string;
  service: ComposeService;
  config: ComposeConfig;
  container: string | undefined;
}

function bind(caddyfile: string, serviceContext: ServiceContext): string {
  if (!caddyfile.includes(CONTAINER)) return caddyfile;
  return caddyfile.replaceAll(CONTAINER, reachableContainer(serviceContext, 'CADDYFILE'));
}

/** Returns the container's name, or throws `invalid` if the proxies cannot reach it. */
function reachableContainer({ service, config, container }: ServiceContext, variable: string): string {
  if (container === undefined) {
    throw new CoveyError('invalid', `${variable} requires a container, but the service has 0 replicas.`);
  }
  if (service.network_mode) {
    const [, other] = /^service:(.+)$/.exec(service.network_mode) ?? [];
    const advice = other
      ? `put ${variable} on service ${other}, whose network it shares, and connect ${other} to ${CLUSTER_NETWORK}`
      : `remove \`network_mode\`, and connect the service to ${CLUSTER_NETWORK}`;
    throw new CoveyError(
      'invalid',
      `${variable} cannot reach a service with \`network_mode: ${service.network_mode}\`: ${advice}.`,
    );
  }
  if (!joinsNetwork(config, service, CLUSTER_NETWORK)) {
    throw new CoveyError(
      'invalid',
      `${variable} requires the service to be on the external network ${CLUSTER_NETWORK}.`,
    );
  }
  const fault = containerNameFault(container, variable === 'HAPROXY' ? 'haproxy' : 'caddy');
  if (fault !== undefined) throw unresolvableNameError(variable, container, fault);
  return container;
}

function unresolvableNameError(variable: string, container: string, fault: string): CoveyError {
  const advice = 'give the service a shorter or simpler `container_name`';
  return new CoveyError(
    'invalid',
    `${variable} cannot reach container ${container}, because its name ${fault}: ${advice}.`,
  );
}

function volumesOf(config: ComposeConfig, source: ReleaseSource): ReleaseVolume[] {
  return Object.entries(config.volumes ?? {}).flatMap(([short, volume]) => {
    if (volume?.external) return []; // not owned by the app
    const driver = volume?.driver ?? 'local';
    const isOurs = driver === source.driver;
    const ofEach = isOurs && isPerNodeVolume(config, short);
    return [
      {
        short,
        full: volumeName(source.project, short, volume ?? null),
        driver,
        replicated: isOurs && !ofEach,
        ...(ofEach && { ofEach }),
        labels: volume?.labels ?? {},
        ...describeVolumeOptions(volume?.driver_opts),
      },
    ];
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
  const { release, problems } = tryDescribeRelease(source);
  const asSentence = (problem: string) => joinSentences([problem]);
  if (release === undefined) return { problems: problems.map(asSentence), warnings: [] };
  const refused = renderingProblems(name, release);
  if (refused.length > 0) return { problems: refused.map(asSentence), warnings: [] };
  // The slave is chosen at deploy time, so assume that there is one.
  return {
    problems: [],
    warnings: [...readWarnings(release), ...failoverWarnings(release, 'any')],
    release,
  };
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

/** A port that an app opens: its HAProxy frontend, and the argument of its `bind`. */
export interface AppPort {
  frontend: string;
  bind: string;
}

/** Returns the ports that a release opens on every node, excluding rules for ports 80 and 443. */
export function appPorts(release: Pick<Release, 'haproxy'>): AppPort[] {
  return Object.entries(release.haproxy as HaproxyDefinition).flatMap(([frontend, entry]) =>
    isBuiltInFrontend(frontend) ? [] : (entry.frontend?.bind ?? []).map((bind) => ({ frontend, bind })),
  );
}

/**
 * Converts each service's CADDYFILE to Caddy 2 syntax, leaving `$CONTAINER` unchanged. Skips those
 * that cannot be parsed.
 */
export function caddyfilesInV2(config: unknown): { service: string; caddyfile: string }[] {
  const parsed = composeSchema.safeParse(config);
  if (!parsed.success) return [];
  return Object.entries(parsed.data.services).flatMap(([service, { environment }]) => {
    const text = environment?.CADDYFILE ?? '';
    if (text.trim() === '') return [];
    try {
      return [{ service, caddyfile: printCaddyfile(readCaddyfile(text)) }];
    } catch {
      // `validateRelease` reports the parse error.
      return [];
    }
  });
}
