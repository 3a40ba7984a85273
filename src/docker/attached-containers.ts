import { posix } from 'node:path';
import type { Duplex } from 'node:stream';
import type Docker from 'dockerode';
import { asCoveyError } from '../lib/errors.ts';
import type { OneOffTemplate } from './compose/one-off.ts';
import { PRE_STOP_LABEL } from './compose/pinned.ts';
import { abortableUntilStarted, dialDocker, type RunDockerRequest } from './docker-call.ts';
import { createExecSession, type ExecOptions, type ExecSession } from './exec.ts';

/** The command of a one-off container. An empty value selects the service's default. */
interface OneOffCommand extends Pick<ExecOptions, 'argv' | 'tty' | 'environment' | 'user'> {
  /** A single empty string removes the entrypoint. */
  entrypoint: readonly string[];
  workdir: string;
}

/** An unprivileged container that shares only the network namespace of another container. */
interface NetworkSidecar {
  name: string;
  /** The ID of the other container. */
  target: string;
  image: string;
  argv: readonly string[];
  labels: Readonly<Record<string, string>>;
}

/** An unprivileged container on a network, which runs until it is removed. */
interface Relay extends Pick<NetworkSidecar, 'name' | 'image' | 'argv'> {
  network: string;
  /** Its name on the network. */
  alias?: string;
  /** Default: that of `nobody`. */
  uid?: number;
  /** A directory of the host that it can read under the same path. */
  mount?: string;
}

/** A container without a network that only waits for the end of its input. Commands run in it with `exec`. */
export interface HelperContainer {
  name: string;
  /** The compose project with whose containers it is stopped. */
  project: string;
  image: string;
  mounts: readonly { type: 'bind' | 'volume'; source: string; target: string; isReadOnly: boolean }[];
  limits?: { cpus: number; memory: number; pids: number } | undefined;
  runtime?: string | undefined;
  /** The ID of a container whose network namespace it shares and may configure, instead of having no network. */
  networkOf?: string;
}

/**
 * Containers whose input and output belong to one caller. Creating and starting cannot be aborted,
 * because Docker would continue, and the container could appear after its removal.
 * Errors: as `Engine`.
 */
export interface AttachedContainerApi {
  /**
   * Creates a container with the template's image, mounts, networks, variables, labels and limits.
   */
  createFromTemplate(name: string, template: OneOffTemplate, command: OneOffCommand): Promise<void>;
  createNetworkSidecar(sidecar: NetworkSidecar): Promise<void>;
  /** Creates a container that is like a sidecar, but that no caller attaches to. */
  createRelay(relay: Relay): Promise<void>;
  createHelper(helper: HelperContainer): Promise<void>;
  /**
   * Attaches to such a container and starts it. As with `openExec`, a program that cannot be
   * started results in the exit code 126 or 127, and the output contains the reason.
   */
  startAttached(name: string, options: Pick<ExecOptions, 'signal' | 'tty' | 'size'>): Promise<ExecSession>;
}

const CREATE_TIMEOUT_MS = 120_000;

/** `StdinOnce` closes the program's input when the caller closes theirs. */
const ATTACHED_CONFIG = {
  AttachStdin: true,
  AttachStdout: true,
  AttachStderr: true,
  OpenStdin: true,
  StdinOnce: true,
  Healthcheck: { Test: ['NONE'] },
};

/** The output may be a large dump or contain secrets, so it is not written to the disk. */
const ATTACHED_HOST_CONFIG = { LogConfig: { Type: 'none', Config: {} }, RestartPolicy: { Name: 'no' } };

/** Docker always has keys that detach a terminal. Its default would swallow Ctrl-P. */
const UNUSED_DETACH_KEYS = 'ctrl-^,ctrl-_,ctrl-^,ctrl-_,ctrl-^,ctrl-_';

const SIDECAR_LIMITS = {
  Memory: 128 * 1024 * 1024,
  PidsLimit: 64,
  ReadonlyRootfs: true,
  CapDrop: ['ALL'],
  SecurityOpt: ['no-new-privileges:true'],
};

/** The peer's image has the labels of covey's own compose project. */
const SIDECAR_LABELS = {
  'com.docker.compose.project': '',
  'com.docker.compose.service': '',
  'com.docker.compose.oneoff': 'True',
};

const NOBODY = '65534:65534';

/** Parallel queries of a database need more than Docker's 64 MiB. */
const HELPER_SHM_BYTES = 1024 * 1024 * 1024;

