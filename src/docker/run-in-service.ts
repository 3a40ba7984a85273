import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { withOutput } from '../lib/output-block.ts';
import type { Compose } from './compose/compose.ts';
import type { Engine } from './engine.ts';

/** Only the end of a command's output is retained. */
const MAX_OUTPUT_CHARACTERS = 2_000;

/**
 * Returns the filter that removes the values of a release's variables from the output of its
 * commands. If the variables cannot be read, a command still runs, but its output is discarded.
 * @param releaseDir the release's directory, or undefined if it has no variables
 */
export async function commandOutputFilter(
  compose: Pick<Compose, 'redactor'>,
  { releaseDir, project }: { releaseDir: string | undefined; project: string },
  signal: AbortSignal,
): Promise<((output: string) => string) | undefined> {
  if (releaseDir === undefined) return undefined;
  return compose.redactor(releaseDir, project, { signal }).catch((thrown) => {
    signal.throwIfAborted();
    return () =>
      `The output is hidden, because the variables cannot be read: ${asCoveyError(thrown).message}`;
  });
}

interface RunInServiceOptions {
  signal: AbortSignal;
  timeoutMs: number;
  /** The result of `commandOutputFilter`. */
  filter?: ((output: string) => string) | undefined;
}

/**
 * Runs an app's command in the container of a service, and returns the output. An abort only stops
 * waiting: the command keeps running until the container stops.
 * Errors: `failed` (also if the service is not running), `timeout`.
 * @param spec its `name` identifies the command in error messages
 */
export async function runInService(
  engine: Pick<Engine, 'containers' | 'exec'>,
  spec: { project: string; name: string; service: string; command: readonly string[] },
  { signal, timeoutMs, filter = (output) => output }: RunInServiceOptions,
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
  // The filter comes first, because it would not recognize a value that is cut.
  const output = filter(`${stdout}${stderr}`).trimEnd().slice(-MAX_OUTPUT_CHARACTERS);
  if (exitCode === 0) return output;
  throw new CoveyError('failed', withOutput(`${name} exited with ${exitCode}.`, output));
}
