/** The options of the rsync client that receives the files of an import or an export, or an app's last state. */
export const RSYNC_RECEIVER_OPTIONS = [
  '--recursive',
  '--links',
  '--hard-links',
  '--owner',
  '--group',
  '--times',
  '--perms',
  '--acls',
  '--xattrs',
  '--specials',
  '--numeric-ids',
  '--inplace',
  '--delete',
] as const;

/**
 * The sender's arguments that correspond to `RSYNC_RECEIVER_OPTIONS`. They are fixed, so the cluster
 * cannot choose what runs as root on the old host. The letters after `e.` are the receiver's
 * capabilities, of which an older sender ignores those that it does not support.
 */
export const RSYNC_SENDER_ARGUMENTS = [
  '--server',
  '--sender',
  '-lHogtpAXre.iLsfxCIvu',
  '--specials',
  '--numeric-ids',
  '--inplace',
] as const;

/** Other attributes belong to a host's security modules or file system, and need SYS_ADMIN. */
export const XATTR_FILTERS = ['+xr user.*', '+xr security.capability', '-xr *'];

/** rsync starts this instead of ssh. It ends when the caller closes the stream, as ssh would. */
const RELAY_COMMAND = `sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3' sh`;

/** Moves the caller's stream to the descriptors 3 and 4, and rsync's own output to standard error. */
const REDIRECT_SCRIPT = 'exec "$@" 3<&0 4>&1 1>&2 < /dev/null';

/** Returns the command of a receiving client whose standard input and output lead to the sender. */
export function relayedRsyncClient(options: readonly string[], target: string): [string, ...string[]] {
  const rsync = ['rsync', ...options, '--blocking-io', `--rsh=${RELAY_COMMAND}`, 'old-host:/source/', target];
  return ['sh', '-c', REDIRECT_SCRIPT, 'sh', ...rsync];
}

const PARTIAL_TRANSFER_STATUS = 23;
const VANISHED_FILES_STATUS = 24;

/** The messages about a file that was removed, replaced or truncated while rsync read it. */
const CONCURRENT_CHANGE_MESSAGES = [
  /has vanished/,
  /: (No such file or directory|Not a directory|Is a directory) \(\d+\)$/,
  /read errors mapping .*: No data available/,
  /failed verification -- update/,
  /^rsync (error|warning): some files/,
];

/**
 * Returns true if one side of a transfer has done its work.
 * @param result.errors the standard error of that side
 * @param isFinal false if the source is still in use, so that files may change during the transfer
 */
export function hasRsyncSucceeded(
  { exitCode, errors }: { exitCode: number | undefined; errors: string },
  isFinal: boolean,
): boolean {
  if (exitCode === 0) return true;
  if (isFinal) return false;
  if (exitCode === VANISHED_FILES_STATUS) return true;
  const messages = errors.split('\n').filter((line) => /^(rsync|ERROR)\b/.test(line));
  const isConcurrentChange = (line: string) => CONCURRENT_CHANGE_MESSAGES.some((each) => each.test(line));
  return exitCode === PARTIAL_TRANSFER_STATUS && messages.every(isConcurrentChange);
}

/** Escapes a path for the patterns of rsync and tar. */
export const escapeWildcards = (path: string): string => path.replaceAll(/[*?[\\]/g, '\\$&');
