import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Swap } from '../release.ts';
import { type ComposeConfig, type ComposeService, replicas } from './compose.ts';

/**
 * Label of a service. `false`: never run a second container of it. `true`: run two for a moment,
 * though others find both by one name, and both work on what those keep, such as a database.
 */
const LABEL = 'covey.beside';

interface About {
  /** Folder of the release; what it mounts from there is its own. Undefined: nobody knows. */
  folder: string | undefined;
  /** Both as compose reads them; `before` is undefined where none runs, or nobody has looked. */
  now: unknown;
  before: unknown;
}

/**
 * Which services may start before the old release stops: all, if no two containers would share a
 * port, data or a name. Else those whose label says so, if all others stay as they run.
 */
export function swapOf(config: ComposeConfig, about: About): { swap: Swap | null; problems: string[] } {
  const all = Object.entries(config.services).filter(([, service]) => replicas(service) > 0);
  const problems = all.flatMap(([name, service]) =>
    faultOf(service, about.folder).map((fault) => `service ${name}: ${fault}`),
  );
  if (problems.length > 0) return { swap: null, problems };
  const free = all.filter(([, service]) => obstacle(service, about.folder) === undefined);
  const asking = free.filter(([, service]) => labelOf(service) === 'true');
  const isWhole = free.length === all.length && areStrangers(all);
  const services = (isWhole ? all : asking).map(([name]) => name);
  if (services.length === 0) return { swap: null, problems };
  const kept = all.map(([name]) => name).filter((name) => !services.includes(name));
  // A build may bring another image for the same lines.
  const stays = (name: string) => !config.services[name]?.build && isUnchanged(name, about.now, about.before);
  const changed = [
    ...kept.filter((name) => !stays(name)),
    ...services.filter((name) => hasChangedNetwork(name, about)),
  ];
  return { swap: { services, kept, changed, asked: asking.length > 0 }, problems };
}

/** No two of them share a network, on which one would find the other by its name. */
function areStrangers(services: readonly [string, ComposeService][]): boolean {
  const joined = services.flatMap(([, service]) => Object.keys(service.networks ?? {}));
  return new Set(joined).size === joined.length;
}

function labelOf({ labels }: ComposeService): string {
  return String(labels?.[LABEL] ?? '').toLowerCase();
}

function faultOf(service: ComposeService, folder: string | undefined): string[] {
  const label = labelOf(service);
  if (!['', 'true', 'false'].includes(label))
    return [`\`${LABEL}\` must be "true" or "false", not "${label}"`];
  const inTheWay = label === 'true' ? obstacle(service, folder) : undefined;
  return inTheWay === undefined
    ? []
    : [
        `\`${LABEL}: "true"\` cannot be used with ${inTheWay}, because start-first briefly runs two containers of the service`,
      ];
}

/** Why no second container of the service may run beside the first; undefined: it may. */
function obstacle(service: ComposeService, folder: string | undefined): string | undefined {
  const { networks, ports, volumes, volumes_from: others, pid, ipc } = service;
  if (labelOf(service) === 'false') return `${LABEL} "false"`;
  if (replicas(service) > 1) return 'several replicas';
  if (service.container_name) return '`container_name`';
  if (service.mac_address) return '`mac_address`';
  const mode = [service.network_mode, pid, ipc].find((each) => each && !OWN.includes(each));
  if (mode) return `the namespace mode "${mode}"`;
  if (Object.values(networks ?? {}).some(isFixed)) return 'a fixed address';
  const port = (ports ?? []).find(({ published }) => !['', undefined, null].includes(published as string));
  if (port) return `published port ${port.published}`;
  if (others?.length) return '`volumes_from`';
  const data = (volumes ?? []).find((volume) => !isOwn(volume, folder));
  return data && `volume ${data.source ?? data.target ?? ''}`;
}

type Mount = NonNullable<ComposeService['volumes']>[number];

/** Nothing that is written there is another container's. */
function isOwn({ type, source, read_only: readOnly }: Mount, folder: string | undefined): boolean {
  if (type === 'tmpfs') return true;
  if (type === 'bind' && folder !== undefined && (source ?? '').startsWith(`${folder}/`)) return true;
  return readOnly === true && Boolean(source);
}

/** Modes that share nothing with another container, nor with the host. */
const OWN: readonly string[] = ['bridge', 'none', 'private', 'shareable'];

/** A network is joined with an address that only one can have. */
function isFixed(joined: unknown): boolean {
  const keys = Object.entries(joined ?? {})
    .filter(([, value]) => value)
    .map(([key]) => key);
  return ['ipv4_address', 'ipv6_address', 'mac_address'].some((key) => keys.includes(key));
}

const named = z.record(z.string(), z.unknown()).nullish();
const taken = z.array(z.looseObject({ source: z.string().nullish() })).nullish();

/** Of what `docker compose config` prints, what says which other parts a service uses. */
const read = z.looseObject({
  services: z.record(
    z.string(),
    z.looseObject({ networks: named, volumes: taken, secrets: taken, configs: taken }),
  ),
  networks: named,
  volumes: named,
  secrets: named,
  configs: named,
});

type Read = z.output<typeof read>;

/** Compose recreates a network whose definition has changed, and stops its containers to do so. */
function hasChangedNetwork(service: string, about: About): boolean {
  const [now, before] = [read.safeParse(about.now).data, read.safeParse(about.before).data];
  return Object.keys(now?.services[service]?.networks ?? {}).some((key) => {
    const old = before?.networks?.[key];
    return old !== undefined && !isDeepStrictEqual(old, now?.networks?.[key]);
  });
}

/** Whether compose would make a service of both configurations alike, but for these keys. */
export function isUnchanged(
  service: string,
  now: unknown,
  before: unknown,
  apart: readonly string[] = [],
): boolean {
  const [one, other] = [read.safeParse(now), read.safeParse(before)];
  if (!one.success || !other.success || !one.data.services[service]) return false;
  return isDeepStrictEqual(partsOf(one.data, service, apart), partsOf(other.data, service, apart));
}

/**
 * The services that would run as in the release before. A build may bring another image for the
 * same lines. Logging does not count: covey bounds it in the folder only before the start.
 */
export function unchangedServices({ services }: ComposeConfig, now: unknown, before: unknown): string[] {
  return Object.entries(services)
    .filter(([name, { build }]) => !build && isUnchanged(name, now, before, ['logging']))
    .map(([name]) => name);
}

function partsOf(
  { services, networks, volumes, secrets, configs }: Read,
  name: string,
  apart: readonly string[],
): unknown {
  const service = services[name];
  const own = Object.entries(service ?? {}).filter(([key]) => !apart.includes(key));
  const sources = (of: z.output<typeof taken>) => (of ?? []).map(({ source }) => source);
  const used = (of: z.output<typeof named>, keys: readonly unknown[]) =>
    Object.fromEntries(Object.entries(of ?? {}).filter(([key]) => keys.includes(key)));
  return {
    service: service && Object.fromEntries(own),
    networks: used(networks, Object.keys(service?.networks ?? {})),
    volumes: used(volumes, sources(service?.volumes)),
    secrets: used(secrets, sources(service?.secrets)),
    configs: used(configs, sources(service?.configs)),
  };
}
