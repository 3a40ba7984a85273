import { realpath } from 'node:fs/promises';
import { dirname, join, posix, relative } from 'node:path';
import { loadFullEnvironment } from '../../../config/cli-environment.ts';
import { runCommand } from '../../../lib/command.ts';
import { ignoreCode } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import { type BytePath, toBytePath } from './byte-path.ts';

/** The position of a directory in the git repository that tracks files in it. */
export interface LocalGitState {
  /** The tracked files and the directories that contain them, relative to the directory. */
  tracked: ReadonlySet<BytePath>;
  /** The directory's path in the repository. Empty if it is the root, or if nothing is tracked. */
  prefix: BytePath;
}

/** Reads the state without writing to the repository. It is empty if git is not installed. */
export async function readLocalGitState(root: string, signal: AbortSignal): Promise<LocalGitState> {
  const git = async (...args: string[]): Promise<string> => {
    const result = await runCommand('git', ['-c', 'core.fsmonitor=false', ...args], {
      cwd: root,
      env: loadFullEnvironment(),
      signal,
      encoding: 'latin1',
      accept: [0, 1, 128], // 128 outside a repository. 1 from the stub that macOS has without git.
    }).catch(ignoreCode('unavailable'));
    return result?.exitCode === 0 ? result.stdout : '';
  };
  const tracked = new Set<BytePath>();
  for (const file of (await git('ls-files', '-z', '--cached', '--recurse-submodules')).split('\0')) {
    for (let end = file.length; end > 0; end = file.lastIndexOf('/', end - 1))
      tracked.add(file.slice(0, end));
  }
  const prefix = tracked.size === 0 ? '' : await git('rev-parse', '--show-prefix');
  return { tracked, prefix: prefix.replace(/\/$/, '') };
}

export type GitStateReader = (root: string) => Promise<LocalGitState>;

/** Returns a `readLocalGitState` for many real paths, which runs git only once for those that are tracked below `base`. */
export function createGitStateReader(base: string, signal: AbortSignal): GitStateReader {
  let loading: Promise<{ realBase: string; state: LocalGitState }> | undefined;
  const load = async () => ({ realBase: await realpath(base), state: await readLocalGitState(base, signal) });
  return async (root) => {
    loading ??= load();
    const { realBase, state } = await loading;
    const path = toBytePath(relative(realBase, root));
    if (!state.tracked.has(path) || (await hasRepositoryBelow(realBase, root)))
      return readLocalGitState(root, signal);
    const inside = state.tracked.values().filter((each) => each.startsWith(`${path}/`));
    return {
      tracked: new Set(inside.map((each) => each.slice(path.length + 1))),
      prefix: posix.join(state.prefix, path),
    };
  };
}

/** Whether `directory` or one of its parents below `base` is a submodule or another repository. */
const hasRepositoryBelow = async (base: string, directory: string): Promise<boolean> =>
  directory !== base &&
  ((await pathExists(join(directory, '.git'))) || (await hasRepositoryBelow(base, dirname(directory))));
