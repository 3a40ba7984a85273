import { statfs } from 'node:fs/promises';
import { z } from 'zod';
import type { MountAccess } from '../../docker/mount-access.ts';
import { feedCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { createFilledVolume, filledVolumeSchema, removeFilledVolumes } from './filled-volumes.ts';
import { defineNodeStep } from './kind.ts';
import { copyDataFile } from './seed-data-file.ts';
import { copySeed, giveCopyToUser } from './seed-files.ts';
import { serviceContainers } from './service-containers.ts';
import type { VolumeDeps } from './volume-undo.ts';

interface CopyDeps extends VolumeDeps {
  mountAccess: MountAccess;
}

const schema = z.object({
  kind: z.literal('copy'),
  folder: z.string(),
  project: z.string(),
  volumes: z.array(
    filledVolumeSchema.extend({
      /** The mount of the previous release that has the data, and the directory in it. */
      from: z.object({ type: z.enum(['volume', 'bind']), source: z.string(), subpath: z.string() }),
      /** For a data file: a stopped container that has it, and its path there. */
      inContainer: z.object({ name: z.string(), path: z.string() }).optional(),
      /** An image on the node, for the container through which the mount is read. */
      image: z.string(),
    }),
  ),
  /** The containers of the previous release that have anonymous volumes. */
  anonymous: z.array(
    z.object({
      name: z.string(),
      service: z.string(),
      number: z.int(),
      image: z.string(),
      volumes: z.array(z.object({ name: z.string(), target: z.string() })),
    }),
  ),
  isTenant: z.boolean(),
});

export type CopyAction = z.output<typeof schema>;

const readerNameOf = (volume: string) => `covey-copy-${volume}`;

/**
 * Creates new volumes from what the previous release had mounted: anonymous volumes, directories of
 * its release, and host paths. The app must be stopped. The originals are only read.
 *
 * Undo: removes the new volumes, and makes the previous release find its anonymous volumes again.
 */
export const copyStep = defineNodeStep({
  schema,
  run: async ({ store, mountAccess }: CopyDeps, { folder, volumes, isTenant }, { signal, report }) => {
    for (const volume of volumes) {
      const { name, from, image, seed, file, inContainer } = volume;
      report(name);
      const fill = async (into: string) => {
        const extract = (directory: string) => (archive: AsyncIterable<Uint8Array>) =>
          extractArchive(archive, directory, name, signal);
        // The journals of a mounted file are in the container's own layer.
        const exists =
          file && inContainer && seed !== undefined
            ? await copyDataFile({ releaseDir: folder, seed, file }, into, (suffix, directory) =>
                mountAccess.readFromContainer(
                  { ...inContainer, path: inContainer.path + suffix },
                  extract(directory),
                  signal,
                ),
              )
            : await mountAccess.read(from, extract(into), { name: readerNameOf(name), image, signal });
        if (seed === undefined) return;
        const request = { releaseDir: folder, seed, file, volume: name, isTenant, mountAccess };
        if (!exists) await copySeed(request, into, signal);
        else if (from.type === 'bind') await giveCopyToUser(request, into, signal);
      };
      await createFilledVolume(store, volume, fill, signal);
    }
  },
  undo: async (deps, action, _result, { signal }) => {
    for (const { name } of action.volumes) await deps.mountAccess.removeReader(readerNameOf(name));
    await reattachAnonymousVolumes(deps, action, signal);
    return removeFilledVolumes(deps, action.volumes, signal);
  },
});

async function extractArchive(
  archive: AsyncIterable<Uint8Array>,
  into: string,
  volume: string,
  signal: AbortSignal,
): Promise<void> {
  const { bavail, bsize } = await statfs(into);
  // The size is unknown in advance, and a full store would stop the other apps too.
  async function* withinFreeSpace() {
    let bytes = 0;
    for await (const chunk of archive) {
      bytes += chunk.length;
      if (2 * bytes > bavail * bsize)
        throw new CoveyError(
          'refused',
          `The data for volume ${volume} would use more than half of the free space in the volume store.`,
          {
            hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.',
          },
        );
      yield chunk;
    }
  }
  const preserving = [
    '--numeric-owner',
    '--same-owner',
    '--same-permissions',
    '--xattrs',
    '--xattrs-include=*',
  ];
  // With `--ignore-zeros`, tar reads to the end of the stream, where a failure of Docker shows.
  const args = ['--extract', '--file', '-', '--directory', into, '--ignore-zeros', ...preserving];
  await feedCommand('tar', args, withinFreeSpace(), { signal, label: `tar --extract (volume ${volume})` });
}

/**
 * Compose finds an anonymous volume only through the container that it replaces. The new release has
 * replaced that container, so a placeholder takes its role.
 */
async function reattachAnonymousVolumes(
  { engine, mountAccess }: CopyDeps,
  { project, anonymous }: CopyAction,
  signal: AbortSignal,
): Promise<void> {
  const containers = await serviceContainers(engine, { project }, signal);
  for (const original of anonymous) {
    const successors = containers.filter(
      ({ service, number }) => service === original.service && number === original.number,
    );
    const isAttached = successors.some(({ mounts }) =>
      original.volumes.every((volume) => mounts.some(({ name }) => name === volume.name)),
    );
    if (isAttached) continue;
    for (const { id } of successors) await engine.removeContainer(id, { signal });
    await mountAccess.createPlaceholder({ ...original, project }, signal);
  }
}
