import Docker from 'dockerode';
import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { type AttachedContainerApi, createAttachedContainerApi } from './attached-containers.ts';
import { type Container, listContainers, projectContainerLabels, watchContainers } from './containers.ts';
import { type ContainerControls, createContainerControls } from './controls.ts';
import { readProjectDiskUsage } from './disk-usage.ts';
import {
  callDocker,
  type DockerCallOptions,
  type DockerRequest,
  fetchDockerSettings,
  ignoreDockerStatus,
  type RunDockerRequest,
} from './docker-call.ts';
import { createEarlyHealth, type EarlyHealthApi } from './early-health.ts';
import { type ExecOptions, type ExecSession, type ExecSettings, execInContainer, openExec } from './exec.ts';
import { type ContainerExit, watchExits } from './exits.ts';
import { createImageApi, type ImageApi } from './images/images.ts';
import { type LogLine, type LogOptions, streamLogLines } from './log-lines.ts';
import { createNetworkApi, type NetworkApi } from './networks.ts';

export type { Container };

/**
 * The Docker Engine API. Each call has a timeout in addition to the caller's signal. Removing an
 * object that does not exist is not an error.
 * Errors: `unavailable` (Docker does not respond), `not-found`, `conflict` (in use), `failed` with
 * Docker's message, `timeout`, `cancelled`.
 */
export interface Engine
  extends ImageApi,
    ContainerControls,
    NetworkApi,
    EarlyHealthApi,
    AttachedContainerApi {
  /** Returns containers in any state, sorted by name: all, or those of a project or a volume. */
  containers(options?: DockerCallOptions & { project?: string; volume?: string }): Promise<Container[]>;
  /**
   * Returns the running, paused and restarting containers. Unlike `containers`, it does not inspect
   * them, so it does not block while Docker cleans up after one that has exited.
   */
  activeContainers(options?: DockerCallOptions): Promise<Pick<Container, 'id' | 'project'>[]>;
  /** Returns the container with this name, in any state, or undefined if there is none. */
  container(name: string, options?: DockerCallOptions): Promise<Container | undefined>;
  /**
   * Yields all containers, or those of a project, immediately and after each change. If Docker
   * restarts, it calls `onError` and yields the next list after reconnecting. Stops when the signal
   * aborts.
   */
  watchContainers(options: {
    signal: AbortSignal;
    project?: string;
    onError?: (error: CoveyError) => void;
  }): AsyncGenerator<Container[]>;
  /** Yields each exit of a container. It ends when the signal aborts or Docker stops. */
  watchExits(signal: AbortSignal): AsyncGenerator<ContainerExit>;
  /**
   * Returns the bytes that a project's containers have written outside their volumes. Docker scans
   * every file to compute this.
   */
  writtenBytes(project: string, options?: DockerCallOptions & { timeoutMs?: number }): Promise<number>;
  /** Like `writtenBytes`, for all projects and with their local volumes. */
  diskUsage(options: DockerCallOptions & { timeoutMs: number }): Promise<Map<string, number>>;
  /** Returns the last lines of a container's log, with stdout and stderr combined. */
  logs(id: string, options: DockerCallOptions & { lines: number; since?: Date }): Promise<string>;
  /**
   * Yields the last `tail` lines since `since`, oldest first. With `follow`, it continues until the
   * container stops. Lines are read from Docker on demand. Throws if the signal aborts.
   */
  logLines(id: string, options: LogOptions): AsyncGenerator<LogLine, void>;
  /** Starts an interactive command. Only its start has a timeout. */
  openExec(id: string, options: ExecOptions): Promise<ExecSession>;
  /**
   * Runs a command in a container. Without `tailBytes`, its output is limited to 16 MiB. An abort
   * only stops waiting, because Docker cannot terminate the command.
   */
  exec(
    id: string,
    argv: readonly string[],
    options?: DockerCallOptions & ExecSettings & { timeoutMs?: number },
  ): Promise<{ exitCode: number; stdout: string; stderr: string }>;
  /** Returns the names of all Docker volumes, or of those of a compose project or a driver. */
  volumes(options?: DockerCallOptions & { project?: string; driver?: string }): Promise<string[]>;
  /**
   * Returns the directory and labels of a volume whose files Docker itself stores, and deletes with
   * the volume. Returns undefined if the volume does not exist, uses another driver, or stores its
   * files elsewhere, such as on NFS.
   */
  localVolume(
    name: string,
    options?: DockerCallOptions,
  ): Promise<{ mountpoint: string; labels: Readonly<Record<string, string>> } | undefined>;
  /** Returns the driver and the options with which Docker created a volume. Errors: `not-found`. */
  volumeDriver(
    name: string,
    options?: DockerCallOptions,
  ): Promise<{ driver: string; options: Readonly<Record<string, string>> }>;
  /** Removes a volume, through its driver. Errors: `conflict` if a container uses it. */
  removeVolume(name: string, options?: DockerCallOptions): Promise<void>;
  /** Returns whether a path exists on the host. The peer's container sees only a few directories. */
  hasHostPath(path: string, options?: DockerCallOptions): Promise<boolean>;
  /** Resolves if Docker responds. */
  ping(options?: DockerCallOptions): Promise<void>;
  /** Returns the engine's version and the newest API version that it supports. */
  version(options?: DockerCallOptions): Promise<{ version: string; api: string }>;
  /** Returns the default logging driver: `json-file`, unless the operator has set another one. */
  loggingDriver(options?: DockerCallOptions): Promise<string>;
  /** Returns the names of the container runtimes: `runc` and any added ones, such as `runsc`. */
  runtimes(options?: DockerCallOptions): Promise<string[]>;
}

