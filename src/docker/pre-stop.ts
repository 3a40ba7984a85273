import type Docker from 'dockerode';
import { z } from 'zod';
import { asCoveyError } from '../lib/errors.ts';
import { withOutput } from '../lib/output-block.ts';
import { PRE_STOP_LABEL } from './compose/pinned.ts';
import { stopGraceSecondsOf } from './compose/timeouts.ts';
import type { DockerCallOptions, RunDockerRequest } from './docker-call.ts';
import { execInContainer } from './exec.ts';

/** Time limit of one hook, unless the service's `stop_grace_period` is longer. */
const HOOK_TIMEOUT_MS = 5 * 60_000;

const OUTPUT_TAIL_BYTES = 1_000;

const hooksSchema = z.array(
  z.object({
    command: z.array(z.string()),
    user: z.string().optional(),
    privileged: z.boolean().optional(),
    working_dir: z.string().optional(),
    environment: z.record(z.string(), z.string().nullable()).optional(),
  }),
);

/**
 * Runs the `pre_stop` hooks of a running container in order, until one fails. Returns why it
 * failed, or undefined. Errors: `cancelled` or `timeout`, only for the caller's signal.
 */
export async function runPreStop(
  docker: Docker,
  call: RunDockerRequest,
  id: string,
  options: DockerCallOptions = {},
): Promise<string | undefined> {
  try {
    const container = await call(`inspect container ${id}`, options, (abortSignal) =>
      docker.getContainer(id).inspect({ abortSignal }),
    );
    const label = container.Config.Labels?.[PRE_STOP_LABEL];
    if (label === undefined || container.State.Status !== 'running') return undefined;
    const image = await call(`inspect the image of container ${id}`, options, (abortSignal) =>
      // The library's types have no signal here, but it accepts one.
      docker.getImage(container.Image).inspect({ abortSignal } as Docker.ImageInspectOptions),
    );
    // Containers inherit their image's labels, and an image must not request a privileged command.
    if (image.Config?.Labels?.[PRE_STOP_LABEL] === label) return undefined;
    const timeoutMs = Math.max(HOOK_TIMEOUT_MS, stopGraceSecondsOf(container) * 1_000);
    for (const hook of hooksSchema.parse(JSON.parse(label))) {
      const env = Object.entries(hook.environment ?? {}).map(([name, value]) =>
        value === null ? name : `${name}=${value}`,
      );
      const settings = {
        tailBytes: OUTPUT_TAIL_BYTES,
        process: {
          User: hook.user ?? '',
          Privileged: hook.privileged ?? false,
          WorkingDir: hook.working_dir ?? '',
          Env: env,
        },
      };
      const exec = (abortSignal: AbortSignal) =>
        execInContainer(docker, id, hook.command, settings, abortSignal);
      const { exitCode, stdout, stderr } = await call(`run ${hook.command[0]}`, options, exec, timeoutMs);
      if (exitCode !== 0)
        return withOutput(`${hook.command[0]} exited with ${exitCode}.`, `${stdout}${stderr}`);
    }
    return undefined;
  } catch (thrown) {
    if (options.signal?.aborted) throw thrown;
    return asCoveyError(thrown).message;
  }
}
