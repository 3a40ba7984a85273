import { CoveyError } from '../lib/errors.ts';
import { withOutput } from '../lib/output-block.ts';
import type { Engine } from './engine.ts';

/** Only the end of a command's output is retained. */
const MAX_OUTPUT_CHARACTERS = 2_000;

/**
 * Runs an app's command in the container of a service, and returns the output. An abort only stops
 * waiting: the command keeps running until the container stops.
 * Errors: `failed` (also if the service is not running), `timeout`.
 * @param spec its `name` identifies the command in error messages
 */
export async function runInService(
  engine: Pick<Engine, 'containers' | 'exec'>,
  spec: { project: string; name: string; service: string; command: readonly string[] },
  { signal, timeoutMs }: { signal: AbortSignal; timeoutMs: number },
): Promise<string> {
  const { project, name, service, command } = spec;
  const containers = await engine.containers({ project, signal });
  const container = containers.find(
    (each) => each.service === service && each.state === 'running' && !each.oneOff,
  );
  if (container === undefined)
    throw new CoveyError(
      'failed',
      `${name} cannot run, because service ${service} is not running on this node.`,
    );
  // A character has at most four bytes.
  const tailBytes = 4 * MAX_OUTPUT_CHARACTERS;
  const { exitCode, stdout, stderr } = await engine.exec(container.id, command, {
    signal,
    timeoutMs,
    tailBytes,
  });
  const output = `${stdout}${stderr}`.trimEnd().slice(-MAX_OUTPUT_CHARACTERS);
  if (exitCode === 0) return output;
  throw new CoveyError('failed', withOutput(`${name} exited with ${exitCode}.`, output));
}
