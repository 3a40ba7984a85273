import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { runCommand } from '../../lib/command.ts';
import { ignoreCode } from '../../lib/errors.ts';

/** Returns the output of a git query, or an empty string if it fails or git is not installed. */
export async function queryGit(cwd: string, args: readonly string[], signal: AbortSignal): Promise<string> {
  // A query must not fetch a commit that a partial clone is missing, or refresh the index.
  const env = { ...loadFullEnvironment(), GIT_NO_LAZY_FETCH: '1', GIT_OPTIONAL_LOCKS: '0' };
  const options = { cwd, env, signal, accept: [0, 1, 128] };
  const result = await runCommand('git', ['-c', 'core.fsmonitor=false', ...args], options).catch(
    ignoreCode('unavailable'),
  );
  return result?.exitCode === 0 ? result.stdout.trim() : '';
}
