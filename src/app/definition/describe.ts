import { CLUSTER_NETWORK } from '../../access/people.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, readWarnings, warningFields } from '../../lib/warnings.ts';
import { renderCaddyPart } from '../../render/caddy.ts';
import { domainsOf, siteAddresses, urlsOf } from '../../render/caddyfile/address.ts';
import { joinCaddyfiles, readCaddyfile } from '../../render/caddyfile/app.ts';
import { printCaddyfile } from '../../render/caddyfile/printer.ts';
import { caddyfileProblems, unsafeIn } from '../../render/caddyfile/problems.ts';
import { renderHaproxyApp } from '../../render/haproxy/config.ts';
import { mergeHaproxy, parseHaproxy, refusedIn } from '../../render/haproxy/definition.ts';
import { hostsOf } from '../../render/haproxy/domains.ts';
import { type HaproxyDefinition, type HaproxyPart, isBuiltIn } from '../../render/haproxy/sections.ts';
import { outsideOf, ownFolderWarnings, stayingWarnings } from '../outside.ts';
import type { Release, Volume } from '../release.ts';
import { withOwnContainers } from '../stand-ins.ts';
import { backupOf } from './backup.ts';
import { balancedOf, isByPort, isOwnOfEach } from './balanced.ts';
import { parseCheckUrls } from './checks.ts';
import {
  type ComposeConfig,
  type ComposeService,
  composeSchema,
  containerName,
  joins,
  nameFault,
  replicas,
  volumeName,
} from './compose.ts';
import { keyProblems, swarmKeyWarnings } from './compose-keys.ts';
import { cronOf } from './cron.ts';
import { hostNeedsOf, portProblems } from './host-needs.ts';
import { scheduleProblems, takeoverCaveats } from './schedules.ts';
import { upstreamsOf } from './sites.ts';
import { swapOf, unchangedServices } from './start-first.ts';
import { declaredBackup, declaredByItself, sharedOf, takeoverOf } from './takeover.ts';
import { describeVolumeOptions } from './volume-options.ts';

const CONTAINER = '$CONTAINER';

const UNREACHABLE = createWarning('no-routes', {
  message: 'No service has a `CADDYFILE` or `HAPROXY` variable, so the proxies send no requests to the app.',
});

/** Returns the warning for a fault that is tolerated only because the commit has already run. */
export const noLongerAllowedWarning = (fault: string): Problem =>
  createWarning('no-longer-allowed', {
    subject: fault,
    message: joinSentences([`A new commit would be rejected for this: ${fault}`]),
    fix: 'Correct this before you deploy the next commit.',
  });

export interface Source {
  /** What `docker compose config --format json` prints, parsed. */
  config: unknown;
  project: string;
  commit: string;
  /** The same of the release that runs there; absent: none does, or nobody has looked. */
  before?: unknown;
  /** Where it is checked out; absent: nobody knows what is its own there. */
  folder?: string;
  /** Of what services mount, the paths of plain files. */
  files?: ReadonlySet<string>;
  driver: string;
  hasUpdateScript: boolean;
  hasPostMigrateScript?: boolean;
  /** Addresses of the cluster's nodes; absent: nobody knows them here. */
  nodes?: readonly string[];
  /**
   * What is described ran already, and goes on elsewhere or again: what a deploy would refuse by
   * now for the good of the node is a warning.
   */
  isOld?: boolean;
  /** The text of `service.json`, a definition that Consul takes; none or empty: there is none. */
  serviceJson?: string;
}

/** What a release is, from its compose file. @throws CoveyError `invalid` listing all faults */
export function describeRelease(source: Source): Release {
  const { release, problems } = examineRelease(source);
  if (release !== undefined) return release;
  const clauses = problems.map((problem) => problem.replace(/\.$/, ''));
  throw new CoveyError('invalid', `The release is invalid: ${clauses.join('; ')}.`, {
    hint: 'Correct the compose file, commit, and deploy again.',
  });
}

