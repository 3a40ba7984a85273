import { isCacheVolume } from '../../app/definition/compose.ts';
import { isManagedContainer } from '../../app/plain-project.ts';
import type { Container } from '../../docker/containers.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { VolumeDeps } from './volume-undo.ts';

/**
 * Returns those of the Docker volumes that may belong to a project that covey has not started. A local
 * volume is the app's only if it is a cache or one of the app's containers mounts it.
 */
export async function findUnmanagedVolumes(
  { engine, store }: VolumeDeps,
  volumes: readonly string[],
  { managed, unmanaged }: Record<'managed' | 'unmanaged', readonly Container[]>,
  signal: AbortSignal,
): Promise<string[]> {
  const found: string[] = [];
  for (const volume of volumes) {
    const mountsIt = ({ mounts }: Container) => mounts.some(({ name }) => name === volume);
    if (managed.some(mountsIt)) continue;
    const local = await engine.localVolume(volume, { signal });
    // The store's volumes are always covey's, unless a local volume of the same name hides them.
    if (local === undefined && (await store.exists(volume))) continue;
    if (unmanaged.some(mountsIt) || (local && !isCacheVolume(local.labels))) found.push(volume);
  }
  return found;
}

/**
 * Checks that a node has nothing of a compose project with the app's name that someone has started by
 * hand. A deploy would replace its containers, and use or delete its volumes.
 * @param options.volumes for a new app, the names of its volumes. If absent, only containers matter.
 * @throws CoveyError `refused`
 */
export async function assertProjectUnused(
  { engine, store, deployRoot }: VolumeDeps & { deployRoot: string },
  { name, project, volumes }: { name: string; project: string; volumes?: readonly string[] | undefined },
  signal: AbortSignal,
): Promise<void> {
  const containers = (await engine.containers({ project, signal }))
    // A container that is started by hand from a built image inherits the project's label.
    .filter((container) => container.workingDir !== '' && !isManagedContainer(container, deployRoot))
    .map((container) => `container ${container.name}`);
  const existing = volumes ? [...(await engine.volumes({ signal })), ...(await store.list())] : [];
  const taken = new Set([
    ...(volumes ? await engine.volumes({ project, signal }) : []),
    ...existing.filter((volume) => volumes?.includes(volume)),
  ]);
  const found = [...containers, ...[...taken].map((volume) => `volume ${volume}`)];
  if (found.length === 0) return;
  throw new CoveyError(
    'refused',
    `${name} cannot use this node, because the node already has parts of a compose project named ${project}: ${found.join(', ')}.`,
    {
      hint: 'Choose another name with `--name`, or another node. To reuse the name, save the data that you need, and remove those containers and volumes.',
    },
  );
}
