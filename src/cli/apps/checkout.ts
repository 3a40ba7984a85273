import { basename } from 'node:path';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { type CommandResult, runCommand, streamCommandOutput } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { COMPOSE_FILE, ignoredComposeInputs } from './ignored-files.ts';

/** The user's local git repository, and the branch to push. */
export interface LocalCheckout {
  /**
   * The repository's name in the cluster. Defaults to the name of the last push, then to the
   * directory's.
   */
  name: string;
  branch: string;
  /** The newest commit of the branch. */
  commit: string;
  /** Files that differ from `commit`, if the branch is checked out. */
  uncommitted: string[];
  /** Files that the compose project uses and git ignores, if the branch is checked out. */
  ignored: string[];
  /** The root directory of the repository, which is what is deployed. */
  root: string;
  /** The current directory, relative to `root`. Empty if it is the root. */
  subdirectory: string;
  /** The compose files in the root directory of the commit. */
  composeFiles: string[];
  /** Returns true if `earlier` is in the branch's history. Returns false for an unknown commit. */
  contains(earlier: string): Promise<boolean>;
  /**
   * Streams a git pack for a receiver that has `base` and its history, or nothing if it is empty.
   */
  pack(base: string): AsyncIterable<Uint8Array>;
  /** Saves the name for the next push. */
  saveName(): Promise<void>;
}

/** The key in the repository's git configuration that stores the name. */
export const NAME_CONFIG_KEY = 'covey.name';

/**
 * Inspects the repository that contains `directory`. It never changes or commits anything: only the
 * user knows which files are data or passwords, and a commit would store them permanently.
 */
export async function inspectLocalCheckout(
  directory: string,
  options: { name?: string | undefined; branch?: string | undefined },
  signal: AbortSignal,
): Promise<LocalCheckout> {
  // LC_ALL=C keeps git's messages in English, because they are matched below.
  const env = { ...loadFullEnvironment(), LC_ALL: 'C' };
  const git = (
    args: readonly string[],
    accept: readonly number[] = [0],
    cwd = directory,
  ): Promise<CommandResult> => runCommand('git', args, { cwd, env, signal, accept });

  const toplevel = await git(['rev-parse', '--show-toplevel'], [0, 128]);
  const root = toplevel.stdout.trim();
  if (toplevel.exitCode !== 0 && !toplevel.stderr.includes('not a git repository'))
    throw new CoveyError(
      'failed',
      withOutput(`Cannot read the git repository at ${directory}.`, toplevel.stderr),
    );
  if (root === '')
    throw new CoveyError('invalid', `${directory} is not in a git repository. covey deploys only commits.`, {
      hint: 'Create a repository with `git init && git add . && git commit -m "First version"`.',
    });
  const currentBranch = (await git(['symbolic-ref', '--quiet', '--short', 'HEAD'], [0, 1])).stdout.trim();
  const branch = options.branch ?? currentBranch;
  if (branch === '')
    throw new CoveyError('invalid', `No branch is checked out in ${root}.`, {
      hint: 'Check out a branch, or specify one with `--branch NAME`.',
    });
  const tip = ['rev-parse', '--quiet', '--verify', `refs/heads/${branch}^{commit}`];
  const commit = (await git(tip, [0, 1, 128])).stdout.trim();
  if (commit === '')
    throw new CoveyError('not-found', `The branch ${branch} has no commits in ${root}.`, {
      hint: 'Check the branch name, or create a commit with `git add . && git commit -m "First version"`.',
    });
  if ((await git(['rev-parse', '--is-shallow-repository'])).stdout.trim() === 'true')
    throw new CoveyError('invalid', `Cannot push from ${root}: it is a shallow clone.`, {
      hint: 'Run `git fetch --unshallow` to fetch the full history.',
    });
  const savedName = (await git(['config', '--local', '--get', NAME_CONFIG_KEY], [0, 1])).stdout.trim();
  const name = options.name ?? (savedName || nameFromDirectory(root));
  const status =
    branch === currentBranch
      ? await git(['status', '--porcelain', '-z', '--no-renames'], [0], root)
      : undefined;
  const { stdout: rootFiles } = await git(['ls-tree', '-z', '--name-only', commit], [0], root);
  const pattern = '^ *(export +)?COMPOSE_FILE *=';
  const setting = await git(['grep', '--quiet', '-E', pattern, commit, '--', '.env'], [0, 1], root);
  return {
    name,
    branch,
    commit,
    uncommitted: (status?.stdout ?? '').split('\0').flatMap((line) => line.slice(3) || []),
    ignored: branch === currentBranch ? await ignoredComposeInputs(root, signal) : [],
    root,
    subdirectory: (await git(['rev-parse', '--show-prefix'])).stdout.trim(),
    composeFiles:
      setting.exitCode === 0
        ? ['the files listed in `COMPOSE_FILE` in .env']
        : rootFiles.split('\0').filter((file) => COMPOSE_FILE.test(file)),
    contains: async (earlier) =>
      (await git(['merge-base', '--is-ancestor', earlier, commit], [0, 1, 128])).exitCode === 0,
    pack: (base) =>
      streamCommandOutput(
        'git',
        ['pack-objects', '--revs', '--stdout', '--thin', '--delta-base-offset', '--quiet'],
        {
          cwd: root,
          env,
          signal,
          label: 'git pack-objects',
          input: `${commit}\n${base === '' ? '' : `^${base}\n`}`,
        },
      ),
    saveName: async () => {
      if (name !== savedName) await git(['config', '--local', NAME_CONFIG_KEY, name]);
    },
  };
}

/** Derives a name that is valid in a repository URL from a directory's name. */
function nameFromDirectory(root: string): string {
  const name = basename(root)
    .toLowerCase()
    .replace(/[^a-z0-9._-]+/g, '-')
    .replace(/^[^a-z0-9]+|[^a-z0-9]+$/g, '');
  if (name !== '') return name;
  throw new CoveyError('invalid', `Cannot derive an app name from the directory ${root}.`, {
    hint: 'Specify a name with `--name NAME`.',
  });
}
