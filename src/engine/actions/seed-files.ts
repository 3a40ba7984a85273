import { chmod, lchown, lstat, lutimes, readdir, realpath, rm, stat } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { numericUserOf } from '../../app/settings/data/bind-mounts.ts';
import { isPlaceholderFile } from '../../app/settings/data/classify.ts';
import { subpathOf } from '../../app/settings/data/mount-paths.ts';
import {
  RELEASE_MANIFEST_FILE,
  UPLOAD_MANIFEST_FILE,
  type UploadManifest,
  uploadManifestSchema,
} from '../../app/settings/upload-manifest.ts';
import { readPinnedModel, readReleaseFile } from '../../docker/compose/release-files.ts';
import type { NumericUser } from '../../docker/image-user.ts';
import type { MountAccess } from '../../docker/mount-access.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { isPathWithin } from '../../lib/file-copy/entries.ts';
import { ifExists } from '../../lib/files.ts';
import { parseVolumePart } from '../../lib/volume-parts.ts';
import { assertCopyable } from '../../volumes/copy.ts';
import { createDirectoryInside, type FilledVolume } from './filled-volumes.ts';
import { completeDataFile, copySourceFile } from './seed-data-file.ts';

type ManifestEntry = UploadManifest['entries'][number];

export interface SeedRequest {
  /** The release directory, which is pinned. */
  releaseDir: string;
  /** The directory to copy, relative to `releaseDir`. */
  seed: string;
  /** Set if `seed` is a single file. */
  file?: FilledVolume['file'];
  volume: string;
  /** Set if `seed` fills only this path of the volume. */
  part?: string | undefined;
  /** A tenant's files lose their setuid and setgid bits. */
  isTenant: boolean;
  mountAccess: Pick<MountAccess, 'imageUser'>;
}

const MAX_MANIFEST_BYTES = 128 * 1024 ** 2;

/**
 * Copies a directory of the source into the empty directory `into`. The files get the owners, modes
 * and times from the upload. If it has no owners, they belong to the user of the service or its image.
 * Errors: `invalid` if the directory is a link that leaves the source, `refused` if the
 * volume store is too full.
 */
export async function copySeed(request: SeedRequest, into: string, signal: AbortSignal): Promise<void> {
  const { releaseDir, seed, isTenant } = request;
  const source = request.file ? undefined : await resolveSeed(releaseDir, seed);
  const options = { signal, timeoutMs: 0 };
  if (request.file) await copySourceFile({ ...request, file: request.file }, into, signal);
  if (source !== undefined) {
    await assertCopyable(join(releaseDir, source), into, { signal });
    await runCommand('cp', ['--archive', '--reflink=auto', `${join(releaseDir, source)}/.`, into], options);
  }
  const entries = await manifestEntriesIn(releaseDir, source ?? seed);
  const hasOwners = entries.some(({ uid }) => uid !== undefined);
  const users = hasOwners ? [] : await usersOfVolume(request, signal);
  const user = users.find(({ uid }) => uid !== 0);
  if (user) await changeOwner(into, user, [], signal);
  // PostgreSQL does not initialize a directory that contains a `.gitkeep`.
  const names = await readdir(into);
  if (names.every(isPlaceholderFile))
    for (const name of names) await rm(join(into, name), { recursive: true });
  // Locally, every user could write to this data. An image that starts as root may switch to any user.
  const isForAnyUser = !hasOwners && (user === undefined || users.some(({ uid }) => uid !== user.uid));
  await applyEntries(into, isForAnyUser ? entries.map(writableByAll) : entries, {
    fileMask: isTenant ? 0o1777 : 0o7777,
    signal,
  });
  if (request.file) await completeDataFile({ ...request, file: request.file }, into);
}

/**
 * Gives root's files in a copy from a release to the user of the service, who could not write to
 * them otherwise. They stay root's if the upload has owners and a service writes as root.
 */
export async function giveCopyToUser(request: SeedRequest, into: string, signal: AbortSignal): Promise<void> {
  const users = await usersOfVolume(request, signal);
  const user = users.find(({ uid }) => uid !== 0);
  if (user === undefined) return;
  const hasOwners = (await manifestEntriesIn(request.releaseDir, request.seed)).some(
    ({ uid }) => uid !== undefined,
  );
  if (!hasOwners || users.every(({ uid }) => uid !== 0)) await changeOwner(into, user, ['--from=+0'], signal);
}

const changeOwner = (root: string, { uid, gid }: NumericUser, flags: string[], signal: AbortSignal) =>
  runCommand('chown', ['--recursive', '--no-dereference', ...flags, `+${uid}:+${gid}`, root], {
    signal,
    timeoutMs: 0,
  });

