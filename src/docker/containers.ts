import { posix } from 'node:path';
import type { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { databaseDirectoryOf, parseEnvironment } from '../app/databases/locations.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { backoffDelay } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import { parseVolumePart } from '../lib/volume-parts.ts';
import { createWatched } from '../lib/watched.ts';
import { isHidingLink } from './addresses/hidden-names.ts';
import { DEPENDS_ON_LABEL, IMAGE_LABEL, PRE_STOP_LABEL } from './compose/pinned.ts';
import { healthTimeoutMsOf, stopGraceSecondsOf } from './compose/timeouts.ts';
import { runsDatabaseServer } from './database-command.ts';
import { abortableUntilStarted, callDocker } from './docker-call.ts';
import { retainedImageId } from './images/image-name.ts';

/** The compose project of the node's own services. */
export const NODE_PROJECT = 'covey';

export const PEER_CONTAINER = 'covey-peer';

/** Marks a container that exists only during one call. The value is the name of the node. */
export const TEMPORARY_LABEL = 'covey.temporary';

/** The role of a service member. `lag` is the number of bytes by which a replica is behind. */
interface Member {
  role: 'leader' | 'replica';
  lag: number;
}

/** A container's settings on one network. They remain while it is stopped. */
interface ContainerEndpoint {
  /** The IPv4 address that it gets at each start. Undefined if Docker selects one. */
  fixedAddress: string | undefined;
  aliases: readonly string[];
  links: readonly string[];
  /** Present while the container runs, unless the network is internal. Docker 20.10 reports it for those too. */
  hasGateway?: true;
}

export interface Container {
  id: string;
  /** The name without Docker's leading slash. */
  name: string;
  /** The compose project and service. Empty if compose did not create the container. */
  project: string;
  service: string;
  /**
   * Compose's container number within the service, or 0 if compose did not create the container.
   */
  number: number;
  /** The directory in which compose ran. Empty if compose did not create the container. */
  workingDir: string;
  /** The services that the container needs while it runs, according to the compose file. */
  dependsOn: string[];
  /** Whether `docker compose run` created it. No service depends on such a one-off container. */
  oneOff: boolean;
  /** For a one-off container that covey has created for a call, the node whose peer removes it. */
  temporaryOn?: string | undefined;
  /** created, running, paused, restarting, removing, exited or dead. */
  state: string;
  /** starting, healthy or unhealthy, or `none` without a health check. */
  health: string;
  /** Why the container is not healthy: the last output line of its failed health check. */
  complaint?: string | undefined;
  /** The container's role among the members of its service, from its last health check output. */
  member?: Member | undefined;
  /**
   * The longest time from the start until the health check has a result, according to the
   * container's own settings. It is 0 without a health check.
   */
  healthTimeoutMs: number;
  /** How long the container may take to stop before it is killed. */
  stopGraceSeconds: number;
  /** Present if it has `pre_stop` hooks. */
  hasPreStop?: true;
  /** Network -> IPv4 address, for networks with an address. Empty for a stopped container. */
  networks: Record<string, string>;
  hostNetwork: boolean;
  /** The file name in the first word of its command. Absent if it has only an entrypoint. */
  program?: string;
  /** Network -> its settings, for each network that the container joins when it starts. */
  endpoints: Record<string, ContainerEndpoint>;
  /** The TCP ports that the image or the service exposes. Absent if its command or variables change them. */
  exposedPorts?: readonly number[] | undefined;
  /** Present if it exposes a port, and its command looks like that of a database server. */
  runsDatabaseServer?: true;
  /** Present if it has the variables of a PostgreSQL, MariaDB or MySQL image, and a mount for the data. */
  hasDatabaseFiles?: true;
  /** The volume that has the data directory of that database. */
  databaseVolume?: string;
  /** Network -> additional names, such as that of a swarm service, for networks with an address. */
  aliases: Record<string, readonly string[]>;
  /** The `NAME:ALIAS` links through which the container resolves other containers. */
  links: readonly string[];
  /** The time of the last start, or the epoch if the container was never started. */
  startedAt: Date;
  /** Present if its state is `exited`. */
  exitedAt?: Date;
  restarts: number;
  /** Whether Docker restarts the container if it exits without having been stopped. */
  restartable: boolean;
  /** Whether Docker also restarts it after exit code 0, as all policies but `on-failure` do. */
  alwaysRestarted: boolean;
  /** The code of the last exit, or 0 while the container runs. */
  exitCode: number;
  /** Present if Docker saw the kernel kill a process of its last run for lack of memory. */
  outOfMemory?: { hasLimit: boolean };
  /** The image's name in the compose file, and its ID on the node that created the image. */
  image: string;
  imageId: string;
  /**
   * All mounts except tmpfs. `source` is the path on the host, `target` the path in the container,
   * and `name` the name of the volume.
   */
  mounts: readonly {
    volume: boolean;
    source: string;
    writable: boolean;
    target?: string;
    name?: string | undefined;
    /** Set if only this path of the volume is mounted. */
    part?: string;
  }[];
}

/**
 * Compose sets this label on each container, and on no image. An image that it has built has the labels
 * of the project and the service, which a container from `docker run` inherits.
 */
const ONE_OFF_LABEL = 'com.docker.compose.oneoff';

/** Returns the label filter for the containers of a compose project. */
export const projectContainerLabels = (project: string): string[] => [
  `com.docker.compose.project=${project}`,
  ONE_OFF_LABEL,
];

/**
 * Returns all containers, or those that match a project, volume or name, sorted by name. Skips
 * containers that are removed during the call.
 */
export async function listContainers(
  docker: Docker,
  { project, volume, name }: { project?: string; volume?: string; name?: string },
  abortSignal: AbortSignal,
  unchanged?: ReadonlyMap<string, Container>,
): Promise<Container[]> {
  const filters: Record<string, string[]> = {
    ...(project === undefined ? {} : { label: projectContainerLabels(project) }),
    // Docker treats the name filter as a regular expression.
    ...(name === undefined ? {} : { name: [`^${name.replaceAll('.', '[.]')}$`] }),
  };
  // Docker's own filter would miss the containers that mount a part of the volume.
  const listed = (await docker.listContainers({ all: true, filters, abortSignal })).filter(
    ({ Mounts }) =>
      volume === undefined || Mounts?.some(({ Name = '' }) => parseVolumePart(Name).volume === volume),
  );
  const containers = await Promise.all(
    listed.map(async ({ Id, State }) => {
      const cached = unchanged?.get(Id);
      if (cached?.state === State) return cached;
      try {
        return parseContainer(await docker.getContainer(Id).inspect({ abortSignal }));
      } catch (error) {
        if ((error as { statusCode?: number }).statusCode === 404) return null;
        throw error;
      }
    }),
  );
  return containers.filter((container) => container !== null).sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function parseContainer(info: Docker.ContainerInspectInfo): Container {
  const labels = info.Config.Labels ?? {};
  const started = new Date(info.State.StartedAt);
  const joined = Object.entries(info.NetworkSettings.Networks ?? {}).filter(([, { IPAddress }]) => IPAddress);
  const service = labels['com.docker.swarm.service.name'];
  const aliasesIn = ({ Aliases }: { Aliases?: readonly string[] | null }) => [
    ...(Aliases ?? []),
    ...(service ? [service] : []),
  ];
  const oneOff = labels[ONE_OFF_LABEL]?.toLowerCase() === 'true';
  const composeLabels = ONE_OFF_LABEL in labels ? labels : {};
  const mountTargets = (info.Mounts ?? []).map(({ Destination }) => Destination);
  const isDatabase = info.Config.ExposedPorts && runsDatabaseServer(info.Config, mountTargets);
  const endpoints = endpointsOf(info);
  const declaredLinks = Object.values(endpoints).flatMap(({ links }) =>
    links.some(isHidingLink) ? [] : links,
  );
  return {
    id: info.Id,
    name: info.Name.replace(/^\//, ''),
    project: composeLabels['com.docker.compose.project'] ?? '',
    service: composeLabels['com.docker.compose.service'] ?? '',
    number: Number(labels['com.docker.compose.container-number'] ?? 0),
    workingDir: labels['com.docker.compose.project.working_dir'] ?? '',
    dependsOn: parseDependsOn(labels[DEPENDS_ON_LABEL] ?? labels['com.docker.compose.depends_on'] ?? ''),
    oneOff,
    // A service's container could inherit the label from its image.
    ...(oneOff && TEMPORARY_LABEL in labels && { temporaryOn: labels[TEMPORARY_LABEL] }),
    state: info.State.Status,
    health: info.State.Health?.Status ?? 'none',
    complaint: lastHealthError(info.State.Health),
    member: parseMember(info.State.Health?.Log?.at(-1)),
    healthTimeoutMs: healthTimeoutMsOf(info),
    stopGraceSeconds: stopGraceSecondsOf(info),
    ...(PRE_STOP_LABEL in labels && { hasPreStop: true }),
    networks: Object.fromEntries(joined.map(([name, { IPAddress }]) => [name, IPAddress])),
    hostNetwork: info.HostConfig.NetworkMode === 'host',
    ...(info.Config.Cmd?.[0] && { program: posix.basename(info.Config.Cmd[0]) }),
    endpoints,
    exposedPorts: exposedPortsOf(info.Config),
    ...(isDatabase && { runsDatabaseServer: true }),
    ...databaseFieldsOf(info),
    aliases: Object.fromEntries(joined.map(([name, network]) => [name, aliasesIn(network)])),
    links: [...new Set(declaredLinks)],
    // Docker reports the year 1 for "never".
    startedAt: started.getTime() > 0 ? started : new Date(0),
    ...(info.State.Status === 'exited' && { exitedAt: new Date(info.State.FinishedAt) }),
    restarts: info.RestartCount,
    restartable: !['', 'no'].includes(info.HostConfig.RestartPolicy?.Name ?? ''),
    alwaysRestarted: !['', 'no', 'on-failure'].includes(info.HostConfig.RestartPolicy?.Name ?? ''),
    exitCode: info.State.ExitCode,
    ...(info.State.OOMKilled && { outOfMemory: { hasLimit: Boolean(info.HostConfig.Memory) } }),
    image: labels[IMAGE_LABEL] ?? info.Config.Image,
    imageId: retainedImageId(info.Config.Image) ?? info.Image,
    mounts: (info.Mounts ?? [])
      .filter(({ Type }) => Type !== 'tmpfs')
      .map(({ Type, Source, RW, Destination, Name }) => ({
        volume: Type === 'volume',
        source: Source,
        writable: RW,
        target: Destination,
        name: Name && parseVolumePart(Name).volume,
        ...(Name && parseVolumePart(Name).part && { part: parseVolumePart(Name).part }),
      })),
  };
}

function endpointsOf({ NetworkSettings }: Docker.ContainerInspectInfo): Container['endpoints'] {
  const entries = Object.entries(NetworkSettings.Networks ?? {}).map(
    ([name, { IPAMConfig, Aliases, Links, Gateway }]) => [
      name,
      {
        fixedAddress: IPAMConfig?.IPv4Address || undefined,
        aliases: Aliases ?? [],
        links: Links ?? [],
        ...(Gateway && { hasGateway: true }),
      },
    ],
  );
  return Object.fromEntries(entries);
}

/** The options and variables with which database servers select another port. */
const PORT_SETTING = /(^|\s)(-p\s|(--)?port[\s=]|(PGPORT|MYSQL_TCP_PORT)=)/;

function exposedPortsOf({
  ExposedPorts,
  Cmd,
  Env,
}: Docker.ContainerInspectInfo['Config']): number[] | undefined {
  // Compose passes an entry of `expose` on without a protocol.
  const ports = Object.keys(ExposedPorts ?? {}).filter((each) => /^\d+(\/tcp)?$/.test(each));
  if (ports.length === 0 || PORT_SETTING.test([Cmd ?? [], Env ?? []].flat().join(' '))) return undefined;
  return ports.map((each) => Number.parseInt(each, 10));
}

function lastHealthError(health: Docker.ContainerInspectInfo['State']['Health']): string | undefined {
  const check = health?.Log?.at(-1);
  if (check === undefined || check.ExitCode === 0 || health?.Status === 'healthy') return undefined;
  const lines = check.Output.split(/[\r\n]+/).map((line) => line.trim());
  return lines.findLast((line) => line !== '');
}

/** Parses `leader`, `replica` or `replica 1048576` in the last line of a health check's output. */
export function parseMember(check: { ExitCode: number; Output: string } | undefined): Member | undefined {
  if (check?.ExitCode !== 0) return undefined;
  const [, role, lag = '0'] = /(?:^|\n)(leader|replica)(?: (\d{1,15}))?\s*$/.exec(check.Output) ?? [];
  return role === 'leader' || role === 'replica' ? { role, lag: Number(lag) } : undefined;
}

/** Whether the container is a task that has exited with status 0, and that Docker does not restart. */
export const isCompletedTask = ({ state, exitCode, alwaysRestarted, oneOff }: Container): boolean =>
  state === 'exited' && exitCode === 0 && !alwaysRestarted && !oneOff;

function databaseFieldsOf({
  Config,
  Mounts,
}: Docker.ContainerInspectInfo): Pick<Container, 'hasDatabaseFiles' | 'databaseVolume'> {
  const mounts = (Mounts ?? []).toSorted((a, b) => b.Destination.length - a.Destination.length);
  const targets = mounts.map(({ Destination }) => Destination);
  const directory = databaseDirectoryOf(parseEnvironment(Config.Env ?? []), targets);
  if (directory === undefined) return {};
  const volume = mounts.find(({ Destination }) => `${directory}/`.startsWith(`${Destination}/`))?.Name;
  return { hasDatabaseFiles: true, ...(volume && { databaseVolume: volume }) };
}

/** Matches the name that Docker generates for an anonymous volume. */
const ANONYMOUS_VOLUME = /^[0-9a-f]{64}$/;

/**
 * Returns the anonymous volumes that only this project's containers mount. Nothing refers to them
 * once those containers are removed.
 */
export function exclusiveAnonymousVolumes(
  containers: readonly Pick<Container, 'project' | 'mounts'>[],
  project: string,
): string[] {
  const namesOf = (isOwn: boolean) =>
    containers
      .filter((container) => (container.project === project) === isOwn)
      .flatMap(({ mounts }) =>
        mounts.flatMap(({ name = '' }) => (ANONYMOUS_VOLUME.test(name) ? [name] : [])),
      );
  const others = namesOf(false);
  return [...new Set(namesOf(true))].filter((name) => !others.includes(name));
}

/** Returns `service:/path` for each anonymous volume that a container can write to. */
export function writableAnonymousVolumes(
  containers: readonly Pick<Container, 'service' | 'oneOff' | 'mounts'>[],
): string[] {
  const mountPaths = containers
    .filter(({ oneOff }) => !oneOff)
    .flatMap(({ service, mounts }) =>
      mounts.flatMap(({ volume, name = '', target, writable }) =>
        volume && writable && ANONYMOUS_VOLUME.test(name) ? [`${service}:${target}`] : [],
      ),
    );
  return [...new Set(mountPaths)].sort();
}

/** Parses compose's label, such as `db:service_started:false,redis:service_healthy:true`. */
function parseDependsOn(label: string): string[] {
  const names = label.split(',').map((each) => (each.split(':')[0] ?? '').trim());
  return names.filter((name) => name !== '');
}

/** Events that change a container. Excludes exec_… events: each health check causes three. */
const EVENTS: Record<string, string[]> = {
  type: ['container', 'network'],
  event: [
    ...['create', 'start', 'restart', 'die', 'stop', 'oom', 'pause', 'unpause', 'rename', 'destroy'],
    ...['health_status', 'connect', 'disconnect'],
  ],
};

const RETRY_BACKOFF = { first: 100, longest: 5_000 };

export async function* watchContainers(deps: {
  docker: Docker;
  socket: string;
  /** Lists the containers. Those in `unchanged`, by ID, need not be inspected again. */
  list: (signal: AbortSignal, unchanged: ReadonlyMap<string, Container>) => Promise<Container[]>;
  /** Calls the listener when a container changes without an event from Docker, until the signal aborts. */
  onOtherChange?: (listener: () => void, signal: AbortSignal) => void;
  signal: AbortSignal;
  onError?: (error: CoveyError) => void;
}): AsyncGenerator<Container[]> {
  const { docker, socket, list, signal, onError } = deps;
  const subscribe = (requestSignal: AbortSignal) =>
    docker.getEvents({ filters: EVENTS, abortSignal: requestSignal });
  let failures = 0;
  while (!signal.aborted) {
    const changed = createWatched(undefined);
    const streamClosed = new AbortController();
    let events: Readable | undefined;
    try {
      // Subscribe before listing, so that no change is missed in between.
      events = (await callDocker('stream its events', { socket, signal, timeoutMs: 30_000 }, (abortSignal) =>
        abortableUntilStarted(abortSignal, subscribe),
      )) as Readable;
      const closedError = new CoveyError('unavailable', `Docker on ${socket} closed its event stream.`);
      /** The events since the last listing started. Each contains the ID of its container. */
      let eventText = '';
      let containers: Container[] = [];
      events.on('data', (chunk) => {
        eventText += chunk;
        changed.set(undefined);
      });
      events
        .on('error', (error) => streamClosed.abort(error))
        .on('close', () => streamClosed.abort(closedError));
      const watching = AbortSignal.any([signal, streamClosed.signal]);
      deps.onOtherChange?.(() => changed.set(undefined), watching);
      for await (const _ of changed.changes(watching)) {
        const changedIds = new Set(eventText.match(/[0-9a-f]{64}/g));
        eventText = eventText.slice(eventText.lastIndexOf('\n') + 1);
        // The output of a health check changes without an event.
        const unchanged = containers.filter(
          ({ id, health, member }) => !changedIds.has(id) && !member && ['none', 'healthy'].includes(health),
        );
        containers = await list(signal, new Map(unchanged.map((each) => [each.id, each])));
        yield containers;
        failures = 0;
      }
      streamClosed.signal.throwIfAborted();
    } catch (error) {
      if (signal.aborted) return;
      onError?.(asCoveyError(error));
    } finally {
      events?.destroy();
    }
    // Docker sends no notification when it is available again, so retry after a delay.
    await sleep(backoffDelay(++failures, RETRY_BACKOFF), signal);
  }
}

export const hasExited = ({ state }: Pick<Container, 'state'>): boolean =>
  state === 'exited' || state === 'dead';
