import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { lstat, open, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { pathExists } from '../lib/files.ts';
import type { CallGitInRepository } from './call.ts';

/** Settings that make git check out Git LFS pointers instead of the files' contents. */
export const LFS_DISABLED_CONFIG = {
  'filter.lfs.smudge': '',
  'filter.lfs.process': '',
  'filter.lfs.required': 'false',
};

/**
 * The settings of `git lfs install`. Without them, `git lfs pull` downloads the files but does not
 * check them out.
 */
const LFS_ENABLED_CONFIG = {
  'filter.lfs.smudge': 'git-lfs smudge -- %f',
  'filter.lfs.process': 'git-lfs filter-process',
  'filter.lfs.required': 'true',
};

/** The start of a pointer file, according to the Git LFS specification. */
const POINTER_PREFIX = 'version https://git-lfs.github.com/spec/';

/**
 * Replaces the Git LFS pointers in `dir` with their contents.
 * Errors: `unavailable` if git-lfs is missing or no server provides the content, `not-found` if the
 * server does not have an object, `invalid` for a broken pointer.
 */
export async function fetchLfs(git: CallGitInRepository, dir: string, name: string): Promise<void> {
  const pointers = await pointersIn(git, dir);
  const [first] = pointers;
  if (first === undefined) return;
  const description = `${first}${pointers.length > 1 ? ` and ${pointers.length - 1} more` : ''}`;
  try {
    // A release needs all files, including those that .lfsconfig excludes for developers.
    await git(['lfs', 'pull', '--include=', '--exclude='], { config: LFS_ENABLED_CONFIG });
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'failed' && error.code !== 'timeout') throw error;
    if (error.message.includes("'lfs' is not a git command"))
      throw new CoveyError(
        'unavailable',
        `Cannot fetch ${description} of ${name}: git-lfs is not installed on this node.`,
        {
          cause: error,
          hint: 'Install the Debian package git-lfs, or rebuild the image of the peer.',
        },
      );
    const isMissing = /Object does not exist|\[404\]/.test(error.message);
    throw new CoveyError(
      isMissing ? 'not-found' : 'unavailable',
      `Git LFS cannot fetch ${description} of ${name}: ${error.message}`,
      {
        cause: error,
        hint: 'Check that the git server supports Git LFS, and upload missing files with `git lfs push --all origin`.',
      },
    );
  }
  const [unresolved] = await pointersIn(git, dir);
  if (unresolved !== undefined)
    throw new CoveyError(
      'invalid',
      `Git LFS did not fetch the content of ${unresolved} in ${name}: the pointer file is invalid.`,
      {
        hint: 'Commit the file again with git-lfs installed.',
      },
    );
}

/** Moves the Git LFS objects into the release's `.git`, which is what nodes transfer. */
export async function moveLfsObjects(from: string, to: string): Promise<void> {
  const [source, target] = [path.join(from, 'lfs'), path.join(to, 'lfs')];
  if (!(await pathExists(path.join(source, 'objects')))) return;
  for (const each of await readdir(source))
    if (each !== 'objects') await rm(path.join(source, each), { recursive: true });
  await rename(source, target);
}

/** Returns the files that are tracked by Git LFS and still contain a pointer. */
async function pointersIn(git: CallGitInRepository, dir: string): Promise<string[]> {
  const { stdout } = await git(['ls-files', '-z', '--', ':(attr:filter=lfs)']);
  const pointers: string[] = [];
  for (const file of stdout.split('\0')) {
    if (file !== '' && (await startsWith(path.join(dir, file), POINTER_PREFIX))) pointers.push(file);
  }
  return pointers;
}

/**
 * Whether a file has the content that a pointer refers to. Git LFS would copy the file to check.
 */
export async function matchesLfsPointer(file: string, pointer: string): Promise<boolean> {
  const [, hash, size] = /^oid sha256:([0-9a-f]{64})\nsize (\d+)$/m.exec(pointer) ?? [];
  if (hash === undefined || !pointer.startsWith(POINTER_PREFIX)) return false;
  const stats = await lstat(file);
  if (!stats.isFile() || stats.size !== Number(size)) return false;
  const digest = createHash('sha256');
  await pipeline(createReadStream(file), digest);
  return digest.digest('hex') === hash;
}

async function startsWith(file: string, text: string): Promise<boolean> {
  if (!(await lstat(file)).isFile()) return false;
  await using handle = await open(file);
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(text.length), 0, text.length, 0);
  return buffer.toString('latin1', 0, bytesRead) === text;
}
