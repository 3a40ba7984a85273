import { loadFullEnvironment } from '../../../config/cli-environment.ts';
import { runCommand } from '../../../lib/command.ts';
import { ignoreCode } from '../../../lib/errors.ts';
import type { BytePath } from './byte-path.ts';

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
