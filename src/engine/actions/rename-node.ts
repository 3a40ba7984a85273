import { rename as renamePath, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { projectOf } from '../../app/identity.ts';
import { isManagedContainer } from '../../app/plain-project.ts';
import type { NameChange } from '../../app/rename.ts';
import type { Engine } from '../../docker/engine.ts';
import { retainedImageRepository } from '../../docker/images/image-name.ts';
import { listArchivedReleases } from '../../docker/release-cleanup.ts';
import type { PushedRepositories } from '../../git/pushed-repositories.ts';
import { pathExists } from '../../lib/files.ts';
import { releaseDirectoryName } from '../../lib/release-names.ts';
import { REMOVED_LABEL } from '../../volumes/snapshot-name.ts';
import { removeSavedVolume, snapshotIfOnlyCopy } from '../../volumes/unchanged.ts';
import { type ClearDeps, clearStep } from './clear.ts';
import { pruneStep } from './images.ts';
import { defineNodeStep } from './kind.ts';
import { renameFields } from './rename-secrets.ts';
import { renameProjectSnapshots } from './rename-volumes.ts';
import { stopInDependencyOrder } from './stop-containers.ts';

interface PushedCopyDeps {
  pushed: Pick<PushedRepositories, 'pathOf' | 'remove'>;
}

/** The names of the app's pushed commits and uploads: current name -> new name. */
const pushedNames = z.record(z.string(), z.string());

/**
 * Tags the images of all of the app's releases for its new name, and removes the commits that an
 * earlier app of that name has left. Undo: removes the tags.
 */
export const renamePrepareStep = defineNodeStep({
  schema: z.object({ kind: z.literal('rename-prepare'), ...renameFields, pushed: pushedNames }),
  run: async ({ engine, pushed }: { engine: Engine } & PushedCopyDeps, action, { signal }) => {
    const current = retainedImageRepository(projectOf(action.from));
    const next = retainedImageRepository(projectOf(action.to));
    for (const name of await engine.imageNames(current, { signal }))
      await engine.tagImage(name, `${next}${name.slice(current.length)}`, { signal });
    for (const name of Object.values(action.pushed)) await pushed.remove(name);
  },
  undo: async ({ engine }, { to }, _result, { signal }) => {
    for (const name of await engine.imageNames(retainedImageRepository(projectOf(to)), { signal }))
      await engine.untagImage(name, { signal });
  },
});

const finishSchema = z.object({
  kind: z.literal('rename-finish'),
  ...renameFields,
  pushed: pushedNames,
  /** The volumes on this node that the app now has under other names. */
  copied: z.array(z.string()),
  /** Volumes with fixed names, which the app keeps using. */
  spared: z.array(z.string()),
  /** A project that covey has not started may have the old name. Nothing of it is changed. */
  onlyManaged: z.boolean().optional(),
});

/**
 * Gives the app's snapshots, archived releases and pushed commits on this node its new name, and
 * removes everything else that has the old one. Result: as for the `clear` step.
 */
export const renameFinishStep = defineNodeStep({
  schema: finishSchema,
  run: async (deps: ClearDeps & PushedCopyDeps, action, options) => {
    const { from, copied, spared, onlyManaged } = action;
    const project = projectOf(from);
    await renameArchivedReleases(deps.deployRoot, action);
    await renamePushedCopies(deps, action.pushed);
    try {
      await removeCopiedVolumes(deps, action, options.signal);
      const cleared = await clearStep.run(
        deps,
        {
          kind: 'clear',
          name: from,
          project,
          folder: '',
          everything: true,
          volumes: [],
          leftTo: '',
          copies: true,
          spared,
          onlyManaged,
        },
        options,
      );
      await pruneStep.run(deps, { kind: 'prune', project, keep: [], everything: true }, options);
      return cleared;
    } finally {
      // This comes last, because a removal may create a snapshot. Rollbacks and replication need the
      // snapshots even if the removal fails.
      const foreign = (await deps.store.list()).filter((volume) => !copied.includes(volume));
      await renameProjectSnapshots(deps.store, action, foreign);
    }
  },
  undo: null, // The step runs after the commit.
  warnings: (result, node) => clearStep.warnings?.(result, node) ?? [],
});

/**
 * Unlike `clear`, this never creates a plain snapshot. After a late retry, it would be newer than
 * those of the volume's copy, and a restore would choose it.
 */
async function removeCopiedVolumes(
  { engine, store, deployRoot }: ClearDeps,
  { from, copied }: z.output<typeof finishSchema>,
  signal: AbortSignal,
): Promise<void> {
  if (copied.length === 0) return;
  const all = await engine.containers({ project: projectOf(from), signal });
  const containers = all.filter((container) => isManagedContainer(container, deployRoot));
  await stopInDependencyOrder(engine, containers, { signal });
  for (const { id } of containers) await engine.removeContainer(id, { signal });
  const inDocker = await engine.volumes({ signal });
  for (const volume of copied) {
    await snapshotIfOnlyCopy(store, volume, REMOVED_LABEL, { signal });
    if (inDocker.includes(volume))
      await removeSavedVolume(volume, () => engine.removeVolume(volume, { signal }));
    await store.remove(volume, { signal });
  }
}

async function renameArchivedReleases(root: string, { from, to }: NameChange): Promise<void> {
  for (const archive of await listArchivedReleases(root, from)) {
    const deployId = basename(archive).slice(from.length + 1);
    const target = join(dirname(archive), releaseDirectoryName(to, deployId));
    await rm(target, { recursive: true, force: true });
    await renamePath(archive, target);
  }
}

async function renamePushedCopies({ pushed }: PushedCopyDeps, names: Record<string, string>): Promise<void> {
  for (const [from, to] of Object.entries(names)) {
    if (!(await pathExists(pushed.pathOf(from)))) continue;
    // A push under the new name has arrived since the commit.
    if (await pathExists(pushed.pathOf(to))) await pushed.remove(from);
    else await renamePath(pushed.pathOf(from), pushed.pathOf(to));
  }
}
