import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { access, type FileHandle, mkdir, open, readlink, realpath, rmdir, statfs } from 'node:fs/promises';
import path from 'node:path';
import { runCommand } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { hasCode } from '../lib/files.ts';
import {
  type BtrfsOptions,
  createSubvolume,
  deleteSubvolume,
  hasNestedSubvolumes,
  isSubvolume,
  snapshotSubvolume,
  subvolumesIn,
} from './btrfs.ts';
import { btrfsIoctl } from './btrfs-ioctl.ts';
import { disableCopyOnWrite } from './transfer/copy-on-write.ts';

/** The inode number of the empty directory that stands in for a nested subvolume in a snapshot. */
const PLACEHOLDER_INODE = 2;

/** A copy fails if nested subvolumes are moved during each of this many attempts. */
const MAX_ATTEMPTS = 5;

/**
 * Creates a writable snapshot of `source` in which nested subvolumes are directories. The copies
 * share their data with the originals, but every nested file has to be visited. An error may leave
 * something at `copy`.
 * Errors: those of `snapshotSubvolume`, and `conflict` if the nested subvolumes keep moving.
 */
export async function copyWithNested(
  source: string,
  copy: string,
  options: BtrfsOptions = {},
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    await snapshotSubvolume(source, copy, { ...options, readonly: false });
    if (!(await hasNestedSubvolumes(source, options))) return;
    const live = Buffer.from(await realpath(source));
    if (await fillPlaceholders({ live, snapshot: copy, filled: Buffer.from(copy), copy }, options)) return;
    if (attempt === MAX_ATTEMPTS) {
      throw new CoveyError(
        'conflict',
        `Cannot copy ${source}: its nested subvolumes keep moving during the copy.`,
        {
          hint: 'Try again with the app stopped. `covey snapshot create APP --stop` stops it only while the snapshot is taken.',
        },
      );
    }
    await deleteSubvolume(copy, options);
  }
}

/**
 * Like `copyWithNested`, but read-only and atomic. An intermediate copy, if needed, is at
 * `staging`.
 */
export async function snapshotWithNested(
  source: string,
  target: string,
  staging: string,
  options: BtrfsOptions = {},
): Promise<void> {
  if (!(await hasNestedSubvolumes(source, options)))
    return snapshotSubvolume(source, target, { ...options, readonly: true });
  if (await isSubvolume(staging)) await deleteSubvolume(staging, options);
  try {
    await copyWithNested(source, staging, options);
    // Creating the snapshot also writes all of the copy's data to disk.
    await snapshotSubvolume(staging, target, { ...options, readonly: true });
  } finally {
    // This ignores the caller's signal, because the copy must also be removed after an abort.
    if (await isSubvolume(staging)) await deleteSubvolume(staging);
  }
}

/**
 * Checks that `copyDirectoryToSubvolume` can copy all of a directory to the file system of
 * `target`. Errors: `refused` if the copy would need more than half of the free space, or would be
 * incomplete.
 */
