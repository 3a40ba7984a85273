import { z } from 'zod';

/**
 * The file in the root of an upload that lists the owners, modes and empty directories that git
 * cannot store. An upload has no such file if there is nothing to list.
 */
export const UPLOAD_MANIFEST_FILE = '.covey-files.json';

/** The manifest's path in a release. It lists the names of data files, so no container may see it. */
export const RELEASE_MANIFEST_FILE = '.git/covey-files.json';

const accessSchema = z.object({
  /** The permission bits, including setuid, setgid and sticky. */
  mode: z.int().min(0).max(0o7777),
  /**
   * The owner is listed within data directories and writable mounts, and for paths that others cannot
   * read. Data has none if it comes from a machine on which owners do not apply, such as a Mac.
   */
  uid: z.int().min(0).optional(),
  gid: z.int().min(0).optional(),
});

export const uploadManifestSchema = z.object({
  version: z.literal(1),
  /** The root directory, if a service can write to it. */
  root: accessSchema.optional(),
  entries: z.array(
    accessSchema.extend({
      /** Relative to the root of the source. */
      path: z.string(),
      /** The exact bytes of a path that is not UTF-8, in base64. */
      bytes: z.string().optional(),
      kind: z.enum(['file', 'directory', 'symlink']),
      /** The modification time in unix milliseconds. It is listed only within data directories. */
      modified: z.number().optional(),
    }),
  ),
});
export type UploadManifest = z.output<typeof uploadManifestSchema>;
