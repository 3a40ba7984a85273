// Finds the release directory from which a container mounts files.
import { posix } from 'node:path';
import { appOfReleaseName, isReleaseOf } from '../../lib/release-names.ts';
import { subpathOf } from '../settings/data/mount-paths.ts';

interface MountingContainer {
  mounts: readonly { source: string }[];
}

/** Returns whether a container mounts a directory or something in it. */
export const mountsDirectory = ({ mounts }: MountingContainer, dir: string): boolean =>
  mounts.some(({ source }) => source === dir || source.startsWith(`${dir}/`));

/** Whether a directory next to `dir` with this name is a release of the same app. */
export const isSiblingRelease = (dir: string, name: string): boolean =>
  isReleaseOf(appOfReleaseName(posix.basename(dir)) ?? '/', name);

/** Returns the directory of the same app as `dir` from which a container mounts files, if any. */
export function mountedReleaseOf({ mounts }: MountingContainer, dir: string): string | undefined {
  const root = posix.dirname(dir);
  const names = mounts.flatMap(({ source }) => subpathOf(root, source)?.split('/', 1) ?? []);
  const name = names.find((each) => isSiblingRelease(dir, each));
  return name && posix.join(root, name);
}
