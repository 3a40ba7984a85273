import { normaliseRepo } from '../../app/identity.ts';
import { NAME_CONFIG_KEY } from '../apps/checkout.ts';
import { queryGit } from './query-git.ts';
import type { SourceHistory } from './target.ts';

/**
 * Returns the repository under which `covey app push` or `covey app deploy` would deploy a directory.
 * Both deploy only the root of a repository, so it is empty for any other directory.
 */
export async function sourceHistoryOf(root: string, signal: AbortSignal): Promise<SourceHistory> {
  const git = (...args: string[]) => queryGit(root, args, signal);
  if ((await git('rev-parse', '--show-toplevel')) !== root) return {};
  const pushedName = await git('config', '--local', '--get', NAME_CONFIG_KEY);
  const origin = normaliseRepo(await git('config', '--local', '--get', 'remote.origin.url'));
  return {
    repo: pushedName === '' ? origin || undefined : `covey:${pushedName}`,
    branch: await git('symbolic-ref', '--quiet', '--short', 'HEAD'),
  };
}
