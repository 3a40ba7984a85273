import { dirname } from 'node:path';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { mountPoints } from '../../lib/files.ts';
import { assertCopyable } from '../../volumes/copy.ts';
import { readVolumeOrigins } from '../../volumes/unchanged.ts';
import { defineNodeStep } from './kind.ts';
import { assertVolumesUnused, type VolumeDeps } from './volume-undo.ts';

const schema = z.object({
  kind: z.literal('import'),
  project: z.string(),
  volumes: z.array(z.object({ name: z.string(), copyOnWrite: z.boolean() })),
  /** Label of the snapshots that hold the copies. Unique to the plan if `isImported` needs it. */
  label: z.string(),
  /** Only check that the copy is possible. The app may still be running. */
  checkOnly: z.boolean().optional(),
  /** The data is not the app's, so it is only saved as a snapshot, without a live volume. */
  snapshotOnly: z.boolean().optional(),
});

type ImportAction = z.output<typeof schema>;

/**
 * Replaces volumes of Docker's `local` driver by store volumes with the same name and data. For
 * each one it copies the data into a snapshot, removes the stopped containers that mount it, makes
 * the snapshot the live volume, and only then removes the local volume.
 *
 * Undo: a volume that has not reached the store stays local. One that has stays in the store, since
 * the local one may be partly deleted. Docker finds it by its name, whichever driver the previous
 * release declares.
 */
export const importStep = defineNodeStep({
  schema,
  run: async (deps: VolumeDeps, action, { signal, report }) => {
    const { engine, store } = deps;
    for (const { name, copyOnWrite } of action.volumes) {
      const local = await engine.localVolume(name, { signal });
      if (local === undefined) continue; // An earlier attempt has already imported it.
      if (!(await isImported(deps, name, action))) {
        const containers = await ownContainers(deps, name, action, signal);
        await assertReplaceable(local.mountpoint, store.root, signal).catch((thrown) => {
          signal.throwIfAborted();
          throw new CoveyError(
            'refused',
            `Volume ${name} cannot be copied to BTRFS: ${asCoveyError(thrown).message}`,
            {
              cause: thrown,
              hint: 'See "Change the driver of a volume" in docs/reference/volumes.md.',
            },
          );
        });
        if (action.checkOnly) continue;
        await assertVolumesUnused(deps, [name], signal);
        report(name);
        const copy = await store.snapshotDirectory(name, local.mountpoint, {
          label: action.label,
          copyOnWrite,
          signal,
        });
        for (const { id } of containers) await engine.removeContainer(id, { signal });
        if (!action.snapshotOnly) {
          if (copy === null) await store.create(name, { copyOnWrite, signal });
          else await store.restore(name, copy, { signal });
        }
      }
      if (!action.checkOnly) await removeLocal(deps, name, signal);
    }
  },
  undo: async (deps, action, _result, { signal }) => {
    const remarks: string[] = [];
    for (const { name } of action.checkOnly || action.snapshotOnly ? [] : action.volumes) {
      const isLocal = (await deps.engine.localVolume(name, { signal })) !== undefined;
      if (isLocal && !(await isImported(deps, name, action))) continue;
      // A node that boots without Consul starts the app before the undo, so it may have new data.
      if (isLocal && (await deps.engine.containers({ volume: name, signal })).length > 0) {
        remarks.push(
          `keeps volume ${name} on the local driver, because the app was started on it after its removal was interrupted. If files are missing, copy them from the snapshot @+${action.label}`,
        );
        continue;
      }
      if (isLocal) await removeLocal(deps, name, signal);
      remarks.push(
        `now has volume ${name} on BTRFS, with the same data. The next successful deploy replicates it`,
      );
    }
    return remarks;
  },
});

/** Whether the store's volume comes from this plan's copy. An older copy may lack later writes. */
async function isImported(
  { store }: VolumeDeps,
  volume: string,
  { label, snapshotOnly }: ImportAction,
): Promise<boolean> {
  if (snapshotOnly) return false;
  const origins = await readVolumeOrigins(store, [volume]);
  const snapshots = await store.snapshots(volume);
  return snapshots.some(({ mark, subvolume }) => mark === label && origins.has(subvolume.uuid));
}

/**
 * Checks that a local volume can be copied, and then removed. Docker deletes the files below a
 * mount point and then fails, which no undo could complete. Errors: `refused`.
 */
async function assertReplaceable(directory: string, storeRoot: string, signal: AbortSignal): Promise<void> {
  await assertCopyable(directory, storeRoot, { signal });
  const [mountPoint] = await mountPoints(dirname(directory));
  if (mountPoint !== undefined) throw new CoveyError('refused', `${mountPoint} is a mount point.`);
}

async function removeLocal(
  { engine, store }: VolumeDeps,
  volume: string,
  signal: AbortSignal,
): Promise<void> {
  // The store's volume must be on disk before the original is removed.
  await store.flush({ signal });
  await engine.removeVolume(volume, { signal });
}

/** Returns the containers that mount a volume. Errors: `refused` if one is not the app's. */
async function ownContainers(
  { engine }: VolumeDeps,
  volume: string,
  { project }: ImportAction,
  signal: AbortSignal,
) {
  const containers = await engine.containers({ volume, signal });
  const others = containers.filter((container) => container.project !== project).map(({ name }) => name);
  if (others.length === 0) return containers;
  throw new CoveyError(
    'refused',
    `Volume ${volume} cannot be copied to BTRFS while other containers mount it: ${others.join(', ')}.`,
    {
      hint: 'Remove those containers, even if they are stopped, and deploy again.',
    },
  );
}
