import { posix } from 'node:path';
import type { ProjectMount } from '../../compose/model.ts';
import { escapeText } from '../../definition/model-text.ts';
import type { DataFileFormat } from '../settings.ts';
import type { SummaryPath } from '../summary.ts';
import { type BoundPath, isActiveService } from './bound-paths.ts';
import {
  addGeneratedVolume,
  type DataDraft,
  mountNamesOf,
  mountTargetOf,
  type ServiceMount,
} from './draft.ts';
import { subpathOf } from './mount-paths.ts';

/**
 * A data file that is not a part of a directory's volume has one of its own, in which it keeps its name. Containers reach it in two ways:
 *
 * - In a mounted directory of a release without `whole_mounts`, a symbolic link replaces the file. SQLite follows the
 *   link, and so keeps its journal and its write-ahead log in the volume too.
 * - A mount of the file itself stays a bind mount, because Docker 20.10 cannot mount a part of a
 *   volume. Its source leads through a link to the volume's directory on the node.
 */

/** The directory in which containers have the volumes of data files, each under its key. */
export const FILE_VOLUMES_TARGET = '/.covey';

/** The directory of a release with a link to each of these volumes on the node, named by its key. */
export const VOLUME_LINKS_DIRECTORY = '.git/covey-volumes';

/** The files in which SQLite keeps transactions that are not in the database file, or only in part. */
export const JOURNAL_SUFFIXES: readonly string[] = ['-wal', '-journal'];

/**
 * Returns the suffixes of the files that are mounted for a data file. SQLite ignores empty companions.
 * `-journal` cannot be mounted, because a transaction fails unless SQLite can delete it.
 */
export const mountedSuffixesOf = (format: DataFileFormat): string[] =>
  format === 'sqlite' ? ['', '-wal', '-shm'] : [''];

/** Returns the database of a `-wal`, `-shm` or `-journal` file, and any other path unchanged. */
export const databaseOfCompanion = (path: string): string => path.replace(/(?<=[^/])-(wal|shm|journal)$/, '');

type StoredFile = Pick<BoundPath, 'path' | 'kind' | 'mounts' | 'isActive' | 'inSource'> & {
  format: DataFileFormat;
};

/**
 * Stores a single file in a replicated volume.
 * @param parents the mounted directories that must show the file in the volume, and not a copy of their own
 */
export function storeFileInVolume(
  draft: DataDraft,
  bound: StoredFile,
  parents: readonly BoundPath[],
): SummaryPath {
  const { path, format, inSource: seed } = bound;
  const { key, full } = addGeneratedVolume(draft, path, 'data');
  const name = posix.basename(path);
  const shown = parents.flatMap((parent) => mountsThrough(draft, parent, bound));
  const own = bound.mounts.filter(
    ({ service, target }) => !shown.some((each) => each.service === service && each.target === target),
  );
  const isLinked = parents.length > 0 && !draft.context.settings.whole_mounts;
  const [linked, direct] = isLinked ? [shown, own] : [[], [...shown, ...own]];
  const suffixes = mountedSuffixesOf(format);
  const bind = (suffix: string, target: string, isReadOnly: boolean): ProjectMount => ({
    type: 'bind',
    source: escapeText(posix.join(draft.context.root, VOLUME_LINKS_DIRECTORY, key, name + suffix)),
    target: escapeText(target + suffix),
    ...(isReadOnly && { read_only: true }),
    bind: { create_host_path: false },
  });

  for (const [service, mounts] of Map.groupBy([...linked, ...direct], (each) => each.service)) {
    const isReadOnly = mounts.every(({ mount }) => mount.read_only);
    const replaced = bound.mounts.filter((each) => each.service === service).map(({ target }) => target);
    const others = (service.volumes ?? []).filter(
      (mount) =>
        !replaced.includes(mountTargetOf(mount)) &&
        !(format === 'sqlite' && replaced.includes(databaseOfCompanion(mountTargetOf(mount)))),
    );
    const files = direct
      .filter((each) => each.service === service)
      .flatMap(({ mount, target }) =>
        (allowsMountPoints(others, target) ? suffixes : ['']).map((suffix) =>
          bind(suffix, target, mount.read_only === true),
        ),
      );
    // The lease and the snapshot freeze find an app's writers by their volume mounts.
    const directory = posix.join(FILE_VOLUMES_TARGET, key);
    const volume = { type: 'volume', source: key, target: directory, ...(isReadOnly && { read_only: true }) };
    // A mount point cannot be replaced. Docker would follow a link in its place to any file of the node.
    const pinned = (direct.length > 0 ? suffixes : []).map((suffix) =>
      bind(suffix, posix.join(directory, name), isReadOnly),
    );
    service.volumes = [...others, ...files, { ...volume, volume: { nocopy: true } }, ...pinned];
  }
  draft.choices.rememberFile(path, format);
  return {
    path,
    mounts: mountNamesOf([...linked, ...direct]),
    protection: 'replicated',
    unprotected: false,
    volume: full,
    ...(seed !== undefined && { seed }),
    ...(bound.kind === 'missing' && { seedIsEmpty: true }),
    file: { format, isLinked, isMounted: direct.length > 0 },
  };
}

/** Returns the places at which the mounts of a directory show a path in it. */
export function mountsThrough(
  draft: DataDraft,
  parent: BoundPath,
  file: Pick<BoundPath, 'path' | 'mounts' | 'isActive'>,
): ServiceMount[] {
  return parent.mounts
    .filter(({ service }) => file.isActive || !isActiveService(draft, service))
    .map((outer) => {
      const target = posix.join(outer.target, subpathOf(parent.path, file.path) ?? '');
      // A mount of the file itself may allow writes in a read-only directory.
      const own = file.mounts.find((each) => each.service === outer.service && each.target === target);
      return { ...outer, mount: own?.mount ?? outer.mount, target };
    });
}

/** Docker cannot create mount points in a read-only mount, and a volume stores the companions itself. */
function allowsMountPoints(mounts: readonly ProjectMount[], target: string): boolean {
  const [closest] = mounts
    .filter((mount) => subpathOf(mountTargetOf(mount), target) !== undefined)
    .sort((one, other) => mountTargetOf(other).length - mountTargetOf(one).length);
  return closest === undefined || (!closest.read_only && closest.type !== 'volume');
}
