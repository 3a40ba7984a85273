import type { ProjectModel } from '../../../app/compose/model.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { retry } from '../../../lib/retry.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { type HostContainer, listHostContainers } from '../discover/containers.ts';
import { type HostProject, serviceContainersOf } from '../discover/project.ts';
import type { RemoteHost } from '../remote.ts';
import { appOfRestartScript, renderRestartScript, restartScriptPath } from './restart-script.ts';

const RESTART_TIMEOUT_MS = 15 * 60_000;
const RECONNECT_TIMEOUT_MS = 120_000;
const RECONNECT_DELAY_MS = 2_000;

/** The exit status of a container that was killed after its grace period. */
const KILLED = 137;

const WRITE_FILE = 'mkdir -p "$(dirname "$1")" && cat >"$1.new" && mv "$1.new" "$1"';
const READ_FILE = 'if [ -e "$1" ]; then cat "$1"; fi';

/**
 * A `docker stop` continues after its client has disconnected, and `docker start` does nothing
 * while the container is still shutting down. The marker lists the containers of such a stop.
 */
const STOP = 'marker=$1; shift; echo "$@" >"$marker" && docker stop "$@" && rm "$marker"';
const RESTART = `if [ -e "$1.stopping" ]; then docker stop $(cat "$1.stopping"); rm "$1.stopping"; fi
if [ -e "$1" ]; then sh "$1"; fi`;

/** The compose project on the old host, as far as an import stops and restarts it. */
export interface OldApp {
  /** The command with which the user can restart the old app. */
  restartCommand: string;
  /** Returns the app for which an import has stopped the project, or undefined. */
  findStoppingApp(signal: AbortSignal): Promise<string | undefined>;
  /**
   * Stores the restart script and disables the restart policies. `restart` undoes this too.
   * @returns the running containers in the order in which they stop
   */
  prepareStop(
    app: string,
    services: ProjectModel['services'],
    signal: AbortSignal,
  ): Promise<HostContainer[][]>;
  stop(groups: readonly HostContainer[][], signal: AbortSignal): Promise<void>;
  /**
   * Verifies that no container has started since `prepareStop`.
   * @returns the names of the containers that did not shut down in time and were killed
   */
  assertStopped(groups: readonly HostContainer[][], signal: AbortSignal): Promise<string[]>;
  /** Restarts the containers that ran. It reconnects if necessary, and Ctrl-C does not abort it. */
  restart(): Promise<void>;
}

export function openOldApp(host: RemoteHost, project: HostProject): OldApp {
  const script = restartScriptPath(project.name);
  const list = async (signal: AbortSignal) =>
    serviceContainersOf(await listHostContainers(host, signal), project.name);
  const shell = (text: string, ...args: string[]) => ['sh', '-c', text, 'sh', ...args];
  let beforeStop: HostContainer[] = [];
  return {
    restartCommand: `ssh ${shellQuote(host.name)} sh ${script}`,

    findStoppingApp: async (signal) =>
      appOfRestartScript(await host.run(shell(READ_FILE, script), { signal })),

    async prepareStop(app, services, signal) {
      beforeStop = await list(signal);
      if (beforeStop.some(({ id }) => !project.containers.some((each) => each.id === id)))
        throw new CoveyError(
          'conflict',
          `The project ${project.name} on ${host.name} was redeployed during the import.`,
          {
            hint: 'Run the command again to import the new version.',
          },
        );
      const running = beforeStop.filter(({ isRunning }) => isRunning);
      const groups = groupInStopOrder(running, services);
      const input = renderRestartScript(app, beforeStop, groups);
      await host.run(shell(WRITE_FILE, script), { signal, input, label: `Writing ~/${script}` });
      const restarting = beforeStop.filter(({ restartPolicy }) => restartPolicy !== 'no').map(({ id }) => id);
      if (restarting.length > 0)
        await host.run(['docker', 'update', '--restart=no', ...restarting], { signal });
      return groups;
    },

    async stop(groups, signal) {
      for (const group of groups) {
        const ids = group.map(({ id }) => id);
        await host.run(shell(STOP, `${script}.stopping`, ...ids), { signal, label: '`docker stop`' });
      }
    },

    async assertStopped(groups, signal) {
      const containers = await list(signal);
      const started = containers.find(
        ({ id, isRunning, startedAt }) =>
          isRunning || !beforeStop.some((each) => each.id === id && each.startedAt === startedAt),
      );
      if (started)
        throw new CoveyError(
          'conflict',
          `The container ${started.name} on ${host.name} was started during the last copy round, so the copy may be incomplete.`,
          { hint: 'Disable the program that restarts it, such as a systemd unit or a cron job.' },
        );
      const stopped = groups.flat().map(({ id }) => id);
      return containers.flatMap(({ id, name, exitCode }) =>
        stopped.includes(id) && exitCode === KILLED ? name : [],
      );
    },

    async restart() {
      const signal = AbortSignal.timeout(RESTART_TIMEOUT_MS);
      await retry(() => host.run(shell(RESTART, script), { signal, label: 'Restarting the old app' }), {
        intervalMs: RECONNECT_DELAY_MS,
        timeoutMs: RECONNECT_TIMEOUT_MS,
        shouldRetry: ({ code }) => code === 'unavailable',
      });
    },
  };
}

type StoppableContainer = Pick<HostContainer, 'service' | 'labels'>;

/**
 * Returns the containers in groups. Each group stops after those that depend on it. Compose 1 has
 * no label for dependencies, so the compose file is used too.
 */
export function groupInStopOrder<Container extends StoppableContainer>(
  containers: readonly Container[],
  services: ProjectModel['services'],
): Container[][] {
  const dependenciesOf = ({ service, labels }: Container) => [
    ...Object.keys(services[service]?.depends_on ?? {}),
    ...(labels['com.docker.compose.depends_on'] ?? '').split(',').map((each) => each.split(':')[0]),
  ];
  const groups: Container[][] = [];
  let remaining = [...containers];
  while (remaining.length > 0) {
    const needed = remaining.flatMap(dependenciesOf);
    const free = remaining.filter(({ service }) => !needed.includes(service));
    // Containers from different versions of the compose file can form a cycle.
    const group = free.length > 0 ? free : remaining;
    groups.push(group);
    remaining = remaining.filter((each) => !group.includes(each));
  }
  return groups;
}
