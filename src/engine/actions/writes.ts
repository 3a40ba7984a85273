import { z } from 'zod';
import { findReleaseWrites, unprotectedWritesError } from '../../docker/release-writes.ts';
import { assertReleaseDir } from '../../lib/release-dirs.ts';
import { defineNodeStep, serviceSubsetSchema } from './kind.ts';

export const writesResult = z.object({
  /** Absent if no container can write to the release directory. */
  writes: z.object({ paths: z.array(z.string()) }).optional(),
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
    const paths = await findReleaseWrites(folder, except, signal, kept);
    if (rejectsFor !== undefined && paths?.length) throw unprotectedWritesError(rejectsFor, paths);
    // A coordinator of 0.5.0 requires `replaced` and `files`.
    return { writes: paths && { paths, replaced: [] }, files: {} };
  },
  undo: null,
});
