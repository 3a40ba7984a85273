import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { lstat, open, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { RunOutcome } from '../lib/command.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { exists } from '../lib/files.ts';

/** Settings that make git leave pointers where Git LFS has the files. */
export const withoutLfs = {
  'filter.lfs.smudge': '',
  'filter.lfs.process': '',
  'filter.lfs.required': 'false',
};

/** What `git lfs install` sets. Without it `git lfs pull` loads files and puts none in place. */
const withLfs = {
  'filter.lfs.smudge': 'git-lfs smudge -- %f',
  'filter.lfs.process': 'git-lfs filter-process',
  'filter.lfs.required': 'true',
};

/** How such a text begins, by the specification of Git LFS. */
const POINTER = 'version https://git-lfs.github.com/spec/';

/** Runs git in the repository whose files are in `dir`, with these settings. */
type CallGitThere = (
  args: readonly string[],
  config?: Readonly<Record<string, string>>,
) => Promise<RunOutcome>;

/**
 * Replaces the pointers in `dir` by what Git LFS keeps. Errors: `unavailable` where git-lfs is
 * missing or nobody gives the content, `not-found` where its server lacks it, `invalid` for a
 * broken pointer.
 */
export async function fetchLfs(git: CallGitThere, dir: string, name: string): Promise<void> {
  const pointers = await pointersIn(git, dir);
  const [first] = pointers;
  if (first === undefined) return;
  const which = `${first}${pointers.length > 1 ? ` and ${pointers.length - 1} more` : ''}`;
  try {
    // What a repository's .lfsconfig leaves out for those who work on it is part of a release.
    await git(['lfs', 'pull', '--include=', '--exclude='], withLfs);
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'failed' && error.code !== 'timeout') throw error;
    if (error.message.includes("'lfs' is not a git command"))
      throw new CoveyError(
        'unavailable',
        `Cannot fetch ${which} of ${name}: git-lfs is not installed on this node.`,
        {
          cause: error,
          hint: 'Install the Debian package git-lfs, or rebuild the image of the peer.',
        },
      );
    const isGone = /Object does not exist|\[404\]/.test(error.message);
    throw new CoveyError(
      isGone ? 'not-found' : 'unavailable',
      `Git LFS cannot fetch ${which} of ${name}: ${error.message}`,
      {
        cause: error,
        hint: 'Check that the git server supports Git LFS, and upload missing files with `git lfs push --all origin`.',
      },
    );
  }
  const [left] = await pointersIn(git, dir);
  if (left !== undefined)
    throw new CoveyError(
      'invalid',
      `Git LFS did not fetch the content of ${left} in ${name}: the pointer file is invalid.`,
      {
        hint: 'Commit the file again with git-lfs installed.',
      },
    );
}

/** Moves what Git LFS loaded into the `.git` that stays: releases go between nodes by that. */
export async function keepLfs(from: string, to: string): Promise<void> {
  const [given, kept] = [path.join(from, 'lfs'), path.join(to, 'lfs')];
  if (!(await exists(path.join(given, 'objects')))) return;
  for (const each of await readdir(given))
    if (each !== 'objects') await rm(path.join(given, each), { recursive: true });
  await rename(given, kept);
}

/** Files in which a pointer stands though git is told that Git LFS keeps them. */
async function pointersIn(git: CallGitThere, dir: string): Promise<string[]> {
  const { stdout } = await git(['ls-files', '-z', '--', ':(attr:filter=lfs)']);
  const found: string[] = [];
  for (const file of stdout.split('\0')) {
    if (file !== '' && (await startsWith(path.join(dir, file), POINTER))) found.push(file);
  }
  return found;
}

/** Whether a file has the content of a pointer. Git LFS would copy the file to tell. */
export async function isPointedTo(file: string, pointer: string): Promise<boolean> {
  const [, hash, size] = /^oid sha256:([0-9a-f]{64})\nsize (\d+)$/m.exec(pointer) ?? [];
  if (hash === undefined || !pointer.startsWith(POINTER)) return false;
  const found = await lstat(file);
  if (!found.isFile() || found.size !== Number(size)) return false;
  const digest = createHash('sha256');
  await pipeline(createReadStream(file), digest);
  return digest.digest('hex') === hash;
}

async function startsWith(file: string, text: string): Promise<boolean> {
  if (!(await lstat(file)).isFile()) return false;
  const handle = await open(file);
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(text.length), 0, text.length, 0);
    return buffer.toString('latin1', 0, bytesRead) === text;
  } finally {
    await handle.close();
  }
}
