import { CoveyError } from '../lib/errors.ts';
import type { CallGitInRepository } from './call.ts';
import { redactUrl } from './names.ts';

/**
 * Creates the `denied` error for repositories that an app may not use.
 * @param descriptions each repository, with the location that refers to it
 */
export function repositoryDeniedError(...descriptions: string[]): CoveyError {
  return new CoveyError('denied', `The app is not allowed to use ${descriptions.join(' or ')}.`, {
    reason: 'repository-denied',
    hint: 'Commit the files to an allowed repository, or ask a cluster admin to add the URL to the allowed repositories.',
  });
}

/** A repository that a file in another repository refers to, as in `[submodule "lib"] url = …`. */
export interface UrlReference {
  url: string;
  /** Text by which to find the line of the reference in the file. */
  text: string;
  description: string;
}

/** @throws CoveyError `denied` with the file and line of each URL that is not allowed */
export async function assertUrlsAllowed(
  git: CallGitInRepository,
  options: { commit: string; file: string; named: readonly UrlReference[]; allows: (url: string) => boolean },
): Promise<void> {
  const { commit, file, named, allows } = options;
  const denied = named.filter(({ url }) => !allows(url));
  if (denied.length === 0) return;
  const lines = (await git(['cat-file', 'blob', `${commit}:${file}`])).stdout.split('\n');
  throw repositoryDeniedError(
    ...denied.map(({ url, text, description }) => {
      const lineNumber = lines.findIndex((line) => line.includes(text)) + 1;
      return `${description} ${redactUrl(url)} (${file}${lineNumber === 0 ? '' : `:${lineNumber}`})`;
    }),
  );
}

/**
 * Checks the Git LFS servers in `.lfsconfig`, which git would contact with the node's own key.
 * @throws CoveyError as `assertUrlsAllowed`
 */
export async function assertLfsAllowed(
  git: CallGitInRepository,
  commit: string,
  allows: (url: string) => boolean,
): Promise<void> {
  const urls = await lfsUrlsOf(git, commit);
  const named: UrlReference[] = urls.map((url) => ({ url, text: url, description: 'Git LFS files from' }));
  await assertUrlsAllowed(git, { commit, file: LFS_CONFIG_FILE, named, allows });
}

const LFS_CONFIG_FILE = '.lfsconfig';

/** Returns the Git LFS servers that a commit names. */
export async function lfsUrlsOf(git: CallGitInRepository, commit: string): Promise<string[]> {
  const file = LFS_CONFIG_FILE;
  const lookup = await git(['cat-file', '-e', `${commit}:${file}`], { accept: [0, 1, 128] });
  if (lookup.exitCode !== 0) return [];
  const args = ['config', '--null', `--blob=${commit}:${file}`, '--get-regexp', 'url$'];
  const { stdout } = await git(args, { accept: [0, 1] }); // Exit code 1 means no match.
  return stdout.split('\0').flatMap((entry) => entry.split(/\n(.*)/s)[1] ?? []);
}
