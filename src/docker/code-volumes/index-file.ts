// A volume with code records which release's files it has. Its snapshots thus describe themselves, and can be
// brought to any other release.
import { rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import type { ByteString } from '../../lib/file-copy/entries.ts';
import { readIfExists, writeIfChanged } from '../../lib/files.ts';
import { readJson } from '../../lib/json.ts';
import { type CodeListing, EMPTY_LISTING, isPlainPath } from './listing.ts';

const INDEX_FILE = 'release.json';
const UNFINISHED_FILE = 'unfinished.json';

const pathSchema = z.string().refine(isPlainPath);

const indexSchema = z.object({
  id: z.string().regex(/^[0-9a-f]*$/),
  data: z.array(pathSchema),
  disposable: z.array(pathSchema),
  /** The path, and the fields of its `CodeEntry`. */
  entries: z.array(z.tuple([pathSchema, z.string(), z.string(), z.string().optional()])),
});

const unfinishedSchema = z.object({
  /** The ID of the listing that the update was applying. */
  id: z.string().regex(/^[0-9a-f]*$/),
  /** The paths that it may have changed, each with the IDs of the contents that it may have written. */
  paths: z.array(z.tuple([pathSchema, z.array(z.string())])),
});

/** The release files in a volume. */
export interface CodeState extends CodeListing {
  /** Set if an update was interrupted. */
  unfinished?: { id: string; paths: ReadonlyMap<ByteString, readonly string[]> } | undefined;
}

async function readStored<Stored>(file: string, schema: z.ZodType<Stored>): Promise<Stored | undefined> {
  const text = await readIfExists(file);
  const stored = text === undefined ? undefined : readJson(text, schema);
  if (text === undefined || stored !== undefined) return stored;
  throw new CoveyError('invalid', `${file} is damaged.`, {
    hint: "Restore a snapshot of the volume. Or remove the file, so that the next deploy treats every file that differs from the release as the app's.",
  });
}

/** Errors: `invalid` if the volume's record is damaged. */
export async function readCodeState(volumeDir: string): Promise<CodeState> {
  const index = await readStored(posix.join(volumeDir, INDEX_FILE), indexSchema);
  const unfinished = await readStored(posix.join(volumeDir, UNFINISHED_FILE), unfinishedSchema);
  const entries = index?.entries.map(
    ([path, id, access, convertedId]) => [path, { id, access, convertedId }] as const,
  );
  return {
    ...(index ? { ...index, entries: new Map(entries) } : EMPTY_LISTING),
    unfinished: unfinished && { id: unfinished.id, paths: new Map(unfinished.paths) },
  };
}

export async function recordUnfinishedUpdate(
  volumeDir: string,
  { id, paths }: NonNullable<CodeState['unfinished']>,
): Promise<void> {
  const text = JSON.stringify({ id, paths: [...paths] });
  await writeIfChanged(posix.join(volumeDir, UNFINISHED_FILE), text, { sync: true });
}

/** The files must be on disk by now. */
export async function recordListing(volumeDir: string, listing: CodeListing): Promise<void> {
  const { id, data, disposable } = listing;
  const entries = Array.from(listing.entries, ([path, { id: blob, access, convertedId }]) =>
    convertedId === undefined ? [path, blob, access] : [path, blob, access, convertedId],
  );
  const text = JSON.stringify({ id, data, disposable, entries });
  await writeIfChanged(posix.join(volumeDir, INDEX_FILE), text, { sync: true });
  await rm(posix.join(volumeDir, UNFINISHED_FILE), { force: true });
}
