import { posix } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { byteStringToText, isPathWithin, toByteString } from '../../lib/file-copy/entries.ts';
import { type DeclaredMounts, mountContaining } from './copy/mounts.ts';

/**
 * Returns a service that can write to a path of a volume, and the path in its container.
 * @throws CoveyError `refused` if there is none
 */
export function findContainerPath(
  services: ReadonlyMap<string, DeclaredMounts>,
  volume: string,
  pathInVolume: string,
): { service: string; path: string } {
  const absolute = posix.resolve('/', toByteString(pathInVolume));
  for (const [service, mounts] of services) {
    for (const mount of mounts) {
      const mounted = `/${mount.subpath}`;
      if (mount.volume !== volume || !mount.isWritable || !isPathWithin(mounted, absolute)) continue;
      const path = posix.join(mount.target, posix.relative(mounted, absolute));
      // Another mount may hide this part of the volume.
      if (mountContaining(mounts, path) === mount) return { service, path: byteStringToText(path) };
    }
  }
  throw new CoveyError('refused', `No service can write to this directory of volume ${volume}.`, {
    hint: 'Mount the directory without `:ro` in the compose file, and deploy the app.',
  });
}
