import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';

const MAX_TEXT_CHARS = 300;
const text = z.string().max(MAX_TEXT_CHARS).default('');

/** A directory from which an app was uploaded. A field is empty if it is unknown. */
export const uploadOriginSchema = z.looseObject({
  host: text,
  /** A digest of the machine's ID, because host names such as `ubuntu` are common. */
  machine: text,
  /** The absolute path on that machine. */
  directory: text,
  /** A digest of the directory's inode and creation time, which survive a rename. */
  inode: text,
  /** The host and the path of the git remote, without credentials. */
  remote: text,
  /** The directory's path in its git repository, which is `.` for the root. */
  prefix: text,
  /** The repository's first commit and its current one. */
  first: text,
  head: text,
  /** A digest of the names and the contents of the uploaded files, without data. */
  files: text,
  /** A digest of the names of those that are executable. Releases of 0.5.0 do not have it. */
  executables: z.string().max(MAX_TEXT_CHARS).optional(),
});
export type UploadOrigin = z.output<typeof uploadOriginSchema>;

/** The origins are stored with each release, in Consul. */
export const MAX_UPLOAD_ORIGINS = 4;

/** @throws CoveyError `invalid` if a limit is exceeded */
export function parseUploadOrigins(origins: readonly object[]): UploadOrigin[] {
  const { data } = z.array(uploadOriginSchema).max(MAX_UPLOAD_ORIGINS).safeParse(origins);
  if (data) return data;
  throw new CoveyError('invalid', 'The origins of the upload are not valid.', {
    hint: `Send at most ${MAX_UPLOAD_ORIGINS} origins, with at most ${MAX_TEXT_CHARS} characters in each field.`,
  });
}

/** Shortens a field to its limit. The end of a path is its most specific part. */
export const originText = (value: string): string => value.slice(-MAX_TEXT_CHARS);
