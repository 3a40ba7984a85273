import { connect } from 'node:net';

/**
 * Returns whether the machine responds on a TCP port, even by refusing the connection. Never
 * throws.
 */
export function isMachineReachable(address: string, port: number, timeoutMs = 1_000): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ host: address, port, timeout: timeoutMs });
  socket.on('connect', () => resolve(true));
  socket.on('timeout', () => resolve(false));
  // A refused or reset connection also shows that the machine is up.
  socket.on('error', ({ code }: NodeJS.ErrnoException) =>
    resolve(code === 'ECONNREFUSED' || code === 'ECONNRESET'),
  );
  return promise.finally(() => socket.destroy());
}
