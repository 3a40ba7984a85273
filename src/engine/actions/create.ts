import { z } from 'zod';
import { assignFixedAddresses } from '../../docker/addresses/fixed-addresses.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createLineReporter } from './action.ts';
import { undoReleaseStart } from './containers.ts';
import { defineNodeStep, fillSnapshots, releaseLocationFields } from './kind.ts';
import type { IncomingVolumeDeps } from './restore.ts';
import type { VolumeDeps } from './volume-undo.ts';

/**
 * Creates an app's containers before the app moves here, so that `start` only has to start them.
 * Docker mounts volumes when it creates a container, so provisional volumes replace those that have
 * yet to arrive. Only this step may mount them.
 *
 * Undo: removes the containers, the volumes that are still provisional, and the new volumes.
 */
export const createStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('create'),
    ...releaseLocationFields,
    /** The volumes that will arrive. None of them exists on the node yet. */
    volumes: z.array(z.string()),
    /** Volume -> the snapshot to create it from. Filled in from the step `from`, if that is set. */
    snapshots: z.record(z.string(), z.string()),
    from: z.string(),
    newVolumes: z.array(z.string()),
    /** update.sh may still create missing files, so a failure is only reported. */
    scripted: z.boolean(),
  }),
  fill: fillSnapshots,
  run: async (
    { compose, engine, store, mounts }: IncomingVolumeDeps & { compose: Compose },
    action,
    { signal, report },
  ) => {
    const { folder, project, volumes, snapshots, scripted } = action;
    const provisional = await store.provisional();
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      // A volume that has appeared since the plan was made contains real data.
      if ((await store.exists(volume)) && !provisional.includes(volume)) continue;
      await store.restore(volume, snapshot, { provisional: true, signal });
    }
    mounts.allow(volumes);
    try {
      await compose.create(folder, project, { signal, onLine: createLineReporter(report) });
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (!scripted || code !== 'failed') throw thrown;
      report(`cannot create the containers until update.sh has run: ${message}`);
      await removeCreated({ engine, store }, action, signal);
    } finally {
      mounts.revoke(volumes);
    }
    const release = { dir: folder, project, model: await readPinnedModel(folder) };
    await assignFixedAddresses(engine, release, await engine.containers({ project, signal }), signal);
  },
  undo: async ({ engine, store, mounts }, action, _result, { signal }) => {
    mounts.revoke(action.volumes);
    return removeCreated({ engine, store }, action, signal);
  },
});

/** Removes the containers and new volumes, but no volume that has replaced a provisional one. */
async function removeCreated(
  { engine, store }: VolumeDeps,
  {
    project,
    volumes,
    newVolumes,
  }: { project: string; volumes: readonly string[]; newVolumes: readonly string[] },
  signal: AbortSignal,
): Promise<string[]> {
  const provisional = (await store.provisional()).filter((volume) => volumes.includes(volume));
  return undoReleaseStart(
    { engine, store },
    { project, newVolumes: [...provisional, ...newVolumes] },
    signal,
  );
}
