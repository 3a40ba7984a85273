import { readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { simpleGit } from 'simple-git';
import { nameInAddress } from '../app/identity.ts';
import { baseEnvironment } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { pathExists, readIfExists } from '../lib/files.ts';
import { TRUST_ANY_OWNER } from '../lib/git-config.ts';
import { COMMIT_HASH } from '../lib/input-rules.ts';
import { joinSentences } from '../lib/output-block.ts';
import { createReleaseDir } from '../lib/release-dirs.ts';
import { repositoryDeniedError } from './allowed.ts';
import { createCallGit, type GitSettings, unreadableRepositoryError } from './call.ts';
import { assertBranch, assertCommit, assertRepo, parseDefaultBranch, redactUrl } from './names.ts';
import { fetchTree, listReferencedUrls } from './tree.ts';

interface GitOptions {
  signal?: AbortSignal | undefined;
  /** Receives git's progress output. Passwords in URLs are redacted. */
  onLine?: ((line: string) => void) | undefined;
}

interface CheckoutOptions extends GitOptions {
  /**
   * Whether the app's owner may read a repository. Also applies to submodules and Git LFS servers.
   * If absent, only the protocol restrictions apply.
   * Errors: `denied`, naming the URLs.
   */
  allows?: ((url: string) => boolean) | undefined;
  /** Returns the path of a local repository that has the commit, to be read instead of `repo`. */
  copy?: (() => Promise<string>) | undefined;
}

export interface Git {
  /** Returns the name of a repository's default branch. Errors: as `resolve`. */
  defaultBranch(repo: string, options?: GitOptions): Promise<string>;
  /** Returns the commit of a branch or tag. Errors: `invalid`, `unavailable`, `not-found`. */
  resolve(repo: string, branch: string, options?: GitOptions): Promise<string>;
  /**
   * Checks out a commit (null: the branch's latest) with its submodules into `dir`, and returns the
   * commit. `dir` appears only when it is complete, and is left unchanged if it is already at this
   * commit.
   * Errors: as `resolve`, and `not-found` if the repository no longer has the commit.
   */
  checkout(
    repo: string,
    branch: string,
    commit: string | null,
    dir: string,
    options?: CheckoutOptions,
  ): Promise<string>;
  /**
   * Recreates the release directory `dir` from a saved `.git`, without contacting another machine.
   * Replaces the configuration in that `.git`, because containers may have added commands to it.
   * Errors: `unavailable` if objects are missing.
   */
  restore(
    savedGitDir: string,
    release: { branch: string; commit: string },
    dir: string,
    options?: GitOptions,
  ): Promise<void>;
  /** Returns the URLs of the submodules and Git LFS servers in a checkout of `repo` that no app has used. */
  referencedUrls(dir: string, repo: string, options?: GitOptions): Promise<string[]>;
  /** Returns the commit that `dir` is at. Errors: `not-found` if it is not a checkout. */
  commitOf(dir: string): Promise<string>;
}

const CHECKOUT_TIMEOUT_MS = 30 * 60_000;

export function createGit(settings: GitSettings = {}): Git {
  const { allowFile = false } = settings;
  // If a firewall drops packets, only this timeout ends the wait, and each node that is tried adds
  // it. Listing the refs takes a second or two, even over slow SSH.
  const { resolveTimeoutMs = 20_000 } = settings;
  const git = createCallGit(settings);
  const localOnlyGit = createCallGit({ ...settings, protocols: ['file'] });

  async function listRemote(repo: string, args: string[], { signal }: GitOptions): Promise<string> {
    assertRepo(repo, { allowFile });
    assertNotUploadAddress(repo);
    const { stdout } = await git(['ls-remote', ...args], { signal, timeoutMs: resolveTimeoutMs }).catch(
      (error) => {
        throw unreadableRepositoryError(`the repository ${redactUrl(repo)}`, error);
      },
    );
    return stdout;
  }

  async function defaultBranch(repo: string, options: GitOptions = {}): Promise<string> {
    const branch = parseDefaultBranch(await listRemote(repo, ['--symref', '--', repo, 'HEAD'], options));
    if (branch !== undefined) return branch;
    throw new CoveyError('not-found', `${redactUrl(repo)} has no default branch.`, {
      hint: 'Specify the name of a branch or a tag.',
    });
  }

  async function resolve(repo: string, branch: string, options: GitOptions = {}): Promise<string> {
    assertBranch(branch);
    // Use full ref names, so that `refs/remotes/x/refs/heads/master` does not match.
    const [head, tag, peeled] = [`refs/heads/${branch}`, `refs/tags/${branch}`, `refs/tags/${branch}^{}`];
    const stdout = await listRemote(repo, ['--', repo, head, tag, peeled], options);
    const refs = new Map(stdout.split('\n').map((line) => line.split('\t').reverse() as [string, string]));
    const commit = refs.get(head) ?? refs.get(peeled) ?? refs.get(tag);
    if (commit !== undefined && COMMIT_HASH.test(commit)) return commit;
    throw new CoveyError('not-found', `${redactUrl(repo)} has no branch or tag ${branch}.`, {
      hint: 'Check the name, and that the branch or tag has been pushed.',
    });
  }

  return {
    defaultBranch,
    resolve,
    referencedUrls: (dir, url, { signal } = {}) =>
      listReferencedUrls(localOnlyGit, { dir, url }, { signal, timeoutMs: CHECKOUT_TIMEOUT_MS }),
    commitOf,
    async checkout(repo, branch, requested, dir, options = {}) {
      assertRepo(repo, { allowFile });
      assertBranch(branch);
      if (requested !== null) assertCommit(requested);
      const commit = requested ?? (await resolve(repo, branch, options));
      if (await pathExists(path.join(dir, '.git'))) {
        if ((await commitOf(dir)) === commit) return commit;
      }
      if (options.allows?.(repo) === false) throw repositoryDeniedError(`the repository ${redactUrl(repo)}`);
      const copy = await options.copy?.();
      if (copy === undefined) assertNotUploadAddress(repo);
      const source = { repo, branch, commit, ...(copy !== undefined && { copy }) };
      const fetchOptions = { ...options, timeoutMs: CHECKOUT_TIMEOUT_MS };
      await createReleaseDir(dir, (staging) => fetchTree(git, source, staging, fetchOptions));
      return commit;
    },
    async restore(savedGitDir, { branch, commit }, dir, options = {}) {
      await resetSettings(savedGitDir);
      const source = { repo: pathToFileURL(savedGitDir).href, branch, commit, kept: savedGitDir };
      await fetchTree(localOnlyGit, source, dir, { ...options, timeoutMs: CHECKOUT_TIMEOUT_MS });
    },
  };
}

/** The uploads of an app are read from this node's copy, so git never connects to their address. */
function assertNotUploadAddress(repo: string): void {
  if (nameInAddress(repo) === undefined) return;
  throw new CoveyError('invalid', `${repo} is not a git repository.`, {
    hint: 'Deploy the app with `covey up`.',
  });
}

async function commitOf(dir: string): Promise<string> {
  // Do not let git search upward: a directory inside another checkout is not a checkout.
  if (!(await pathExists(path.join(dir, '.git'))))
    throw new CoveyError('not-found', `${dir} is not a git checkout.`);
  try {
    const config = Object.entries(TRUST_ANY_OWNER).map((setting) => setting.join('='));
    return await simpleGit({ baseDir: dir, config }).env(baseEnvironment).revparse(['HEAD']);
  } catch (error) {
    throw new CoveyError(
      'failed',
      joinSentences([`Cannot determine the commit of ${dir}: ${redactUrl((error as Error).message).trim()}`]),
    );
  }
}

/** Git's default configuration of a bare repository, for SHA-1 and for SHA-256. */
const SHA1_CONFIG = '[core]\n\trepositoryformatversion = 0\n\tbare = true\n';
const SHA256_CONFIG = `${SHA1_CONFIG.replace('0', '1')}[extensions]\n\tobjectformat = sha256\n`;

/** Replaces the configuration and removes the hooks, where containers could have added commands. */
async function resetSettings(gitDir: string): Promise<void> {
  const config = path.join(gitDir, 'config');
  const isSha256 = /^\s*objectformat\s*=\s*sha256\s*$/im.test((await readIfExists(config)) ?? '');
  for (const each of ['config', 'config.worktree', 'hooks', 'info'])
    await rm(path.join(gitDir, each), { recursive: true, force: true });
  await writeFile(config, isSha256 ? SHA256_CONFIG : SHA1_CONFIG);
  await resetSubmodules(path.join(gitDir, 'modules'));
}

/** Resets the submodules. A name may contain slashes, and may be a prefix of another name. */
async function resetSubmodules(dir: string): Promise<void> {
  if (!(await pathExists(dir))) return;
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    const each = path.join(dir, entry.name);
    await ((await pathExists(path.join(each, 'HEAD'))) ? resetSettings(each) : resetSubmodules(each));
  }
}
