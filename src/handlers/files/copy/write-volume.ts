import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { inspectTreeFile } from '../../../lib/file-copy/directory.ts';
import { describeFileError } from '../../../lib/file-copy/file-errors.ts';
import { installTree } from '../../../lib/file-copy/install.ts';
import { countReplacedFiles, placeEntries } from '../../../lib/file-copy/placement.ts';
import type { StagedTree } from '../../../lib/file-copy/staging.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { BEFORE_COPY_LABEL } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { overwriteDataFile } from './data-files.ts';
import { type UploadTarget, withinOneMount } from './upload-target.ts';

/**
 * Writes an upload into a replicated volume, after a safety snapshot if it replaces files. Returns
 * the number of replaced files.
 */
export async function writeToVolume(
  store: Pick<VolumeStore, 'snapshot' | 'flush'>,
  tree: StagedTree,
  target: UploadTarget & { volume: string },
  { signal, onSnapshot }: { signal: AbortSignal; onSnapshot: (name: string) => void },
): Promise<number> {
  const { files, path, volume, ownership, dataFile } = target;
  await using root = await files.openInVolume(path);
  if (root === undefined) throw new CoveyError('internal', `Volume ${volume} is not in the volume store.`);
  const place = () =>
    placeEntries(withinOneMount(tree.entries(), target), {
      shownAs: path,
      ownership,
      inspect: (relative) => inspectTreeFile(root, relative),
    });
  let snapshot: Promise<void> | undefined;
  const ensureSnapshot = () => {
    snapshot ??= store.snapshot(volume, { label: BEFORE_COPY_LABEL, signal }).then(onSnapshot);
    return snapshot;
  };
  if (dataFile !== undefined) {
    await ensureSnapshot();
    await overwriteDataFile(tree, root, dataFile).catch((thrown: unknown) => {
      throw describeFileError(thrown, 'write', path);
    });
    await store.flush();
    return 1;
  }
  if ((await countReplacedFiles(place())) > 0) await ensureSnapshot();
  let replaced = 0;
  // The app may have created a file since the check.
  const beforeReplace = () => {
    replaced++;
    return ensureSnapshot();
  };
  try {
    await installTree(place(), { tree, root, shownAs: path, setsOwners: true, beforeReplace, signal });
  } catch (thrown) {
    const { code, message, hint } = asCoveyError(thrown);
    const state =
      'Some files may already have been copied. Each file has either its old or its new contents.';
    throw new CoveyError(code, joinSentences([message, state]), { cause: thrown, ...(hint && { hint }) });
  }
  await store.flush();
  return replaced;
}
