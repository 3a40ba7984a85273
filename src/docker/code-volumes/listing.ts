// The files that a release has at the root of a volume with code. All paths are relative to that root.
import { hash } from 'node:crypto';
import { realpath, stat } from 'node:fs/promises';
import { posix } from 'node:path';
import { mapModelStrings, unescapeText } from '../../app/definition/model-text.ts';
import { databaseOfCompanion } from '../../app/settings/data/file-volumes.ts';
import { subpathOf } from '../../app/settings/data/mount-paths.ts';
import type { CodeVolume } from '../../app/settings/data/whole-mounts.ts';
import { type AppSummary, summaryOf } from '../../app/settings/summary.ts';
import {
  RELEASE_MANIFEST_FILE,
  UPLOAD_MANIFEST_FILE,
  uploadManifestSchema,
} from '../../app/settings/upload-manifest.ts';
import { listCheckoutFiles } from '../../git/committed-files.ts';
import { createBriefCache } from '../../lib/brief-cache.ts';
import { CoveyError } from '../../lib/errors.ts';
import { type ByteString, isPathWithin, toByteString } from '../../lib/file-copy/entries.ts';
import { ifExists, readIfExists } from '../../lib/files.ts';
import { PINNED_FILE } from '../compose/pinned.ts';
import { readPinnedModel, VALUES_LINK } from '../compose/release-files.ts';

/** A file, a symbolic link or a directory. */
interface CodeEntry {
  /** The ID of its blob in git. It is empty for a directory. */
  id: string;
  /** Changes with its mode and its owner. */
  access: string;
  /** Set if the checkout has converted the content, as for Git LFS: the ID of the result. */
  convertedId?: string | undefined;
}

export interface CodeListing {
  /** Changes with the other fields. */
  id: string;
  entries: ReadonlyMap<ByteString, CodeEntry>;
  /** The paths that no deploy changes. `entries` has nothing in them. */
  data: readonly ByteString[];
  /** The paths that the user has assigned to the release. */
  disposable: readonly ByteString[];
}

export interface ReleaseListing extends CodeListing {
  releaseDir: string;
  /** The root, relative to `releaseDir` and without links. It is empty for that directory itself. */
  source: ByteString;
  /** The size of each blob. */
  sizes: ReadonlyMap<ByteString, number>;
}

export const EMPTY_LISTING: CodeListing = { id: '', entries: new Map(), data: [], disposable: [] };

/** Whether a path is inside one of these, or is the journal of such a database. */
export const isInAny = (paths: readonly ByteString[], path: ByteString): boolean =>
  paths.some((each) => isPathWithin(each, path) || each === databaseOfCompanion(path));

/** Returns the directory that contains a path. The root is empty, and has no parent. */
export const parentOf = (path: ByteString): ByteString | undefined =>
  path === '' ? undefined : path.slice(0, Math.max(0, path.lastIndexOf('/')));

/** A deploy lists its release while it plans, so the steps that run while requests are held need not. */
const listings = createBriefCache<ReleaseListing>(4, 5 * 60_000);

const COVEY_FILES: readonly string[] = [PINNED_FILE, VALUES_LINK, UPLOAD_MANIFEST_FILE];

/**
 * Lists the files from the release's commit, and reads none of them.
 * @param summary needed if the release is not pinned
 * @throws CoveyError `invalid` if the root is a link that leaves the release
 */
export async function readReleaseListing(
  releaseDir: string,
  { path: root, source: declared }: Pick<CodeVolume, 'path' | 'source'>,
  signal: AbortSignal,
  summary?: Pick<AppSummary, 'paths' | 'disposablePaths'>,
): Promise<ReleaseListing> {
  const { paths = [], disposablePaths = [] } =
    summary ?? mapModelStrings(summaryOf(await readPinnedModel(releaseDir)), unescapeText) ?? {};
  const inside = (path: string) => [subpathOf(root, path) ?? []].flat().map(toByteString);
  const data = paths
    .filter(({ volume, protection }) => volume !== undefined && protection !== 'code')
    .flatMap(({ path }) => inside(path));
  const disposable = disposablePaths.flatMap(inside).filter((path) => !data.includes(path));
  const source = await resolveSource(releaseDir, declared);
  // A release directory never gets another commit, but a failed deploy may be repeated under the same name.
  const { ino, mtimeMs } = await stat(posix.join(releaseDir, '.git/HEAD'));
  const manifest = await readIfExists(posix.join(releaseDir, RELEASE_MANIFEST_FILE));
  const key = hash('sha256', JSON.stringify([releaseDir, ino, mtimeMs, manifest, source, data, disposable]));
  const cached = listings.get(key);
  if (cached) return cached;
  const entries = new Map<ByteString, CodeEntry>();
  const sizes = new Map<ByteString, number>();
  for (const [inRelease, { size, ...entry }] of await readSourceEntries(releaseDir, manifest, signal)) {
    if (!isPathWithin(source, inRelease)) continue;
    const path = inRelease.slice(source.length).replace(/^\//, '');
    if (isInAny(data, path)) continue;
    entries.set(path, entry);
    sizes.set(path, size);
  }
  const id = hash('sha256', JSON.stringify([[...entries], data, disposable])).slice(0, 12);
  return listings.set(key, { id, entries, data, disposable, releaseDir, source, sizes });
}

async function resolveSource(releaseDir: string, source: string): Promise<ByteString> {
  const real = await ifExists(realpath(posix.join(releaseDir, source)));
  const relative = real === undefined ? source : posix.relative(await realpath(releaseDir), real);
  if (!['..', '.git'].includes(relative.split('/')[0] ?? '')) return toByteString(relative);
  throw new CoveyError('invalid', `Cannot store ${source} in a volume: it is not a part of the source.`, {
    hint: 'Mount it with `:ro`.',
  });
}

type SourceEntries = Map<ByteString, CodeEntry & { size: number }>;

/** Returns every path of a release, with the directories. */
async function readSourceEntries(
  releaseDir: string,
  manifestText: string | undefined,
  signal: AbortSignal,
): Promise<SourceEntries> {
  const entries: SourceEntries = new Map();
  const addDirectory = (path: ByteString | undefined): void => {
    if (path === undefined || entries.has(path)) return;
    addDirectory(parentOf(path));
    entries.set(path, { id: '', access: '', size: 0 });
  };
  addDirectory('');
  for (const [path, { id, mode, size }] of await listCheckoutFiles(releaseDir, signal)) {
    if (COVEY_FILES.includes(path)) continue;
    addDirectory(parentOf(path));
    entries.set(path, { id, access: mode, size });
  }
  if (manifestText === undefined) return entries;
  const manifest = uploadManifestSchema.parse(JSON.parse(manifestText));
  const root = manifest.root ? [{ ...manifest.root, path: '', kind: 'directory', bytes: undefined }] : [];
  for (const { path: name, bytes, kind, mode, uid, gid } of [...root, ...manifest.entries]) {
    const path = toByteString(bytes === undefined ? name : Buffer.from(bytes, 'base64')).replace(/\/$/, '');
    if (kind === 'directory' && isPlainPath(path)) addDirectory(path);
    const entry = entries.get(path);
    if (entry) entry.access += ` ${mode} ${uid} ${gid}`;
  }
  return entries;
}

/** Whether a path from a file that users can influence stays below the root, and outside of `.git`. */
export const isPlainPath = (path: ByteString): boolean =>
  path === '' || path.split('/').every((name) => !['', '.', '..', '.git'].includes(name));
