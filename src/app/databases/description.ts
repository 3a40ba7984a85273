import { z } from 'zod';

/** A volume by its full name, or a path on the node. */
const storageFields = { type: z.enum(['volume', 'bind']), source: z.string() };

/** `subpath` is the directory in the storage that appears at `target`. It is empty for the root. */
const mountSchema = z.object({ ...storageFields, subpath: z.string(), target: z.string() });
export type DatabaseMount = z.output<typeof mountSchema>;

const locationSchema = z.object({ ...storageFields, subpath: z.string() });
export type DataLocation = z.output<typeof locationSchema>;

/** A service that runs a database server, with the facts that decide whether it can use some data. */
export const databaseSchema = z.object({
  service: z.string(),
  /** The image's name in the compose file. */
  image: z.string(),
  product: z.enum(['PostgreSQL', 'MariaDB', 'MySQL']),
  /** For PostgreSQL, the major version, such as `17` or `9.6`. For the others, the complete one. */
  version: z.string(),
  /** The node does not have the release's image yet, so the facts come from the image's name. */
  isEstimate: z.boolean(),
  /** The image upgrades older data when it starts. */
  upgradesItself: z.boolean(),
  /** The C library whose rules sort text, such as `glibc 2.36` or `musl`. */
  libc: z.string().optional(),
  /** The major version of ICU, which sorts text with other collations. */
  icu: z.string().optional(),
  /** The data directory in the container. */
  directory: z.string(),
  /** The writable mounts. */
  mounts: z.array(mountSchema),
  /** The data that the server finds on this node. */
  data: z
    .object({
      location: locationSchema,
      /** The version that has written it, in the form of the server's `version`. */
      version: z.string(),
      /** The size of PostgreSQL's tables and indexes. */
      bytes: z.number(),
      freeBytes: z.number(),
      hasTablespaces: z.boolean(),
      isStandby: z.boolean(),
    })
    .optional(),
});

export type Database = z.output<typeof databaseSchema>;

/** Compares versions such as `9.6` and `10.11.2`. The result is negative if the first one is older. */
export const compareVersions = (one: string, other: string): number =>
  one.localeCompare(other, 'en', { numeric: true });
