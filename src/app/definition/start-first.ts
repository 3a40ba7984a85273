import { isDeepStrictEqual } from 'node:util';
import type { ProjectModel, ProjectMount, ProjectService } from '../compose/model.ts';
import type { StartFirstSwap } from '../release.ts';
import { serviceReplicas } from './compose.ts';

/**
 * The service label for start-first. `false` forbids a second container of the service. `true`
 * allows two containers to run briefly, even though other services reach both under one name and
 * both work on the same data in those services, such as a database.
 */
const START_FIRST_LABEL = 'covey.beside';

interface SwapContext {
  /** The release directory, if available. Mounts from it are private to the release. */
  releaseDir: string | undefined;
  /** The model of the running release. Undefined if no release runs or it was not read. */
  before: ProjectModel | undefined;
  /** The services that `--start-first` has marked. The setting has the same effect as the label. */
  marked?: readonly string[] | undefined;
}

/**
 * Returns the services that may start before the previous release stops. All services may, if no
 * two containers would share a port, data or a name. Otherwise, only the labelled services may, and
 * only if all the others are unchanged.
 */
export function findStartFirstSwap(
  config: ProjectModel,
  context: SwapContext,
): { swap: StartFirstSwap | null; problems: string[] } {
  const all = Object.entries(config.services).filter(([, service]) => serviceReplicas(service) > 0);
  const { marked = [] } = context;
  const problems = [
    ...all.flatMap(([name, service]) =>
      faultOf(service, context.releaseDir).map((fault) => `service ${name}: ${fault}`),
    ),
    ...marked.flatMap((name) => settingFaultOf(name, config, context.releaseDir) ?? []),
  ];
  if (problems.length > 0) return { swap: null, problems };
  const eligible = all.filter(([, service]) => findObstacle(service, context.releaseDir) === undefined);
  const optedIn = eligible.filter(([name, service]) => labelOf(service) === 'true' || marked.includes(name));
  const canSwapAll = eligible.length === all.length && areIsolated(all);
  const services = (canSwapAll ? all : optedIn).map(([name]) => name);
  if (services.length === 0) return { swap: null, problems };
  const kept = all.map(([name]) => name).filter((name) => !services.includes(name));
  // A build may produce a different image from the same configuration.
  const stays = (name: string) =>
    !config.services[name]?.build && isServiceUnchanged(name, config, context.before);
  const changed = [
    ...kept.filter((name) => !stays(name)),
    ...services.filter((name) => hasChangedNetwork(name, config, context.before)),
  ];
  return { swap: { services, kept, changed, asked: optedIn.length > 0 }, problems };
}

/** Whether no two services share a network, on which they could reach each other by name. */
function areIsolated(services: readonly [string, ProjectService][]): boolean {
  const joined = services.flatMap(([, service]) => Object.keys(service.networks ?? {}));
  return new Set(joined).size === joined.length;
}

function labelOf({ labels }: ProjectService): string {
  return String(labels?.[START_FIRST_LABEL] ?? '').toLowerCase();
}

function faultOf(service: ProjectService, releaseDir: string | undefined): string[] {
  const label = labelOf(service);
  if (!['', 'true', 'false'].includes(label))
    return [`\`${START_FIRST_LABEL}\` must be "true" or "false", not "${label}"`];
  const blocker = label === 'true' ? findObstacle(service, releaseDir) : undefined;
  return blocker === undefined
    ? []
    : [
        `\`${START_FIRST_LABEL}: "true"\` cannot be used with ${blocker}, because start-first briefly runs two containers of the service`,
      ];
}

function settingFaultOf(
  name: string,
  { services }: ProjectModel,
  releaseDir: string | undefined,
): string | undefined {
  const reset = 'To clear the setting, add `--start-first ""`';
  const service = Object.hasOwn(services, name) ? services[name] : undefined;
  if (service === undefined) return `\`--start-first\` names ${name}, but there is no such service. ${reset}`;
  const blocker = findObstacle(service, releaseDir);
  return (
    blocker &&
    `\`--start-first ${name}\` cannot be used with ${blocker}, because start-first briefly runs two containers of the service. ${reset}`
  );
}

/** Whether nothing in its configuration keeps two containers of the service from running side by side. */
export const canRunTwice = (service: ProjectService, releaseDir: string): boolean =>
  findObstacle(service, releaseDir) === undefined;

