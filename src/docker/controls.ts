import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type Docker from 'dockerode';
import { z } from 'zod';
import { graceOf } from './compose/own-times.ts';
import { type Call, type CallOptions, gone } from './docker-call.ts';
import { runPreStop } from './pre-stop.ts';

/** What Docker's API does with existing containers. Errors: as of `Engine`. */
export interface Controls {
  /** SIGTERM, and SIGKILL after `graceSeconds` (default: the container's own, usually 10). */
  stopContainer(id: string, options?: CallOptions & { graceSeconds?: number }): Promise<void>;
  /** Runs the container's `pre_stop` hooks, and returns why one failed, or undefined. */
  runPreStop(id: string, options?: CallOptions): Promise<string | undefined>;
  setRestartPolicy(id: string, policy: 'no' | 'unless-stopped', options?: CallOptions): Promise<void>;
  /** Removes a container, also a running one with `force`; its volumes stay. */
  removeContainer(id: string, options?: CallOptions & { force?: boolean }): Promise<void>;
  /** Renames a container, running or not. Errors: also `conflict` where the name is taken. */
  renameContainer(id: string, name: string, options?: CallOptions): Promise<void>;
  /**
   * Ids of a project's running containers that have been told to stop: Docker kills them when their
   * grace is over, whoever asked. Where Docker may have forgotten that, they are among them: stop
   * them again to be sure.
   */
  ending(project: string, options?: CallOptions): Promise<string[]>;
  /** What a running container has used since its start; undefined where Docker can't tell. */
  usage(id: string, options?: CallOptions): Promise<Used | undefined>;
}

export interface Used {
  /** Milliseconds of processors. */
  cpu: number;
  /** Bytes to and from disks; 0 where the kernel does not count them. */
  moved: number;
  /** Bytes of memory now, without the files that the kernel keeps there while there is room. */
  memory: number;
}

/** Seconds that a busy machine may take to end a container after its grace. */
const LAST = 600;

/** From the end of the grace to that of the container, in seconds. */
const KILL = 2;

/** Docker remembers so many events in all. Healthchecks alone may make as many in seconds. */
const REMEMBERED = 256;

/** Asks many servers to read their settings anew, and ends none that Docker would call stopped. */
const SIGHUP = '1';

const event = z.looseObject({
  timeNano: z.number(),
  Type: z.string().default(''),
  Action: z.string().default(''),
  Actor: z.looseObject({
    ID: z.string().default(''),
    Attributes: z.looseObject({ signal: z.string().default('') }).nullish(),
  }),
});

export function controlCalls(docker: Docker, call: Call): Controls {
  return {
    async stopContainer(id, options) {
      const t = options?.graceSeconds;
      const container = docker.getContainer(id);
      const stop = async () => {
        const own = (abortSignal: AbortSignal) => container.inspect({ abortSignal });
        const limit =
          t === undefined ? graceOf(await call(`inspect container ${id}`, options, own)) + LAST : t + 30;
        const work = (abortSignal: AbortSignal) =>
          container.stop({ abortSignal, ...(t !== undefined && { t }) });
        await call(`stop container ${id}`, options, work, limit * 1_000);
      };
      await gone(stop(), [304, 404]); // 304: it is stopped already
    },

    runPreStop: (id, options) => runPreStop(docker, call, id, options),

    async setRestartPolicy(id, policy, options) {
      await call(`set the restart policy of container ${id}`, options, (abortSignal) =>
        docker.getContainer(id).update({ RestartPolicy: { Name: policy }, abortSignal }),
      );
    },

    async removeContainer(id, options) {
      const remove = (abortSignal: AbortSignal) =>
        docker.getContainer(id).remove({ force: options?.force ?? false, abortSignal });
      await gone(call(`remove container ${id}`, options, remove, 120_000));
    },

    async renameContainer(id, name, options) {
      await call(`rename container ${id} to ${name}`, options, (abortSignal) =>
        // The library's types know no signal here; it takes one.
        docker.getContainer(id).rename({ name, abortSignal } as { name: string }),
      );
    },

    ending: (project, options) =>
      call(`list the stopping containers of project ${project}`, options, async (abortSignal) => {
        const label = [`com.docker.compose.project=${project}`];
        const listed = await docker.listContainers({ filters: { label, status: ['running'] }, abortSignal });
        if (listed.length === 0) return [];
        const running = [];
        for (const { Id } of listed) running.push(await docker.getContainer(Id).inspect({ abortSignal }));
        const now = Date.now() / 1_000;
        // All that it remembers, since that tells how far back it does.
        const said = (await docker.getEvents({ since: 1, until: now, abortSignal })) as Readable;
        const lines = (await text(said)).split('\n').filter((line) => line !== '');
        const events = lines.map((line) => event.parse(JSON.parse(line)));
        const oldest = Math.min(...events.map(({ timeNano }) => timeNano / 1e9));
        const told = events.filter(
          ({ Type, Action, Actor }) =>
            Type === 'container' && Action === 'kill' && Actor.Attributes?.signal !== SIGHUP,
        );
        const isEnding = (info: Docker.ContainerInspectInfo) => {
          // One that has had its grace and still runs was only told something.
          const from = Math.max(Date.parse(info.State.StartedAt) / 1_000, now - graceOf(info) - KILL);
          const isForgotten = events.length >= REMEMBERED && oldest > from;
          return (
            isForgotten || told.some(({ Actor, timeNano }) => Actor.ID === info.Id && timeNano / 1e9 > from)
          );
        };
        return running.filter(isEnding).map(({ Id }) => Id);
      }),

    usage: (id, options) =>
      call(`report the resource usage of container ${id}`, options, async (abortSignal) => {
        const asked = { stream: false as const, 'one-shot': true, abortSignal };
        const { cpu_stats, blkio_stats, memory_stats } = await docker.getContainer(id).stats(asked);
        const cpu = (cpu_stats?.cpu_usage?.total_usage ?? 0) / 1_000_000;
        // Control groups version 1 count sums beside `Read` and `Write`, version 2 has lower case.
        const moved = (blkio_stats?.io_service_bytes_recursive ?? [])
          .filter(({ op }) => ['read', 'write'].includes(op.toLowerCase()))
          .reduce((sum, { value }) => sum + value, 0);
        const { usage = 0, stats } = memory_stats ?? {};
        const memory = usage - (stats?.inactive_file ?? stats?.total_inactive_file ?? 0);
        // What runs has used some: nothing is what Docker says where the kernel does not count.
        return cpu > 0 ? { cpu, moved, memory } : undefined;
      }),
  };
}
