import type Docker from 'dockerode';
import { asCoveyError } from '../lib/errors.ts';
import { type Container, parseMember } from './containers.ts';
import type { DockerCallOptions, RunDockerRequest } from './docker-call.ts';
import { execInContainer } from './exec.ts';

/**
 * Docker runs a container's first health check only after `interval`, which is 30 s by default. covey
 * runs the same command earlier, and reports a container that has passed as healthy until Docker has a
 * result of its own.
 */
export interface EarlyHealthApi {
  /** Runs the health check of a container that is starting. Returns whether it is healthy now. */
  checkHealthNow(container: Container, options?: DockerCallOptions): Promise<boolean>;
}

interface EarlyHealth extends EarlyHealthApi {
  /** Returns the containers with the results of the early checks. */
  apply(containers: readonly Container[]): Container[];
  /** Calls the listener whenever a container passes, until the signal aborts. */
  onPassed(listener: () => void, signal: AbortSignal): void;
}

const DEFAULT_TIMEOUT_MS = 30_000;
const OUTPUT_BYTES = 4_096;

export function createEarlyHealth(docker: Docker, call: RunDockerRequest): EarlyHealth {
  const passed = new Set<string>();
  const listeners = new Set<() => void>();
  // A restarted container has to pass again.
  const keyOf = ({ id, startedAt }: Container) => `${id} ${startedAt.getTime()}`;

  async function runCheck({ id, name }: Container, options: DockerCallOptions | undefined): Promise<boolean> {
    const { Config } = await call(`inspect container ${name}`, options, (abortSignal) =>
      docker.getContainer(id).inspect({ abortSignal }),
    );
    const [form, ...command] = Config.Healthcheck?.Test ?? [];
    // The library's types do not include `Shell`.
    const shell = (Config as { Shell?: string[] | null }).Shell ?? ['/bin/sh', '-c'];
    const argv = form === 'CMD-SHELL' ? [...shell, ...command] : command;
    const { exitCode, stdout } = await call(
      `run the health check of container ${name}`,
      options,
      (abortSignal) => execInContainer(docker, id, argv, { tailBytes: OUTPUT_BYTES }, abortSignal),
      (Config.Healthcheck?.Timeout ?? 0) / 1e6 || DEFAULT_TIMEOUT_MS,
    );
    // A quorum member's role is read from Docker's log of checks, so only those checks count for it.
    return exitCode === 0 && parseMember({ ExitCode: exitCode, Output: stdout }) === undefined;
  }

  return {
    async checkHealthNow(container, options) {
      const isHealthy = await runCheck(container, options).catch((thrown: unknown) => {
        // As in Docker, a check fails if it times out, cannot start, or loses its container.
        if (['unavailable', 'cancelled'].includes(asCoveyError(thrown).code)) throw thrown;
        return false;
      });
      if (!isHealthy) return false;
      passed.add(keyOf(container));
      setTimeout(() => passed.delete(keyOf(container)), container.healthTimeoutMs).unref();
      for (const listener of listeners) listener();
      return true;
    },
    apply: (containers) =>
      containers.map((each) =>
        each.health === 'starting' && passed.has(keyOf(each))
          ? { ...each, health: 'healthy', complaint: undefined }
          : each,
      ),
    onPassed(listener, signal) {
      if (signal.aborted) return;
      listeners.add(listener);
      signal.addEventListener('abort', () => listeners.delete(listener), { once: true });
    },
  };
}
