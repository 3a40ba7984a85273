import { statfs } from 'node:fs/promises';
import { posix } from 'node:path';
import { z } from 'zod';
import { writeCopiedPaths } from '../../docker/compose/copied-paths.ts';
import type { MountAccess } from '../../docker/mount-access.ts';
import { feedCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { copyRunningCode } from './code-volume-copy.ts';
import { fillFromSource, mergeSchema, mergeVolume } from './data-parts.ts';
import { createFilledVolume, filledVolumeSchema, removeFilledVolumes } from './filled-volumes.ts';
import { defineNodeStep } from './kind.ts';
import { copyDataFile } from './seed-data-file.ts';
import { giveCopyToUser } from './seed-files.ts';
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
      from: z
        .object({ type: z.enum(['volume', 'bind']), source: z.string(), subpath: z.string() })
        .optional(),
      /** For a data file: a stopped container that has it, and its path there. */
      inContainer: z.object({ name: z.string(), path: z.string() }).optional(),
      /** An image on the node, for the container through which the mount is read. */
      image: z.string().optional(),
    }),
  ),
  /** The directory of the previous release. */
  before: z.string().optional(),
  /** The volumes to copy into one of `volumes`, or into an existing one. */
  merges: z.array(mergeSchema).optional(),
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
  run: async (deps: CopyDeps, action, { signal, report }) => {
    const { store } = deps;
    const { volumes, merges = [] } = action;
    async function mergeInto(volume: string, to: string): Promise<void> {
      for (const merge of merges.filter((each) => each.to.volume === volume))
        await mergeVolume(merge, { from: store.volumePath(merge.from.volume), to }, signal);
    }
    for (const volume of volumes) {
      report(volume.name);
      const fill = async (into: string) => {
        await copyMount(deps, action, volume, { into, signal });
        await mergeInto(volume.name, into);
      };
      await createFilledVolume(store, volume, fill, signal);
    }
    const copied = volumes.flatMap(({ code, from }) =>
      code && from?.type === 'bind' ? posix.join(from.source, from.subpath) : [],
    );
    await writeCopiedPaths(action.folder, copied);
    // The previous release has other volumes mounted over these places, so an undo can leave the copies.
    for (const name of new Set(merges.map(({ to }) => to.volume)))
      if (!volumes.some((volume) => volume.name === name)) await mergeInto(name, store.volumePath(name));
  },
  undo: async (deps, action, _result, { signal }) => {
    for (const { name } of action.volumes) await deps.mountAccess.removeReader(readerNameOf(name));
    await reattachAnonymousVolumes(deps, action, signal);
    return removeFilledVolumes(deps, action.volumes, signal);
  },
});

/** Copies the previous release's files into the empty volume `into`, or else those of the source. */
async function copyMount(
  { store, mountAccess }: CopyDeps,
  { folder, before = '', isTenant }: CopyAction,
  volume: CopyAction['volumes'][number],
  { into, signal }: { into: string; signal: AbortSignal },
): Promise<void> {
  const { name, from, image, seed, file, code, inContainer } = volume;
  const seeding = { releaseDir: folder, isTenant, mountAccess };
  const extract = (directory: string) => (archive: AsyncIterable<Uint8Array>) =>
    extractArchive(archive, directory, name, signal);
  async function copy(): Promise<boolean> {
    if (code) {
      const { type, source = before, subpath = code.source } = from ?? {};
      const directory = type === 'volume' ? store.volumePath(source) : source;
      return copyRunningCode({ running: before, root: code, from: { directory, subpath } }, into, signal);
    }
    if (from === undefined || image === undefined) return false;
    if (!file || !inContainer || seed === undefined)
      return mountAccess.read(from, extract(into), { name: readerNameOf(name), image, signal });
    // The journals of a mounted file are in the container's own layer.
    return copyDataFile({ releaseDir: folder, seed, file }, into, (suffix, directory) =>
      mountAccess.readFromContainer(
        { ...inContainer, path: inContainer.path + suffix },
        extract(directory),
        signal,
      ),
    );
  }
  if (!(await copy())) await fillFromSource(seeding, volume, into, signal);
  else if (!code && from?.type === 'bind' && seed !== undefined)
    await giveCopyToUser({ ...seeding, seed, file, volume: name }, into, signal);
}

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
