import { join, posix } from 'node:path';
import { subpathOf } from '../../../app/settings/data/mount-paths.ts';
import type { ImportContext } from '../context.ts';
import { readRemoteDirectory } from '../copy/remote-directory.ts';
import { listDirectories } from '../discover/directories.ts';
import { removeTree } from '../scratch.ts';
import { selectExcludedPaths, sourceMountsOf } from './source-selection.ts';

/**
 * Returns paths that are spelled as in the compose file relative to the root, if they are inside
 * it.
 */
export const pathsInSource = (
  { project }: Pick<ImportContext, 'project'>,
  paths: readonly string[],
): string[] =>
  paths.flatMap((path) => subpathOf(project.root, posix.resolve(project.root, project.path, path)) ?? []);

/**
 * Returns the paths of the source that are not downloaded, relative to its root.
 * @param released further paths that belong to the release
 */
export async function chooseExcludedPaths(
  context: ImportContext,
  released: readonly string[],
): Promise<string[]> {
  const { host, project, flags, session } = context;
  const mounts = sourceMountsOf(project.root, project.containers);
  // Without a leading dot or slash, the name may be that of a volume.
  const named = [...(flags.data ?? []), ...(flags.cache ?? []), ...(flags.leave ?? [])];
  const unneeded = pathsInSource(
    context,
    named.filter((path) => /^[./]/.test(path)),
  );
  const paths = [...mounts.map(({ path }) => path), ...unneeded];
  const listings = await listDirectories(host, { root: project.root, paths }, session.signal);
  const needed = pathsInSource(context, [
    ...project.files,
    ...project.envFiles,
    ...(flags.releasePath ?? []),
    ...released,
  ]);
  return selectExcludedPaths({ mounts, listings, unneeded, needed });
}

/**
 * Downloads the source into a scratch directory, replacing an earlier download. Returns its root.
 */
export async function downloadSource(
  { host, project, session }: ImportContext,
  scratch: string,
  excluded: readonly string[],
): Promise<string> {
  const into = join(scratch, 'source');
  await removeTree(into);
  // The upload does not need the repository, and the local git must not read its configuration.
  const exclude = ['.git', ...excluded];
  await readRemoteDirectory(host, { directory: project.root, exclude, into }, session.signal);
  return into;
}
