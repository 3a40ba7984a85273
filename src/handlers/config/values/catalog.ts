import { assertBranch, assertRepo, redactUrl } from '../../../git/names.ts';
import { invalidSettingError } from './parse.ts';

/** The location of a catalog. `ref` is a branch, a tag or a commit, or empty for the default branch. */
export interface CatalogAddress {
  repo: string;
  ref: string;
  /** Empty for the root of the repository. */
  directory: string;
}

const DIRECTORY = /^(\w[\w.-]*(\/\w[\w.-]*)*)?$/;

/** Parses `URL[#REF[:DIRECTORY]]`. Returns undefined for `off`. Errors: `invalid`. */
export function parseCatalogSetting(key: string, text: string): CatalogAddress | undefined {
  if (text === 'off') return undefined;
  const [repo = '', fragment = ''] = text.split(/#(.*)/s);
  const [ref = '', directory = ''] = fragment.split(/:(.*)/s);
  assertRepo(repo);
  // Every user who can list templates sees the URL.
  if (redactUrl(repo) !== repo)
    throw invalidSettingError(
      key,
      'a URL without credentials. For a private repository, use SSH and `git.key`',
    );
  if (ref !== '') assertBranch(ref);
  if (!DIRECTORY.test(directory))
    throw invalidSettingError(key, 'a directory of the repository after "#REF:"');
  return { repo, ref, directory };
}
