// Up to 0.5.0, each data path had a volume of its own. It is now a part of the volume around it, but its
// earlier snapshots and backups still have the name of the former volume.
import { posix } from 'node:path';
import type { VolumePart } from '../lib/volume-parts.ts';
import { projectOf } from './identity.ts';
import type { NamedRecord } from './record.ts';
import { isFilesystemPath } from './settings/data/mount-paths.ts';
import { partOf, volumeKeyOf } from './settings/data/whole-mounts.ts';

/** The volume that a data path would have on its own, and the place at which its data is now. */
export interface FormerVolume {
  volume: string;
  to: VolumePart;
  /** The volume has a data file under its name. */
  isFile: boolean;
}

/** Returns one entry for each data path that is a part of another volume, each before those inside it. */
export function formerVolumesOf({ name, record }: NamedRecord): FormerVolume[] {
  const volumeOf = (path: string, isCode: boolean) => `${projectOf(name)}_${volumeKeyOf({ path, isCode })}`;
  return (record.settings?.whole_mounts ? record.settings.paths : [])
    .filter(({ path, use }) => use === 'data' && isFilesystemPath(path))
    .filter(({ path }) => !record.volumes.includes(volumeOf(path, false)))
    .toSorted((one, other) => one.path.length - other.path.length)
    .flatMap(({ path, file }) => {
      const root = parentsOf(path)
        .flatMap((parent) => [false, true].map((isCode) => ({ path: parent, isCode })))
        .find((each) => record.volumes.includes(volumeOf(each.path, each.isCode)));
      if (root === undefined) return [];
      const to = { volume: volumeOf(root.path, root.isCode), part: partOf(path, root) };
      return { volume: volumeOf(path, false), to, isFile: file !== undefined };
    });
}

/** Returns the app's volumes together with its former ones. The snapshots of all of them can be restored. */
export const restorableVolumesOf = (app: NamedRecord): string[] => [
  ...app.record.volumes,
  ...formerVolumesOf(app).map(({ volume }) => volume),
];

/** Returns the current volumes that get the data of these current or former ones. */
export function receivingVolumesOf(app: NamedRecord, volumes: readonly string[]): string[] {
  const former = formerVolumesOf(app);
  return [...new Set(volumes.map((name) => former.find(({ volume }) => volume === name)?.to.volume ?? name))];
}

/** Returns the directories that contain a path, the closest first. */
function parentsOf(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === path ? [] : [parent, ...parentsOf(parent)];
}
