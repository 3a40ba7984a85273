import { join, posix } from 'node:path';
import { isDataDirectory } from '../../../app/settings/data/classify.ts';
import { subpathOf } from '../../../app/settings/data/mount-paths.ts';
import { pathInRoot } from '../../up/project-directory.ts';
import type { ImportContext } from '../context.ts';
import { readRemoteDirectory } from '../copy/remote-directory.ts';
import type { HostContainer } from '../discover/containers.ts';
import { listDirectories } from '../discover/directories.ts';
import { removeTree } from '../scratch.ts';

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

/** In this module, paths are relative to the root of the source. */

/** The names in a directory. A directory that the SSH user cannot read has none. */
type DirectoryListings = ReadonlyMap<string, readonly string[]>;

interface SourceMount {
  path: string;
  targets: string[];
  isWritable: boolean;
}

/** Returns the paths inside the source that containers mount. */
function sourceMountsOf(root: string, containers: readonly HostContainer[]): SourceMount[] {
  const mounts = containers.flatMap((container) => container.mounts);
  return [...Map.groupBy(mounts, ({ source }) => source)].flatMap(([source, group]) => {
    const path = subpathOf(root, source);
    if (path === undefined) return [];
    return {
      path,
      targets: group.map(({ target }) => target),
      isWritable: group.some((each) => each.isWritable),
    };
  });
}

interface SelectionInput {
  mounts: readonly SourceMount[];
  /** Has an entry for each mounted directory, and none for a file. */
  listings: DirectoryListings;
  /** The paths that flags declare to be data, a cache, or left behind. */
  unneeded: readonly string[];
  /** The compose files and the paths that are known to belong to the release. */
  needed: readonly string[];
}

/**
 * Returns the paths that are not downloaded with the source: the directories that seem to be data.
 * The analysis sees them as empty, and also treats an empty directory as data.
 */
export function selectExcludedPaths({ mounts, listings, unneeded, needed }: SelectionInput): string[] {
  const isData = ({ path, targets, isWritable }: SourceMount) => {
    const entries = listings.get(path);
    if (!isWritable || entries === undefined || needed.includes(path)) return false;
    const build = entries.includes('Dockerfile') ? 'is' : undefined;
    return isDataDirectory({ path: `./${path}`, kind: 'directory', entries, targets, build });
  };
  const data = [...new Set([...mounts.filter(isData).map(({ path }) => path), ...unneeded])];
  const files = mounts.filter(({ path }) => !listings.has(path) && !data.includes(path));
  const kept = [...needed, ...files.map(({ path }) => path)];
  // A file that is mounted on its own is needed even if it is inside a data directory.
  return data.flatMap((path) => {
    const leadsToKept = (each: string) => kept.some((other) => pathInRoot(`/${each}`, `/${other}`));
    if (!leadsToKept(path)) return path;
    return (listings.get(path) ?? [])
      .map((name) => posix.join(path, name))
      .filter((each) => !leadsToKept(each));
  });
}