/** Returns the real path of the directory relative to the release, or undefined if it is missing. */
async function resolveSeed(releaseDir: string, seed: string): Promise<string | undefined> {
  const real = await ifExists(realpath(join(releaseDir, seed)));
  if (real === undefined) return undefined;
  const inside = subpathOf(await realpath(releaseDir), real);
  if (inside === undefined || inside.split('/').includes('.git') || !(await stat(real)).isDirectory())
    throw new CoveyError(
      'invalid',
      `Cannot fill a volume from ${seed}: it is not a directory of the source.`,
      {
        hint: 'Replace the link or the file by a directory.',
      },
    );
  return inside;
}

/** Returns the users of the services that write to a volume, or else of those that read it. */
async function usersOfVolume(
  { releaseDir, volume, part = '', mountAccess }: SeedRequest,
  signal: AbortSignal,
): Promise<NumericUser[]> {
  const { services = {}, volumes } = (await readPinnedModel(releaseDir)) ?? {};
  const around = Object.values(services).flatMap((service) =>
    (service.volumes ?? []).flatMap((mount) => {
      const mounted = parseVolumePart(volumes?.[mount.source ?? '']?.name ?? '');
      const shows = mounted.volume === volume && isPathWithin(mounted.part, part);
      return shows ? { service, isWriter: !mount.read_only, isOwn: mounted.part === part } : [];
    }),
  );
  // A service that mounts the path itself comes first, because the first user becomes the owner.
  const mounting = around.toSorted((one, other) => Number(other.isOwn) - Number(one.isOwn));
  const writers = mounting.filter(({ isWriter }) => isWriter);
  const users: NumericUser[] = [];
  for (const { service } of writers.length > 0 ? writers : mounting) {
    const options = {
      user: service.user ? `${service.user}` : undefined,
      name: `covey-user-${volume}`,
      signal,
    };
    const user = numericUserOf(service) ?? (await mountAccess.imageUser(`${service.image}`, options));
    if (user) users.push(user);
  }
  return users;
}

/** A private path stays private, because programs reject keys and databases that others can read. */
function writableByAll(entry: ManifestEntry): ManifestEntry {
  const isPublicData = entry.modified !== undefined && (entry.mode & 0o004) !== 0;
  return isPublicData ? { ...entry, mode: entry.mode | (entry.kind === 'directory' ? 0o777 : 0o666) } : entry;
}

/**
 * Returns the entries of a directory with paths relative to it, parents first. Its own path is `.`.
 * For a single file, the only entry has the file's name.
 */
async function manifestEntriesIn(releaseDir: string, directory: string): Promise<ManifestEntry[]> {
  // Only the checkout of an upload moves the manifest. A git repository may have one too.
  const text =
    (await readReleaseFile(releaseDir, RELEASE_MANIFEST_FILE, MAX_MANIFEST_BYTES)) ??
    (await readReleaseFile(releaseDir, UPLOAD_MANIFEST_FILE, MAX_MANIFEST_BYTES));
  if (text === undefined) return [];
  return parseManifest(text)
    .entries.flatMap((entry) => {
      // The checkout has already applied the entries whose names are not UTF-8.
      if (entry.bytes !== undefined) return [];
      const normal = posix.normalize(entry.path).replace(/\/$/, '');
      const itself = entry.kind === 'file' ? posix.basename(normal) : '.';
      const path = normal === directory ? itself : subpathOf(directory, normal);
      return path === undefined ? [] : [{ ...entry, path }];
    })
    .sort((one, other) => one.path.length - other.path.length);
}

function parseManifest(text: string): UploadManifest {
  try {
    return uploadManifestSchema.parse(JSON.parse(text));
  } catch (cause) {
    throw new CoveyError('invalid', `${UPLOAD_MANIFEST_FILE} in the source is not a valid list of files.`, {
      cause,
      hint: 'Remove the file from the source. `covey up` creates it for each upload.',
    });
  }
}

/** The manifest is the user's input, so no path in it is followed through a symbolic link. */
async function applyEntries(
  root: string,
  entries: readonly ManifestEntry[],
  { fileMask, signal }: { fileMask: number; signal: AbortSignal },
): Promise<void> {
  const directories = new Set(['.']);
  const ensureDirectory = async (path: string) => {
    if (!directories.has(path) && (await createDirectoryInside(root, path))) directories.add(path);
    return directories.has(path);
  };
  for (const { path, kind } of entries)
    if ((await ensureDirectory(posix.dirname(path))) && kind === 'directory') await ensureDirectory(path);
  for (const { path, mode, uid, gid, modified } of entries) {
    signal.throwIfAborted();
    const target = join(root, path);
    const found = directories.has(posix.dirname(path)) ? await ifExists(lstat(target)) : undefined;
    if (found === undefined) continue;
    // A change of the owner clears the setuid bit, so the mode is set afterwards.
    if (uid !== undefined) await lchown(target, uid, gid ?? found.gid);
    if (!found.isSymbolicLink()) await chmod(target, found.isDirectory() ? mode : mode & fileMask);
    if (modified !== undefined) await lutimes(target, new Date(modified), new Date(modified));
  }
}
