import { CoveyError } from '../errors.ts';
import {
  appendPath,
  type ByteString,
  isPathWithin,
  pathNames,
  quotePath,
  type TreeEntry,
} from './entries.ts';

const MAX_NAME_BYTES = 255;
const MAX_PATH_BYTES = 4095;

/** chown treats the next number as "unchanged". */
export const MAX_OWNER_ID = 2 ** 32 - 2;

/** The range of a Date. */
const MAX_TIME_MS = 8.64e15;

export const invalidEntryError = (path: ByteString, problem: string): CoveyError =>
  new CoveyError('invalid', `The copy contains the invalid entry ${quotePath(path)}: ${problem}.`, {
    hint: 'No file was changed. Correct or remove the entry, and copy again.',
  });

export function isValidFileName(name: ByteString): boolean {
  return !['', '.', '..'].includes(name) && !/[/\0]/.test(name) && name.length <= MAX_NAME_BYTES;
}

/**
 * Returns a function that validates the entries of one untrusted tree, in order. The parent of each
 * entry must be a directory of the same tree, so no entry can be reached through a link.
 * @throws CoveyError `invalid`
 */
export function createEntryValidator(): (entry: TreeEntry) => void {
  let hasRoot = false;
  /** The last directory. Further entries may be in it or in one of its ancestors. */
  let lastDirectory: ByteString | undefined;

  function findPathProblem({ path }: TreeEntry): string | undefined {
    if (!hasRoot) return path === '' ? undefined : 'the first entry must be the root, with an empty path';
    if (path.length > MAX_PATH_BYTES) return `its path is longer than ${MAX_PATH_BYTES} bytes`;
    if (!path.split('/').every(isValidFileName))
      return `its path must be relative, without "." and "..", and with names of 1 to ${MAX_NAME_BYTES} bytes`;
    if (lastDirectory === undefined || !isPathWithin(parentOf(path), lastDirectory))
      return 'it does not follow the entry of its directory';
    return undefined;
  }

  return (entry) => {
    const problem = findPathProblem(entry) ?? findFieldProblem(entry);
    if (problem !== undefined) throw invalidEntryError(entry.path, problem);
    if (entry.kind === 'DIRECTORY') lastDirectory = entry.path;
    else if (hasRoot) lastDirectory = parentOf(entry.path);
    hasRoot = true;
  };
}

const parentOf = (path: ByteString): ByteString => pathNames(path).slice(0, -1).join('/');

function findFieldProblem({ kind, size, uid, gid, modifiedAt, linkTarget }: TreeEntry): string | undefined {
  if (!Number.isSafeInteger(size) || size < 0 || (size > 0 && kind !== 'FILE')) return 'its size is invalid';
  if (![uid, gid].every((id) => id >= 0 && id <= MAX_OWNER_ID)) return 'its owner is invalid';
  if (!(Math.abs(modifiedAt) <= MAX_TIME_MS)) return 'its modification time is invalid';
  if (linkTarget.length > MAX_PATH_BYTES || linkTarget.includes('\0')) return 'its link target is invalid';
  return kind === 'SYMLINK' && linkTarget === '' ? 'its link target is empty' : undefined;
}

/**
 * Returns whether a symbolic link may point outside its tree. ".." is only safe at the start of
 * the target: after a name, which may be another link, it can lead anywhere.
 */
export function linkLeavesTree({ path, linkTarget }: Pick<TreeEntry, 'path' | 'linkTarget'>): boolean {
  if (linkTarget.startsWith('/')) return true;
  const names = pathNames(linkTarget).filter((name) => name !== '.');
  const levelsUp = names.lastIndexOf('..') + 1;
  return levelsUp >= pathNames(path).length || names.slice(0, levelsUp).some((name) => name !== '..');
}

const MAX_SKIP_WARNINGS = 20;

/** Decides which entries a receiver writes. */
export interface EntryFilter {
  /** @throws CoveyError `refused` if the root itself would be skipped */
  accepts(entry: TreeEntry): boolean;
  skipped(): number;
}

/** Skips special files and, unless `keepLinks` is set, symbolic links that leave the tree. */
export function createEntryFilter(options: {
  keepLinks: boolean;
  /** The root's path in warnings. */
  shownAs: ByteString;
  warn: (message: string) => void;
}): EntryFilter {
  const { keepLinks, shownAs, warn } = options;
  let skipped = 0;
  return {
    skipped: () => skipped,
    accepts(entry) {
      const isSpecial = entry.kind === 'SPECIAL';
      if (!isSpecial && (entry.kind !== 'SYMLINK' || keepLinks || !linkLeavesTree(entry))) return true;
      const name = quotePath(appendPath(shownAs, entry.path));
      const description = isSpecial
        ? 'a device, a socket or a pipe'
        : `a symbolic link to ${quotePath(entry.linkTarget)}, which is outside the copied files`;
      if (entry.path === '')
        throw new CoveyError('refused', `Cannot copy ${name}: it is ${description}.`, {
          hint: isSpecial
            ? 'Choose a regular file or a directory.'
            : 'Use `--follow-link` to copy its target, or `--keep-links` to copy the link.',
        });
      skipped++;
      if (skipped <= MAX_SKIP_WARNINGS)
        warn(`Skipping ${name}: it is ${description}.${isSpecial ? '' : ' `--keep-links` copies it.'}`);
      if (skipped === MAX_SKIP_WARNINGS + 1) warn('Further skipped files are only counted.');
      return false;
    },
  };
}