const REQUEST_TIMEOUT_MS = 30_000;
const PING_TIMEOUT_MS = 5_000;

const MISSING_IMAGE = `sha256:${'0'.repeat(64)}`;

export function createDockerEngine({ socket = '/var/run/docker.sock' }: { socket?: string } = {}): Engine {
  const docker = new Docker({ socketPath: socket });
  const ping: DockerRequest<void> = async (abortSignal) => {
    // The library's types have no options here, but it accepts them.
    await (docker as unknown as { ping(o: object): Promise<unknown> }).ping({ abortSignal });
  };
  const isAlive = () =>
    callDocker('respond', { socket, signal: undefined, timeoutMs: PING_TIMEOUT_MS }, ping).then(
      () => true,
      () => false, // The request that is waiting reports its own timeout.
    );
  const call: RunDockerRequest = (action, options, work, timeoutMs) => {
    const limit = timeoutMs === undefined ? { timeoutMs: REQUEST_TIMEOUT_MS, isAlive } : { timeoutMs };
    return callDocker(action, { socket, signal: options?.signal, ...limit }, work);
  };

  const earlyHealth = createEarlyHealth(docker, call);
  const list: typeof listContainers = async (...args) => earlyHealth.apply(await listContainers(...args));

  return {
    containers: (options = {}) =>
      call('list containers', options, (abortSignal) => list(docker, options, abortSignal)),
    activeContainers: (options) =>
      call('list containers', options, async (abortSignal) => {
        const listed = await docker.listContainers({ abortSignal });
        return listed.map(({ Id, Labels }) => ({
          id: Id,
          project: Labels?.['com.docker.compose.project'] ?? '',
        }));
      }),
    container: (name, options) =>
      call(`inspect container ${name}`, options, async (abortSignal) => {
        // Inspect treats an unknown name as an ID prefix, so "db" could match any container.
        const [found] = await list(docker, { name }, abortSignal);
        return found;
      }),

    writtenBytes: (project, options = {}) =>
      call(
        `report the disk usage of the containers of project ${project}`,
        options,
        async (abortSignal) => {
          const filters = { label: projectContainerLabels(project) };
          const listed = await docker.listContainers({ all: true, size: true, filters, abortSignal });
          return listed.reduce((sum, each) => sum + ((each as { SizeRw?: number }).SizeRw ?? 0), 0);
        },
        options.timeoutMs,
      ),

    diskUsage: (options) =>
      call(
        'report its disk usage',
        options,
        (abortSignal) => readProjectDiskUsage(docker, abortSignal),
        options.timeoutMs,
      ),

    watchContainers: ({ project, ...options }) =>
      watchContainers({
        docker,
        socket,
        list: (signal, unchanged) =>
          call('list containers', { signal }, (abortSignal) =>
            list(docker, project === undefined ? {} : { project }, abortSignal, unchanged),
          ),
        onOtherChange: earlyHealth.onPassed,
        ...options,
      }),

    watchExits: (signal) => watchExits(docker, socket, signal),

    checkHealthNow: earlyHealth.checkHealthNow,

    openExec: (id, options) => openExec(docker, socket, id, options),

    logLines: (id, options) => streamLogLines(docker, socket, id, options),

    logs: (id, { lines, since, ...options }) =>
      call(`read the log of container ${id}`, options, async (signal) => {
        const range = { tail: lines, since: since && since.getTime() * 1_000, follow: false };
        const found = await Array.fromAsync(streamLogLines(docker, socket, id, { signal, ...range }));
        return found.map(({ line, partial }) => `${line}${partial ? '' : '\n'}`).join('');
      }),

    exec: (id, argv, options = {}) =>
      call(
        `run ${argv[0]} in container ${id}`,
        options,
        (abortSignal) => execInContainer(docker, id, argv, options, abortSignal),
        options.timeoutMs ?? 60_000,
      ),

    volumes: (options = {}) =>
      call('list volumes', options, async (abortSignal) => {
        const { project, driver } = options;
        const filters: Record<string, string[]> = {
          ...(project !== undefined && { label: [`com.docker.compose.project=${project}`] }),
          ...(driver !== undefined && { driver: [driver] }),
        };
        const { Volumes } = await docker.listVolumes({ filters, abortSignal });
        return (Volumes ?? []).map(({ Name }) => Name).sort();
      }),

    localVolume: (name, options) =>
      call(`inspect volume ${name}`, options, async (abortSignal) => {
        const { Volumes } = await docker.listVolumes({ filters: { driver: ['local'] }, abortSignal });
        const found = Volumes?.find(({ Name }) => Name === name);
        if (found === undefined || found.Options?.device) return undefined;
        return { mountpoint: found.Mountpoint, labels: found.Labels ?? {} };
      }),

    volumeDriver: (name, options) =>
      call(`inspect volume ${name}`, options, async (abortSignal) => {
        const { Driver, Options } = await docker.getVolume(name).inspect({ abortSignal });
        return { driver: Driver, options: Options ?? {} };
      }),

    async removeVolume(name, options) {
      const remove = (abortSignal: AbortSignal) => docker.getVolume(name).remove({ abortSignal });
      await ignoreDockerStatus(call(`remove volume ${name}`, options, remove, 120_000));
    },

    async hasHostPath(path, options) {
      // Docker validates the mounts before it looks for the image, so this creates nothing.
      const Mounts = [{ Type: 'bind', Source: path, Target: '/probe' } as const];
      const request = { _query: {}, _body: { Image: MISSING_IMAGE, HostConfig: { Mounts } } };
      const create = (abortSignal: AbortSignal) => docker.createContainer({ ...request, abortSignal });
      try {
        await ignoreDockerStatus(call(`check the path ${path}`, options, create));
        return true;
      } catch (thrown) {
        if (asCoveyError(thrown).code === 'invalid') return false;
        throw thrown;
      }
    },

    ping: (options) => call('respond', options, ping),

    version: (options) =>
      call('report its version', options, async (abortSignal) => {
        // The library's types have no options here, but it accepts them.
        const { version } = docker as unknown as { version(o: object): Promise<Docker.DockerVersion> };
        const { Version, ApiVersion } = await version.call(docker, { abortSignal });
        return { version: Version, api: ApiVersion };
      }),

    loggingDriver: (options) =>
      call('report its logging driver', options, async (abortSignal) => {
        return (await fetchDockerSettings(docker, abortSignal)).LoggingDriver;
      }),

    runtimes: (options) =>
      call('report its runtimes', options, async (abortSignal) =>
        Object.keys((await fetchDockerSettings(docker, abortSignal)).Runtimes ?? {}),
      ),

    ...createImageApi(docker, call),
    ...createNetworkApi(docker, call),
    ...createContainerControls(docker, call),
    ...createAttachedContainerApi(docker, call),
  };
}
