import { connect } from 'node:net';
import { asCoveyError } from '../lib/errors.ts';
import type { PeerClient, PeerDirectory } from './peer-client.ts';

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

/** Like `isMachineReachable`, for a node's peer port. Returns true if its address is unknown. */
export async function isNodeReachable({ address, port }: PeerDirectory, node: string): Promise<boolean> {
  // A failed lookup says nothing about the machine, so it must not make a step give the node up.
  const found = await address(node).catch(() => undefined); // the step's own call reports the error
  return found === undefined || (await isMachineReachable(found, port));
}

/** Returns whether a peer responds to a call in time, even with an error. Never throws. */
export async function isPeerResponding(
  peer: PeerClient,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await peer.Hello({}, { signal, deadline: timeoutMs });
    return true;
  } catch (thrown) {
    const { code, reason } = asCoveyError(thrown);
    return code !== 'timeout' && reason !== 'no-response';
  }
}
