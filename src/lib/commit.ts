import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Defined by the bundler (rolldown.config.ts). It does not exist when the sources run. */
declare const BUNDLED_COMMIT: string | undefined;

/** Whether this code runs from `dist`, and not from its sources. */
export const isBundled: boolean = typeof BUNDLED_COMMIT === 'string';

const GIT_TIMEOUT_MS = 10_000;

/**
 * Returns the abbreviated commit of this program, with `-dirty` if tracked files were modified.
 * Returns '' if the program was built or is run from sources without a git repository.
 */
export function programCommit(): string {
  if (typeof BUNDLED_COMMIT === 'string') return BUNDLED_COMMIT;
  return checkoutCommit(fileURLToPath(new URL('../..', import.meta.url)));
}

/** Returns the commit of a checkout in the form of `programCommit`. */
export function checkoutCommit(root: string): string {
  // Without this check git would report an unrelated repository that contains the directory.
  if (!existsSync(join(root, '.git'))) return '';
  const git = (...args: string[]): string =>
    execFileSync('git', ['--no-optional-locks', '-C', root, ...args], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: GIT_TIMEOUT_MS,
    }).trim();
  try {
    const isModified = git('status', '--porcelain', '--untracked-files=no') !== '';
    return `${git('rev-parse', '--short=8', 'HEAD')}${isModified ? '-dirty' : ''}`;
  } catch {
    return ''; // Git is missing or refuses the repository. The commit is only informational.
  }
}