/** Returns why two containers of the service cannot run side by side, or undefined if they can. */
function findObstacle(service: ProjectService, releaseDir: string | undefined): string | undefined {
  const { networks, ports, volumes, volumes_from: others, pid, ipc } = service;
  if (labelOf(service) === 'false') return `${START_FIRST_LABEL} "false"`;
  if (serviceReplicas(service) > 1) return 'several replicas';
  if (service.container_name) return '`container_name`';
  if (service.mac_address) return '`mac_address`';
  const mode = [service.network_mode, pid, ipc].find((each) => each && !PRIVATE_MODES.includes(each));
  if (mode) return `the namespace mode "${mode}"`;
  if (Object.values(networks ?? {}).some(hasFixedAddress)) return 'a fixed address';
  const port = (ports ?? []).find(({ published }) => !['', undefined, null].includes(published as string));
  if (port) return `published port ${port.published}`;
  if (others?.length) return '`volumes_from`';
  const data = (volumes ?? []).find((volume) => !isPrivateMount(volume, releaseDir));
  return data && `volume ${data.source ?? data.target ?? ''}`;
}

/** Whether the mount cannot write to data that another container uses. */
function isPrivateMount(
  { type, source, read_only: readOnly }: ProjectMount,
  releaseDir: string | undefined,
): boolean {
  if (type === 'tmpfs') return true;
  if (type === 'bind' && releaseDir !== undefined && (source ?? '').startsWith(`${releaseDir}/`)) return true;
  return readOnly === true && Boolean(source);
}

/** Namespace modes that share nothing with another container or with the host. */
const PRIVATE_MODES: readonly string[] = ['bridge', 'none', 'private', 'shareable'];

/** Whether the service joins a network with an address that only one container can have. */
function hasFixedAddress(joined: unknown): boolean {
  const keys = Object.entries(joined ?? {})
    .filter(([, value]) => value)
    .map(([key]) => key);
  return ['ipv4_address', 'ipv6_address', 'mac_address'].some((key) => keys.includes(key));
}

/** Compose recreates a network whose definition has changed, and stops its containers to do so. */
function hasChangedNetwork(service: string, now: ProjectModel, before: ProjectModel | undefined): boolean {
  return Object.keys(now.services[service]?.networks ?? {}).some((key) => {
    const old = before?.networks?.[key];
    return old !== undefined && !isDeepStrictEqual(old, now.networks?.[key]);
  });
}

/** Whether both configurations define the service identically, except for `ignoredKeys`. */
export function isServiceUnchanged(
  service: string,
  now: ProjectModel,
  before: ProjectModel | undefined,
  ignoredKeys: readonly string[] = [],
): boolean {
  if (before === undefined || !now.services[service]) return false;
  return isDeepStrictEqual(partsOf(now, service, ignoredKeys), partsOf(before, service, ignoredKeys));
}

/**
 * Returns the services that would run exactly as in the previous release. Services with a build are
 * excluded, because the same configuration may produce a different image. `logging` is ignored,
 * because covey adds its log limits to the release directory only just before the start.
 */
export function unchangedServices(now: ProjectModel, before: ProjectModel | undefined): string[] {
  return Object.entries(now.services)
    .filter(([name, { build }]) => !build && isServiceUnchanged(name, now, before, ['logging']))
    .map(([name]) => name);
}

function partsOf(
  { services, networks, volumes, secrets, configs }: ProjectModel,
  name: string,
  ignoredKeys: readonly string[],
): unknown {
  const service = services[name];
  const own = Object.entries(service ?? {}).filter(([key]) => !ignoredKeys.includes(key));
  const sources = (of: readonly Pick<ProjectMount, 'source'>[] | null | undefined) =>
    (of ?? []).map(({ source }) => source);
  const used = (of: object | null | undefined, keys: readonly unknown[]) =>
    Object.fromEntries(Object.entries(of ?? {}).filter(([key]) => keys.includes(key)));
  return {
    service: service && Object.fromEntries(own),
    networks: used(networks, Object.keys(service?.networks ?? {})),
    volumes: used(volumes, sources(service?.volumes)),
    secrets: used(secrets, sources(service?.secrets)),
    configs: used(configs, sources(service?.configs)),
  };
}
