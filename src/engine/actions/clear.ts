import { z } from 'zod';
import { mountsDirectory } from '../../app/changes/mounted-release.ts';
import { hasSnapshotsOff } from '../../app/definition/schedules.ts';
import { isManagedContainer } from '../../app/plain-project.ts';
import type { ServiceRegistry } from '../../consul/registration.ts';
import { exclusiveAnonymousVolumes } from '../../docker/containers.ts';
import { type ReleaseLeftovers, removeOldReleaseDirs } from '../../docker/release-cleanup.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import { createWarning, warningOnNode } from '../../lib/warnings.ts';
import { isReplicationSnapshot } from '../../volumes/sets.ts';
import { BEFORE_DEPLOY_LABEL, DIVERGED_LABEL, REMOVED_LABEL } from '../../volumes/snapshot-name.ts';
import {
  isSnapshotOfCurrentVolume,
  isVolumeEmpty,
  isVolumeUnchangedSince,
  removeSavedVolume,
  snapshotIfOnlyCopy,
} from '../../volumes/unchanged.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';
import { discardPreviewSnapshots, saveLastState } from './last-state.ts';
import { stopInDependencyOrder } from './stop-containers.ts';
import { findUnmanagedVolumes } from './unmanaged.ts';
import type { VolumeDeps } from './volume-undo.ts';

export interface ClearDeps extends VolumeDeps {
  registration: ServiceRegistry;
  deployRoot: string;
  /** Returns whether another node is known to have the snapshot too. */
  isShared(snapshot: string, node: string): boolean;
}

const clearResult = z.object({
  left: z.array(z.object({ place: z.string(), mounted: z.array(z.string()).optional() })),
  /** What happened to volumes of Docker's `local` driver. */
  warningDetails: warningDetailsSchema,
});

/**
 * Removes the containers, volumes and directories that an app no longer needs on this node. A live
 * volume is saved as a snapshot first. Result: `clearResult`.
 */
