import { posix } from 'node:path';
import { CoveyError } from '../../../lib/errors.ts';
import { pathInRoot } from '../../up/project-directory.ts';
import type { HostContainer } from './containers.ts';

const LABELS = {
  project: 'com.docker.compose.project',
  oneOff: 'com.docker.compose.oneoff',
  directory: 'com.docker.compose.project.working_dir',
  files: 'com.docker.compose.project.config_files',
  envFiles: 'com.docker.compose.project.environment_file',
} as const;

/** A compose project on the old host, as the labels of its containers describe it. */
export interface HostProject {
  name: string;
  /** The directory that becomes the app's source. */
  root: string;
  /** The project's directory, relative to the root. Empty for the root. */
  path: string;
  /** The absolute paths of the compose files. Empty for Compose before 1.25, which has no label. */
  files: string[];
  /** The absolute paths that were passed to `--env-file`. */
  envFiles: string[];
  /** The containers of its services, including stopped ones. */
  containers: HostContainer[];
}

interface ProjectSearch {
  host: string;
  /** The absolute path as the user typed it. */
  directory: string;
  /** The paths without symbolic links, for the directory and for those of the projects. */
  realPaths: ReadonlyMap<string, string>;
  /** The value of `--project`. */
  name?: string | undefined;
}

/** A container inherits the project label of its image, but only Compose sets this label. */
const isServiceContainer = ({ labels }: HostContainer): boolean => labels[LABELS.oneOff] === 'False';

export const serviceContainersOf = (all: readonly HostContainer[], project: string): HostContainer[] =>
  all.filter((each) => isServiceContainer(each) && each.labels[LABELS.project] === project);

export const projectDirectoriesOf = (all: readonly HostContainer[]): string[] => [
  ...new Set(all.flatMap(({ labels }) => labels[LABELS.directory] || [])),
];

/**
 * Returns the project that was started in the directory, or else in one of its subdirectories.
 * Returns undefined if there is none.
 * @throws CoveyError `conflict` if there are several
 */
export function findHostProject(
  all: readonly HostContainer[],
  search: ProjectSearch,
): HostProject | undefined {
  const groups = Map.groupBy(all.filter(isServiceContainer), ({ labels }) => labels[LABELS.project] ?? '');
  const found = [...groups]
    .filter(([name]) => search.name === undefined || name === search.name)
    .flatMap(([name, containers]) => describeProject(name, containers, search) ?? []);
  const direct = preferring(found, ({ path }) => path === '');
  const [project, ...others] = preferring(direct, ({ containers }) =>
    containers.some((each) => each.isRunning),
  );
  if (project === undefined || others.length === 0) return project;
  const names = [project, ...others].map(({ name }) => name).join(', ');
  throw new CoveyError(
    'conflict',
    `${search.host}:${search.directory} has several compose projects: ${names}.`,
    {
      hint: 'Choose one with `--project`.',
    },
  );
}

function preferring<Item>(items: Item[], isPreferred: (item: Item) => boolean): Item[] {
  return items.some(isPreferred) ? items.filter(isPreferred) : items;
}

function describeProject(
  name: string,
  containers: HostContainer[],
  search: ProjectSearch,
): HostProject | undefined {
  const realOf = (path: string) => search.realPaths.get(path) ?? path;
  const pathOf = ({ labels }: HostContainer) => {
    const directory = labels[LABELS.directory];
    return directory ? pathInRoot(realOf(search.directory), realOf(directory)) : undefined;
  };
  // Compose recreates only changed services, so the last one to start has the current labels.
  const [newest] = preferring(
    containers.filter((each) => pathOf(each) !== undefined),
    ({ isRunning }) => isRunning,
  ).toSorted((one, other) => other.startedAt.localeCompare(one.startedAt));
  if (newest === undefined) {
    const hasName = name === search.name || defaultProjectNames(search.directory).includes(name);
    return hasName && projectDirectoriesOf(containers).length === 0
      ? { name, root: search.directory, path: '', files: [], envFiles: [], containers }
      : undefined;
  }
  const directory = newest.labels[LABELS.directory] ?? '';
  const path = pathOf(newest) ?? '.';
  // Compose 1 records the files as they were typed.
  const pathsIn = (label: string) =>
    (newest.labels[label] ?? '').split(',').flatMap((file) => (file ? posix.resolve(directory, file) : []));
  return {
    name,
    // The mounts are spelled like the label, which may lead through a symbolic link.
    root: posix.resolve(directory, posix.relative(posix.join('/', path), '/')),
    path: path === '.' ? '' : path,
    files: pathsIn(LABELS.files),
    envFiles: pathsIn(LABELS.envFiles),
    containers,
  };
}

/** Compose before 1.21 also removed hyphens and underscores. */
function defaultProjectNames(directory: string): string[] {
  const name = posix.basename(directory).toLowerCase();
  return [name.replace(/[^a-z0-9_-]/g, ''), name.replace(/[^a-z0-9]/g, '')];
}

/** Returns the running containers and those of services without one, such as a finished job. */
export function currentContainersOf({ containers }: Pick<HostProject, 'containers'>): HostContainer[] {
  return [...Map.groupBy(containers, ({ service }) => service).values()].flatMap((group) =>
    preferring(group, ({ isRunning }) => isRunning),
  );
}

/** Returns the ID of the image that each service runs. */
export const serviceImagesOf = (project: Pick<HostProject, 'containers'>): Record<string, string> =>
  Object.fromEntries(currentContainersOf(project).map(({ service, imageId }) => [service, imageId]));

/** Returns the images from which helper containers can be started. */
export const helperImagesOf = (project: Pick<HostProject, 'containers'>): string[] => [
  ...new Set(Object.values(serviceImagesOf(project))),
];
