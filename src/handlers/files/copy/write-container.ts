import { posix } from 'node:path';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { ExistingFile } from '../../../lib/file-copy/directory.ts';
import { appendPath, type ByteString, quotePath, type TreeItem } from '../../../lib/file-copy/entries.ts';
import {
  countReplacedFiles,
  type PlacedEntry,
  placeEntries,
  replacesFile,
} from '../../../lib/file-copy/placement.ts';
import { readStagedTree, type StagedTree, stageTree } from '../../../lib/file-copy/staging.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { ContainerArchives } from './container-archives.ts';
import { type CopyBudget, diskFullError } from './staging-area.ts';
import { toDockerPath } from './tar-archive.ts';
import { type UploadTarget, unprotectedFilesError, withinOneMount } from './upload-target.ts';

/**
 * Writes an upload through Docker, to a path outside the replicated volumes. Docker does not
 * replace a file atomically, so each replaced file is saved first, and put back after a failure.
 * Returns the number of replaced files.
 * @throws CoveyError `refused` if files would be replaced without `force`
 */
export async function writeToContainer(
  archives: ContainerArchives,
  tree: StagedTree,
  target: UploadTarget,
  { force, budget, signal }: { force: boolean; budget: CopyBudget; signal: AbortSignal },
): Promise<number> {
  const { files, path, ownership } = target;
  const container = files.containerFor(path);
  // Each inspection is a request to Docker, so only the first pass over the entries makes them.
  const existingFiles = new Map<ByteString, ExistingFile>();
  async function inspectOnce(relative: ByteString): Promise<ExistingFile | undefined> {
    const found = await files.inspect(appendPath(path, relative));
    if (found) existingFiles.set(relative, found);
    return found;
  }
  const destination = { shownAs: path, ownership };
  const checked = withUtf8Names(withinOneMount(tree.entries(), target));
  const replaced = await countReplacedFiles(placeEntries(checked, { ...destination, inspect: inspectOnce }));
  if (replaced > 0 && !force) throw unprotectedFilesError(target, replaced);
  // A bind mount may be on any disk of the node.
  const freeBytes = target.mount.kind === 'bind' ? undefined : await archives.freeBytes(signal);
  if (freeBytes !== undefined && tree.bytes > freeBytes) throw diskFullError("Docker's disk", freeBytes);

  async function* select(matches: (entry: PlacedEntry) => boolean): AsyncGenerator<PlacedEntry, void> {
    const inspect = async (relative: ByteString) => existingFiles.get(relative);
    for await (const entry of placeEntries(tree.entries(), { ...destination, inspect }))
      if (matches(entry)) yield entry;
  }
  const root =
    existingFiles.get('')?.kind === 'DIRECTORY' ? { directory: path, base: '' } : parentAndName(path);
  const write = (entries: AsyncIterable<PlacedEntry> | PlacedEntry[]) =>
    archives.write(container, root, readStagedTree(tree, entries), signal);
  const isLink = ({ kind }: PlacedEntry) => kind === 'SYMLINK' || kind === 'HARD_LINK';

  async function replaceFile(entry: PlacedEntry): Promise<void> {
    const file = appendPath(path, entry.path);
    await using saved = await stageTree(archives.read(container, file, signal), {
      parent: budget.directory,
      shownAs: file,
      accepts: (old) => {
        budget.assertFits(old.size);
        return true;
      },
    });
    await write([entry]).catch(async (thrown: unknown) => {
      await putBack(archives, container, file, readStagedTree(saved), thrown);
      throw thrown;
    });
  }

  try {
    await write(select((entry) => entry.existing === undefined && !isLink(entry)));
    for await (const entry of select((each) => replacesFile(each) && !isLink(each))) await replaceFile(entry);
    await write(select(isLink));
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    const state = 'Some files may already have been copied, and the last new file may be incomplete.';
    throw new CoveyError(code, joinSentences([message, state]), {
      cause: thrown,
      hint: 'Correct the cause, such as a full disk, and run the command again with `--force`.',
    });
  }
  return replaced;
}

const parentAndName = (path: ByteString) => ({ directory: posix.dirname(path), base: posix.basename(path) });

async function* withUtf8Names<T extends { path: ByteString; linkTarget: ByteString }>(
  entries: AsyncIterable<T>,
) {
  for await (const entry of entries) {
    toDockerPath(entry.path);
    toDockerPath(entry.linkTarget);
    yield entry;
  }
}

/** This ignores the copy's signal, because the file must also be put back after an abort. */
async function putBack(
  archives: ContainerArchives,
  container: string,
  file: ByteString,
  saved: AsyncIterable<TreeItem>,
  failure: unknown,
): Promise<void> {
  try {
    await archives.write(container, parentAndName(file), saved, new AbortController().signal);
  } catch (cause) {
    const problem = `${quotePath(file)} may be damaged, because its old contents could not be put back: ${asCoveyError(cause).message}`;
    throw new CoveyError('failed', joinSentences([asCoveyError(failure).message, problem]), { cause });
  }
}
