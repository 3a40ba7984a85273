import { z } from 'zod';
import type { ProjectModel } from '../../app/compose/model.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';

const extensionSchema = z.looseObject({ scripts: z.string().nullish() }).nullish();

/**
 * Returns the service in whose container a tenant's scripts run. The model may be pinned or not.
 * Errors: `invalid` if the service cannot be determined.
 */
export function findScriptService(model: ProjectModel): string {
  const { services } = model;
  const settings = extensionSchema.parse(model['x-covey']);
  const running = Object.keys(services).filter((name) => !services[name]?.profiles?.length);
  const configured = settings?.scripts;
  if (configured && running.includes(configured)) return configured;
  const [only, ...others] = running;
  if (!configured && only !== undefined && others.length === 0) return only;
  const message = configured
    ? `\`x-covey.scripts\` names service ${configured}, which ${configured in services ? 'runs only with a profile' : 'is not in the compose file'}.`
    : `Cannot choose a container for the scripts, because the app has several services: ${running.join(', ')}.`;
  throw new CoveyError('invalid', message, {
    hint: 'Set `x-covey: { scripts: SERVICE }` at the top level of the compose file.',
  });
}

/** Reads the entire script first. Otherwise a command that reads stdin would consume the rest. */
const EVAL_STDIN = 'script=$(cat); exec </dev/null; eval "$script"';

/**
 * Runs a script in a container, with the container's own `sh`, user, working directory and
 * environment, and with no access to the node. An abort only stops waiting: the script keeps
 * running until the container stops.
 * Errors: `failed` with the script's last output, `timeout`, `cancelled`.
 */
export async function runScriptInContainer(
  container: string,
  call: { script: string; text: string; args: readonly string[]; timeoutMs: number },
  options: { signal: AbortSignal; onLine?: (line: string) => void },
): Promise<void> {
  const { script, text, args, timeoutMs } = call;
  const argv = ['exec', '--interactive', container, 'sh', '-c', EVAL_STDIN, script, ...args];
  await runCommand('docker', argv, { ...options, input: text, timeoutMs, label: script });
}