export function createAttachedContainerApi(docker: Docker, call: RunDockerRequest): AttachedContainerApi {
  const inspect = (name: string) =>
    call(`inspect container ${name}`, undefined, (abortSignal) =>
      docker.getContainer(name).inspect({ abortSignal }),
    );

  async function create(name: string, config: Docker.ContainerCreateOptions): Promise<void> {
    // Without `_query`, the library also puts the configuration and its secrets into the URL.
    const request = { _query: { name }, _body: config };
    await call(
      `create container ${name}`,
      undefined,
      (abortSignal) => docker.createContainer({ ...request, abortSignal }),
      CREATE_TIMEOUT_MS,
    );
  }

  /** Copies a file, together with the parent directories that the other container does not have. */
  async function copyFile(from: string, to: string, path: string, abortSignal: AbortSignal): Promise<void> {
    const parent = posix.dirname(path);
    const archive = await docker.getContainer(from).getArchive({ path, abortSignal });
    try {
      await docker.getContainer(to).putArchive(archive, { path: parent, abortSignal });
    } catch (thrown) {
      if ((thrown as { statusCode?: number }).statusCode !== 404 || parent === posix.dirname(parent))
        throw thrown;
      await copyFile(from, to, parent, abortSignal);
    }
  }

  return {
    async createFromTemplate(name, template, command) {
      const { Config, HostConfig, NetworkSettings } = await inspect(template.name);
      // Links resolve the app's own services. Aliases are omitted, so that no traffic arrives.
      const endpoints = Object.entries(NetworkSettings.Networks ?? {}).map(([network, { Links }]) => ({
        network,
        config: { Links },
      }));
      const first = endpoints.find(({ network }) => network === HostConfig.NetworkMode);
      const entrypoint = command.entrypoint.length > 0 ? command.entrypoint : template.entrypoint;
      await create(name, {
        ...Config,
        ...ATTACHED_CONFIG,
        Hostname: '',
        // Docker rejects exposed ports in a container that shares the network of another one.
        ExposedPorts: {},
        Tty: command.tty,
        Entrypoint: entrypoint && [...entrypoint],
        Cmd: [...command.argv],
        Env: mergeEnvironments(Config.Env ?? [], command.environment),
        User: command.user || Config.User,
        WorkingDir: command.workdir || Config.WorkingDir,
        HostConfig: { ...HostConfig, ...ATTACHED_HOST_CONFIG },
        NetworkingConfig: { EndpointsConfig: first ? { [first.network]: first.config } : {} },
      });
      // Older engines accept only one network when they create a container.
      for (const { network, config } of endpoints.filter((each) => each !== first)) {
        const endpoint = { Container: name, EndpointConfig: config };
        await call(`connect container ${name} to network ${network}`, undefined, (abortSignal) =>
          docker.getNetwork(network).connect({ ...endpoint, abortSignal } as typeof endpoint),
        );
      }
      for (const path of template.copiedFiles)
        await call(`copy ${path} into container ${name}`, undefined, (abortSignal) =>
          copyFile(template.name, name, path, abortSignal),
        );
    },

    createNetworkSidecar: ({ name, target, image, argv, labels }) =>
      create(name, {
        ...ATTACHED_CONFIG,
        Image: image,
        Entrypoint: [...argv],
        User: NOBODY,
        Labels: { ...SIDECAR_LABELS, ...labels },
        HostConfig: { ...ATTACHED_HOST_CONFIG, ...SIDECAR_LIMITS, NetworkMode: `container:${target}` },
      }),

    createRelay: ({ name, network, image, argv, alias, uid, mount }) =>
      create(name, {
        Image: image,
        Entrypoint: [...argv],
        User: uid === undefined ? NOBODY : `${uid}:${uid}`,
        Labels: SIDECAR_LABELS,
        ...(alias && { NetworkingConfig: { EndpointsConfig: { [network]: { Aliases: [alias] } } } }),
        HostConfig: {
          ...SIDECAR_LIMITS,
          // Unlike with `Mounts`, Docker creates the directory if it is still missing after a boot.
          ...(mount && { Binds: [`${mount}:${mount}:ro`] }),
          NetworkMode: network,
          RestartPolicy: { Name: 'unless-stopped' },
          LogConfig: { Type: 'json-file', Config: { 'max-size': '1m' } },
          // A relay is on two networks, and must not be a router between them.
          Sysctls: { 'net.ipv4.ip_forward': '0', 'net.ipv4.ip_unprivileged_port_start': '0' },
        },
      }),

    createHelper: ({ name, project, image, mounts, limits, runtime, networkOf }) =>
      create(name, {
        ...ATTACHED_CONFIG,
        Image: image,
        Entrypoint: ['cat'],
        // Docker gives a command no capabilities that the main process lacks.
        User: '0:0',
        WorkingDir: '/',
        // These replace the image's labels, with which it could pose as a service or request a hook.
        Labels: {
          'com.docker.compose.project': project,
          'com.docker.compose.service': '',
          'com.docker.compose.oneoff': 'True',
          [PRE_STOP_LABEL]: '[]',
        },
        HostConfig: {
          ...ATTACHED_HOST_CONFIG,
          NetworkMode: networkOf ? `container:${networkOf}` : 'none',
          Mounts: mounts.map(({ type, source, target, isReadOnly }) => ({
            Type: type,
            Source: source,
            Target: target,
            ReadOnly: isReadOnly,
          })),
          ShmSize: HELPER_SHM_BYTES,
          CapDrop: ['ALL'],
          // Entrypoints prepare the files of another user, and switch to that user. A tenant's may do so too.
          CapAdd: networkOf ? ['NET_ADMIN'] : ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'KILL', 'SETGID', 'SETUID'],
          SecurityOpt: ['no-new-privileges:true'],
          ...(runtime && { Runtime: runtime }),
          ...(limits && {
            NanoCpus: Math.round(limits.cpus * 1e9),
            Memory: limits.memory,
            MemorySwap: limits.memory,
            PidsLimit: limits.pids,
          }),
        },
      }),

    async startAttached(name, { signal, tty, size }) {
      const container = docker.getContainer(name);
      const stream = await call(`attach to container ${name}`, undefined, (timeout) =>
        abortableUntilStarted(timeout, (abortSignal) => attachToContainer(docker, name, abortSignal)),
      );
      // The session reads the stream from now on, so that it misses neither output nor an error.
      const session = await createExecSession(docker, stream, {
        signal,
        tty,
        description: `the command in container ${name}`,
        resize: ({ rows, columns }) =>
          call(`resize container ${name}`, undefined, (abortSignal) =>
            container.resize({ h: rows, w: columns, abortSignal }),
          ),
        inspect: async () => (await inspect(name)).State,
      });
      try {
        const start = (abortSignal: AbortSignal) => container.start({ abortSignal });
        await call(`start container ${name}`, undefined, start, CREATE_TIMEOUT_MS);
      } catch (thrown) {
        stream.destroy();
        const reason = /exec: ".*/.exec(asCoveyError(thrown).message)?.[0];
        if (reason === undefined) throw thrown;
        return notStartedSession(reason.replace(/: unknown\.?$/, ''));
      }
      if (tty && size) await session.resize(size);
      return session;
    },
  };
}

