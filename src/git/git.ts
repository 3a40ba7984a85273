import { readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { simpleGit } from 'simple-git';
import { placeDeployment } from '../docker/folder.ts';
import { baseEnvironment } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { exists, readIfThere } from '../lib/files.ts';
import { TRUST_ANY_OWNER } from '../lib/git-config.ts';
import { joinSentences } from '../lib/output-block.ts';
import { notAllowed } from './allowed.ts';
import { type GitSettings, makeCallGit, unreadable } from './call.ts';
import { assertBranch, assertCommit, assertRepo, redactUrl } from './names.ts';
import { fetchTree } from './tree.ts';

interface GitOptions {
  signal?: AbortSignal | undefined;
  /** Gets git's progress. Passwords in URLs are replaced. */
  onLine?: ((line: string) => void) | undefined;
}

interface CheckoutOptions extends GitOptions {
  /**
   * Whether a repository may be read for who owns the app, its submodules and the servers of Git
   * LFS that it names included; absent: git's own bounds are enough. Errors: `denied` naming them.
   */
  allows?: ((url: string) => boolean) | undefined;
  /** Gives the path of a repository here that has the commit, and is read instead of `repo`. */
  copy?: (() => Promise<string>) | undefined;
}

export interface Git {
  /** The commit of a branch, or of a tag. Errors: `invalid`, `unavailable`, `not-found`. */
  resolve(repo: string, branch: string, options?: GitOptions): Promise<string>;
  /**
   * Puts a commit (null: the branch's newest) with its submodules into `dir`, and gives it. `dir`
   * appears when it is whole, and stays if it has this commit already. Errors: as `resolve`, and
   * `not-found` if the repository no longer has the commit.
   */
  checkout(
    repo: string,
    branch: string,
    commit: string | null,
    dir: string,
    options?: CheckoutOptions,
  ): Promise<string>;
  /**
   * Makes a release's folder `dir` of the copy of its `.git` that a node kept, asking no other
   * machine. It replaces the settings there: containers may have written programs into them.
   * Errors: `unavailable` where something lacks.
   */
  restore(
    kept: string,
    release: { branch: string; commit: string },
    dir: string,
    options?: GitOptions,
  ): Promise<void>;
  /** The commit that `dir` is at. Errors: `not-found` if it is no checkout. */
  commitOf(dir: string): Promise<string>;
}

const COMMIT = /^[0-9a-f]{40}([0-9a-f]{24})?$/;

export function makeGit(settings: GitSettings = {}): Git {
  const { allowFile = false } = settings;
  // Where a firewall drops packets only this ends the wait, on each node that is asked. A list of
  // refs comes within a second or two, even by a slow ssh.
  const { resolveTimeoutMs = 20_000, checkoutTimeoutMs = 30 * 60_000 } = settings;
  const git = makeCallGit(settings);
  const gitHere = makeCallGit({ ...settings, protocols: ['file'] });

  async function resolve(repo: string, branch: string, { signal }: GitOptions = {}): Promise<string> {
    assertRepo(repo, { allowFile });
    assertBranch(branch);
    // Asked for in full, so that `refs/remotes/x/refs/heads/master` does not come along.
    const [head, tag, peeled] = [`refs/heads/${branch}`, `refs/tags/${branch}`, `refs/tags/${branch}^{}`];
    const args = ['ls-remote', '--', repo, head, tag, peeled];
    const { stdout } = await git(args, { signal, timeoutMs: resolveTimeoutMs }).catch((error) => {
      throw unreadable(`the repository ${redactUrl(repo)}`, error);
    });
    const refs = new Map(stdout.split('\n').map((line) => line.split('\t').reverse() as [string, string]));
    const commit = refs.get(head) ?? refs.get(peeled) ?? refs.get(tag);
    if (commit !== undefined && COMMIT.test(commit)) return commit;
    throw new CoveyError('not-found', `${redactUrl(repo)} has no branch or tag ${branch}.`, {
      hint: 'Check the name, and that the branch or tag has been pushed.',
    });
  }

  return {
    resolve,
    commitOf,
    async checkout(repo, branch, wanted, dir, options = {}) {
      assertRepo(repo, { allowFile });
      assertBranch(branch);
      if (wanted !== null) assertCommit(wanted);
      const commit = wanted ?? (await resolve(repo, branch, options));
      if (await exists(path.join(dir, '.git'))) {
        if ((await commitOf(dir)) === commit) return commit;
      }
      if (options.allows?.(repo) === false) throw notAllowed(`the repository ${redactUrl(repo)}`);
      const copy = await options.copy?.();
      const source = { repo, branch, commit, ...(copy !== undefined && { copy }) };
      const bounds = { ...options, timeoutMs: checkoutTimeoutMs };
      await placeDeployment(dir, (staging) => fetchTree(git, source, staging, bounds));
      return commit;
    },
    async restore(kept, { branch, commit }, dir, options = {}) {
      await resetSettings(kept);
      const source = { repo: pathToFileURL(kept).href, branch, commit, kept };
      await fetchTree(gitHere, source, dir, { ...options, timeoutMs: checkoutTimeoutMs });
    },
  };
}

async function commitOf(dir: string): Promise<string> {
  // Not with an upward search: a folder below somebody else's checkout is no checkout.
  if (!(await exists(path.join(dir, '.git'))))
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

/** What git writes for a bare repository, and what one with longer hashes needs. */
const PLAIN = '[core]\n\trepositoryformatversion = 0\n\tbare = true\n';
const LONGER = `${PLAIN.replace('0', '1')}[extensions]\n\tobjectformat = sha256\n`;

/** Replaces settings and hooks, where containers could have named programs that git runs. */
async function resetSettings(own: string): Promise<void> {
  const config = path.join(own, 'config');
  const isLonger = /^\s*objectformat\s*=\s*sha256\s*$/im.test((await readIfThere(config)) ?? '');
  for (const each of ['config', 'config.worktree', 'hooks', 'info'])
    await rm(path.join(own, each), { recursive: true, force: true });
  await writeFile(config, isLonger ? LONGER : PLAIN);
  await resetBelow(path.join(own, 'modules'));
}

/** A submodule's name may have slashes, and be the beginning of another one's. */
async function resetBelow(folder: string): Promise<void> {
  if (!(await exists(folder))) return;
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    const each = path.join(folder, entry.name);
    await ((await exists(path.join(each, 'HEAD'))) ? resetSettings(each) : resetBelow(each));
  }
}
