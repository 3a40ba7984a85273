import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { access, type FileHandle, mkdir, open, readlink, realpath, rmdir, statfs } from 'node:fs/promises';
import path from 'node:path';
import { run } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { hasCode } from '../lib/files.ts';
import {
  type BtrfsOptions,
  createSubvolume,
  deleteSubvolume,
  holdsSubvolumes,
  isSubvolume,
  snapshotSubvolume,
  subvolumesIn,
} from './btrfs.ts';
import { endCopyOnWrite } from './transfer/copy-on-write.ts';

/** Of the empty folder that a snapshot has where another subvolume lies inside. */
const HOLLOW_INODE = 2;

/** A volume whose subvolumes are moved during each of so many tries is not copied. */
const MOST_TRIES = 5;

/**
 * Makes a writable snapshot of `source` with its inner subvolumes as folders, which share their
 * data; that looks at each of their files. After an error something may be left at `copy`. Errors:
 * as `snapshotSubvolume`; `conflict` where subvolumes move all the time.
 */
export async function copyWhole(source: string, copy: string, options: BtrfsOptions = {}): Promise<void> {
  for (let tries = 1; ; tries++) {
    await snapshotSubvolume(source, copy, { ...options, readonly: false });
    if (!(await holdsSubvolumes(source, options))) return;
    const live = Buffer.from(await realpath(source));
    if (await fillHollows({ live, snapshot: copy, filled: Buffer.from(copy), copy }, options)) return;
    if (tries === MOST_TRIES) {
      throw new CoveyError(
        'conflict',
        `Cannot copy ${source}: its nested subvolumes keep moving during the copy.`,
        {
          hint: 'Try again with the app stopped. `covey snapshot APP --stop` stops it only while the snapshot is taken.',
        },
      );
    }
    await deleteSubvolume(copy, options);
  }
}

/** As `copyWhole`, but read-only and atomic. A copy is made at `staging` if it needs one. */
export async function keepWhole(
  source: string,
  target: string,
  staging: string,
  options: BtrfsOptions = {},
): Promise<void> {
  if (!(await holdsSubvolumes(source, options)))
    return snapshotSubvolume(source, target, { ...options, readonly: true });
  if (await isSubvolume(staging)) await deleteSubvolume(staging, options);
  try {
    await copyWhole(source, staging, options);
    // That also puts all of its data on the disk.
    await snapshotSubvolume(staging, target, { ...options, readonly: true });
  } finally {
    // Not under the caller's signal: an abort is just when it has to go.
    if (await isSubvolume(staging)) await deleteSubvolume(staging);
  }
}

/**
 * Checks that `copyFolder` can copy all of a directory to the filesystem of `target`. Errors:
 * `refused` if the copy would need more than half of the free space, or would be incomplete.
 */
