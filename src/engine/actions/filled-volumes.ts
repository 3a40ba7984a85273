import { lstat, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { dataFileSchema } from '../../app/settings/summary.ts';
import { ifExists } from '../../lib/files.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { removeAddedVolumes, type VolumeDeps } from './volume-undo.ts';

/** A volume that does not exist yet, and that a step creates with files in it. */
export const filledVolumeSchema = z.object({
  name: z.string(),
  copyOnWrite: z.boolean(),
  /** The directory of the source that fills it, relative to the release directory. */
  seed: z.string().optional(),
  /** The directories in it that have volumes of their own. They are only mount points here. */
  nested: z.array(z.string()),
  /** Set if the volume stores a single file. `seed` is then that file. */
  file: dataFileSchema.optional(),
  /** Set if the volume stores code: its root as the settings spell it, and relative to the release directory. */
  code: z.object({ path: z.string(), source: z.string() }).optional(),
});
export type FilledVolume = z.output<typeof filledVolumeSchema>;

const stagingNameOf = (volume: string) => `${volume}.filling`;

/**
 * Creates a volume with the files that `fill` writes, unless the volume exists. The files are written
 * to another volume first, so a crash cannot leave a volume that only looks complete.
 */
export async function createFilledVolume(
  store: VolumeStore,
  { name, copyOnWrite, nested }: FilledVolume,
  fill: (directory: string) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const staging = stagingNameOf(name);
  await store.remove(staging, { signal });
  if (await store.exists(name)) return;
  try {
    await store.create(staging, { copyOnWrite, signal });
    const directory = store.volumePath(staging);
    await fill(directory);
    for (const path of nested) {
      if (!(await createDirectoryInside(directory, path))) continue;
      await rm(join(directory, path), { recursive: true });
      await mkdir(join(directory, path));
    }
    await store.clone(staging, name, { signal });
  } finally {
    // This ignores the caller's signal, because the copy must also be removed after an abort.
    await store.remove(staging);
  }
}

/** Removes the volumes of an undone step, after saving them. Returns remarks for the user. */
export async function removeFilledVolumes(
  deps: VolumeDeps,
  volumes: readonly FilledVolume[],
  signal: AbortSignal,
): Promise<string[]> {
  const names = volumes.map(({ name }) => name);
  for (const name of names) await deps.store.remove(stagingNameOf(name), { signal });
  return removeAddedVolumes(deps, names, await deps.engine.volumes({ signal }), signal);
}

/**
 * Creates a directory and its parents below `root`, without following a symbolic link. Returns false
 * if a link or a file is in the way.
 */
export async function createDirectoryInside(root: string, path: string): Promise<boolean> {
  let current = root;
  for (const name of path.split('/')) {
    if (['', '.', '..'].includes(name)) return false;
    current = join(current, name);
    const found = await ifExists(lstat(current));
    if (found === undefined) await mkdir(current, { mode: 0o755 });
    else if (!found.isDirectory()) return false;
  }
  return true;
}