/** The library's `attach` sends a request body, which Docker passes to the program as input. */
function attachToContainer(docker: Docker, name: string, abortSignal: AbortSignal): Promise<Duplex> {
  const request = {
    method: 'POST',
    path: `/containers/${name}/attach?`,
    options: { stream: true, stdin: true, stdout: true, stderr: true, detachKeys: UNUSED_DETACH_KEYS },
    file: Buffer.alloc(0),
    hijack: true,
    isStream: true,
    statusCodes: { 200: true, 404: 'no such container', 500: 'server error' },
    abortSignal,
  };
  return dialDocker<Duplex>(docker, request);
}

/** Merges lists of `NAME=value`. Programs disagree on which of two equal names applies. */
function mergeEnvironments(defaults: readonly string[], overrides: readonly string[]): string[] {
  const byName = new Map([...defaults, ...overrides].map((entry) => [entry.split('=', 1)[0], entry]));
  return [...byName.values()];
}

/** Returns the session of a program that could not be started, with the exit codes of a shell. */
function notStartedSession(reason: string): ExecSession {
  async function* output(): AsyncGenerator<{ stream: 'stderr'; data: Buffer }, void> {
    yield { stream: 'stderr', data: Buffer.from(`${reason}\n`) };
  }
  return {
    output: output(),
    write: async () => undefined,
    endInput: () => undefined,
    resize: async () => undefined,
    exitCode: async () => (/not found|no such file/.test(reason) ? 127 : 126),
    close: () => undefined,
  };
}
