import { normaliseRepo } from '../../app/identity.ts';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { runCommand } from '../../lib/command.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { NAME_CONFIG_KEY } from '../apps/checkout.ts';
import type { SourceHistory } from './target.ts';

/**
 * Returns the repository under which `covey push` or `covey deploy` would deploy a directory.
 * Both deploy only the root of a repository, so it is empty for any other directory.
 */
export async function sourceHistoryOf(root: string, signal: AbortSignal): Promise<SourceHistory> {
  const git = async (...args: string[]): Promise<string> => {
    const options = { cwd: root, env: loadFullEnvironment(), signal, accept: [0, 1, 128] };
    const result = await runCommand('git', args, options).catch((thrown) => {
      if (asCoveyError(thrown).code !== 'unavailable') throw thrown; // git is not installed
    });
    return result?.stdout.trim() ?? '';
  };
  if ((await git('rev-parse', '--show-toplevel')) !== root) return {};
  const pushedName = await git('config', '--local', '--get', NAME_CONFIG_KEY);
  const origin = normaliseRepo(await git('config', '--local', '--get', 'remote.origin.url'));
  return {
    repo: pushedName === '' ? origin || undefined : `covey:${pushedName}`,
    branch: await git('symbolic-ref', '--quiet', '--short', 'HEAD'),
  };
}
