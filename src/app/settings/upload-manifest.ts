import { z } from 'zod';

/** The file in the root of an upload that lists the owners and modes that git cannot store. */
export const UPLOAD_MANIFEST_FILE = '.covey-files.json';

export const uploadManifestSchema = z.object({
  version: z.literal(1),
  entries: z.array(
    z.object({
      /** Relative to the root of the source. */
      path: z.string(),
      kind: z.enum(['file', 'directory', 'symlink']),
      /** The permission bits, including setuid, setgid and sticky. */
      mode: z.int().min(0).max(0o7777),
      /** The owner and the modification time (unix ms) are listed only within data directories. */
      uid: z.int().min(0).optional(),
      gid: z.int().min(0).optional(),
      modified: z.number().optional(),
    }),
  ),
});
export type UploadManifest = z.output<typeof uploadManifestSchema>;
