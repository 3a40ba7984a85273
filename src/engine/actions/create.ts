import { z } from 'zod';
import type { Compose } from '../../docker/compose/compose.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { lines } from './action.ts';
import { takeBack } from './containers.ts';
import type { VolumeDeps } from './given-up.ts';
import { deployment, onNode, withSnapshots } from './kind.ts';
import type { IncomingVolumeDeps } from './restore.ts';

/**
 * Creates the containers of an app before it comes from its master, so that `start` only has to
 * start them. Docker mounts volumes at that: those that are to come have provisional ones in their
 * place, which only this step may mount. Undo: removes the containers, volumes that are provisional
 * still, and new ones.
 */
export const create = onNode({
  schema: z.object({
    kind: z.literal('create'),
    ...deployment,
    /** None of them is on the node. */
    volumes: z.array(z.string()),
    /** Volume -> snapshot that it is made of; filled in from the step `from`, if one is named. */
    snapshots: z.record(z.string(), z.string()),
    from: z.string(),
    newVolumes: z.array(z.string()),
    /** update.sh may make later what is missing: so a failure is told, and no more. */
    scripted: z.boolean(),
  }),
  fill: withSnapshots,
  run: async (
    { compose, engine, store, mounts }: IncomingVolumeDeps & { compose: Compose },
    action,
    { signal, report },
  ) => {
    const { folder, project, volumes, snapshots, scripted } = action;
    const provisional = await store.provisional();
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      // What has come since the plan was made is somebody's data.
      if ((await store.exists(volume)) && !provisional.includes(volume)) continue;
      await store.restore(volume, snapshot, { provisional: true, signal });
    }
    mounts.allow(volumes);
    try {
      await compose.create(folder, project, { signal, onLine: lines(report) });
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (!scripted || code !== 'failed') throw thrown;
      report(-1, `cannot create the containers until update.sh has run: ${message}`);
      await removeAll({ engine, store }, action, signal);
    } finally {
      mounts.revoke(volumes);
    }
  },
  undo: async ({ engine, store, mounts }, action, _result, { signal }) => {
    mounts.revoke(action.volumes);
    return removeAll({ engine, store }, action, signal);
  },
});

/** What has been put in the place of a provisional volume is not ours to remove. */
async function removeAll(
  { engine, store }: VolumeDeps,
  {
    project,
    volumes,
    newVolumes,
  }: { project: string; volumes: readonly string[]; newVolumes: readonly string[] },
  signal: AbortSignal,
): Promise<string[]> {
  const provisional = (await store.provisional()).filter((volume) => volumes.includes(volume));
  return takeBack({ engine, store }, { project, newVolumes: [...provisional, ...newVolumes] }, signal);
}
