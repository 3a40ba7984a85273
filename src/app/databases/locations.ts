import { posix } from 'node:path';
import { arePathsNested, subpathOf } from '../settings/data/mount-paths.ts';
import type { Database, DatabaseMount, DataLocation } from './description.ts';

/** The data directory of PostgreSQL's image up to version 17. */
export const CLASSIC_DIRECTORY = '/var/lib/postgresql/data';

/** From this version on, the image has a volume at `POSTGRES_HOME`, with a directory per version. */
const FIRST_VERSIONED_LAYOUT = 18;
export const POSTGRES_HOME = '/var/lib/postgresql';
const VERSIONED_DIRECTORY = /^\/var\/lib\/postgresql\/(\d+\/docker)$/;

type Layout = Pick<Database, 'directory' | 'mounts'>;

/** Returns the default `PGDATA` of the official image. */
export const postgresDirectoryOf = (major: string): string =>
  Number(major) < FIRST_VERSIONED_LAYOUT ? CLASSIC_DIRECTORY : `${POSTGRES_HOME}/${major}/docker`;

export const isSameStorage = (
  one: Omit<DataLocation, 'subpath'>,
  other: Omit<DataLocation, 'subpath'>,
): boolean => one.type === other.type && one.source === other.source;

export const isSameLocation = (one: DataLocation, other: DataLocation | undefined): boolean =>
  other !== undefined && isSameStorage(one, other) && one.subpath === other.subpath;

const contains = ({ target }: DatabaseMount, path: string): boolean =>
  target === path || subpathOf(target, path) !== undefined;

/** Returns where a container's path is stored, or undefined if no mount contains it. */
export function locatePath(mounts: readonly DatabaseMount[], path: string): DataLocation | undefined {
  const [mount] = mounts
    .filter((each) => contains(each, path))
    .sort((one, other) => other.target.length - one.target.length);
  if (mount === undefined) return undefined;
  const subpath = posix.join(mount.subpath, posix.relative(mount.target, path));
  return { type: mount.type, source: mount.source, subpath: subpath === '.' ? '' : subpath };
}

/**
 * Returns the location for a service that has kept its classic mount with an image that no longer uses
 * it. A conversion leaves the data in that volume, and links the image's directory to it. The volume
 * then also works at `POSTGRES_HOME`, where the image's documentation mounts it.
 */
export function linkedLocationOf({ directory, mounts }: Layout): DataLocation | undefined {
  const [, versioned] = VERSIONED_DIRECTORY.exec(directory) ?? [];
  if (versioned === undefined || !mounts.some(({ target }) => target === CLASSIC_DIRECTORY)) return undefined;
  return locatePath(mounts, `${CLASSIC_DIRECTORY}/${versioned}`);
}

/** Returns the locations in which a server may find its data. */
export const dataLocationsOf = (layout: Layout): DataLocation[] =>
  [locatePath(layout.mounts, layout.directory), linkedLocationOf(layout)].filter(
    (each) => each !== undefined,
  );

/** Whether a service mounts this storage for its data, even if it would not find the data in it. */
export function isMountedForData(layout: Layout, storage: DataLocation): boolean {
  const linked = linkedLocationOf(layout);
  if (linked && isSameStorage(linked, storage)) return true;
  return layout.mounts.some((mount) => isSameStorage(mount, storage) && contains(mount, layout.directory));
}

/** The data directory of the images of MariaDB and MySQL. */
export const MYSQL_DIRECTORY = '/var/lib/mysql';

/**
 * Returns the data directory if a container's variables are those of a database image, and it has a
 * mount there. Derived images, such as PostGIS, inherit these variables.
 */
export function databaseDirectoryOf(
  environment: Readonly<Record<string, string | null | undefined>>,
  mountTargets: readonly string[],
): string | undefined {
  const { PGDATA, MARIADB_VERSION, MYSQL_VERSION } = environment;
  // A shared env file can give one server the variables of the other.
  const directories = [
    ...(MARIADB_VERSION || MYSQL_VERSION ? [MYSQL_DIRECTORY] : []),
    ...(PGDATA?.startsWith('/') ? [posix.resolve(PGDATA)] : []),
  ];
  const isMounted = (directory: string) =>
    mountTargets.some(
      (target) =>
        arePathsNested(target, directory) ||
        (target === CLASSIC_DIRECTORY && VERSIONED_DIRECTORY.test(directory)),
    );
  return directories.find(isMounted);
}

/** Parses Docker's list of `NAME=value`. */
export const parseEnvironment = (entries: readonly string[]): Record<string, string> =>
  Object.fromEntries(entries.map((entry) => [entry.split('=', 1)[0], entry.slice(entry.indexOf('=') + 1)]));
