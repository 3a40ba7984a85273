import { posix } from 'node:path';
import { deployDirectory } from '../../../app/record.ts';
import { codeVolumesOf } from '../../../app/settings/data/whole-mounts.ts';
import { fileConflictError, fileConflictTexts } from '../../../docker/code-volumes/release-update.ts';
import { fileConflictsResult } from '../../../engine/actions/release-files.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { DeployInput, WritesFinding } from '../../../engine/planner/deploy-input.ts';
import { droppedVolumes } from '../../../engine/planner/release-steps.ts';
import { newDataVolumes } from '../../../engine/planner/volume-filling.ts';
import { createWarning } from '../../../lib/warnings.ts';

/**
 * Checks that a release replaces no file that the app has changed. If the request accepts that, or only
 * asks for the plan, the result has a warning instead.
 * @throws CoveyError `refused`, with the reason `unprotected-writes`
 */
export async function guardChangedFiles(operation: AppOperation, input: DeployInput): Promise<WritesFinding> {
  const { existing, record, release, data, root, releaseDir } = input;
  if (existing === undefined || release.summary === undefined) return {};
  const { name, record: old } = existing;
  const { paths, disposablePaths } = release.summary;
  const dropped = release.runningCode ? droppedVolumes(record, old) : [];
  if (codeVolumesOf(paths).length === 0 && dropped.length === 0) return {};
  // A preview is disposable, and earlier data comes with the files of its own release.
  const usesCurrentFiles =
    data.from === 'volumes' || (data.from === 'snapshots' && data.choices.length === 0);
  if (!usesCurrentFiles) return {};
  const isAccepted = operation.discardsWrites || Boolean(record.trial);
  // The app may change a file until it is stopped.
  const rejection = { rejectsConflicts: !isAccepted };
  if (old.master !== record.master) return rejection;
  const copied = newDataVolumes(input).flatMap(({ volume, copy }) =>
    volume.code && copy?.from?.type === 'bind'
      ? [[volume.name, posix.join(copy.from.source, copy.from.subpath)]]
      : [],
  );
  const { conflicts, unwritten } = fileConflictsResult.parse(
    await operation.prepare(record.master, 'compare the mounted files with the release', {
      kind: 'file-conflicts',
      folder: releaseDir,
      before: deployDirectory(root, name, old),
      summary: { paths, disposablePaths },
      copied: Object.fromEntries(copied),
      dropped,
    }),
  );
  if (conflicts.length === 0 || record.trial) return { ...rejection, unwritten };
  // With `refusesDataRisks`, the warning leads to a refusal that lists all risks.
  if (!operation.dryRun && !isAccepted && !operation.refusesDataRisks)
    throw fileConflictError(name, conflicts);
  const texts = fileConflictTexts(name, conflicts);
  return {
    ...rejection,
    unwritten,
    warning: createWarning('unprotected-writes', { node: record.master, ...texts }),
  };
}
