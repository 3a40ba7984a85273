import { CoveyError } from '../lib/errors.ts';
import { withOutput } from '../lib/output-block.ts';
import type { Engine } from './engine.ts';

/** Of what a command writes the end counts, in characters. */
const MOST_OUTPUT = 2_000;

/**
 * Runs a command of an app in the container of its service, and gives what it wrote. An abort ends
 * the waiting: what goes on there ends with the container. Errors: `failed` also where the service
 * does not run, `timeout`.
 * @param what `name`: how people call it
 */
export async function runInService(
  engine: Pick<Engine, 'containers' | 'exec'>,
  what: { project: string; name: string; service: string; command: readonly string[] },
  { signal, timeoutMs }: { signal: AbortSignal; timeoutMs: number },
): Promise<string> {
  const { project, name, service, command } = what;
  const containers = await engine.containers({ project, signal });
  const found = containers.find(
    (each) => each.service === service && each.state === 'running' && !each.oneOff,
  );
  if (found === undefined)
    throw new CoveyError(
      'failed',
      `${name} cannot run, because service ${service} is not running on this node.`,
    );
  // A character has at most four bytes.
  const tailBytes = 4 * MOST_OUTPUT;
  const { exitCode, stdout, stderr } = await engine.exec(found.id, command, { signal, timeoutMs, tailBytes });
  const output = `${stdout}${stderr}`.trimEnd().slice(-MOST_OUTPUT);
  if (exitCode === 0) return output;
  throw new CoveyError('failed', withOutput(`${name} exited with ${exitCode}.`, output));
}
