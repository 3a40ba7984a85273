// A path that has had a volume of its own can become a part of the volume around it, because a release mounts
// that directory or because the app is from 0.5.0.
import { posix } from 'node:path';
import { isFilesystemPath, subpathOf } from '../../app/settings/data/mount-paths.ts';
import { volumeKeyOf } from '../../app/settings/data/whole-mounts.ts';
import { CODE_PART } from '../../lib/volume-parts.ts';
import type { VolumeMerge } from '../actions/data-parts.ts';
import type { StopFirstInput } from './deploy-input.ts';

/** Returns the volumes that the deploy copies into others, each before those inside it. */
export function volumeMergesOf({ existing, record, release, identity, data }: StopFirstInput): VolumeMerge[] {
  if (existing === undefined || data.from === 'replicas' || !record.settings?.whole_mounts) return [];
  const { settings, volumes: before } = existing.record;
  const { paths = [], disposablePaths = [] } = release.summary ?? {};
  const restored = data.from === 'snapshots' ? data.choices.map(({ volume }) => volume) : [];
  const earlier = [...(settings?.paths ?? []), ...paths].map(({ path }) => path);
  const candidates = [...new Set([...earlier, ...(release.runningCode ?? [])])].filter(isFilesystemPath);
  return candidates.toSorted().flatMap((path) =>
    [false, true].flatMap((isCode) => {
      const volume = `${identity.project}_${volumeKeyOf({ path, isCode })}`;
      if (!before.includes(volume) || record.volumes.includes(volume) || disposablePaths.includes(path))
        return [];
      const [holder] = paths
        .filter((each) => each.path === path || subpathOf(each.path, path) !== undefined)
        .toSorted((one, other) => other.path.length - one.path.length);
      const { volume: target = '', part: outer = '', path: root = path } = holder ?? {};
      const part = posix.join(outer, subpathOf(root, path) ?? '');
      // A whole volume is filled from the mount that it replaces.
      if (root === path && ['.', CODE_PART].includes(part)) return [];
      if (!record.volumes.includes(target) || restored.includes(target)) return [];
      const isFile = !isCode && Boolean(settings?.paths.some((each) => each.path === path && each.file));
      return { from: { volume, part: isCode ? CODE_PART : '' }, to: { volume: target, part }, isFile };
    }),
  );
}

/** Returns the existing volumes that get the content of others. The previous release cannot use them afterwards. */
export const extendedVolumesOf = (input: StopFirstInput): string[] =>
  [...new Set(volumeMergesOf(input).map(({ to }) => to.volume))].filter((volume) =>
    input.existing?.record.volumes.includes(volume),
  );
