import { z } from 'zod';
import { run } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';

const extension = z.looseObject({
  'x-covey': z.looseObject({ scripts: z.string().nullish() }).nullish(),
  services: z.record(z.string(), z.looseObject({ profiles: z.array(z.string()).nullish() })).default({}),
});

/**
 * The service of a release, sealed or not, in whose container the scripts of a tenant run. Errors:
 * `invalid` where it is not known which.
 */
export function scriptService(read: unknown): string {
  const { 'x-covey': own, services } = extension.parse(read);
  const running = Object.keys(services).filter((name) => !services[name]?.profiles?.length);
  const chosen = own?.scripts;
  if (chosen && running.includes(chosen)) return chosen;
  const [only, ...others] = running;
  if (!chosen && only !== undefined && others.length === 0) return only;
  const fault = chosen
    ? `\`x-covey.scripts\` names service ${chosen}, which ${chosen in services ? 'runs only with a profile' : 'is not in the compose file'}.`
    : `Cannot choose a container for the scripts, because the app has several services: ${running.join(', ')}.`;
  throw new CoveyError('invalid', fault, {
    hint: 'Set `x-covey: { scripts: SERVICE }` at the top level of the compose file.',
  });
}

/** All of it is read first: else a command that reads its input would take the rest of the text. */
const WHOLE = 'script=$(cat); exec </dev/null; eval "$script"';

/**
 * Runs a script in a container, by the container's own `sh`, user, folder and environment, without
 * anything of the node. An abort ends the waiting: what goes on there ends with the container.
 * Errors: `failed` with what it said last, `timeout`, `cancelled`.
 */
export async function runInside(
  container: string,
  about: { script: string; text: string; args: readonly string[]; timeoutMs: number },
  options: { signal: AbortSignal; onLine?: (line: string) => void },
): Promise<void> {
  const { script, text, args, timeoutMs } = about;
  const argv = ['exec', '--interactive', container, 'sh', '-c', WHOLE, script, ...args];
  await run('docker', argv, { ...options, input: text, timeoutMs, label: script });
}
