/**
 * The lines of a TCP backend whose servers use `shutdown-sessions`. If HAProxy 3.0 shuts a session
 * down while it is still connecting to the server, it leaves the client's connection open forever.
 * A filter on the request data makes it close that connection too. This filter has no other effect
 * below 16 Gbit/s per connection.
 */
export const SESSION_SHUTDOWN_LINES: readonly string[] = [
  'filter bwlim-in covey-shutdown default-limit 2000m default-period 1s',
  'tcp-request content set-bandwidth-limit covey-shutdown',
];

/** Returns `SESSION_SHUTDOWN_LINES` if an app's backend with this mode and these lines needs them. */
export function sessionShutdownLinesFor(mode: string, lines: readonly string[]): readonly string[] {
  const isTcp = mode === 'tcp' && !lines.some((line) => /^\s*mode\s+http/.test(line));
  const shutsDown = lines.some((line) => /\sshutdown-(backup-)?sessions\b/.test(line));
  return isTcp && shutsDown ? SESSION_SHUTDOWN_LINES : [];
}
