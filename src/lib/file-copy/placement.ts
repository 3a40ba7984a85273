import { CoveyError } from '../errors.ts';
import type { ExistingFile } from './directory.ts';
import {
  appendPath,
  type ByteString,
  type FileOwner,
  pathNames,
  quotePath,
  type TreeEntry,
} from './entries.ts';

/** An entry with its final owner, and the file that has its path at the destination. */
export interface PlacedEntry extends TreeEntry {
  existing: ExistingFile | undefined;
}

/**
 * The owner of copied files: a fixed one, that of each entry, or that of the replaced file or else
 * of the directory. `inherit` is the owner of the directory that contains the root.
 */
export type Ownership = { fixed: FileOwner } | 'preserve' | { inherit: FileOwner };

export interface TreeDestination {
  /** The root's path in error messages. */
  shownAs: ByteString;
  ownership: Ownership;
  /** Inspects a path relative to the root, without following links. */
  inspect(path: ByteString): Promise<ExistingFile | undefined>;
}

export const replacesFile = ({ kind, existing }: PlacedEntry): boolean =>
  existing !== undefined && kind !== 'DIRECTORY';

/**
 * Compares validated entries with the destination. Directories are merged, and other files are
 * replaced. An existing symbolic link is never followed.
 * @throws CoveyError `conflict` if only one of an entry and the existing file is a directory
 */
export async function* placeEntries(
  entries: AsyncIterable<TreeEntry>,
  { shownAs, ownership, inspect }: TreeDestination,
): AsyncGenerator<PlacedEntry, void> {
  /** The directories above the current entry, starting with the root. */
  const ancestors: { owner: FileOwner; isNew: boolean }[] = [];
  for await (const entry of entries) {
    ancestors.length = pathNames(entry.path).length;
    const parent = ancestors.at(-1);
    const existing = parent?.isNew ? undefined : await inspect(entry.path);
    if (existing) assertReplaceable(entry, existing, appendPath(shownAs, entry.path));
    const owner = chooseOwner(ownership, entry, existing?.kind === 'SYMLINK' ? undefined : existing, parent);
    if (entry.kind === 'DIRECTORY') ancestors.push({ owner, isNew: existing === undefined });
    yield { ...entry, uid: owner.uid, gid: owner.gid, existing };
  }
}

function chooseOwner(
  ownership: Ownership,
  entry: TreeEntry,
  existing: FileOwner | undefined,
  parent: { owner: FileOwner } | undefined,
): FileOwner {
  if (ownership === 'preserve') return entry;
  if ('fixed' in ownership) return ownership.fixed;
  return existing ?? parent?.owner ?? ownership.inherit;
}

const KIND_NAMES = {
  FILE: 'a file',
  HARD_LINK: 'a file',
  DIRECTORY: 'a directory',
  SYMLINK: 'a symbolic link',
  SPECIAL: 'a device, a socket or a pipe',
} as const;

function assertReplaceable({ kind }: TreeEntry, existing: ExistingFile, path: ByteString): void {
  if (existing.kind !== 'SPECIAL' && (kind === 'DIRECTORY') === (existing.kind === 'DIRECTORY')) return;
  throw new CoveyError(
    'conflict',
    `Cannot replace ${quotePath(path)}, which is ${KIND_NAMES[existing.kind]}, with ${KIND_NAMES[kind]}.`,
    {
      hint:
        existing.kind === 'SYMLINK'
          ? "Links inside the destination are not followed. Remove the link, or copy to the link's target."
          : 'Remove it first, or choose another destination.',
    },
  );
}

/** Checks all entries for conflicts, and returns the number of files that they would replace. */
export async function countReplacedFiles(placed: AsyncIterable<PlacedEntry>): Promise<number> {
  let replaced = 0;
  for await (const entry of placed) if (replacesFile(entry)) replaced++;
  return replaced;
}
