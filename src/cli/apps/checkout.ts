import { basename } from 'node:path';
import { loadWholeEnvironment } from '../../config/caller.ts';
import { outputOf, type RunOutcome, run } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { COMPOSE_FILE, ignoredComposeInputs } from './ignored-files.ts';

/** A git repository of whoever calls, and the branch of it that is meant. */
export interface Checkout {
  /** As the cluster is to call it: as before, else as the folder is called. */
  name: string;
  branch: string;
  /** The newest one of the branch. */
  commit: string;
  /** Files that differ from that, if the branch is checked out. */
  uncommitted: string[];
  /** Files that the compose project uses and git ignores, if the branch is checked out. */
  ignored: string[];
  /** The top directory of the repository, which is what is deployed. */
  top: string;
  /** The current directory, relative to `top`; empty if it is the top. */
  subdirectory: string;
  /** The compose files at the top of the commit. */
  composeFiles: string[];
  /** Whether the commit has this one in its history; false too where nobody here knows it. */
  contains(earlier: string): Promise<boolean>;
  /** What git sends to who has `known` with all before it; empty: nothing. */
  pack(known: string): AsyncIterable<Uint8Array>;
  /** Remembers the name, for the next push. */
  keepName(): Promise<void>;
}

/** Where git's settings of the repository have the name. */
const NAME = 'covey.name';

/**
 * Looks at the repository that a folder is in. Nothing of it is changed, and nothing is committed:
 * only who made the files knows which of them are data or passwords, and a commit keeps them.
 */
export async function checkoutAt(
  folder: string,
  asked: { name?: string | undefined; branch?: string | undefined },
  signal: AbortSignal,
): Promise<Checkout> {
  // Git's words are looked at.
  const env = { ...loadWholeEnvironment(), LC_ALL: 'C' };
  const git = (args: readonly string[], accept: readonly number[] = [0], cwd = folder): Promise<RunOutcome> =>
    run('git', args, { cwd, env, signal, accept });

  const found = await git(['rev-parse', '--show-toplevel'], [0, 128]);
  const top = found.stdout.trim();
  if (found.exitCode !== 0 && !found.stderr.includes('not a git repository'))
    throw new CoveyError('failed', withOutput(`Cannot read the git repository at ${folder}.`, found.stderr));
  if (top === '')
    throw new CoveyError('invalid', `${folder} is not in a git repository. covey deploys only commits.`, {
      hint: 'Create a repository with `git init && git add . && git commit -m "First version"`.',
    });
  const there = (await git(['symbolic-ref', '--quiet', '--short', 'HEAD'], [0, 1])).stdout.trim();
  const branch = asked.branch ?? there;
  if (branch === '')
    throw new CoveyError('invalid', `No branch is checked out in ${top}.`, {
      hint: 'Check out a branch, or specify one with `--branch NAME`.',
    });
  const tip = ['rev-parse', '--quiet', '--verify', `refs/heads/${branch}^{commit}`];
  const commit = (await git(tip, [0, 1, 128])).stdout.trim();
  if (commit === '')
    throw new CoveyError('not-found', `The branch ${branch} has no commits in ${top}.`, {
      hint: 'Check the branch name, or create a commit with `git add . && git commit -m "First version"`.',
    });
  if ((await git(['rev-parse', '--is-shallow-repository'])).stdout.trim() === 'true')
    throw new CoveyError('invalid', `Cannot push from ${top}: it is a shallow clone.`, {
      hint: 'Run `git fetch --unshallow` to fetch the full history.',
    });
  const kept = (await git(['config', '--local', '--get', NAME], [0, 1])).stdout.trim();
  const name = asked.name ?? (kept || nameOf(top));
  const status =
    branch === there ? await git(['status', '--porcelain', '-z', '--no-renames'], [0], top) : undefined;
  const { stdout: topFiles } = await git(['ls-tree', '-z', '--name-only', commit], [0], top);
  const pattern = '^ *(export +)?COMPOSE_FILE *=';
  const setting = await git(['grep', '--quiet', '-E', pattern, commit, '--', '.env'], [0, 1], top);
  return {
    name,
    branch,
    commit,
    uncommitted: (status?.stdout ?? '').split('\0').flatMap((line) => line.slice(3) || []),
    ignored: branch === there ? await ignoredComposeInputs(top, signal) : [],
    top,
    subdirectory: (await git(['rev-parse', '--show-prefix'])).stdout.trim(),
    composeFiles:
      setting.exitCode === 0
        ? ['the files listed in `COMPOSE_FILE` in .env']
        : topFiles.split('\0').filter((file) => COMPOSE_FILE.test(file)),
    contains: async (earlier) =>
      (await git(['merge-base', '--is-ancestor', earlier, commit], [0, 1, 128])).exitCode === 0,
    pack: (known) =>
      outputOf('git', ['pack-objects', '--revs', '--stdout', '--thin', '--delta-base-offset', '--quiet'], {
        cwd: top,
        env,
        signal,
        label: 'git pack-objects',
        input: `${commit}\n${known === '' ? '' : `^${known}\n`}`,
      }),
    keepName: async () => {
      if (name !== kept) await git(['config', '--local', NAME, name]);
    },
  };
}

/** The name of a folder as an address may have it. */
function nameOf(top: string): string {
  const name = basename(top)
    .toLowerCase()
    .replace(/[^a-z0-9._-]+/g, '-')
    .replace(/^[^a-z0-9]+|[^a-z0-9]+$/g, '');
  if (name !== '') return name;
  throw new CoveyError('invalid', `Cannot derive an app name from the directory ${top}.`, {
    hint: 'Specify a name with `--name NAME`.',
  });
}
