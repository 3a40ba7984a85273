import Docker from 'dockerode';
import type { CoveyError } from '../lib/errors.ts';
import { type Container, listContainers, watchContainers } from './containers.ts';
import { type Controls, controlCalls } from './controls.ts';
import { type Call, type CallOptions, callDocker, gone, infoOf } from './docker-call.ts';
import { type ExecSettings, type Execs, execIn, openExec } from './exec.ts';
import { type Images, imageCalls } from './images/images.ts';
import { type Logs, logLines } from './log-lines.ts';
import { type Networks, networkCalls } from './networks.ts';

export type { Container };

/**
 * Docker's API. Each call has a deadline besides the caller's signal. Removing what is gone is no
 * error. Errors: `unavailable` (Docker does not answer), `not-found`, `conflict` (in use), `failed`
 * with what Docker says, `timeout`, `cancelled`.
 */
export interface Engine extends Images, Logs, Execs, Controls, Networks {
  /** All containers in any state, or those of a compose project or with a volume, by name. */
  containers(options?: CallOptions & { project?: string; volume?: string }): Promise<Container[]>;
  /** The container of that name, in any state; undefined where there is none. */
  container(name: string, options?: CallOptions): Promise<Container | undefined>;
  /**
   * All containers now, or those of a project, and again after changes. It survives a restart of
   * Docker: `onError` is told, and the next list comes after the reconnection. Ends with the
   * signal.
   */
  watchContainers(options: {
    signal: AbortSignal;
    project?: string;
    onError?: (error: CoveyError) => void;
  }): AsyncGenerator<Container[]>;
  /**
   * Bytes that the containers of a project have written beside their volumes. Docker looks at each
   * file for it.
   */
  writtenBytes(project: string, options?: CallOptions & { timeoutMs?: number }): Promise<number>;
  /** The last lines that a container wrote, standard output and error together. */
  logs(id: string, options: CallOptions & { lines: number }): Promise<string>;
  /**
   * Runs a command. Without `tailBytes` it may print 16 MiB at most. An abort ends the waiting:
   * Docker can't end it.
   */
  exec(
    id: string,
    argv: readonly string[],
    options?: CallOptions & ExecSettings & { timeoutMs?: number },
  ): Promise<{ exitCode: number; stdout: string; stderr: string }>;
  /** The names of Docker's volumes, all or those of a compose project or driver. */
  volumes(options?: CallOptions & { project?: string; driver?: string }): Promise<string[]>;
  /**
   * Where Docker itself keeps the files of a volume, which go with it, and its labels. Undefined:
   * there is none of that name, or its files are a driver's, or lie elsewhere, such as on NFS.
   */
  localVolume(
    name: string,
    options?: CallOptions,
  ): Promise<{ folder: string; labels: Readonly<Record<string, string>> } | undefined>;
  /** Returns the driver and the options with which Docker created a volume. Errors: `not-found`. */
  volumeDriver(
    name: string,
    options?: CallOptions,
  ): Promise<{ driver: string; options: Readonly<Record<string, string>> }>;
  /** Removes a volume, through its driver. Errors: `conflict` if a container uses it. */
  removeVolume(name: string, options?: CallOptions): Promise<void>;
  /** Of the engine, and the newest API that it speaks. */
  version(options?: CallOptions): Promise<{ version: string; api: string }>;
  /** Of containers that name none: `json-file`, unless the node's operator has set another one. */
  loggingDriver(options?: CallOptions): Promise<string>;
  /** The names of what containers can run by: `runc`, and what was added (`runsc`). */
  runtimes(options?: CallOptions): Promise<string[]>;
}

export function makeEngine({ socket = '/var/run/docker.sock' }: { socket?: string } = {}): Engine {
  const docker = new Docker({ socketPath: socket });
  const call: Call = (what, options, work, timeoutMs = 30_000) =>
    callDocker(what, { socket, signal: options?.signal, timeoutMs }, work);

  const containers: Engine['containers'] = (options = {}) =>
    call('list containers', options, (abortSignal) => listContainers(docker, options, abortSignal));

  return {
    containers,
    container: (name, options) =>
      call(`inspect container ${name}`, options, async (abortSignal) => {
        // Docker takes what nobody is named for the beginning of an id: "db" would be any of them.
        const [found] = await listContainers(docker, { name }, abortSignal);
        return found;
      }),

    writtenBytes: (project, options = {}) =>
      call(
        `report the disk usage of the containers of project ${project}`,
        options,
        async (abortSignal) => {
          const filters = { label: [`com.docker.compose.project=${project}`] };
          const listed = await docker.listContainers({ all: true, size: true, filters, abortSignal });
          return listed.reduce((sum, each) => sum + ((each as { SizeRw?: number }).SizeRw ?? 0), 0);
        },
        options.timeoutMs,
      ),

    watchContainers: ({ project, ...options }) =>
      watchContainers({
        docker,
        socket,
        list: ({ signal }) => containers({ signal, ...(project === undefined ? {} : { project }) }),
        ...options,
      }),

    openExec: (id, options) => openExec(docker, socket, id, options),

    logLines: (id, options) => logLines(docker, socket, id, options),

    logs: (id, { lines, ...options }) =>
      call(`read the log of container ${id}`, options, async (signal) => {
        const found = await Array.fromAsync(
          logLines(docker, socket, id, { signal, tail: lines, follow: false }),
        );
        return found.map(({ line, partial }) => `${line}${partial ? '' : '\n'}`).join('');
      }),

    exec: (id, argv, options = {}) =>
      call(
        `run ${argv[0]} in container ${id}`,
        options,
        (abortSignal) => execIn(docker, id, argv, options, abortSignal),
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
        return { folder: found.Mountpoint, labels: found.Labels ?? {} };
      }),

    volumeDriver: (name, options) =>
      call(`inspect volume ${name}`, options, async (abortSignal) => {
        const { Driver, Options } = await docker.getVolume(name).inspect({ abortSignal });
        return { driver: Driver, options: Options ?? {} };
      }),

    async removeVolume(name, options) {
      const remove = (abortSignal: AbortSignal) => docker.getVolume(name).remove({ abortSignal });
      await gone(call(`remove volume ${name}`, options, remove, 120_000));
    },

    version: (options) =>
      call('report its version', options, async (abortSignal) => {
        // The library's types know no options here; it takes them.
        const { version } = docker as unknown as { version(o: object): Promise<Docker.DockerVersion> };
        const { Version, ApiVersion } = await version.call(docker, { abortSignal });
        return { version: Version, api: ApiVersion };
      }),

    loggingDriver: (options) =>
      call('report its logging driver', options, async (abortSignal) => {
        return (await infoOf(docker, abortSignal)).LoggingDriver;
      }),

    runtimes: (options) =>
      call('report its runtimes', options, async (abortSignal) =>
        Object.keys((await infoOf(docker, abortSignal)).Runtimes ?? {}),
      ),

    ...imageCalls(docker, call),
    ...networkCalls(docker, call),
    ...controlCalls(docker, call),
  };
}