export const clearStep = defineNodeStep({
  schema: z.object({
    ...releaseLocationFields,
    kind: z.literal('clear'),
    name: z.string(),
    /** Remove the project's containers and the volumes that are not replicated. */
    everything: z.boolean(),
    /** Replicated volumes to remove. */
    volumes: z.array(z.string()),
    /**
     * The node that took over while this one was unreachable, or empty. Data that it does not have
     * is saved in a safety snapshot.
     */
    leftTo: z.string(),
    /** The volumes whose data this node has sent to the new master. */
    moved: z.array(z.string()).optional(),
    /**
     * The directories of the releases that a rollback may return to. Their git data is retained.
     * Null means that they are unknown, so all are retained. Absent means none.
     */
    past: z.array(z.string()).nullable().optional(),
    /** Volumes that another app also uses. They stay, whichever project Docker assigns them to. */
    spared: z.array(z.string()).optional(),
    /** Also remove the app's anonymous volumes. */
    unnamed: z.boolean().optional(),
    /** The user did not ask to delete the data, so save `local` volumes as snapshots first. */
    copies: z.boolean().optional(),
    /** A project that covey has not started may have the same name. Nothing of it is removed. */
    onlyManaged: z.boolean().optional(),
    /** The app is destroyed, so save the last state of each volume as a safety snapshot. */
    isFinal: z.boolean().optional(),
    /**
     * Set if a preview is destroyed: when it was created, in Unix milliseconds, or 0 if that is
     * unknown. Its data is not saved, and its snapshots are deleted.
     */
    discardsSince: z.number().optional(),
  }),
  app: 'leaves',
  run: async (deps: ClearDeps, action, { signal, report }) => {
    const { name, project, folder, everything, volumes, leftTo, moved = [] } = action;
    const { past = [], spared = [], unnamed = false, copies, onlyManaged, isFinal, discardsSince } = action;
    const { engine, store, registration, deployRoot } = deps;
    const anonymous = unnamed ? exclusiveAnonymousVolumes(await engine.containers({ signal }), project) : [];
    const containers = everything || onlyManaged ? await engine.containers({ project, signal }) : [];
    const managed = containers.filter((each) => !onlyManaged || isManagedContainer(each, deployRoot));
    const unmanaged = containers.filter((each) => !managed.includes(each));
    if (everything) {
      report('removing the containers');
      await stopInDependencyOrder(engine, managed, { signal });
      for (const { id } of managed) await engine.removeContainer(id, { signal });
      if (unmanaged.length === 0) await engine.removeNetworks(project, { signal });
      for (const service of await registration.registered(signal)) {
        if (service.app === name) await registration.deregister(service.id, signal);
      }
    }
    const present = new Set(await engine.volumes({ signal }));
    const provisional = await store.provisional();
    const ownProvisional = provisional.filter((volume) => volume.startsWith(`${project}_`));
    const others = everything ? [...(await engine.volumes({ project, signal })), ...ownProvisional] : [];
    const local: Problem[] = [];
    const unneeded = [...new Set([...volumes, ...others, ...anonymous])];
    const doubtful = onlyManaged ? unneeded.filter((volume) => present.has(volume)) : [];
    const foreign = await findUnmanagedVolumes(deps, doubtful, { managed, unmanaged }, signal);
    // A foreign volume stays in Docker, but the store may have the app's volume of the same name.
    for (const volume of foreign) present.delete(volume);
    for (const volume of unneeded) {
      if (spared.includes(volume) || (foreign.includes(volume) && !(await store.exists(volume)))) continue;
      report(`removing volume ${volume}`);
      const isData = (await store.exists(volume)) && !provisional.includes(volume);
      // Docker cannot remove a volume that a container references, even a stopped one.
      const users = present.has(volume) ? await engine.containers({ volume, signal }) : [];
      if (isData && discardsSince === undefined)
        await saveVolumeState(deps, volume, {
          leftTo,
          hasMoved: moved.includes(volume),
          isHeld: users.length > 0,
          signal,
        });
      if (users.length > 0) throw volumeInUseError(volume, users);
      const last = isData && isFinal ? await store.newest(volume) : null;
      if (last && !(await isVolumeEmpty(store, volume))) await saveLastState(store, last.name, signal);
      const isCopied = copies && !isData && !foreign.includes(volume);
      const copied = isCopied ? await saveLocalVolume(deps, volume, signal) : undefined;
      if (copied) local.push(copied.warning);
      if (copied?.stays) continue;
      if (present.has(volume)) await removeSavedVolume(volume, () => engine.removeVolume(volume, { signal }));
      await store.remove(volume, { signal });
    }
    if (discardsSince !== undefined)
      await discardPreviewSnapshots(
        store,
        { project, volumes, retained: spared, since: discardsSince },
        signal,
      );
    report('removing old release directories');
    const staying = everything || folder === '' ? [] : await engine.containers({ project, signal });
    const isInUse = (dir: string) => staying.some((each) => !each.oneOff && mountsDirectory(each, dir));
    const leftovers = await removeOldReleaseDirs(deployRoot, name, { keep: folder, past, isInUse }, signal);
    return { left: leftovers, ...(local.length > 0 && { warningDetails: local }) };
  },
  undo: null, // The step runs after the commit.
  warnings: (result, node) => {
    const { left = [], warningDetails = [] } = clearResult.safeParse(result).data ?? {};
    const warnings = [...warningDetails, ...left.map(keptDirectoryWarning)];
    return warnings.map((warning) => warningOnNode(node, warning));
  },
});

function keptDirectoryWarning({ place, mounted }: ReleaseLeftovers): Problem {
  const text =
    mounted === undefined
      ? {
          message: `Files that were written to the directory of an earlier release are now in ${place}.`,
          fix: 'Copy the files that you need, then remove the directory.',
        }
      : {
          message: `${place} was not removed, because something is mounted in it.`,
          fix: `Run \`umount ${mounted.map(shellQuote).join(' ')}\`. Then remove the directory, or let the next deploy remove it.`,
        };
  return createWarning('release-directory-kept', { subject: place, ...text });
}