export async function assertCopyable(
  directory: string,
  target: string,
  { signal }: BtrfsOptions,
): Promise<void> {
  await access(directory);
  // Both programs exit with 1 if a running app deletes a file. Unreadable files fail the copy.
  const runOptions = { signal, timeoutMs: 0, accept: [0, 1] };
  const bytes = Number.parseInt(
    (await runCommand('du', ['--summarize', '--block-size=1', directory], runOptions)).stdout,
    10,
  );
  const { bavail, bsize } = await statfs(target);
  if (2 * bytes > bavail * bsize)
    throw new CoveyError(
      'refused',
      `A copy of ${directory} would use more than half of the free space in the volume store.`,
      { hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.' },
    );
  const devices = new Set<string>();
  const onLine = (line: string) => {
    if (/^\d+$/.test(line)) devices.add(line);
  };
  await runCommand('find', [directory, '-xdev', '-type', 'd', '-printf', '%D\\n'], { ...runOptions, onLine });
  if (devices.size > 1)
    throw new CoveyError(
      'refused',
      `${directory} contains a mount or a subvolume, which a copy would leave out.`,
    );
}

/**
 * Copies a directory from any file system into a new subvolume. An error may leave something at
 * `copy`. Errors: those of `assertCopyable`.
 */
export async function copyDirectoryToSubvolume(
  directory: string,
  copy: string,
  { signal, copyOnWrite = true }: BtrfsOptions & { copyOnWrite?: boolean | undefined },
): Promise<void> {
  await assertCopyable(directory, path.dirname(copy), { signal });
  await createSubvolume(copy, { signal });
  if (!copyOnWrite) await disableCopyOnWrite(copy, signal);
  const args = ['--archive', '--reflink=auto', '--one-file-system', `${directory}/.`, copy];
  await runCommand('cp', args, { signal, timeoutMs: 0 });
}

/** Maps the name of each volume that has nested subvolumes to their paths in the volume. */
export async function listNestedSubvolumes(directory: string): Promise<Map<string, string[]>> {
  const found = new Map<string, string[]>();
  for (const { hasNested, path: volumePath } of await subvolumesIn(directory))
    if (hasNested)
      found.set(path.basename(volumePath), await btrfsIoctl('nested', volumePath, [], undefined));
  return found;
}

interface FillPaths {
  /**
   * The real path of the source. It is a buffer because names may contain any bytes. For the same
   * reason, commands receive open directories instead of paths.
   */
  live: Buffer;
  /** A snapshot of the source. Its placeholder directories show which subvolumes are missing. */
  snapshot: string;
  filled: Buffer;
  copy: string;
}

/** Copies the nested subvolumes. Returns false if one was moved or removed since the snapshot. */
async function fillPlaceholders(paths: FillPaths, options: BtrfsOptions): Promise<boolean> {
  const { live, snapshot, filled, copy } = paths;
  const findArgs = [
    '-xdev',
    '-mindepth',
    '1',
    '-type',
    'd',
    '-inum',
    `${PLACEHOLDER_INODE}`,
    '-printf',
    '%P\\0',
  ];
  const { signal } = options;
  const found = await runCommand('find', [snapshot, ...findArgs], {
    signal,
    timeoutMs: 0,
    encoding: 'latin1',
  });
  for (const name of found.stdout.split('\0').slice(0, -1)) {
    const inside = (directory: Buffer) => Buffer.concat([directory, Buffer.from(`/${name}`, 'latin1')]);
    if (!(await fillPlaceholder({ live: inside(live), filled: inside(filled), copy }, options))) return false;
  }
  return true;
}

async function fillPlaceholder(
  { live, filled, copy }: Omit<FillPaths, 'snapshot'>,
  { signal }: BtrfsOptions,
): Promise<boolean> {
  await using from = await openDirectory(live);
  // A container that writes to the volume may have inserted a symbolic link into the path.
  if (!from || !(await readlink(linkTo(from), 'buffer')).equals(live)) return false;
  await rmdir(filled);
  await mkdir(filled);
  // The source itself has an empty placeholder here, because it came from an incomplete snapshot.
  if ((await from.stat()).ino === PLACEHOLDER_INODE) return true;
  await using to = await open(filled, DIRECTORY_FLAGS);
  const snapshot = path.join(copy, `.covey-${randomUUID()}`);
  await snapshotSubvolume(`${linkTo(from)}/`, snapshot, { readonly: true, signal });
  const args = ['--archive', '--reflink=auto', `${snapshot}/.`, `${linkTo(to)}/`];
  await runCommand('cp', args, { signal, timeoutMs: 0 });
  const isFilled = await fillPlaceholders({ live, snapshot, filled, copy }, { signal });
  await deleteSubvolume(snapshot, { signal });
  return isFilled;
}

const DIRECTORY_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

/**
 * Returns a link to an open directory. With a trailing slash, commands treat it as the directory.
 */
const linkTo = ({ fd }: FileHandle) => `/proc/${process.pid}/fd/${fd}`;

async function openDirectory(directory: Buffer): Promise<FileHandle | undefined> {
  try {
    return await open(directory, DIRECTORY_FLAGS);
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT', 'ENOTDIR', 'ELOOP')) return undefined;
    throw thrown;
  }
}
