import { statfs } from 'node:fs/promises';
import { release } from 'node:os';
import { type BytePath, isWithin, lastSegment } from './byte-path.ts';

/** A path of the source that a service mounts writable, and that stays part of the release. */
export interface WritableMount {
  /** Relative to the root of the upload. */
  path: string;
  /** The path in the container. */
  target: string;
  /** The service's `user`, if it is numeric. */
  user?: FileOwner | undefined;
}

export interface FileOwner {
  uid: number;
  gid: number;
}

/** The types of the file systems through which WSL 1 and WSL 2 show Windows drives. */
const WINDOWS_DRIVE_TYPES = [0x53464846, 0x01021997];

/** WSL can also use virtiofs, which has this type like many file systems with real modes. */
const FUSE_TYPE = 0x65735546;

/** Whether a directory is on a Windows drive, on which WSL shows every file with mode 777. */
export async function isOnWindowsDrive(directory: string): Promise<boolean> {
  if (process.platform !== 'linux') return false;
  const { type } = await statfs(directory);
  return WINDOWS_DRIVE_TYPES.includes(type) || (type === FUSE_TYPE && /microsoft/i.test(release()));
}

/**
 * Whether containers on this machine are bound by the owners of a directory's files. Docker on macOS
 * and on a Windows drive lets every user of a container read and write them.
 */
export async function ownersApplyIn(directory: string): Promise<boolean> {
  return process.platform === 'linux' && !(await isOnWindowsDrive(directory));
}

/** MySQL, cron, logrotate, sshd and Elastic's Beats reject configuration that everyone can write to. */
const STRICT_TARGET = /^\/(usr\/local\/)?etc(\/|$)|\/\.ssh(\/|$)/;
const STRICT_NAME = /\.cnf$|beat[^/]*\.ya?ml$/;

/**
 * Returns the owner and the mode with which containers on a node can write to a path as they can
 * locally. Returns undefined if no writable mount contains the path.
 * @param mounts with their paths as byte paths
 */
export function writableAccessOf(
  {
    path,
    owner,
    mode,
    isDirectory,
  }: { path: BytePath; owner: FileOwner; mode: number; isDirectory: boolean },
  mounts: readonly WritableMount[],
  ownersApply: boolean,
): ({ mode: number } & Partial<FileOwner>) | undefined {
  const containing = mounts.filter((mount) => isWithin(path, mount.path));
  if (containing.length === 0) return undefined;
  if (ownersApply) return { mode, ...owner };
  const { user } = containing.find((mount) => mount.user?.uid) ?? {};
  if (user && containing.every((mount) => mount.user?.uid === user.uid)) return { mode, ...user };
  // The user is known only to the image, whose entrypoint may also switch to another one.
  const isStrict =
    (mode & 0o004) === 0 ||
    STRICT_NAME.test(lastSegment(path)) ||
    containing.some((mount) => STRICT_TARGET.test(`${mount.target}/${path.slice(mount.path.length)}`));
  return { mode: isStrict ? mode : mode | (isDirectory ? 0o777 : 0o666), ...user };
}