/**
 * Copies a `local` volume into the store, because it may be the only copy of a database whose
 * compose file omits the driver. If the copy fails, the volume stays. Returns undefined if there is
 * nothing to save.
 */
async function saveLocalVolume(
  { engine, store }: VolumeDeps,
  volume: string,
  signal: AbortSignal,
): Promise<{ warning: Problem; stays: boolean } | undefined> {
  const localVolume = await engine.localVolume(volume, { signal });
  if (localVolume === undefined || hasSnapshotsOff(localVolume.labels)) return undefined;
  try {
    const snapshot = await store.snapshotDirectory(volume, localVolume.mountpoint, {
      label: REMOVED_LABEL,
      signal,
    });
    if (snapshot === null) return undefined;
    const message = `Volume ${volume} did not move with the app. Its data is saved in snapshot ${snapshot}.`;
    return { warning: createWarning('volume-saved', { volume, subject: snapshot, message }), stays: false };
  } catch (thrown) {
    signal.throwIfAborted();
    const warning = createWarning('volume-not-saved', {
      volume,
      message: joinSentences([
        `Volume ${volume} did not move with the app, and stays because it cannot be saved as a snapshot: ${asCoveyError(thrown).message}`,
        'The app uses it again if it returns to this node.',
      ]),
      fix: `This is the only copy of the data. Back it up before you run \`docker volume rm ${volume}\`.`,
    });
    return { warning, stays: true };
  }
}

function volumeInUseError(volume: string, users: readonly { name: string }[]): CoveyError {
  const names = users.map(({ name }) => name).join(' ');
  return new CoveyError(
    'conflict',
    `Cannot remove volume ${volume}, because a container still uses it: ${names}.`,
    {
      hint: `Run \`docker rm --force ${names}\`. covey then removes the volume automatically.`,
    },
  );
}

/**
 * Takes a snapshot of the volume, unless one already has its current state. After a failover, the
 * new master must have that snapshot too. Otherwise the data is saved in a safety snapshot, so that
 * the user is notified. The step is retried while a container uses the volume, and one
 * snapshot is enough during that time.
 */
async function saveVolumeState(
  { store, isShared }: ClearDeps,
  volume: string,
  {
    leftTo,
    hasMoved,
    isHeld,
    signal,
  }: { leftTo: string; hasMoved: boolean; isHeld: boolean; signal: AbortSignal },
): Promise<void> {
  const hasCurrentState = (name: string) => isVolumeUnchangedSince(store, volume, name, { signal });
  const isEnough = (name: string) =>
    isHeld ? isSnapshotOfCurrentVolume(store, volume, name, { signal }) : hasCurrentState(name);
  if (hasMoved) {
    // The new master already replicates to this node. A plain snapshot could sort after its replicas,
    // and a failover would then start from the data before the move.
    if (isHeld) {
      const saved = (await store.snapshots(volume)).findLast(({ mark }) => mark === BEFORE_DEPLOY_LABEL);
      if (saved && (await isEnough(saved.name))) return;
    }
    await snapshotIfOnlyCopy(store, volume, BEFORE_DEPLOY_LABEL, { signal });
    return;
  }
  const newest = await store.newest(volume);
  if (leftTo === '') {
    // If a volume of this name is created again, replication's snapshots are thinned out in minutes.
    const isSaved = newest !== null && !isReplicationSnapshot(newest) && (await isEnough(newest.name));
    if (!isSaved) await store.snapshot(volume, { signal });
    return;
  }
  if (newest !== null && isShared(newest.name, leftTo) && (await hasCurrentState(newest.name))) return;
  const safetySnapshot = (await store.snapshots(volume)).findLast(
    ({ kind, mark }) => kind === 'aside' && mark === DIVERGED_LABEL,
  );
  if (safetySnapshot === undefined || !(await isEnough(safetySnapshot.name)))
    await store.snapshot(volume, { signal, label: DIVERGED_LABEL });
}
