import { z } from 'zod';
import { projectOf } from '../../app/identity.ts';
import { type NameChange, renamedVolume } from '../../app/rename.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { MountAccess } from '../../docker/mount-access.ts';
import { CoveyError } from '../../lib/errors.ts';
import { UNDONE_LABEL } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { removeSavedVolume, snapshotIfOnlyCopy } from '../../volumes/unchanged.ts';
import { snapshotsFromStep } from '../results.ts';
import { removeContainers } from './containers.ts';
import { defineNodeStep, serviceSubsetSchema } from './kind.ts';
import { renameFields } from './rename-secrets.ts';
import { preventAutomaticStart, restoreRestartPolicies } from './restart-policies.ts';
import { assertVolumesUnused, type VolumeDeps } from './volume-undo.ts';

const schema = z.object({
  kind: z.literal('rename-volumes'),
  ...renameFields,
  /** The volumes in the store, by their current names. */
  stored: z.array(z.string()),
  /** Volume -> its snapshot after the stop. Filled in from the step `snapshotStep`. */
  snapshots: z.record(z.string(), z.string()),
  snapshotStep: z.string(),
  /** Volumes of Docker's `local` driver, including anonymous ones: current name -> new name. */
  local: z.record(z.string(), z.string()),
  /** An image on the node, for the containers through which local volumes are copied. */
  image: z.string(),
  /** The containers through which Compose finds the copies of anonymous volumes. */
  placeholders: z.array(
    z.object({
      service: z.string(),
      number: z.int(),
      image: z.string(),
      volumes: z.array(z.object({ name: z.string(), target: z.string() })),
    }),
  ),
  /** The app's containers whose fixed `container_name` the new containers need. */
  fixedNames: z.array(z.object({ id: z.string(), name: z.string() })),
  /** The release under the current name, and its services that are not recorded as stopped. */
  original: z.object({ folder: z.string(), only: serviceSubsetSchema }),
});

export type RenameVolumesAction = z.output<typeof schema>;

interface RenameVolumesDeps extends VolumeDeps {
  mountAccess: MountAccess;
  compose: Pick<Compose, 'config'>;
}

const copierNameOf = (volume: string) => `covey-rename-${volume}`;

/**
 * Copies a stopped app's volumes to their new names, and frees the container names that stay the
 * same. The original volumes are only read. Docker no longer starts the original containers after a
 * reboot, because they share host paths and volumes with fixed names with the new ones.
 *
 * Undo: removes the copies, after saving what the app has written to those in the store.
 */
export const renameVolumesStep = defineNodeStep({
  schema,
  fill: (action, { results }) =>
    action.snapshotStep ? { ...action, snapshots: snapshotsFromStep(results, action.snapshotStep) } : action,
  run: async (deps: RenameVolumesDeps, action, { signal, report }) => {
    const { engine, store, mountAccess } = deps;
    const { stored, snapshots, local, image } = action;
    const project = projectOf(action.to);
    // Another container would keep writing to the original.
    await assertVolumesUnused(deps, [...stored, ...Object.keys(local)], signal);
    for (const volume of stored) {
      report(volume);
      const snapshot = snapshots[volume];
      if (snapshot === undefined)
        throw new CoveyError('not-found', `Volume ${volume} has disappeared during the rename.`);
      await store.restore(volume, snapshot, { to: renamedVolume(action, volume), keep: false, signal });
    }
    for (const [volume, copy] of Object.entries(local)) {
      report(volume);
      const original = await engine.localVolume(volume, { signal });
      if (original === undefined)
        throw new CoveyError('refused', `Cannot copy volume ${volume}: Docker does not store it locally.`, {
          hint: 'Give the volume a fixed `name` in the compose file, or move its data to a replicated volume.',
        });
      const labels = labelsInProject(original.labels, project);
      await mountAccess.copyVolume(volume, copy, { name: copierNameOf(copy), image, labels, signal });
    }
    const containers = await engine.containers({ project: projectOf(action.from), signal });
    for (const container of containers) await preventAutomaticStart(engine, container, signal);
    for (const { id, name } of action.fixedNames)
      if (containers.some((each) => each.id === id && each.name === name))
        await engine.renameContainer(id, `covey-replaced-${id.slice(0, 12)}`, { signal });
    if (action.placeholders.length > 0) await removeContainers(engine, project, signal);
    for (const placeholder of action.placeholders) {
      const name = `${project}-${placeholder.service}-${placeholder.number}`;
      await mountAccess.createPlaceholder({ ...placeholder, name, project }, signal);
    }
  },
  undo: async (deps, action, _result, { signal }) => {
    const { engine, store, mountAccess } = deps;
    const project = projectOf(action.to);
    await removeContainers(engine, project, signal);
    await engine.removeNetworks(project, { signal });
    const containers = await engine.containers({ project: projectOf(action.from), signal });
    for (const { id, name } of action.fixedNames)
      if (containers.some((each) => each.id === id && each.name !== name))
        await engine.renameContainer(id, name, { signal });
    const { folder, only } = action.original;
    const resuming = containers.filter(({ oneOff, service }) => !oneOff && (only?.includes(service) ?? true));
    await restoreRestartPolicies(deps, { folder, project: projectOf(action.from) }, resuming, signal);
    for (const copy of Object.values(action.local)) await mountAccess.removeCopiers(copierNameOf(copy));
    // The new name had no volumes before. The start may have created some that are not copies.
    const isNew = (volume: string) => volume.startsWith(`${project}_`);
    const inDocker = await engine.volumes({ signal });
    const copies = Object.values(action.local).filter((copy) => inDocker.includes(copy));
    const back = { from: action.to, to: action.from };
    const remarks: string[] = [];
    for (const volume of new Set([
      ...(await store.list()).filter(isNew),
      ...inDocker.filter(isNew),
      ...copies,
    ])) {
      const saved = await snapshotIfOnlyCopy(store, volume, UNDONE_LABEL, { signal });
      if (saved !== null)
        remarks.push(
          `saved the data that the app wrote under its new name, as snapshot ${renamedVolume(back, saved)}`,
        );
      if (inDocker.includes(volume))
        await removeSavedVolume(volume, () => engine.removeVolume(volume, { signal }));
      await store.remove(volume, { signal });
    }
    // Snapshots under the new name would belong to no app, and block the next attempt.
    await renameProjectSnapshots(store, back);
    return remarks;
  },
});

/** Compose offers to recreate a volume with an outdated hash, and accepts one without a hash. */
function labelsInProject(labels: Readonly<Record<string, string>>, project: string): Record<string, string> {
  const { 'com.docker.compose.config-hash': _, ...others } = labels;
  const projectLabel = 'com.docker.compose.project';
  return projectLabel in others ? { ...others, [projectLabel]: project } : others;
}

/**
 * Renames the snapshots of all volumes that start with the app's compose project, including volumes
 * that the app no longer has.
 * @param except volumes of another project with the same name
 */
export async function renameProjectSnapshots(
  store: Pick<VolumeStore, 'snapshots' | 'renameSnapshots'>,
  rename: NameChange,
  except: readonly string[] = [],
): Promise<void> {
  const volumes = new Set((await store.snapshots(undefined, { parts: true })).map(({ volume }) => volume));
  for (const volume of volumes) {
    const renamed = renamedVolume(rename, volume);
    if (renamed !== volume && !except.includes(volume)) await store.renameSnapshots(volume, renamed);
  }
}
