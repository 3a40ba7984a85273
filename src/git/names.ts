import { nameInAddress } from '../app/identity.ts';
import { CoveyError } from '../lib/errors.ts';
import { COMMIT_HASH } from '../lib/input-rules.ts';

const SCHEMES = new Set(['https:', 'http:', 'ssh:', 'git:', 'git+ssh:', 'ssh+git:']);
const SCP_LIKE = /^(?:([^@:/]+)@)?([^@:/]+|\[[0-9A-Fa-f:.]+\]):(?!\/\/)(.+)$/;

/**
 * Accepts repository URLs that are safe to pass to git. Rejects options, transports that run
 * commands (`ext::`), and local paths (`allowFile` permits `file://` for tests).
 * Errors: `invalid`, with passwords redacted.
 */
export function assertRepo(repo: string, { allowFile = false }: { allowFile?: boolean } = {}): void {
  const problem = repoProblem(repo, allowFile);
  if (problem === null) return;
  // Stricter than redactUrl: an invalid URL may have a password anywhere before its last @.
  const shown = repo.replace(/(:\/\/).*@/s, '$1***@').slice(0, 200);
  throw new CoveyError('invalid', `Invalid repository URL ${JSON.stringify(shown)}: ${problem}.`, {
    hint: 'Use the form https://HOST/PATH, ssh://git@HOST/PATH or git@HOST:PATH.',
  });
}

function repoProblem(repo: string, allowFile: boolean): string | null {
  if (repo === '') return 'it is empty';
  if (repo.startsWith('-')) return 'it starts with a dash';
  if (/[\p{Cc}\s]/u.test(repo)) return 'it contains whitespace or a control character';
  if (repo.length > 2000) return 'it is longer than 2000 characters';
  if (/^[A-Za-z0-9+.-]*::/.test(repo)) return 'remote helpers (name::address) are not allowed';
  if (!repo.includes('://')) {
    const [, user = 'git', host = '', path = ''] = SCP_LIKE.exec(repo) ?? [];
    if (host === '' || path === '') return 'it is neither a URL nor user@host:path';
    return [user, host, path].some((part) => part.startsWith('-')) ? 'a part of it starts with a dash' : null;
  }
  const url = URL.parse(repo);
  if (!url) return 'it is not a valid URL';
  if (url.protocol === 'file:' && allowFile) return null;
  // The cluster itself stores these repositories, so the URL never reaches git.
  if (nameInAddress(repo) !== undefined) return null;
  if (!SCHEMES.has(url.protocol)) return `the scheme ${url.protocol} is not allowed`;
  if (url.hostname === '') return 'it has no host';
  if ([url.hostname, decoded(url.username)].some((part) => part.startsWith('-')))
    return 'a part of it starts with a dash';
  return url.pathname.replace(/\//g, '') === '' ? 'it has no repository path' : null;
}

/** Validates a branch or tag name like `git check-ref-format --branch`. Errors: `invalid`. */
export function assertBranch(branch: string): void {
  const problem = branchProblem(branch);
  if (problem === null) return;
  throw new CoveyError(
    'invalid',
    `Invalid branch name ${JSON.stringify(branch.slice(0, 200))}: ${problem}.`,
    {
      hint: 'Specify the name of a branch or a tag.',
    },
  );
}

function branchProblem(branch: string): string | null {
  if (branch === '') return 'it is empty';
  if (branch.startsWith('-')) return 'it starts with a dash';
  if (branch === '@' || branch === 'HEAD') return 'git reserves this name';
  if (Buffer.byteLength(branch) > 200) return 'it is longer than 200 bytes';
  // biome-ignore lint/suspicious/noControlCharactersInRegex: git forbids exactly these.
  if (/[\x00-\x20\x7f~^:?*[\\]/.test(branch))
    return 'it contains a space, a control character or one of "~^:?*[\\"';
  if (branch.includes('..') || branch.includes('@{')) return 'it contains ".." or "@{"';
  if (branch.endsWith('.')) return 'it ends with a dot';
  for (const part of branch.split('/')) {
    if (part === '') return 'it starts or ends with a slash, or has two in a row';
    if (part.startsWith('.')) return 'a part of it starts with a dot';
    if (part.endsWith('.lock')) return 'a part of it ends with ".lock"';
  }
  return null;
}

/** Returns the branch in the output of `git ls-remote --symref URL HEAD`, if there is one. */
export const parseDefaultBranch = (output: string): string | undefined =>
  /^ref: refs\/heads\/(\S+)\tHEAD$/m.exec(output)?.[1];

/** Accepts only a full commit hash. Errors: `invalid`. */
export function assertCommit(commit: string): void {
  if (COMMIT_HASH.test(commit)) return;
  throw new CoveyError('invalid', `${JSON.stringify(commit)} is not a full commit hash.`, {
    hint: 'Use all 40 hexadecimal digits of the hash.',
  });
}

/** Returns the flag of `git init` for a repository that can store this commit. */
export const objectFormatFlag = (commit: string): string =>
  `--object-format=${commit.length === 40 ? 'sha1' : 'sha256'}`;

/** Redacts the passwords and tokens of all URLs in a text, for errors and logs. */
export function redactUrl(text: string): string {
  return text
    .replace(/(https?:\/\/)[^\s/]*@/gi, '$1***@')
    .replace(/([a-z+]+:\/\/[^\s/:@]+):[^\s/]*@/gi, '$1:***@')
    .replace(/([?&][\w-]*(?:token|password|secret|key)=)[^&\s'"]+/gi, '$1***');
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // A stray % is not an escape sequence, so git sees the text unchanged.
    return text;
  }
}
