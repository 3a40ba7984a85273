import { posix } from 'node:path';
import { createWarning } from '../../../lib/warnings.ts';
import { mountedTargetsOf } from './anonymous-volumes.ts';
import type { BoundPath } from './bound-paths.ts';
import { isDataFile, runtimeDataEntries } from './classify.ts';
import { type DataDraft, mountNamesOf } from './draft.ts';
import { subpathOf } from './mount-paths.ts';

/**
 * Reports the runtime data directly inside a writable mount of the release, such as ./uploads in
 * `.:/app`. Each deploy discards it. All volumes must already be mounted.
 */
export function reportDataInRelease(draft: DataDraft, bound: BoundPath): void {
  // Such a setting marks the app's writes to the path as disposable.
  for (const path of draft.choices.pathsWithUse('release'))
    if (subpathOf(bound.path, path) !== undefined) draft.choices.take(path);
  if (draft.choices.takeIfReleased(bound.path)) return;
  for (const name of runtimeDataEntries(bound)) {
    const path = `${bound.path}/${name}`;
    const isListed = draft.paths.some((each) => each.path === path);
    if (isListed || draft.choices.takeIfReleased(path)) continue;
    const mounts = mountNamesOf(
      bound.deciding
        .filter(({ mount }) => !mount.read_only)
        .map((each) => ({ ...each, target: posix.join(each.target, name) }))
        .filter((each) => !hasMountWithin(draft, each.name, each.target)),
    );
    if (mounts.length === 0) continue;
    const isFile = isDataFile({ path, targets: [] });
    // A data file already makes the mounted directory itself unprotected.
    if (!isFile) draft.paths.push({ path, mounts, protection: 'release', unprotected: true });
    draft.warnings.push(
      createWarning('release-directory-writable', {
        subject: path,
        message: `${path} seems to be data, but is part of the release (${mounts.join(', ')}). Each deploy discards the app's changes to it.`,
        fix: `To keep the changes, use \`--data ${path}\`. If it is not data, use \`--release-path ${path}\`.`,
      }),
    );
  }
}

const hasMountWithin = ({ services }: DataDraft, service: string, directory: string): boolean =>
  mountedTargetsOf(services, service).some(
    (target) => target === directory || subpathOf(directory, target) !== undefined,
  );
