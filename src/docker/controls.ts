import { pipeline, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type Docker from 'dockerode';
import tar from 'tar-stream';
import { z } from 'zod';
import { toleratesStalls } from '../lib/stalls.ts';
import { stopGraceSecondsOf } from './compose/timeouts.ts';
import { projectContainerLabels } from './containers.ts';
import { type DockerCallOptions, ignoreDockerStatus, type RunDockerRequest } from './docker-call.ts';
import { runPreStop } from './pre-stop.ts';

/** Docker API calls on existing containers. Errors: as `Engine`. */
export interface ContainerControls {
  /** Starts a container, unless it is running. */
  startContainer(id: string, options?: DockerCallOptions): Promise<void>;
  /** Sends SIGTERM, and SIGKILL after `graceSeconds` (default: the container's own, usually 10). */
  stopContainer(id: string, options?: DockerCallOptions & { graceSeconds?: number }): Promise<void>;
  /** Runs the container's `pre_stop` hooks, and returns why one failed, or undefined. */
  runPreStop(id: string, options?: DockerCallOptions): Promise<string | undefined>;
  /** `retries` selects the policy `on-failure`, where 0 means no limit. */
  setRestartPolicy(
    id: string,
    policy: 'no' | 'always' | 'unless-stopped' | { retries: number },
    options?: DockerCallOptions,
  ): Promise<void>;
  /**
   * Removes a container, but not its named volumes. `force` also removes a running container, and
   * `anonymousVolumes` the anonymous volumes that no other container uses.
   */
  removeContainer(
    id: string,
    options?: DockerCallOptions & { force?: boolean; anonymousVolumes?: boolean },
  ): Promise<void>;
  /** Renames a running or stopped container. Errors: also `conflict` if the name is in use. */
  renameContainer(id: string, name: string, options?: DockerCallOptions): Promise<void>;
  /**
   * Returns the IDs of a project's running containers that have received a stop request from any
   * caller. Docker kills them when their grace period expires. A container is also included if
   * Docker's event history is too short to rule out a request, so stop each one again to be sure.
   */
  stoppingContainers(project: string, options?: DockerCallOptions): Promise<string[]>;
  /**
   * Returns whether a container's health check is running or about to start, and a single failure
   * would make the container unhealthy.
   */
  isCriticalHealthCheckDue(id: string, options?: DockerCallOptions): Promise<boolean>;
  /** Returns the container's command with its arguments, which may contain secrets. */
  commandOf(id: string, options?: DockerCallOptions): Promise<string[]>;
  /** Passes the content of a regular file in a container to `consume`, if the file exists. It runs no process there. */
  readFile(
    id: string,
    path: string,
    consume: (content: AsyncIterable<Buffer>) => Promise<void>,
    options?: DockerCallOptions,
  ): Promise<void>;
  /** Returns a running container's resource usage, or undefined if Docker cannot measure it. */
  usage(id: string, options?: DockerCallOptions): Promise<ContainerUsage | undefined>;
  /** Returns whether a thread of a running container is in uninterruptible sleep, as on a stalled disk. */
  isBlocked(id: string, options?: DockerCallOptions): Promise<boolean>;
}

export interface ContainerUsage {
  /** CPU time since the start, in milliseconds. */
  cpu: number;
  /**
   * Bytes read from and written to disks since the start, or 0 if the kernel does not count them.
   */
  diskBytes: number;
  /** Current memory usage in bytes, excluding the inactive page cache. */
  memory: number;
  /** Anonymous and shared memory in bytes. Unlike the page cache, the kernel cannot reclaim it. */
  workingMemory: number;
}

/** The time that a busy machine may need to stop a container after its grace period. */
const STOP_MARGIN_SECONDS = 600;

/** The usual time between the end of the grace period and the exit of the container. */
const KILL_DELAY_SECONDS = 2;

/** The size of Docker's event history. Health checks alone can fill it within seconds. */
const EVENT_HISTORY_SIZE = 256;

/** Many servers reload their configuration on this signal. It is not treated as a stop request. */
const SIGHUP = '1';

/** Docker's defaults for a health check. */
const HEALTH_CHECK_DEFAULTS = { intervalMs: 30_000, retries: 3 };

/** A health check is about to start within this time, or within half of its interval. */
const HEALTH_CHECK_MARGIN_MS = 1_500;

const event = z.looseObject({
  timeNano: z.number(),
  Type: z.string().default(''),
  Action: z.string().default(''),
  Actor: z.looseObject({
    ID: z.string().default(''),
    Attributes: z.looseObject({ signal: z.string().default('') }).nullish(),
  }),
});

export function createContainerControls(docker: Docker, call: RunDockerRequest): ContainerControls {
  return {
    async startContainer(id, options) {
      const start = (abortSignal: AbortSignal) => docker.getContainer(id).start({ abortSignal });
      await ignoreDockerStatus(call(`start container ${id}`, options, start), [304]);
    },

    async stopContainer(id, options) {
      const graceSeconds = options?.graceSeconds;
      const container = docker.getContainer(id);
      const stop = async () => {
        const inspect = (abortSignal: AbortSignal) => container.inspect({ abortSignal });
        const timeoutSeconds =
          graceSeconds === undefined
            ? stopGraceSecondsOf(await call(`inspect container ${id}`, options, inspect)) +
              STOP_MARGIN_SECONDS
            : graceSeconds + (toleratesStalls() ? STOP_MARGIN_SECONDS : 30);
        const work = (abortSignal: AbortSignal) =>
          container.stop({
            abortSignal,
            ...(graceSeconds !== undefined && { t: graceSeconds }),
            // Otherwise Docker sends SIGTERM first, which delays the kill on a busy machine.
            ...(graceSeconds === 0 && { signal: 'SIGKILL' }),
          });
        await call(`stop container ${id}`, options, work, timeoutSeconds * 1_000);
      };
      await ignoreDockerStatus(stop(), [304, 404]); // 304: the container is already stopped.
    },

    runPreStop: (id, options) => runPreStop(docker, call, id, options),

    async setRestartPolicy(id, policy, options) {
      const RestartPolicy =
        typeof policy === 'string'
          ? { Name: policy }
          : { Name: 'on-failure', MaximumRetryCount: policy.retries };
      await call(`set the restart policy of container ${id}`, options, (abortSignal) =>
        docker.getContainer(id).update({ RestartPolicy, abortSignal }),
      );
    },

    async removeContainer(id, options) {
      const remove = (abortSignal: AbortSignal) =>
        docker
          .getContainer(id)
          .remove({ force: options?.force ?? false, v: options?.anonymousVolumes ?? false, abortSignal });
      await ignoreDockerStatus(call(`remove container ${id}`, options, remove, 120_000));
    },

    async renameContainer(id, name, options) {
      await call(`rename container ${id} to ${name}`, options, (abortSignal) =>
        // The library's types have no signal here, but it accepts one.
        docker.getContainer(id).rename({ name, abortSignal } as { name: string }),
      );
    },

    stoppingContainers: (project, options) =>
      call(`list the stopping containers of project ${project}`, options, async (abortSignal) => {
        const label = projectContainerLabels(project);
        const listed = await docker.listContainers({ filters: { label, status: ['running'] }, abortSignal });
        if (listed.length === 0) return [];
        const running = [];
        for (const { Id } of listed) running.push(await docker.getContainer(Id).inspect({ abortSignal }));
        const now = Date.now() / 1_000;
        // Request the entire history, because its oldest event shows how far back it reaches.
        const eventStream = (await docker.getEvents({ since: 1, until: now, abortSignal })) as Readable;
        const lines = (await text(eventStream)).split('\n').filter((line) => line !== '');
        const events = lines.map((line) => event.parse(JSON.parse(line)));
        const oldest = Math.min(...events.map(({ timeNano }) => timeNano / 1e9));
        const killEvents = events.filter(
          ({ Type, Action, Actor }) =>
            Type === 'container' && Action === 'kill' && Actor.Attributes?.signal !== SIGHUP,
        );
        const isStopping = (info: Docker.ContainerInspectInfo) => {
          // If a container outlives its grace period, the signal was not a stop request.
          const from = Math.max(
            Date.parse(info.State.StartedAt) / 1_000,
            now - stopGraceSecondsOf(info) - KILL_DELAY_SECONDS,
          );
          const isHistoryTooShort = events.length >= EVENT_HISTORY_SIZE && oldest > from;
          return (
            isHistoryTooShort ||
            killEvents.some(({ Actor, timeNano }) => Actor.ID === info.Id && timeNano / 1e9 > from)
          );
        };
        return running.filter(isStopping).map(({ Id }) => Id);
      }),

    isCriticalHealthCheckDue: (id, options) =>
      call(`inspect container ${id}`, options, async (abortSignal) => {
        const { State, Config } = await docker.getContainer(id).inspect({ abortSignal });
        const last = State.Health?.Log?.at(-1);
        const retries = Config.Healthcheck?.Retries || HEALTH_CHECK_DEFAULTS.retries;
        if (last === undefined || (State.Health?.FailingStreak ?? 0) + 1 < retries) return false;
        const intervalMs = (Config.Healthcheck?.Interval ?? 0) / 1e6 || HEALTH_CHECK_DEFAULTS.intervalMs;
        return (
          Date.parse(last.End) + intervalMs - Date.now() < Math.min(HEALTH_CHECK_MARGIN_MS, intervalMs / 2)
        );
      }),

    commandOf: (id, options) =>
      call(`inspect container ${id}`, options, async (abortSignal) => {
        const { Path, Args } = await docker.getContainer(id).inspect({ abortSignal });
        return [Path, ...Args];
      }),

    readFile: (id, path, consume, options) =>
      call(`read ${path} in container ${id}`, options, async (abortSignal) => {
        const archive = await docker
          .getContainer(id)
          .getArchive({ path, abortSignal })
          .catch((thrown) => {
            if (thrown.statusCode !== 404) throw thrown;
          });
        if (!archive) return;
        const entries = tar.extract();
        // An error of the archive reaches the loop, which destroys both streams when it stops.
        pipeline(archive, entries, () => undefined);
        for await (const entry of entries)
          return entry.header.type === 'file' ? await consume(entry as AsyncIterable<Buffer>) : undefined;
      }),

    isBlocked: (id, options) =>
      call(`list the processes of container ${id}`, options, async (abortSignal) => {
        const query = { ps_args: '-eL -o pid,stat', abortSignal };
        const { Processes }: { Processes: string[][] | null } = await docker.getContainer(id).top(query);
        return (Processes ?? []).some(([, state]) => state?.startsWith('D'));
      }),

    usage: (id, options) =>
      call(`report the resource usage of container ${id}`, options, async (abortSignal) => {
        const statsOptions = { stream: false as const, 'one-shot': true, abortSignal };
        const { cpu_stats, blkio_stats, memory_stats } = await docker.getContainer(id).stats(statsOptions);
        const cpu = (cpu_stats?.cpu_usage?.total_usage ?? 0) / 1_000_000;
        // cgroup v1 reports totals in addition to `Read` and `Write`. cgroup v2 uses lower case.
        const diskBytes = (blkio_stats?.io_service_bytes_recursive ?? [])
          .filter(({ op }) => ['read', 'write'].includes(op.toLowerCase()))
          .reduce((sum, { value }) => sum + value, 0);
        const { usage = 0, stats } = memory_stats ?? {};
        const memory = usage - (stats?.inactive_file ?? stats?.total_inactive_file ?? 0);
        const { anon, total_rss, shmem, total_shmem } = (stats ?? {}) as Partial<Record<string, number>>;
        const workingMemory = (anon ?? total_rss ?? memory) + (total_shmem ?? shmem ?? 0);
        // A running container has always used some CPU time, so 0 means that the kernel does not
        // account for it.
        return cpu > 0 ? { cpu, diskBytes, memory, workingMemory } : undefined;
      }),
  };
}
