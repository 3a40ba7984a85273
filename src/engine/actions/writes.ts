import { lstat } from 'node:fs/promises';
import { posix } from 'node:path';
import { z } from 'zod';
import { releaseWritesSchema } from '../../app/release-writes.ts';
import { isSqliteName } from '../../app/settings/data/classify.ts';
import { type DataFileFormat, dataFileFormatSchema } from '../../app/settings/settings.ts';
import { unprotectedWritesError } from '../../cluster/release-writes.ts';
import { escapesDirectory } from '../../docker/compose/checkout.ts';
import { releaseDirsInUse } from '../../docker/compose/kept-mounts.ts';
import { readReleaseSettings } from '../../docker/compose/release-settings.ts';
import { readDatabaseFormat } from '../../docker/compose/settings/source-files.ts';
import { findReleaseWrites } from '../../docker/release-writes.ts';
import { ifExists } from '../../lib/files.ts';
import { assertReleaseDir } from '../../lib/release-dirs.ts';
import { defineNodeStep, serviceSubsetSchema } from './kind.ts';

export const writesResult = z.object({
  /** Absent if no container can write to the release directory. */
  writes: releaseWritesSchema.optional(),
  /** The format of each path in `except` that is a regular file in the release directory. */
  files: z.record(z.string(), dataFileFormatSchema),
});

/**
 * Finds the files that an app has written into its running release. Result: `writesResult`.
 * Errors: `refused` if `rejectsFor` is set and there are any.
 */
export const writesStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('writes'),
    folder: z.string(),
    /** The paths that the operation copies into volumes, or that are disposable. */
    except: z.array(z.string()),
    /** The services that keep running, and therefore keep their files. */
    kept: serviceSubsetSchema,
    /** The name of the app. */
    rejectsFor: z.string().optional(),
  }),
  run: async ({ deployRoot }: { deployRoot: string }, { folder, except, kept, rejectsFor }, { signal }) => {
    assertReleaseDir(deployRoot, folder);
    const writes = await findReleaseWrites(folder, except, signal, kept);
    if (rejectsFor !== undefined && writes?.paths.length) throw unprotectedWritesError(rejectsFor, writes);
    const files: Record<string, DataFileFormat> = {};
    for (const dir of await releaseDirsInUse(folder)) Object.assign(files, await formatsOfFiles(dir, except));
    return { writes, files };
  },
  undo: null,
});

async function formatsOfFiles(
  releaseDir: string,
  paths: readonly string[],
): Promise<Record<string, DataFileFormat>> {
  const project = (await readReleaseSettings(releaseDir))?.settings.path ?? '';
  const formats: Record<string, DataFileFormat> = {};
  for (const path of paths) {
    const relative = posix.join(project, path);
    const file = posix.join(releaseDir, relative);
    if ((await escapesDirectory(releaseDir, relative)) || !(await ifExists(lstat(file)))?.isFile()) continue;
    formats[path] = (await readDatabaseFormat(file)) ?? (isSqliteName(path) ? 'sqlite' : 'other');
  }
  return formats;
}
