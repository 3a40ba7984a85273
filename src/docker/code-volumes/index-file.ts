// A volume with code records which release's files it has. Its snapshots thus describe themselves, and can be
// brought to any other release.
import { hash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { z } from 'zod';
import { createBriefCache } from '../../lib/brief-cache.ts';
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

function parseStored<Stored>(file: string, text: string, schema: z.ZodType<Stored>): Stored {
  const stored = readJson(text, schema);
  if (stored !== undefined) return stored;
  throw new CoveyError('invalid', `${file} is damaged.`, {
    hint: "Restore a snapshot of the volume. Or remove the file, so that the next deploy treats every file that differs from the release as the app's.",
  });
}

/** The parsed indexes by the hash of their text. A deploy reads the same one in several steps. */
const indexes = createBriefCache<CodeListing>(4, 5 * 60_000);

async function readIndex(file: string): Promise<CodeListing> {
  const text = await readIfExists(file);
  if (text === undefined) return EMPTY_LISTING;
  const key = hash('sha256', text);
  const cached = indexes.get(key);
  if (cached) return cached;
  const index = parseStored(file, text, indexSchema);
  const entries = index.entries.map(
    ([path, id, access, convertedId]) => [path, { id, access, convertedId }] as const,
  );
  return indexes.set(key, { ...index, entries: new Map(entries) });
}

/** Errors: `invalid` if the volume's record is damaged. */
export async function readCodeState(volumeDir: string): Promise<CodeState> {
  const index = await readIndex(posix.join(volumeDir, INDEX_FILE));
  const file = posix.join(volumeDir, UNFINISHED_FILE);
  const text = await readIfExists(file);
  const unfinished = text === undefined ? undefined : parseStored(file, text, unfinishedSchema);
  return { ...index, unfinished: unfinished && { id: unfinished.id, paths: new Map(unfinished.paths) } };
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
  indexes.set(hash('sha256', text), { id, data, disposable, entries: listing.entries });
  await rm(posix.join(volumeDir, UNFINISHED_FILE), { force: true });
}