export function examineRelease(source: Source): { release?: Release; problems: string[] } {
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
      // HAPROXY tells all of its faults, one a line
      const faults = thrown.message.split(/\n(?=HAPROXY )/);
      problems.push(...faults.map((fault) => `service ${service}: ${fault}`));
      return undefined;
    }
  };

  const running = Object.entries(config.services).filter(([, service]) => replicas(service) > 0);
  const namesOf = (services: typeof running): Record<string, string> =>
    Object.fromEntries(
      services.map(([name, service]) => [name, containerName(source.project, name, service)]),
    );
  const containers = namesOf(running);
  const reached = namesOf(running.filter(([, service]) => joins(config, service, CLUSTER_NETWORK)));
  const sites = new Map<string, string>();
  const haproxies = new Map<string, { ct: string; part: HaproxyPart }>();
  const checkUrls: string[] = [];
  /** What a new commit may not have: it ran, and goes on. */
  const kept: string[] = [];
  (isOld ? kept : problems).push(...keyProblems(source.config));
  for (const [name, service] of Object.entries(config.services)) {
    const container = containers[name];
    const { CADDYFILE: caddyfile, HAPROXY: haproxy, CONSUL_CHECK_URLS: urls } = service.environment ?? {};
    if (caddyfile?.trim()) {
      const text = attempt(name, () => bind(caddyfile, { name, service, config, container }));
      const faults = caddyfileProblems(text ?? caddyfile);
      problems.push(...faults.map((fault) => `service ${name}: ${fault}`));
      const unsafe = unsafeIn(caddyfile, source.nodes).map((fault) => `service ${name}: ${fault}`);
      (isOld ? kept : problems).push(...unsafe);
      if (text !== undefined && faults.length === 0) sites.set(name, withOwnContainers(text, reached));
    }
    if (haproxy?.trim()) {
      const located = { name, service, config, container };
      const ct =
        isByPort(service) && container ? container : attempt(name, () => onNetwork(located, 'HAPROXY'));
      const part = attempt(name, () => parseHaproxy(haproxy, { isOld }));
      if (part !== undefined && ct !== undefined) haproxies.set(name, { part, ct });
    }
    if (urls) checkUrls.push(...(attempt(name, () => parseCheckUrls(urls, { isOld })) ?? []));
  }
  const caddyfile =
    attempt(Object.keys(containers).join(', '), () => joinCaddyfiles([...sites.values()])) ?? '';
  const addresses = siteAddresses(readCaddyfile(caddyfile));
  // those that it names itself, without $CONTAINER
  for (const { container } of upstreamsOf({ caddyfile, ct: containers })) {
    const fault = nameFault(container, 'caddy');
    if (fault !== undefined) problems.push(unnamed('CADDYFILE', container, fault).message);
  }
  const haproxy =
    attempt(Object.keys(containers).join(', '), () => mergeHaproxy([...haproxies.values()], { isOld })) ?? {};
  if (isOld) kept.push(...refusedIn(haproxy));
  const volumes = volumesOf(config, source);
  problems.push(...volumes.flatMap(scheduleProblems));
  const wanted = takeoverOf(config['x-covey']);
  const host = hostNeedsOf(config, source.project, CLUSTER_NETWORK);
  const services = Object.keys(config.services);
  const { cron, update, follow } = declaredByItself(config['x-covey']);
  const commands = cronOf(cron, services);
  const { backup, problems: untold } = backupOf(declaredBackup(config['x-covey']), services, volumes);
  problems.push(...wanted.problems, ...commands.problems, ...untold, ...portProblems(host.ports));
  if (problems.length > 0) return { problems };
  const ports = new Map([...haproxies].map(([name, { part }]) => [name, part]));
  const spread = balancedOf(config, { project: source.project, sites, ports, volumes });
  const { folder, before, files = new Set() } = source;
  const shared = sharedOf(config['x-covey']);
  const about = { volumes, shared, folder, files, common: CLUSTER_NETWORK };
  const { outside, problems: strange } = outsideOf(config, about);
  const startFirst = swapOf(config, { folder, now: source.config, before });
  problems.push(...spread.problems, ...startFirst.problems, ...strange);
  if (problems.length > 0) return { problems };
  const variables = variablesOf(config);
  // Each node is to have its own of these.
  const apart = new Set(
    volumes.flatMap((volume) => (volume.driver === source.driver && !volume.replicated ? [volume.full] : [])),
  );
  const release = {
    commit: source.commit,
    containers,
    volumes,
    caddyfile,
    urls: urlsOf(addresses),
    domains: domainsOf(addresses),
    haproxy,
    hasUpdateScript: source.hasUpdateScript,
    hasPostMigrateScript: source.hasPostMigrateScript ?? false,
    checkUrls: [...new Set(checkUrls)],
    serviceJson: source.serviceJson ?? '',
    ...(wanted.takeover && { takeover: wanted.takeover }),
    ...(commands.cron.length > 0 && { cron: commands.cron }),
    ...(update && { update }),
    ...(follow && { follow }),
    ...(backup && { backup }),
    ...(startFirst.swap && { swap: startFirst.swap }),
    ...(spread.balanced && { balanced: spread.balanced }),
    built: Object.keys(config.services).filter((name) => config.services[name]?.build),
    unchanged: unchangedServices(config, source.config, before),
    host,
    ...(variables.length > 0 && { variables }),
    ...warningFields([
      ...kept.map(noLongerAllowedWarning),
      ...(caddyfile === '' && Object.keys(haproxy).length === 0 ? [UNREACHABLE] : []),
      ...swarmKeyWarnings(source.config),
      ...ownFolderWarnings(config, { folder, files }),
      ...stayingWarnings(
        { ...outside, volumes: outside.volumes.filter((name) => !apart.has(name)) },
        source.driver,
      ),
    ]),
    driver: source.driver,
    outside,
  };
  return { release, problems };
}

