// Bare copies of single commits. Their files are never checked out, so no link is ever followed.

import { createHash } from 'node:crypto';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { streamCommandOutput } from '../lib/command.ts';
import { MINUTE_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists, pathExists } from '../lib/files.ts';
import { COMMIT_HASH } from '../lib/input-rules.ts';
import { createCallGit, type GitSettings, unreadableRepositoryError } from './call.ts';
import { findEmptyFiles, initRepository, removeStaleLocks, repairOnce, SYNC_ALL } from './power-cuts.ts';

/** An entry of a git tree. A link or a submodule is not `isRegular`. */
export interface TreeEntry {
  path: string;
  id: string;
  size: number;
  isRegular: boolean;
  isExecutable: boolean;
}

/** Calls that change the copy of one repository must not overlap. */
export interface ShallowCopies {
  /**
   * Fetches a branch, a tag or a commit, and returns the commit. An empty `ref` is the default branch.
   * Errors: `unavailable`, `not-found`.
   */
  fetch(repo: string, ref: string, signal: AbortSignal): Promise<string>;
  /** Returns the commit of the last successful `fetch`, or undefined if there is none. */
  lastFetched(repo: string, ref: string, signal: AbortSignal): Promise<string | undefined>;
  listFiles(repo: string, commit: string, signal: AbortSignal): Promise<TreeEntry[]>;
  /** Returns the contents of the entries, in their order. */
  readFiles(repo: string, entries: readonly TreeEntry[], signal: AbortSignal): Promise<Buffer[]>;
  /** Removes the copies of all other repositories. */
  retain(repos: readonly string[]): Promise<void>;
}

/** If a firewall drops packets, only this timeout ends the wait for the first response. */
const LIST_TIMEOUT_MS = 20_000;
const FETCH_TIMEOUT_MS = 4 * MINUTE_MS;

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 24);
const localRefOf = (ref: string): string => `refs/fetched/${digestOf(ref)}`;

export function createShallowCopies(root: string, settings: GitSettings): ShallowCopies {
  const callGit = createCallGit(settings);
  const pathOf = (repo: string) => join(root, digestOf(repo));
  const git = async (repo: string, args: readonly string[], signal: AbortSignal, accept = [0]) => {
    const options = {
      cwd: pathOf(repo),
      env: { GIT_DIR: '.' },
      config: { ...SYNC_ALL, 'gc.autoDetach': 'false' },
    };
    return (await callGit(args, { ...options, signal, accept, timeoutMs: FETCH_TIMEOUT_MS })).stdout;
  };

  const removeIfDamaged = repairOnce(async (repo) => {
    if ((await findEmptyFiles(pathOf(repo))).length > 0) await rm(pathOf(repo), { recursive: true });
  });

  async function lastFetched(repo: string, ref: string, signal: AbortSignal): Promise<string | undefined> {
    await removeIfDamaged(repo);
    if (!(await pathExists(join(pathOf(repo), 'HEAD')))) return undefined;
    const args = ['rev-parse', '--quiet', '--verify', `${localRefOf(ref)}^{commit}`];
    return (await git(repo, args, signal, [0, 1])).trim() || undefined;
  }

  /** Returns the object that a ref names on the server. */
  async function resolve(
    repo: string,
    ref: string,
    signal: AbortSignal,
  ): Promise<{ id: string; name: string }> {
    const names = ref === '' ? ['HEAD'] : [`refs/heads/${ref}`, `refs/tags/${ref}`];
    const args = ['ls-remote', '--', repo, ...(COMMIT_HASH.test(ref) ? ['HEAD'] : names)];
    const { stdout } = await callGit(args, { signal, timeoutMs: LIST_TIMEOUT_MS });
    if (COMMIT_HASH.test(ref)) return { id: ref, name: ref };
    const refs = stdout.split('\n').map((line) => line.split('\t'));
    const [id, name] = refs.find(([, each = '']) => names.includes(each)) ?? [];
    if (id !== undefined && name !== undefined) return { id, name };
    throw new CoveyError(
      'not-found',
      `${repo} has no ${ref === '' ? 'default branch' : `branch or tag ${ref}`}.`,
    );
  }

  async function fetch(repo: string, ref: string, signal: AbortSignal): Promise<string> {
    const known = await lastFetched(repo, ref, signal);
    if (known === ref) return known;
    const { id, name } = await resolve(repo, ref, signal);
    if (known === id) return known;
    await removeStaleLocks(pathOf(repo));
    if (known === undefined) await initRepository(pathOf(repo), id, (args) => git(repo, args, signal));
    await git(
      repo,
      ['fetch', '--quiet', '--depth=1', '--no-tags', '--', repo, `+${name}:${localRefOf(ref)}`],
      signal,
    );
    return (await git(repo, ['rev-parse', '--verify', `${localRefOf(ref)}^{commit}`], signal)).trim();
  }

  return {
    lastFetched,
    fetch: (repo, ref, signal) =>
      fetch(repo, ref, signal).catch((thrown) => Promise.reject(unreadableRepositoryError(repo, thrown))),
    async listFiles(repo, commit, signal) {
      const listing = await git(repo, ['ls-tree', '-r', '-z', '--long', commit], signal);
      return [...listing.matchAll(/(\d+) \w+ (\w+) +(\S+)\t([^\0]*)\0/g)].map(
        ([, mode = '', id = '', size, path = '']) => ({
          path,
          id,
          size: Number(size) || 0,
          isRegular: mode.startsWith('100'),
          isExecutable: mode === '100755',
        }),
      );
    },
    async readFiles(repo, entries, signal) {
      if (entries.length === 0) return [];
      const input = entries.map(({ id }) => `${id}\n`).join('');
      const options = { cwd: pathOf(repo), env: { GIT_DIR: '.' }, signal, input, label: 'git cat-file' };
      const output = await buffer(streamCommandOutput('git', ['cat-file', '--batch'], options));
      let position = 0;
      return entries.map(({ id, size, path }) => {
        const header = `${id} blob ${size}\n`;
        const start = position + header.length;
        if (output.toString('latin1', position, start) !== header)
          throw new CoveyError('failed', `This node's copy of ${repo} is missing the file ${path}.`);
        position = start + size + '\n'.length;
        return output.subarray(start, start + size);
      });
    },
    async retain(repos) {
      const names = (await ifExists(readdir(root))) ?? [];
      for (const name of names.filter((each) => !repos.map(digestOf).includes(each)))
        await rm(join(root, name), { recursive: true, force: true });
    },
  };
}
