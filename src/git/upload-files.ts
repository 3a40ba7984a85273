import { chmod, lchown, lstat, mkdir, readFile, rename } from 'node:fs/promises';
import path from 'node:path';
import {
  RELEASE_MANIFEST_FILE,
  UPLOAD_MANIFEST_FILE,
  type UploadManifest,
  uploadManifestSchema,
} from '../app/settings/upload-manifest.ts';
import { mapInBatches } from '../lib/batches.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists } from '../lib/files.ts';

/** Several times the size of the manifest of the largest upload. */
const MAX_MANIFEST_BYTES = 64_000_000;

/** The highest user or group ID. The next value means "unchanged" to the kernel. */
const MAX_OWNER_ID = 2 ** 32 - 2;

type ManifestEntry = UploadManifest['entries'][number];

const invalidManifestError = (reason: string, cause?: unknown): CoveyError =>
  new CoveyError('invalid', `${UPLOAD_MANIFEST_FILE} in the upload is invalid: ${reason}.`, {
    cause,
    hint: 'Upload the directory again with `covey up`.',
  });

/**
 * Gives a new checkout of an upload the empty directories, modes and owners of its manifest. The
 * manifest is not trusted: no link is followed, and setuid and setgid are never set.
 * Errors: `invalid`.
 */
export async function applyUploadManifest(dir: string): Promise<void> {
  const { entries, root } = await readManifest(dir);
  const onDisk = (relative: string) => Buffer.concat([Buffer.from(dir), Buffer.from(relative, 'latin1')]);
  const directories = new Set<string>();

  async function ensureDirectory(relative: string): Promise<void> {
    if (relative === '' || directories.has(relative)) return;
    await ensureDirectory(relative.slice(0, relative.lastIndexOf('/')));
    const stats = await ifExists(lstat(onDisk(relative)));
    if (stats === undefined) {
      await mkdir(onDisk(relative));
      await chmod(onDisk(relative), 0o755); // Override the umask.
    } else if (!stats.isDirectory()) {
      throw invalidManifestError(`${JSON.stringify(relative.slice(1))} is not a directory`);
    }
    directories.add(relative);
  }

  const changes: [Buffer, ManifestEntry][] = [];
  for (const entry of entries.filter(({ kind }) => kind !== 'symlink')) {
    const relative = `/${validatedPath(entry)}`;
    const isDirectory = entry.kind === 'directory';
    await ensureDirectory(isDirectory ? relative : relative.slice(0, relative.lastIndexOf('/')));
    changes.push([onDisk(relative), entry]);
  }
  const files = changes.filter(([, { kind }]) => kind === 'file');
  await mapInBatches(files, async ([file, entry]) => {
    if (!(await ifExists(lstat(file)))?.isFile())
      throw invalidManifestError(`${JSON.stringify(entry.path)} is not a file`);
  });
  // Change the content before its directory, which may become inaccessible.
  await mapInBatches(files, ([file, entry]) => applyEntry(file, entry));
  for (const [file, entry] of changes.reverse())
    if (entry.kind === 'directory') await applyEntry(file, entry);
  // A private root would lock out the other users of a container.
  if (root) await applyEntry(onDisk(''), { ...root, path: '', kind: 'directory', mode: root.mode | 0o755 });
}

/**
 * Moves the manifest into `.git`, and lets only root read the names and contents that are stored
 * there. `.git` itself stays readable, because a tmpfs that covers it gets its mode.
 */
export async function restrictUploadRepository(dir: string): Promise<void> {
  const manifest = path.join(dir, RELEASE_MANIFEST_FILE);
  await ifExists(rename(path.join(dir, UPLOAD_MANIFEST_FILE), manifest));
  await ifExists(chmod(manifest, 0o600));
  await chmod(path.join(dir, '.git', 'index'), 0o600);
  await chmod(path.join(dir, '.git', 'objects'), 0o700);
}

async function readManifest(dir: string): Promise<Omit<UploadManifest, 'version'>> {
  const file = path.join(dir, UPLOAD_MANIFEST_FILE);
  const stats = await ifExists(lstat(file));
  if (stats === undefined) return { entries: [] };
  if (!stats.isFile()) throw invalidManifestError('it is not a regular file');
  if (stats.size > MAX_MANIFEST_BYTES) throw invalidManifestError('it is too large');
  const text = await readFile(file, 'utf8');
  try {
    return uploadManifestSchema.parse(JSON.parse(text));
  } catch (cause) {
    throw invalidManifestError('it does not have the format of version 1', cause);
  }
}

/** Returns the path with one character for each byte. */
function validatedPath({ path: text, bytes }: ManifestEntry): string {
  const relative = (bytes === undefined ? Buffer.from(text) : Buffer.from(bytes, 'base64')).toString(
    'latin1',
  );
  const isUnsafe = (segment: string) => /^(\.{0,2}|\.git)$/i.test(segment) || segment.includes('\0');
  if (relative.split('/').some(isUnsafe))
    throw invalidManifestError(`${JSON.stringify(text)} is not a path in the upload`);
  return relative;
}

/**
 * A path without an owner belongs to root, so it is made readable for every user of a container.
 */
async function applyEntry(file: Buffer, { kind, mode, uid, gid }: ManifestEntry): Promise<void> {
  const canChangeOwner = process.getuid?.() === 0;
  const hasOwner =
    canChangeOwner && uid !== undefined && gid !== undefined && Math.max(uid, gid) <= MAX_OWNER_ID;
  if (hasOwner) await lchown(file, uid, gid);
  const isExecutable = kind === 'directory' || (mode & 0o100) !== 0;
  const readable = isExecutable ? 0o555 : 0o444;
  await chmod(file, (mode & (kind === 'directory' ? 0o1777 : 0o777)) | (hasOwner ? 0 : readable));
}