export async function assertCopyable(
  folder: string,
  target: string,
  { signal }: BtrfsOptions,
): Promise<void> {
  await access(folder);
  // Both programs exit with 1 if a running app deletes a file. Unreadable files fail the copy.
  const long = { signal, timeoutMs: 0, accept: [0, 1] };
  const bytes = Number.parseInt(
    (await run('du', ['--summarize', '--block-size=1', folder], long)).stdout,
    10,
  );
  const { bavail, bsize } = await statfs(target);
  if (2 * bytes > bavail * bsize)
    throw new CoveyError(
      'refused',
      `A copy of ${folder} would use more than half of the free space in the volume store.`,
      { hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.' },
    );
  const devices = new Set<string>();
  const onLine = (line: string) => {
    if (/^\d+$/.test(line)) devices.add(line);
  };
  await run('find', [folder, '-xdev', '-type', 'd', '-printf', '%D\\n'], { ...long, onLine });
  if (devices.size > 1)
    throw new CoveyError(
      'refused',
      `${folder} contains a mount or a subvolume, which a copy would leave out.`,
    );
}

/**
 * Makes a subvolume of what a folder of any filesystem holds. After an error something may be left
 * at `copy`. Errors: as `assertCopyable`.
 */
export async function copyFolder(
  folder: string,
  copy: string,
  { signal, copyOnWrite = true }: BtrfsOptions & { copyOnWrite?: boolean | undefined },
): Promise<void> {
  await assertCopyable(folder, path.dirname(copy), { signal });
  await createSubvolume(copy, { signal });
  if (!copyOnWrite) await endCopyOnWrite(copy, signal);
  const all = ['--archive', '--reflink=auto', '--one-file-system', `${folder}/.`, copy];
  await run('cp', all, { signal, timeoutMs: 0 });
}

/** Volumes with subvolumes inside of them: name -> their paths inside. */
export async function innerSubvolumes(folder: string): Promise<Map<string, string[]>> {
  const list = async (...args: string[]) => (await run('btrfs', ['subvolume', 'list', ...args])).stdout;
  const holders = new Set(
    [...(await list(folder)).matchAll(/^ID \d+ gen \d+ top level (\d+) /gm)].map(([, id]) => Number(id)),
  );
  const found = new Map<string, string[]>();
  for (const { id, path: holder } of await subvolumesIn(folder)) {
    if (!holders.has(id)) continue;
    // Names may look like such lines, so it is asked itself.
    const names = (await list('-o', holder)).split(/(?:^|\n)ID \d+ gen \d+ top level \d+ path /).slice(1);
    const inside = `/${path.basename(folder)}/${path.basename(holder)}/`;
    const inner = names.map((name) => `/${name}`.split(inside).slice(1).join(inside));
    if (inner.length > 0) found.set(path.basename(holder), inner);
  }
  return found;
}

interface Filling {
  /** Its real path. Names may be any bytes, so it is a buffer, and commands get open folders. */
  live: Buffer;
  /** A snapshot of that, whose hollows say what is missing. */
  snapshot: string;
  filled: Buffer;
  copy: string;
}

/** False: a subvolume was moved or removed since the snapshot. */
async function fillHollows(filling: Filling, options: BtrfsOptions): Promise<boolean> {
  const { live, snapshot, filled, copy } = filling;
  const hollows = ['-xdev', '-mindepth', '1', '-type', 'd', '-inum', `${HOLLOW_INODE}`, '-printf', '%P\\0'];
  const { signal } = options;
  const found = await run('find', [snapshot, ...hollows], { signal, timeoutMs: 0, encoding: 'latin1' });
  for (const name of found.stdout.split('\0').slice(0, -1)) {
    const inside = (folder: Buffer) => Buffer.concat([folder, Buffer.from(`/${name}`, 'latin1')]);
    if (!(await fill({ live: inside(live), filled: inside(filled), copy }, options))) return false;
  }
  return true;
}

async function fill(
  { live, filled, copy }: Omit<Filling, 'snapshot'>,
  { signal }: BtrfsOptions,
): Promise<boolean> {
  await using from = await openFolder(live);
  // Whoever writes to the volume may have put a link in the way.
  if (!from || !(await readlink(linkTo(from), 'buffer')).equals(live)) return false;
  await rmdir(filled);
  await mkdir(filled);
  // It came with a snapshot that was not whole, and is empty there too.
  if ((await from.stat()).ino === HOLLOW_INODE) return true;
  await using to = await open(filled, FOLDER);
  const snapshot = path.join(copy, `.covey-${randomUUID()}`);
  await snapshotSubvolume(`${linkTo(from)}/`, snapshot, { readonly: true, signal });
  const all = ['--archive', '--reflink=auto', `${snapshot}/.`, `${linkTo(to)}/`];
  await run('cp', all, { signal, timeoutMs: 0 });
  const isFilled = await fillHollows({ live, snapshot, filled, copy }, { signal });
  await deleteSubvolume(snapshot, { signal });
  return isFilled;
}

const FOLDER = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

/** A link to an open folder; with a slash behind it a path that commands take for the folder. */
const linkTo = ({ fd }: FileHandle) => `/proc/${process.pid}/fd/${fd}`;

async function openFolder(folder: Buffer): Promise<FileHandle | undefined> {
  try {
    return await open(folder, FOLDER);
  } catch (thrown) {
    if (['ENOENT', 'ENOTDIR', 'ELOOP'].some((code) => hasCode(thrown, code))) return undefined;
    throw thrown;
  }
}
