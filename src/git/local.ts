import { getSystemErrorName } from 'node:util';
import { GitConstructError, type SimpleGit, simpleGit } from 'simple-git';
import {
  baseEnvironment,
  type CommandOptions,
  commandFailure,
  commandNotStarted,
  commandTimeout,
} from '../lib/command.ts';
import { abortError } from '../lib/errors.ts';

interface LocalGitOptions extends Pick<CommandOptions, 'accept' | 'env' | 'signal'> {
  cwd: string;
  timeoutMs: number;
}

/**
 * Runs one simple-git command with the environment, deadline and errors of `run`. Use it only for
 * short commands that start no child process, because an abort terminates only git itself.
 */
export async function runLocalGit(
  label: string,
  command: (git: SimpleGit) => Promise<string>,
  { cwd, env = {}, signal, timeoutMs, accept = [0] }: LocalGitOptions,
): Promise<{ exitCode: number; stdout: string }> {
  const timeout = AbortSignal.timeout(timeoutMs);
  // Undefined if git never ran or was killed. Negative (an errno) if it could not be started.
  let exitCode: number | undefined;
  try {
    const git = simpleGit({
      baseDir: cwd,
      abort: AbortSignal.any(signal ? [signal, timeout] : [timeout]),
      // The default stops reading 50 ms after the exit, which could truncate output under load.
      completion: { onClose: true, onExit: false },
      // covey uses these variables and settings to disable hooks and the operator's configuration.
      allowEnvironment: Object.keys(env),
      unsafe: { allowUnsafeConfigPaths: true, allowUnsafeConfigEnvCount: true, allowUnsafeHooksPath: true },
      // The default treats a failure without stderr, and a killed git, as a success.
      errors: (_, result) => {
        exitCode = result.exitCode ?? undefined;
        if (accept.includes(result.exitCode)) return undefined;
        return Buffer.concat(result.stdErr.length > 0 ? result.stdErr : result.stdOut);
      },
    });
    const stdout = await command(git.env({ ...baseEnvironment, ...env }));
    return { exitCode: exitCode ?? 0, stdout };
  } catch (thrown) {
    if (timeout.aborted) throw commandTimeout(label, timeoutMs);
    if (signal?.aborted) throw abortError(signal, label);
    const code = exitCode !== undefined && exitCode < 0 ? getSystemErrorName(exitCode) : undefined;
    if (thrown instanceof GitConstructError || code === 'ENOENT') throw commandNotStarted('git', label, cwd);
    throw commandFailure(code ? { code } : { exitCode }, label, (thrown as Error).message);
  }
}
