// A container that a deploy keeps running still mounts files of an earlier release directory. That
// directory stays, and later starts of the service mount the same paths. Otherwise a restart would
// recreate the container, without the files that it has written there.
import { posix } from 'node:path';
import { z } from 'zod';
import { isSiblingRelease, mountedReleaseOf } from '../../app/changes/mounted-release.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { readIfExists, writeIfChanged } from '../../lib/files.ts';
import { readJson } from '../../lib/json.ts';
import type { Container } from '../containers.ts';
import { isPinnedRelease } from './release-files.ts';

/** The file of a release on its master that maps services to the names of earlier directories. */
const KEPT_MOUNTS_FILE = '.git/covey-kept-mounts.json';

/** Service -> the earlier release directory from which it mounts files. */
export type KeptMounts = ReadonlyMap<string, string>;

/** Records the earlier directories of the containers that keep running under the release in `dir`. */
export async function writeKeptMounts(
  dir: string,
  kept: readonly Pick<Container, 'service' | 'mounts'>[],
): Promise<void> {
  const entries = kept.flatMap((container) => {
    const earlier = mountedReleaseOf(container, dir);
    return earlier === undefined ? [] : [[container.service, posix.basename(earlier)]];
  });
  if (entries.length === 0) return;
  const text = `${JSON.stringify(Object.fromEntries(entries))}\n`;
  await writeIfChanged(posix.join(dir, KEPT_MOUNTS_FILE), text, { sync: true });
}

const keptMountsSchema = z.record(z.string(), z.string());

/** Returns the entries whose directory still exists. The other services use `dir` itself. */
export async function readKeptMounts(dir: string): Promise<KeptMounts> {
  const text = (await readIfExists(posix.join(dir, KEPT_MOUNTS_FILE))) ?? '{}';
  const found = new Map<string, string>();
  for (const [service, name] of Object.entries(readJson(text, keptMountsSchema) ?? {})) {
    const earlier = posix.join(posix.dirname(dir), name);
    if (isSiblingRelease(dir, name) && (await isPinnedRelease(earlier))) found.set(service, earlier);
  }
  return found;
}

/** Returns `dir` and the earlier directories from which its services mount files. */
export const releaseDirsInUse = async (dir: string): Promise<string[]> => [
  ...new Set([dir, ...(await readKeptMounts(dir)).values()]),
];

/** Returns the model of the release in `dir` with the mounts that its kept containers have. */
export function withKeptMounts(model: ProjectModel, dir: string, kept: KeptMounts): ProjectModel {
  if (kept.size === 0) return model;
  const services = Object.entries(model.services).map(([name, service]) => {
    const earlier = kept.get(name);
    if (earlier === undefined || !service.volumes) return [name, service];
    const volumes = service.volumes.map((mount) => {
      const source = mount.source ?? '';
      const isInRelease = mount.type === 'bind' && `${source}/`.startsWith(`${dir}/`);
      return isInRelease ? { ...mount, source: earlier + source.slice(dir.length) } : mount;
    });
    return [name, { ...service, volumes }];
  });
  return { ...model, services: Object.fromEntries(services) };
}
