import { z } from 'zod';
import type { MountAccess } from '../../docker/mount-access.ts';
import { fillFromSource } from './data-parts.ts';
import { createFilledVolume, filledVolumeSchema, removeFilledVolumes } from './filled-volumes.ts';
import { defineNodeStep } from './kind.ts';
import type { VolumeDeps } from './volume-undo.ts';

/**
 * Creates new volumes from directories and files of the release. An existing volume is never changed. Undo:
 * removes the volumes, so that the next attempt fills them again.
 */
export const seedStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('seed'),
    folder: z.string(),
    volumes: z.array(filledVolumeSchema.required({ seed: true })),
    isTenant: z.boolean(),
  }),
  run: async (
    { store, mountAccess }: VolumeDeps & { mountAccess: MountAccess },
    { folder, volumes, isTenant },
    { signal, report },
  ) => {
    for (const volume of volumes) {
      report(volume.name);
      const seeding = { releaseDir: folder, isTenant, mountAccess };
      await createFilledVolume(
        store,
        volume,
        (into) => fillFromSource(seeding, volume, into, signal),
        signal,
      );
    }
  },
  undo: (deps, { volumes }, _result, { signal }) => removeFilledVolumes(deps, volumes, signal),
});
