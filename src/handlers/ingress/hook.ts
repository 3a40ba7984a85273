import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { type Credentials, credentialRedactor } from './credentials.ts';

const HOOK_TIMEOUT_MS = 30_000;

/** @throws CoveyError `invalid` */
export function assertHookPath(path: string): void {
  if (/^\/[\w./+@-]{1,250}$/.test(path)) return;
  throw new CoveyError('invalid', `${JSON.stringify(path.slice(0, 300))} is not a valid hook.`, {
    hint: 'Copy the program to /etc/covey on every node, and set `--hook` to its absolute path, without arguments.',
  });
}

/** Runs an operator's program with the credentials in its environment, and returns its output. */
export async function runHook(
  path: string,
  args: readonly string[],
  credentials: Credentials,
  signal: AbortSignal,
): Promise<string> {
  const redact = credentialRedactor(credentials);
  return (await runCommand(path, args, { env: credentials, timeoutMs: HOOK_TIMEOUT_MS, redact, signal }))
    .stdout;
}
