// Keeps the volumes with code at the state of the release that is about to start.

import { posix } from 'node:path';
import { listNames } from '../../app/changes/model-changes.ts';
import { type CodeVolume, codeVolumesOf } from '../../app/settings/data/whole-mounts.ts';
import { summaryPathsOf } from '../../app/settings/summary.ts';
import { CoveyError } from '../../lib/errors.ts';
import { openDirectory } from '../../lib/file-copy/directory.ts';
import { type ByteString, byteStringToText } from '../../lib/file-copy/entries.ts';
import { pathExists } from '../../lib/files.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { CODE_PART } from '../../lib/volume-parts.ts';
import { createWarning } from '../../lib/warnings.ts';
import { readPinnedModel } from '../compose/release-files.ts';
import { findConflicts } from './changes.ts';
import { readCodeState } from './index-file.ts';
import { readReleaseListing } from './listing.ts';
import { createMountPointsInVolumes } from './mount-points.ts';
import { type CodeUpdateResult, updateCodeVolume } from './update.ts';

/** Returns a path in a volume with code as `--data` spells it. */
export const spelledPathOf = ({ path: root }: Pick<CodeVolume, 'path'>, path: ByteString): string =>
  path === '' ? root : `${root}/${byteStringToText(path)}`;

export const fileConflictTexts = (app: string, paths: readonly string[]) => ({
  message: `Both ${app} and the release have changed ${listNames(paths)}. The app would continue with the release's version.`,
  fix: `To keep the app's version, copy it into the source with \`covey cp ${app}:SERVICE:PATH FILE\`. If deploys should never change it, add ${paths
    .slice(0, 3)
    .map((path) => `\`--data ${shellQuote(path)}\``)
    .join(' and ')}.`,
});

export function fileConflictError(app: string, paths: readonly string[]): CoveyError {
  const { message, fix: hint } = fileConflictTexts(app, paths);
  return new CoveyError('refused', message, { reason: 'unprotected-writes', hint });
}

interface UpdateOptions {
  /** Returns the directory of a volume. A node that runs only some of the services does not have it. */
  volumePath(volume: string): string;
  /** The name of the app, if a file that it has changed must not be replaced. */
  rejectsFor?: string | undefined;
  signal: AbortSignal;
}

/**
 * Gives each volume with code the files of a pinned release. Returns warnings about the app's own changes.
 * Errors: `refused` if `rejectsFor` is set and both have changed a file. Nothing is changed then.
 */
export async function updateReleaseFiles(
  releaseDir: string,
  { volumePath, rejectsFor, signal }: UpdateOptions,
): Promise<Problem[]> {
  const model = await readPinnedModel(releaseDir);
  const volumes = [];
  for (const each of codeVolumesOf(summaryPathsOf(model))) {
    const directory = volumePath(each.volume);
    if (await pathExists(directory))
      volumes.push({ ...each, directory, listing: await readReleaseListing(releaseDir, each, signal) });
  }
  const conflicts: string[] = [];
  for (const each of rejectsFor === undefined ? [] : volumes) {
    await using parent = await openDirectory(Buffer.from(each.directory));
    const found = await findConflicts(
      { parent, name: CODE_PART },
      await readCodeState(each.directory),
      each.listing,
    );
    conflicts.push(...found.map((path) => spelledPathOf(each, path)));
  }
  if (rejectsFor !== undefined && conflicts.length > 0) throw fileConflictError(rejectsFor, conflicts);
  const warnings: Problem[] = [];
  for (const each of volumes) {
    const result = await updateCodeVolume(each.directory, each.listing, signal);
    if (result) warnings.push(...updateWarningsOf(each, result));
  }
  await createMountPointsInVolumes(model, volumePath);
  return warnings;
}

function updateWarningsOf(code: CodeVolume, { replaced, savedIn, skipped }: CodeUpdateResult): Problem[] {
  const { volume } = code;
  const namesOf = (paths: readonly ByteString[]) => listNames(paths.map((path) => spelledPathOf(code, path)));
  const saved = createWarning('file-replaced', {
    volume,
    message: `The release has replaced ${namesOf(replaced)}, which the app had changed. Volume ${volume} has the app's version in ${posix.join(savedIn, CODE_PART)}.`,
    fix: 'To get it, see docs/guides/recover-files.md.',
  });
  const kept = createWarning('file-not-replaced', {
    volume,
    message: `The app has changed the database ${namesOf(skipped)}, so it does not get the release's version.`,
    fix: 'If each deploy should replace it, pass it to `--release-path`.',
  });
  return [...(replaced.length > 0 ? [saved] : []), ...(skipped.length > 0 ? [kept] : [])];
}
