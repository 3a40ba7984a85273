import { asCoveyError } from '../lib/errors.ts';
import type { PeerClient, PeerDirectory } from './peer-client.ts';
import { isMachineReachable } from './reachability.ts';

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
