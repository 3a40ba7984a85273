import type { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { backoffDelay } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import { createWatched } from '../lib/watched.ts';
import { graceOf, healthWithin } from './compose/own-times.ts';
import { IMAGE_LABEL, PRE_STOP_LABEL } from './compose/sealed.ts';
import { callDocker, untilBegun } from './docker-call.ts';
import { keptId } from './images/image-name.ts';

/** One that leads, or one that follows and lacks so many bytes of what the leader has. */
interface Member {
  role: 'leader' | 'replica';
  lag: number;
}

export interface Container {
  id: string;
  /** Without the slash that Docker puts before it. */
  name: string;
  /** Compose project and service; empty if compose did not make it. */
  project: string;
  service: string;
  /** Of those of its service, as compose counts them; 0 if compose did not make it. */
  number: number;
  /** Folder that compose was run in; empty if compose did not make it. */
  workingDir: string;
  /** Services that it needs while it runs, as the compose file says. */
  dependsOn: string[];
  /** Whether `docker compose run` made it: a task beside the service, which nobody depends on. */
  oneOff: boolean;
  /** created, running, paused, restarting, removing, exited or dead. */
  state: string;
  /** `none` without a healthcheck; else starting, healthy or unhealthy. */
  health: string;
  /** Why it is not healthy: the last line that its healthcheck has printed. */
  complaint?: string | undefined;
  /** What it does among the members of its service, as its healthcheck has printed last. */
  member?: Member | undefined;
  /** By when that has said so, in milliseconds from its start, as it says itself; 0 without one. */
  healthWithin: number;
  /** How long it may take to stop, in seconds. */
  grace: number;
  /** Present if it has `pre_stop` hooks. */
  hasPreStop?: true;
  /** Network -> IPv4 address; only those that have one, so none of a stopped container. */
  networks: Record<string, string>;
  hostNetwork: boolean;
  /** Network -> further names there, such as its swarm service's; only where it has an address. */
  aliases: Record<string, readonly string[]>;
  /** `NAME:ALIAS`, by which it finds others. */
  links: readonly string[];
  /** Of the last start; the epoch if it never was started. */
  startedAt: Date;
  restarts: number;
  /** Whether Docker starts it again when it ends, other than by being told to stop. */
  restartable: boolean;
  /** Whether it does so also when it ends with 0, as policies other than `on-failure` say. */
  alwaysRestarted: boolean;
  /** Of its last end; 0 while it runs. */
  exitCode: number;
  /** The name of its image in the compose file, and the id that this had where it was made. */
  image: string;
  imageId: string;
  /** Mounts besides memory: `source` on the host, `target` inside, `name` of the volume. */
  mounts: readonly {
    volume: boolean;
    source: string;
    writable: boolean;
    target?: string;
    name?: string | undefined;
  }[];
}

/** All containers, or those of a project, volume or name, by name. Removed ones are skipped. */
export async function listContainers(
  docker: Docker,
  { project, volume, name }: { project?: string; volume?: string; name?: string },
  abortSignal: AbortSignal,
): Promise<Container[]> {
  const filters: Record<string, string[]> = {
    ...(project === undefined ? {} : { label: [`com.docker.compose.project=${project}`] }),
    ...(volume === undefined ? {} : { volume: [volume] }),
    // It is a regular expression there.
    ...(name === undefined ? {} : { name: [`^${name.replaceAll('.', '[.]')}$`] }),
  };
  const listed = await docker.listContainers({ all: true, filters, abortSignal });
  const found = await Promise.all(
    listed.map(async ({ Id }) => {
      try {
        return readContainer(await docker.getContainer(Id).inspect({ abortSignal }));
      } catch (error) {
        if ((error as { statusCode?: number }).statusCode === 404) return null;
        throw error;
      }
    }),
  );
  return found.filter((one) => one !== null).sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function readContainer(info: Docker.ContainerInspectInfo): Container {
  const labels = info.Config.Labels ?? {};
  const started = new Date(info.State.StartedAt);
  const joined = Object.entries(info.NetworkSettings.Networks ?? {}).filter(([, { IPAddress }]) => IPAddress);
  const service = labels['com.docker.swarm.service.name'];
  const aliasesIn = ({ Aliases }: { Aliases?: readonly string[] | null }) => [
    ...(Aliases ?? []),
    ...(service ? [service] : []),
  ];
  return {
    id: info.Id,
    name: info.Name.replace(/^\//, ''),
    project: labels['com.docker.compose.project'] ?? '',
    service: labels['com.docker.compose.service'] ?? '',
    number: Number(labels['com.docker.compose.container-number'] ?? 0),
    workingDir: labels['com.docker.compose.project.working_dir'] ?? '',
    dependsOn: servicesIn(labels['com.docker.compose.depends_on'] ?? ''),
    oneOff: labels['com.docker.compose.oneoff']?.toLowerCase() === 'true',
    state: info.State.Status,
    health: info.State.Health?.Status ?? 'none',
    complaint: complaintIn(info.State.Health),
    member: memberIn(info.State.Health?.Log?.at(-1)),
    healthWithin: healthWithin(info),
    grace: graceOf(info),
    ...(PRE_STOP_LABEL in labels && { hasPreStop: true }),
    networks: Object.fromEntries(joined.map(([name, { IPAddress }]) => [name, IPAddress])),
    hostNetwork: info.HostConfig.NetworkMode === 'host',
    aliases: Object.fromEntries(joined.map(([name, network]) => [name, aliasesIn(network)])),
    links: [
      ...new Set(Object.values(info.NetworkSettings.Networks ?? {}).flatMap(({ Links }) => Links ?? [])),
    ],
    // Docker writes the year 1 for "never".
    startedAt: started.getTime() > 0 ? started : new Date(0),
    restarts: info.RestartCount,
    restartable: !['', 'no'].includes(info.HostConfig.RestartPolicy?.Name ?? ''),
    alwaysRestarted: !['', 'no', 'on-failure'].includes(info.HostConfig.RestartPolicy?.Name ?? ''),
    exitCode: info.State.ExitCode,
    image: labels[IMAGE_LABEL] ?? info.Config.Image,
    imageId: keptId(info.Config.Image) ?? info.Image,
    mounts: (info.Mounts ?? [])
      .filter(({ Type }) => Type !== 'tmpfs')
      .map(({ Type, Source, RW, Destination, Name }) => ({
        volume: Type === 'volume',
        source: Source,
        writable: RW,
        target: Destination,
        name: Name,
      })),
  };
}

function complaintIn(health: Docker.ContainerInspectInfo['State']['Health']): string | undefined {
  const check = health?.Log?.at(-1);
  if (check === undefined || check.ExitCode === 0 || health?.Status === 'healthy') return undefined;
  const lines = check.Output.split(/[\r\n]+/).map((line) => line.trim());
  return lines.findLast((line) => line !== '');
}

/** `leader`, `replica` or `replica 1048576` in the last line of what a healthcheck printed. */
function memberIn(check: { ExitCode: number; Output: string } | undefined): Member | undefined {
  if (check?.ExitCode !== 0) return undefined;
  const [, role, lag = '0'] = /(?:^|\n)(leader|replica)(?: (\d{1,15}))?\s*$/.exec(check.Output) ?? [];
  return role === 'leader' || role === 'replica' ? { role, lag: Number(lag) } : undefined;
}

/** Docker's own name for a volume that nobody has named. */
const UNNAMED = /^[0-9a-f]{64}$/;

/** Volumes without a name that no other project's containers have: nothing leads to them later. */
export function ownUnnamed(
  containers: readonly Pick<Container, 'project' | 'mounts'>[],
  project: string,
): string[] {
  const namesOf = (isOwn: boolean) =>
    containers
      .filter((one) => (one.project === project) === isOwn)
      .flatMap(({ mounts }) => mounts.flatMap(({ name = '' }) => (UNNAMED.test(name) ? [name] : [])));
  const others = namesOf(false);
  return [...new Set(namesOf(true))].filter((name) => !others.includes(name));
}

/** `service:/path` of each unnamed volume that a container writes to. */
export function unnamedVolumes(
  containers: readonly Pick<Container, 'service' | 'oneOff' | 'mounts'>[],
): string[] {
  const found = containers
    .filter(({ oneOff }) => !oneOff)
    .flatMap(({ service, mounts }) =>
      mounts.flatMap(({ volume, name = '', target, writable }) =>
        volume && writable && UNNAMED.test(name) ? [`${service}:${target}`] : [],
      ),
    );
  return [...new Set(found)].sort();
}

/** As compose writes them: `db:service_started:false,redis:service_healthy:true`. */
function servicesIn(label: string): string[] {
  const names = label.split(',').map((each) => (each.split(':')[0] ?? '').trim());
  return names.filter((name) => name !== '');
}

/** Events that change a container. The exec_… ones are left out: each healthcheck makes three. */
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
  list: (options: { signal: AbortSignal }) => Promise<Container[]>;
  signal: AbortSignal;
  onError?: (error: CoveyError) => void;
}): AsyncGenerator<Container[]> {
  const { docker, socket, list, signal, onError } = deps;
  const subscribe = (begun: AbortSignal) => docker.getEvents({ filters: EVENTS, abortSignal: begun });
  let failures = 0;
  while (!signal.aborted) {
    const changed = createWatched(undefined);
    const ended = new AbortController();
    let events: Readable | undefined;
    try {
      // The list comes after the subscription, so that no change falls between them.
      events = (await callDocker('stream its events', { socket, signal, timeoutMs: 30_000 }, (abortSignal) =>
        untilBegun(abortSignal, subscribe),
      )) as Readable;
      const silence = new CoveyError('unavailable', `Docker on ${socket} closed its event stream.`);
      events.on('data', () => changed.set(undefined));
      events.on('error', (error) => ended.abort(error)).on('close', () => ended.abort(silence));
      for await (const _ of changed.changes(AbortSignal.any([signal, ended.signal]))) {
        yield await list({ signal });
        failures = 0;
      }
      ended.signal.throwIfAborted();
    } catch (error) {
      if (signal.aborted) return;
      onError?.(asCoveyError(error));
    } finally {
      events?.destroy();
    }
    // Nothing will tell us when Docker is back.
    await sleep(backoffDelay(++failures, RETRY_BACKOFF), signal);
  }
}