/** Those without a value: `NAME:`. */
function variablesOf({ services }: ComposeConfig): NonNullable<Release['variables']> {
  const open = Object.entries(services).flatMap(([service, { environment }]) =>
    Object.entries(environment ?? {}).flatMap(([name, value]) => (value === null ? [{ name, service }] : [])),
  );
  const byName = Map.groupBy(open, ({ name }) => name);
  return [...byName].map(([name, all]) => ({ name, services: all.map(({ service }) => service) }));
}

interface Located {
  name: string;
  service: ComposeService;
  config: ComposeConfig;
  container: string | undefined;
}

function bind(caddyfile: string, located: Located): string {
  if (!caddyfile.includes(CONTAINER)) return caddyfile;
  return caddyfile.replaceAll(CONTAINER, onNetwork(located, 'CADDYFILE'));
}

/** The container's name, where it is one that the proxies can reach. */
function onNetwork({ service, config, container }: Located, what: string): string {
  if (container === undefined) {
    throw new CoveyError('invalid', `${what} requires a container, but the service has 0 replicas.`);
  }
  if (service.network_mode) {
    const [, other] = /^service:(.+)$/.exec(service.network_mode) ?? [];
    const advice = other
      ? `put ${what} on service ${other}, whose network it shares, and connect ${other} to ${CLUSTER_NETWORK}`
      : `remove \`network_mode\`, and connect the service to ${CLUSTER_NETWORK}`;
    throw new CoveyError(
      'invalid',
      `${what} cannot reach a service with \`network_mode: ${service.network_mode}\`: ${advice}.`,
    );
  }
  if (!joins(config, service, CLUSTER_NETWORK)) {
    throw new CoveyError(
      'invalid',
      `${what} requires the service to be on the external network ${CLUSTER_NETWORK}.`,
    );
  }
  const fault = nameFault(container, what === 'HAPROXY' ? 'haproxy' : 'caddy');
  if (fault !== undefined) throw unnamed(what, container, fault);
  return container;
}

function unnamed(what: string, container: string, fault: string): CoveyError {
  const cure = 'give the service a shorter or simpler `container_name`';
  return new CoveyError(
    'invalid',
    `${what} cannot reach container ${container}, because its name ${fault}: ${cure}.`,
  );
}

function volumesOf(config: ComposeConfig, source: Source): Volume[] {
  return Object.entries(config.volumes ?? {}).flatMap(([short, volume]) => {
    if (volume?.external) return []; // somebody else's
    const driver = volume?.driver ?? 'local';
    const isOurs = driver === source.driver;
    const ofEach = isOurs && isOwnOfEach(config, short);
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

export interface Examined {
  /** Everything that keeps it from being deployed; with any of them there is no release. */
  problems: string[];
  /** What keeps nobody from deploying it, but may not be meant. */
  warnings: Problem[];
  release?: Release;
}

/** Judges a compose file as a deploy does, but for what only shows on a node or in a proxy. */
export function examine(source: Source, name: string): Examined {
  const { release, problems } = examineRelease(source);
  const asSentence = (problem: string) => joinSentences([problem]);
  if (release === undefined) return { problems: problems.map(asSentence), warnings: [] };
  const refused = renderingProblems(name, release);
  if (refused.length > 0) return { problems: refused.map(asSentence), warnings: [] };
  // Who its slave is, is said by the deploy.
  return {
    problems: [],
    warnings: [...readWarnings(release), ...takeoverCaveats(release, 'any')],
    release,
  };
}

/** What only shows when the parts for the proxies are written. */
function renderingProblems(name: string, { caddyfile, domains, haproxy }: Release): string[] {
  const node = 'node';
  const app = { name, master: node, maintenance: false };
  const parts = [
    () => renderCaddyPart({ ...app, caddyfile }, { internalCa: false }),
    () => hostsOf(name, domains),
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

/** An app port: its frontend, and the argument of its `bind`. */
export interface AppPort {
  frontend: string;
  bind: string;
}

/** The ports that a release opens on every node; rules for ports 80 and 443 are not among them. */
export function appPorts(release: Pick<Release, 'haproxy'>): AppPort[] {
  return Object.entries(release.haproxy as HaproxyDefinition).flatMap(([frontend, entry]) =>
    isBuiltIn(frontend) ? [] : (entry.frontend?.bind ?? []).map((bind) => ({ frontend, bind })),
  );
}

/** Each readable CADDYFILE in the syntax of Caddy 2, by service. `$CONTAINER` stays as it is. */
export function caddyfilesInV2(config: unknown): { service: string; caddyfile: string }[] {
  const parsed = composeSchema.safeParse(config);
  if (!parsed.success) return [];
  return Object.entries(parsed.data.services).flatMap(([service, { environment }]) => {
    const text = environment?.CADDYFILE ?? '';
    if (text.trim() === '') return [];
    try {
      return [{ service, caddyfile: printCaddyfile(readCaddyfile(text)) }];
    } catch {
      // told among the problems
      return [];
    }
  });
}
